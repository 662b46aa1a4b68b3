//! Implements `SyncedXRTools`: synchronizes the player's interactions with Godot XR Tools.
//!
//! XR Tools is written in GDScript, so its methods are called by name. Its signals only mark
//! pickables as changed. Once per frame, after the game's scripts, [`XrToolsPass`] compares each
//! marked pickable's holder with its ownership in the session.

mod carrier;
mod claim;
mod classes;
mod companions;
mod handles;
mod hands;
mod pass;
mod pickable;
mod pickables;
mod registry;
mod rig_shift;
mod script;
mod share;
mod snap_zones;

pub(crate) use classes::warning;
pub(crate) use handles::{SnapZoneClass, SnapZoneHandle, XrToolsClass, XrToolsHandle};
pub(crate) use pass::{HANDS, XrToolsPass};
pub(crate) use registry::XrTools;
pub(crate) use rig_shift::RigShift;
pub(crate) use share::{is_shareable, share, share_all};
pub(crate) use snap_zones::seat;
