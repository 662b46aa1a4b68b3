//! Takes held nodes into the next level or room, and shows those that other players have brought.

mod instances;
mod journeys;
mod luggage;
mod search;

pub(crate) use instances::InstancePass;
pub(crate) use journeys::advance;
pub(crate) use luggage::Luggage;
