//! Reports errors to the game's developer, with the path of the node.
//!
//! Nothing may be borrowed meanwhile: a script may listen to the engine's errors and call the session from there.

use std::hash::Hash;

use godot::{classes::Node, obj::Inherits, prelude::*};
use synced_protocol::id::NodeId;

use crate::classes::{node::SyncedNode, session::with_state};

/// Reports an error about a node, which a script may have freed meanwhile.
pub(crate) fn error<T: Inherits<Node>>(node: &Gd<T>, message: &str) {
    if !node.is_instance_valid() {
        godot_error!("{} that was freed: {message}", T::class_id());
        return;
    }
    let node: Gd<Node> = node.clone().upcast();
    godot_error!("{} at {}: {message}", node.get_class(), path(&node));
}

/// Warns of something about a synced node that is no fault in a game that expects it.
pub(crate) fn warning(node: &Gd<SyncedNode>, message: &str) {
    if node.is_instance_valid() {
        let node: Gd<Node> = node.clone().upcast();
        godot_warn!("SyncedNode at {}: {message}", path(&node));
    }
}

/// As [`error`], unless the node has reported the same message before: a script may repeat its
/// mistake in every frame.
pub(crate) fn error_once<T: Inherits<Node>>(node: &Gd<T>, message: &str) {
    let key = (node.instance_id_unchecked(), message);
    if with_state(|state| state.reported.message(key)) {
        error(node, message);
    }
}

/// Reports an error about a synced node by its id.
pub(crate) fn error_at(id: NodeId, message: &str) {
    error_in(&with_state(|state| state.path_of(id)), message);
}

/// As [`error_at`], for an error that data from the network has caused. Their number is limited, so
/// that a peer cannot fill the log.
pub(crate) fn remote_error(id: NodeId, message: &str) {
    if admits_remote_error((id, message)) {
        error_at(id, message);
    }
}

/// As [`remote_error`], about any node.
pub(crate) fn remote_error_of<T: Inherits<Node>>(node: &Gd<T>, message: &str) {
    if admits_remote_error((node.instance_id_unchecked(), message)) {
        error(node, message);
    }
}

fn admits_remote_error(key: impl Hash) -> bool {
    let Some(remaining) = with_state(|state| state.reported.remote_error(key)) else {
        return false;
    };
    if remaining == 0 {
        godot_warn!(
            "SyncedSession: other players or the server keep sending invalid data. The next error is the last one of this kind in this session"
        );
    }
    true
}

/// Replaces each node id in the text of a rejection by the node's path.
pub(crate) fn with_paths(text: &str) -> String {
    // As `NodeId` displays itself.
    const PREFIX: &str = "node ";
    const DIGITS: usize = 16;
    let mut parts = text.split(PREFIX);
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let id = part
            .split_at_checked(DIGITS)
            .and_then(|(digits, rest)| Some((NodeId(u64::from_str_radix(digits, 16).ok()?), rest)));
        match id {
            Some((id, rest)) => replaced.extend([&*with_state(|state| state.path_of(id)), rest]),
            None => replaced.extend([PREFIX, part]),
        }
    }
    replaced
}

/// Reports an error about a `SyncedNode` that may be gone, by the path that it had.
pub(crate) fn error_in(path: &str, message: &str) {
    godot_error!("SyncedNode at {path}: {message}");
}

/// The path of a node.
pub(crate) fn path(node: &Gd<Node>) -> String {
    if node.is_inside_tree() {
        node.get_path().to_string()
    } else {
        format!("{} (outside the tree)", node.get_name())
    }
}
