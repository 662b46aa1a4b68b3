//! A client's side of the fallback.

pub(crate) mod dialer;
mod paths;
pub(crate) mod socket;
