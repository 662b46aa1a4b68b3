//! The interface through which this feature uses `SyncedGrab`.

use godot::prelude::*;
use synced_protocol::time::Micros;

use crate::{engine::handle::Handle, state::NodeHandle};

/// A `SyncedGrab`.
pub(crate) type GrabHandle = Handle<dyn GrabClass>;

/// The methods of `SyncedGrab`. They run no scripts.
pub(crate) trait GrabClass {
    /// The node that is grabbed and its `SyncedNode`, or a message that says which is missing.
    fn parts(&self) -> Result<(Gd<Node3D>, NodeHandle), String>;
    /// The node that is grabbed.
    fn root(&self) -> Option<Gd<Node3D>>;
    /// The markers at which a right hand holds it.
    fn grip_points(&self) -> Vec<Gd<Node3D>>;

    /// The time over which the velocity of a throw is fitted, and its scale factor.
    fn throw(&self) -> (Micros, f32);
    /// Whether the player keeps the ownership after a release.
    fn keeps_ownership(&self) -> bool;
    /// Whether another player can hold the node too.
    fn is_shared(&self) -> bool;

    /// Whether the node follows its holder out of a level or a room.
    fn travels(&self) -> bool;

    /// The grip value that starts an automatic grab, from 0 to 1.
    fn grip_threshold(&self) -> f32;
    /// The reach in metres, if this change of the grip value starts an automatic grab.
    fn reach_of_grip(&self, before: f32, now: f32) -> Option<f32>;
}
