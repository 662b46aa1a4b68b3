//! The UDP sockets below QUIC.

pub(crate) mod batch;
pub(crate) mod bound;
#[cfg(target_os = "linux")]
mod error_queue;
#[cfg(target_os = "linux")]
mod linux;
pub(crate) mod portable;
pub(crate) mod queue;
#[cfg(target_os = "linux")]
mod sendmmsg;
pub(crate) mod simulated;
#[cfg(test)]
pub(crate) mod testing;
pub(crate) mod udp;
