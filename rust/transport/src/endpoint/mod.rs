//! The public endpoints: a client, a server for players only, and a cluster server.

pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod server;
