//! The pose in which a spawned scene enters the tree.
//!
//! The engine and scripts derive state from that pose, such as a joint's rest position or a start
//! position in `_ready()`. So the scene enters the tree in its spawn pose for every player,
//! including late joiners, and gets its current pose afterwards. The spawn pose is sent among the
//! spawn properties.

use godot::{classes::Node, prelude::*};
use synced_protocol::mutation::{Lane, PropertySpec};

use crate::{
    engine::{
        pose, property,
        space::{Quantity, root},
        variant,
    },
    state::SessionHandle,
};

/// Whether a path refers to the root's global transform, or to a component of it. There is no
/// global transform outside the tree, so a spawn converts it to the local transform.
pub(crate) fn is_converted(root: &Gd<Node>, path: &str) -> bool {
    pose::is_global(path) && pose::is_local_of_root(&without_global(path)) && has_transform(root)
}

/// Whether a script's value for a path is a global pose once the root is a child of `parent`.
pub(crate) fn is_global_below(root: &Gd<Node>, parent: Option<&Gd<Node>>, path: &str) -> bool {
    is_converted(root, path)
        || pose::is_local_of_root(path)
            && parent.is_some_and(|parent| !root::above_child(root, parent).is_identity())
}

/// Converts the root's transform from its shared value, just before it is added to `parent`.
pub(super) fn place(root: &Gd<Node>, parent: &Gd<Node>) {
    let above = root::above_child(root, parent);
    if !above.is_identity() {
        let global = Quantity::Pose.convert(&root.get("transform"), above);
        property::set(root, "transform", &global);
    }
}

/// Sets a pose property that a script passed to `spawn()`, before the root is added to `parent`.
/// Returns the property that reproduces the pose for other players.
pub(crate) fn set(
    session: &SessionHandle,
    root: &Gd<Node>,
    parent: Option<&Gd<Node>>,
    path: &str,
    value: &Variant,
) -> Option<PropertySpec> {
    if !is_global_below(root, parent, path) {
        property::set(root, path, value);
        return spec(session, path, value);
    }
    pose::set_global(root, parent?, || {
        property::set(root, &without_global(path), value)
    });
    transform(session, root)
}

/// Replaces the pose in a spawn's properties with the root's current transform.
pub(crate) fn replace(session: &SessionHandle, root: &Gd<Node>, initial: &mut Vec<PropertySpec>) {
    if let Some(transform) = transform(session, root) {
        initial.retain(|spec| !pose::is_local_of_root(&spec.path));
        initial.push(transform);
    }
}

fn without_global(path: &str) -> String {
    path.replacen("global_", "", 1)
}

fn has_transform(root: &Gd<Node>) -> bool {
    root.is_instance_valid() && (root.is_class("Node3D") || root.is_class("Node2D"))
}

fn transform(session: &SessionHandle, root: &Gd<Node>) -> Option<PropertySpec> {
    let local = has_transform(root).then(|| root.get("transform"))?;
    spec(
        session,
        "transform",
        &Quantity::Pose.convert(&local, root::above(root).inverse()),
    )
}

fn spec(session: &SessionHandle, path: &str, value: &Variant) -> Option<PropertySpec> {
    Some(PropertySpec {
        path: path.to_owned(),
        lane: Lane::Spawn,
        value: session
            .with(|state| variant::to_value(value, &state.directory))
            .ok()?,
    })
}
