//! A server's side of the fallback.

pub(crate) mod config;
pub(crate) mod listener;
mod occupants;
mod proxies;
pub(super) mod raw;
pub(crate) mod registry;
pub(crate) mod socket;
mod upgrade;
