//! Reports errors to the game's developer, once and with the node's path.
//!
//! The state must not be borrowed while reporting, because a script may listen to the engine's
//! errors and call into the session.

use godot::{classes::Node, meta::ClassId, obj::Inherits, prelude::*};
use synced_protocol::id::NodeId;

use crate::{
    engine::{
        difference,
        error_log::{self, Severity},
        handle::Handle,
    },
    state::{PropertyKey, SessionHandle, SessionState},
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
    error_log::print(Severity::Error, &place(node), message, "");
}

/// Like [`error`], for a situation that is not necessarily a bug in the game.
pub(crate) fn warning(node: &impl Subject, message: &str) {
    error_log::print(Severity::Warning, &place(node), message, "");
}

/// The class and the path with which a message about the node begins.
pub(crate) fn place(node: &impl Subject) -> String {
    let (id, class) = node.identity();
    match Gd::<Node>::try_from_instance_id(id) {
        Ok(node) => format!("{} at {}", node.get_class(), path(&node)),
        Err(_) => format!("{class} that was freed"),
    }
}

/// Like [`place`], for a synced node's id.
pub(crate) fn place_of(state: &SessionState, id: NodeId) -> String {
    format!("SyncedNode at {}", state.path_of(id))
}

/// Reports an error whose advice depends on the situation, and so may change between repetitions.
pub(crate) fn refusal(node: &impl Subject, message: &str, advice: &str) {
    error_log::print(Severity::Error, &place(node), message, &sentence(advice));
}

/// Formats advice, which may be empty, to follow a message.
pub(crate) fn sentence(advice: &str) -> String {
    if advice.is_empty() {
        String::new()
    } else {
        format!(". {advice}")
    }
}

/// Reports an error about a synced node by its id.
pub(crate) fn error_at(session: &SessionHandle, id: NodeId, message: &str) {
    error_in(&session.with(|state| state.path_of(id)), message);
}

/// Like [`error_at`], for an error caused by data from the network. These errors are capped, so
/// that a peer cannot flood the log.
pub(crate) fn remote_error(session: &SessionHandle, id: NodeId, message: &str) {
    if error_log::admits_remote((id, message)) {
        let place = session.with(|state| place_of(state, id));
        godot_error!("{place}: {message}");
    }
}

/// Like [`remote_error`], for any node.
pub(crate) fn remote_error_of(node: &impl Subject, message: &str) {
    if error_log::admits_remote((node.identity().0, message)) {
        godot_error!("{}: {message}", place(node));
    }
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
    replace_ids(text, |id| session.with(|state| state.path_of(id)))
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
    error_log::print(
        Severity::Error,
        &format!("SyncedNode at {path}"),
        message,
        "",
    );
}

/// The path of a node.
pub(crate) fn path(node: &Gd<Node>) -> String {
    if node.is_inside_tree() {
        node.get_path().to_string()
    } else {
        format!("{} (outside the tree)", node.get_name())
    }
}

/// The path of a synced property, relative to its node's root.
pub(crate) fn property_path(state: &SessionState, at: PropertyKey) -> Option<&str> {
    let properties = &state.scene.get(at.node)?.config().properties;
    Some(&properties.get(usize::from(at.property.0))?.0)
}

/// Warns of a local write that had no effect, unless an animation may have made it.
pub(crate) fn lost_write(session: &SessionHandle, at: PropertyKey, cause: &str, advice: &str) {
    let found = session.with(|state| {
        let node = state.scene.alive(at.node)?;
        Some((
            node.handle().clone(),
            node.root().clone(),
            property_path(state, at)?.to_owned(),
        ))
    });
    let Some((node, _, path)) =
        found.filter(|(_, root, path)| !difference::is_animated(root, path))
    else {
        return;
    };
    let text = format!("property \"{path}\" was changed locally but is not synced: {cause}");
    let advice = sentence(advice);
    rejection(session, Some(at.node), "not_owner", |_| text.clone());
    if !error_log::is_handled(&node, "write_rejected") {
        error_log::print(Severity::Warning, &place(&node), &text, &advice);
    }
    if node.is_instance_valid() {
        node.emit(
            "write_rejected",
            vslice!["not_owner", format!("{cause}{advice}")],
        );
    }
}
