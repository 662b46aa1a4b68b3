//! Reports errors to the game's developer, with the node's path.
//!
//! The state must not be borrowed while reporting, because a script may listen to the engine's
//! errors and call into the session.

use std::hash::Hash;

use godot::{classes::Node, meta::ClassId, obj::Inherits, prelude::*};
use synced_protocol::id::NodeId;

use super::tree;
use crate::{
    engine::handle::Handle,
    state::{NodeHandle, SessionHandle, SessionState},
};

/// The node that an error refers to. It may have been freed.
pub(crate) trait Subject {
    fn identity(&self) -> (InstanceId, ClassId);
}

impl<T: Inherits<Node>> Subject for Gd<T> {
    fn identity(&self) -> (InstanceId, ClassId) {
        (self.instance_id_unchecked(), T::class_id())
    }
}

impl<C: ?Sized> Subject for Handle<C> {
    fn identity(&self) -> (InstanceId, ClassId) {
        (self.instance_id_unchecked(), self.class_id())
    }
}

/// Reports an error about a node, which may already be freed.
pub(crate) fn error(node: &impl Subject, message: &str) {
    let (id, class) = node.identity();
    match Gd::<Node>::try_from_instance_id(id) {
        Ok(node) => godot_error!("{} at {}: {message}", node.get_class(), path(&node)),
        Err(_) => godot_error!("{class} that was freed: {message}"),
    }
}

/// Prints a warning about a synced node. Used for situations that are not necessarily bugs in the
/// game.
pub(crate) fn warning(node: &NodeHandle, message: &str) {
    if node.is_instance_valid() {
        godot_warn!("SyncedNode at {}: {message}", path(node));
    }
}

/// Like [`error`], but reports each message once per node, because a script may repeat its mistake
/// every frame.
pub(crate) fn error_once(session: &SessionHandle, node: &impl Subject, message: &str) {
    let key = (node.identity().0, message);
    if session.with(|state| state.reported.message(key)) {
        error(node, message);
    }
}

/// Reports an error about a synced node by its id.
pub(crate) fn error_at(session: &SessionHandle, id: NodeId, message: &str) {
    error_in(&session.with(|state| tree::path_of(state, id)), message);
}

/// Like [`error_at`], for an error caused by data from the network. These errors are capped, so
/// that a peer cannot flood the log.
pub(crate) fn remote_error(session: &SessionHandle, id: NodeId, message: &str) {
    if admits_remote_error(session, (id, message)) {
        error_at(session, id, message);
    }
}

/// Like [`remote_error`], for any node.
pub(crate) fn remote_error_of(session: &SessionHandle, node: &impl Subject, message: &str) {
    if admits_remote_error(session, (node.identity().0, message)) {
        error(node, message);
    }
}

fn admits_remote_error(session: &SessionHandle, key: impl Hash) -> bool {
    let Some(remaining) = session.with(|state| state.reported.remote_error(key)) else {
        return false;
    };
    if remaining == 0 {
        godot_warn!(
            "SyncedSession: other players or the server keep sending invalid data. After the \
             next error, further errors of this kind are suppressed for this session"
        );
    }
    true
}

/// Shows a refused change or call in the timeline of the editor's debugger, if that is recording.
pub(crate) fn rejection(
    session: &SessionHandle,
    node: Option<NodeId>,
    code: &str,
    message: impl FnOnce(&SessionState) -> String,
) {
    session.with(|state| {
        let message = state.debug_log().is_some().then(|| message(state));
        if let Some((message, log)) = message.zip(state.debug_log()) {
            log.rejected(node, code, &message);
        }
    });
}

/// Replaces each node id in a rejection message with the node's path.
pub(crate) fn with_paths(session: &SessionHandle, text: &str) -> String {
    replace_ids(text, |id| session.with(|state| tree::path_of(state, id)))
}

/// Replaces each node id in a rejection message with the result of `name`.
pub(crate) fn replace_ids(text: &str, mut name: impl FnMut(NodeId) -> String) -> String {
    // Must match the `Display` output of `NodeId`.
    const PREFIX: &str = "node ";
    const DIGITS: usize = 16;
    let mut parts = text.split(PREFIX);
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let id = part
            .split_at_checked(DIGITS)
            .and_then(|(digits, rest)| Some((NodeId(u64::from_str_radix(digits, 16).ok()?), rest)));
        match id {
            Some((id, rest)) => replaced.extend([&name(id), rest]),
            None => replaced.extend([PREFIX, part]),
        }
    }
    replaced
}

/// Reports an error about a `SyncedNode` that may no longer exist, using its former path.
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
