//! The poses of hands and of the objects in them.

use godot::{classes::Node3D, prelude::*};
use synced_protocol::{
    id::NodeId,
    view::{Grip, Location},
};

use crate::{engine::math, state::SessionState};

/// A rotation counts as the movement of a point at this distance, in meters.
const LEVER_M: f32 = 0.15;
/// The properties that include the root's position.
const POSITIONS: [&str; 4] = [
    "transform",
    "global_transform",
    "position",
    "global_position",
];

/// The root of a node, if it is a `Node3D` in the tree.
pub(super) fn root(state: &SessionState, id: NodeId) -> Option<Gd<Node3D>> {
    let root = state.scene.alive(id)?.root().clone().try_cast::<Node3D>();
    root.ok().filter(|root| root.is_inside_tree())
}

/// The root of a node that a hand can hold. Its owner could move it by streaming anyway.
pub(super) fn object(state: &SessionState, id: NodeId) -> Option<Gd<Node3D>> {
    let node = state.scene.get(id)?;
    let is_movable = node.tracker().is_none() && node.config().streams_any(&POSITIONS);
    (is_movable && !is_carried(state, id)).then(|| root(state, id))?
}

/// Whether the node can be in a hand, so that the grip detection is in charge of it.
pub(crate) fn is_holdable(state: &SessionState, id: NodeId) -> bool {
    object(state, id).is_some()
}

/// Whether a node follows a hand through an ancestor already, like the slide of a gun.
fn is_carried(state: &SessionState, id: NodeId) -> bool {
    state.replicated.ancestry(id).skip(1).any(|above| {
        let tracker = state
            .scene
            .get(above.spawn().node)
            .and_then(|it| it.tracker());
        matches!(above.location(), Some(Location::InHand(..)))
            || tracker.is_some_and(|it| it.is_hand())
    })
}

/// The global transform of a node in the tree, without its scale.
pub(super) fn global(node: &Gd<Node3D>) -> Transform3D {
    math::unscaled(node.get_global_transform())
}

pub(super) fn offset(grip: Grip) -> Transform3D {
    let (position, orientation) = grip.pose();
    math::transform(position, orientation)
}

/// The difference between two unscaled transforms, in meters.
pub(super) fn difference(one: Transform3D, other: Transform3D) -> f32 {
    let rows = one.basis.rows.into_iter().zip(other.basis.rows);
    let turn = rows.map(|(a, b)| a.distance_to(b)).fold(0.0, f32::max);
    one.origin.distance_to(other.origin) + LEVER_M * turn
}
