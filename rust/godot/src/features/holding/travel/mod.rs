//! Takes held nodes into the next level or room, and shows those that other players have brought.

mod journeys;
pub(crate) mod leaving;
mod luggage;
mod search;
pub(crate) mod travelers;

pub(crate) use journeys::advance;
pub(crate) use luggage::Luggage;
pub(crate) use search::{LevelSearch, end_session, seek};
