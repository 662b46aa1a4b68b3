//! Keeps Godot's physics interpolation from delaying nodes that the extension moves every frame.
//!
//! The engine draws a node between its transforms from the last two physics ticks, so a node that
//! moves between ticks would lag and jitter. The node's `physics_interpolation_mode` is not
//! changed, so the node and its children are interpolated again as soon as physics moves them.

use godot::{
    classes::{Node, notify::NodeNotification},
    prelude::*,
};

use super::hierarchy;

/// Whether the project uses physics interpolation.
pub(crate) fn is_enabled() -> bool {
    hierarchy::scene_tree().is_some_and(|tree| tree.is_physics_interpolation_enabled())
}

/// Draws a node at its exact current transform. Unlike `reset_physics_interpolation()`, this does
/// not affect its children. May run a script's `_notification`.
pub(crate) fn skip<T: Inherits<Node>>(node: &Gd<T>) {
    if node.is_instance_valid()
        && node
            .upcast_ref::<Node>()
            .is_physics_interpolated_and_enabled()
    {
        let mut node: Gd<Node> = node.clone().upcast();
        node.notify(NodeNotification::RESET_PHYSICS_INTERPOLATION);
    }
}
