//! Queries about the scene tree.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use godot::{
    classes::{Engine, SceneTree},
    prelude::*,
};

/// Not part of the session's state, which may be borrowed while the engine reports a change.
static REVISION: AtomicU64 = AtomicU64::new(0);

/// A node's path below the tree's root, which is the same on every machine that has loaded the same
/// scene.
pub(crate) fn path_from_root(node: &Node) -> String {
    below_root(&node.get_path().to_string())
}

/// Makes a path relative to the tree's root, if it is absolute.
pub(crate) fn below_root(path: &str) -> String {
    path.strip_prefix("/root/").unwrap_or(path).to_owned()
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
