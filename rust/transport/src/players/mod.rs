//! Connections between clients and their server, on either side.

pub(crate) mod connect;
pub(crate) mod connections;
pub(crate) mod role;
