//! The pose in which a spawned scene enters the tree.
//!
//! The engine and scripts derive state from that pose: the zero of a joint, a start position in
//! `_ready()`. So the scene enters the tree in the pose of its spawn for every player, however
//! late, and gets its present pose afterwards. A spawn has that pose among the properties that are
//! set once.

use godot::{classes::Node, prelude::*};
use synced_protocol::mutation::{Lane, PropertySpec};

use crate::{
    engine::{pose, property, variant},
    state::SessionHandle,
};

/// Whether a path leads to the root's global transform, or to a part of it. The engine has none
/// outside of the tree, so a spawn converts it to the local transform.
pub(crate) fn is_converted(root: &Gd<Node>, path: &str) -> bool {
    pose::is_global(path) && pose::is_local_of_root(&without_global(path)) && has_transform(root)
}

/// Sets a part of the pose that a script has passed to `spawn()`, before the root is added to
/// `parent`. Returns the property that gives other players the same pose.
pub(crate) fn set(
    session: &SessionHandle,
    root: &Gd<Node>,
    parent: Option<&Gd<Node>>,
    path: &str,
    value: &Variant,
) -> Option<PropertySpec> {
    if !is_converted(root, path) {
        property::set(root, path, value);
        return spec(session, path, value);
    }
    pose::set_global(root, parent?, || {
        property::set(root, &without_global(path), value)
    });
    transform(session, root)
}

/// Replaces the pose among a spawn's properties by the root's present transform.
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
    spec(
        session,
        "transform",
        &has_transform(root).then(|| root.get("transform"))?,
    )
}

fn spec(session: &SessionHandle, path: &str, value: &Variant) -> Option<PropertySpec> {
    Some(PropertySpec {
        path: path.to_owned(),
        lane: Lane::Confirmed,
        value: session
            .with(|state| variant::to_value(value, state.directory()))
            .ok()?,
    })
}
