//! Scenarios of the store: damaged files, power loss, full disks, killed processes.

#![expect(clippy::unwrap_used, reason = "so a test fails")]

mod common;

mod contract;
mod corruption;
mod full_disk;
mod killed;
mod power_loss;
mod rooms;
mod salvage;
mod snapshots;
