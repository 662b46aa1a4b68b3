//! Real QUIC connections over loopback.

#![cfg(target_os = "linux")]
#![expect(
    clippy::expect_used,
    clippy::panic,
    clippy::unwrap_used,
    reason = "tests fail by panicking"
)]

mod support;

mod cluster_endpoint;
mod delivery;
mod hostile;
mod lifecycle;
mod operators;
mod peers;
mod peers_delivery;
mod peers_hostile;
mod trust;
mod tunnels;
mod wakeups;
