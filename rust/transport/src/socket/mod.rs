//! The UDP sockets below QUIC.

pub(crate) mod bound;
pub(crate) mod non_gro;
pub(crate) mod plain;
pub(crate) mod simulated;
