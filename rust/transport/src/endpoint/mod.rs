//! The public endpoints: client, standalone server and cluster server.

pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod server;
