//! The classes that this extension adds to Godot.
//!
//! Each class is declared in its `mod.rs`. Its methods are in the files beside that, and call the modules of this crate.

mod driver;
mod grab;
mod node;
mod session;
mod snap_zone;
mod spawner;
mod trajectory;
mod transaction;
mod xr_tools;

pub(crate) use grab::SyncedGrab;
pub(crate) use node::as_shared_code;
pub(crate) use node::{SpawnedPart, SyncedNode};
pub(crate) use session::{SyncedSession, with_state};
pub(crate) use snap_zone::SyncedSnapZone;
pub(crate) use spawner::SyncedSpawner;
pub(crate) use trajectory::SyncedTrajectory;
pub(crate) use xr_tools::SyncedXrTools;
