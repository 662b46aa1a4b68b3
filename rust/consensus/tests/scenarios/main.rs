//! Integration tests: clusters with a simulated network, disks and clocks, reproducible from a
//! seed.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests fail by panicking")]

mod chaos;
mod closed_ports;
mod cluster;
mod disk_failures;
mod elections;
mod failover;
mod idle;
mod invariants;
mod leader_transfer;
mod lease;
mod lifecycle;
mod membership;
mod quiescence;

mod recreated_log;
mod replication;
mod restart;
mod server;
mod slow_followers;
mod snapshots;
mod versions;
