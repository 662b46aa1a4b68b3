//! Keeps Godot's physics interpolation from delaying nodes that the extension moves in each frame.
//!
//! The engine draws a node between its transforms of the last two physics ticks. A node that moves
//! between ticks would lag and tremble. Its `physics_interpolation_mode` stays as the game has set
//! it, so the node and its children are interpolated again as soon as physics moves them.

use godot::{
    classes::{Engine, Node, SceneTree, notify::NodeNotification},
    prelude::*,
};

/// Whether the project uses physics interpolation.
pub(crate) fn is_enabled() -> bool {
    let main_loop = Engine::singleton().get_main_loop();
    let tree = main_loop.and_then(|main_loop| main_loop.try_cast::<SceneTree>().ok());
    tree.is_some_and(|tree| tree.is_physics_interpolation_enabled())
}

/// Draws a node exactly where it is now. Unlike `reset_physics_interpolation()`, this leaves the
/// interpolation of its children alone. May run a script's `_notification`.
pub(crate) fn skip<T: Inherits<Node>>(node: &Gd<T>) {
    if !node.is_instance_valid() {
        return;
    }
    let mut node: Gd<Node> = node.clone().upcast();
    if node.is_physics_interpolated_and_enabled() {
        node.notify(NodeNotification::RESET_PHYSICS_INTERPOLATION);
    }
}
