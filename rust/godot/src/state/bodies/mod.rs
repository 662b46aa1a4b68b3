//! The physics bodies that all players share.

mod flying;
mod own_touches;
mod notices;
pub(super) mod push_watch;
pub(super) mod shared_body;
pub(super) mod simulators;
pub(super) mod surroundings;
