//! The connection machinery that players and peers share.
//!
//! A [`ConnectionManager`](manager::ConnectionManager) owns a socket and its connections, which are
//! state machines over `quinn-proto`. A [`ConnectionPolicy`](policy::ConnectionPolicy) holds the
//! limits that differ between players and peers.

pub(crate) mod accept;
mod closed_ports;
pub(crate) mod event;
mod framed;
mod framing;
pub(crate) mod group;
mod handshake_packets;
pub(crate) mod http_endpoint;
mod http_meter;
pub(crate) mod listener;
pub(crate) mod manager;
pub(crate) mod members;
mod packet_limits;
pub(crate) mod policy;
pub(crate) mod port_rate;
pub(crate) mod quic;
pub(crate) mod quic_config;
pub(crate) mod slots;
pub(crate) mod stream;
mod table;
