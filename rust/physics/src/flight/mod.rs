//! Hides the latency of a fast body between players.

mod approach;
mod filter;
mod meetings;
mod obstacles;
mod path;
mod surroundings;

pub(crate) use approach::{Anchor, Course};
pub(crate) use filter::{Flight, FlightStep, Prospect};
pub(crate) use meetings::{Appointment, Meetings, Projectile};
pub(crate) use surroundings::Surroundings;
