//! The physics bodies that all players share.

mod flying;
mod notices;
mod own_touches;
pub(super) mod push_watch;
pub(super) mod shared_body;
mod shifting;
pub(super) mod simulators;
pub(super) mod surroundings;
