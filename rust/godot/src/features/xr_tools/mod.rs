//! What the player does with Godot XR Tools: `SyncedXRTools`.
//!
//! XR Tools is written in GDScript, so its nodes are called by name. Its signals only mark what has changed. Once a frame, after the
//! game's scripts, [`XrToolsPass`] looks at what holds each marked pickable, and at what the session says to that.

mod claim;
mod classes;
mod handles;
mod hands;
mod pass;
mod pickable;
mod pickables;
mod registry;
mod script;
mod share;
mod snap_zones;

pub(crate) use classes::warning;
pub(crate) use handles::{SnapZoneClass, SnapZoneHandle, XrToolsClass, XrToolsHandle};
pub(crate) use pass::{HANDS, XrToolsPass};
pub(crate) use registry::XrTools;
pub(crate) use share::{share, share_all};
pub(crate) use snap_zones::seat;
