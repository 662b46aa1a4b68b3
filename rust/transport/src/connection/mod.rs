//! The connection machinery that players and peers share.

pub(crate) mod accept;
pub(crate) mod congestion;
pub(crate) mod framing;
pub(crate) mod group;
pub(crate) mod handle;
pub(crate) mod handshake_rate;
pub(crate) mod quic_config;
pub(crate) mod reader;
pub(crate) mod send_queue;
pub(crate) mod slots;
pub(crate) mod task;
pub(crate) mod writer;
