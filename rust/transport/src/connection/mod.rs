//! The connection machinery that players and peers share.
//!
//! A [`ConnectionManager`](manager::ConnectionManager) owns the connections of one endpoint and
//! runs one task per connection. A [`ConnectionPolicy`](policy::ConnectionPolicy) holds the limits
//! that differ between players and peers.

mod accept;
pub(crate) mod event;
mod framing;
pub(crate) mod group;
pub(crate) mod handle;
pub(crate) mod handshake_rate;
pub(crate) mod listener;
pub(crate) mod manager;
pub(crate) mod policy;
pub(crate) mod quic;
pub(crate) mod quic_config;
mod reader;
mod send_queue;
pub(crate) mod slots;
mod task;
mod writer;
