//! Queries about the scene tree.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use godot::{
    classes::{Engine, SceneTree},
    prelude::*,
};

/// Not part of the session's state, which may be borrowed while the engine reports a change.
static REVISION: AtomicU64 = AtomicU64::new(0);

/// Like `to_string()`, which grows its result character by character and takes four times as long.
pub(crate) fn text(string: impl Into<GString>) -> String {
    string.into().chars().iter().collect()
}

/// A node's path below the tree's root, which is the same on every machine that has loaded the same
/// scene.
pub(crate) fn path_from_root(node: &Node) -> String {
    below_root(&text(&node.get_path()))
}

/// Makes a path relative to the tree's root, if it is absolute.
pub(crate) fn below_root(path: &str) -> String {
    path.strip_prefix("/root/").unwrap_or(path).to_owned()
}

/// Identifies a node, even a freed one.
pub(crate) fn key(node: &Gd<Node>) -> u64 {
    node.instance_id_unchecked().to_i64().cast_unsigned()
}

/// Takes a node out of its parent, if it still exists.
pub(crate) fn take_out(node: &Gd<Node>) {
    if let Some(mut parent) = node
        .is_instance_valid()
        .then(|| node.get_parent())
        .flatten()
    {
        parent.remove_child(node);
    }
}

/// A node and its ancestors, nearest first.
pub(crate) fn self_and_ancestors(node: &Gd<Node>) -> impl Iterator<Item = Gd<Node>> + use<> {
    std::iter::successors(Some(node.clone()), |node| node.get_parent())
}

/// Whether the node is a child of the tree's root, as the current scene and autoloads are.
pub(crate) fn is_top_level(node: &Gd<Node>) -> bool {
    let parent = node.get_parent().filter(|_| node.is_inside_tree());
    parent.is_some_and(|parent| parent.get_parent().is_none())
}

/// The main loop, if it is a scene tree. Unlike `Node::get_tree`, this also works in the
/// `_initialize()` of a `SceneTree` script, before the root has entered the tree.
pub(crate) fn scene_tree() -> Option<Gd<SceneTree>> {
    Engine::singleton().get_main_loop()?.try_cast().ok()
}

/// The root node of the scene tree.
pub(crate) fn tree_root() -> Option<Gd<Node>> {
    scene_tree()?.get_root().map(Gd::upcast)
}

/// Records that a path which has led nowhere may lead to a node now.
pub(crate) fn note_new_path() {
    REVISION.fetch_add(1, Relaxed);
}

/// Increases with each [new path](note_new_path).
pub(crate) fn revision() -> u64 {
    REVISION.load(Relaxed)
}
