//! A server's side of the fallback.

pub(crate) mod config;
pub(crate) mod listener;
mod proxies;
pub(crate) mod registry;
pub(crate) mod socket;
mod upgrade;
