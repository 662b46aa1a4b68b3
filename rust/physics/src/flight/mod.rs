//! Hides the latency of a fast body between players.

mod approach;
mod filter;
mod path;
mod surroundings;

pub(crate) use approach::Anchor;
pub(crate) use filter::{Flight, FlightStep};
pub(crate) use surroundings::Surroundings;
