//! Connections between clients and their server, on either side.

pub(crate) mod client;
pub(crate) mod client_config;
pub(crate) mod connect;
mod event;
pub(crate) mod quic_config;
pub(crate) mod server;
mod sleep;
