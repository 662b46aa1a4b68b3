//! Keeps held objects in their hands on other players' screens.
//!
//! A hand and an object travel in separate streams, with different detail, and only the hand is
//! predicted. The holder therefore reports the grip, and the others display the object there.

mod attachment;
mod detection;
mod display;
mod geometry;
mod overlay;

pub(crate) use attachment::Attached;
pub(crate) use detection::GripDetector;
pub(crate) use display::HeldDisplay;
pub(crate) use geometry::is_holdable;
