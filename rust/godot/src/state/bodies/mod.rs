//! The physics bodies that all players share.

pub(super) mod push_watch;
pub(super) mod shared_body;
pub(super) mod simulators;
