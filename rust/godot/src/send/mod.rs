//! Turns local changes and script calls into proposals and live values.

pub(crate) mod call;
pub(crate) mod change_detection;
pub(crate) mod hand_over;
mod jumps;
pub(crate) mod limits;
pub(crate) mod message;
pub(crate) mod moderation;
pub(crate) mod positions;
pub(crate) mod propose;
pub(crate) mod room_parts;
pub(crate) mod spawn;
pub(crate) mod teleport;
pub(crate) mod visibility;
pub(crate) mod writes;
pub(crate) mod written;
