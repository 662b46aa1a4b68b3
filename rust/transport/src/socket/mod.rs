//! The UDP sockets below QUIC.

pub(crate) mod bound;
#[cfg(target_os = "linux")]
mod linux;
pub(crate) mod plain;
pub(crate) mod simulated;
