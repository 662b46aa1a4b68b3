//! Parses and formats server addresses.

pub(crate) mod error;
pub(crate) mod host_port;
pub(crate) mod ip_range;
pub(crate) mod pasted;
pub(crate) mod reachable_ip;
pub(crate) mod scope;
pub(crate) mod server_address;
pub(crate) mod tcp_route;
