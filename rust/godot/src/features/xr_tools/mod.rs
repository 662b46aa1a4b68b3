//! Implements `SyncedXRTools`: synchronizes the player's interactions with Godot XR Tools.
//!
//! XR Tools is written in GDScript, so its methods are called by name. A local pickup becomes an
//! attachment, and any other attachment of a pickable becomes a pickup in this game.

mod local_holder;

mod classes;
mod companions;
mod duplicates;
mod handles;
mod hands;
mod levers;
mod mirror;
mod pass;
mod pickable;
mod pickables;
mod registry;
mod rig_shift;
mod script;
mod share;
mod snap_zones;
mod traveling;

pub(crate) use classes::warning;
pub(crate) use handles::{XrToolsClass, XrToolsHandle};
pub(crate) use mirror::announce;
pub(crate) use pass::{HANDS, XrToolsPass, react};
pub(crate) use registry::XrTools;
pub(crate) use rig_shift::RigShift;
pub(crate) use share::{is_shareable, share, share_all};
