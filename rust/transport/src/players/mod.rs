//! Connections between clients and their server, on either side.

mod acceptor;
pub(crate) mod client_config;
pub(crate) mod connect;
pub(crate) mod connections;
pub(crate) mod quic_config;
