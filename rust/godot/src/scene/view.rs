//! Hides and shows the nodes that stay in the tree while they are outside this player's view.

use synced_protocol::id::NodeId;

use crate::{
    engine::concealment::Concealment,
    state::{SceneNode, SessionHandle},
};

/// The error message for an operation on a node outside the view.
pub(crate) const OUTSIDE: &str =
    "the node is outside this player's view. Check is_in_view(), or wait for entered_view";

/// Hides an unbound node and emits `left_view`, unless it is hidden already.
pub(crate) fn conceal(session: &SessionHandle, id: NodeId) {
    show_released(session);
    let found = session.with(|state| {
        let node = state
            .scene
            .alive(id)
            .filter(|node| node.concealment().is_none())?;
        // A root with several `SyncedNode`s follows the first one.
        let is_first = state.directory.id_of(node.root().instance_id()) == Some(id);
        let (handle, root) = (node.handle().clone(), is_first.then(|| node.root().clone()));
        let concealment = root.as_ref().map(Concealment::of).unwrap_or_default();
        state.scene.get_mut(id)?.left_view(concealment);
        state.scene.snapshots_mut().remove(&id);
        Some((handle, root))
    });
    let Some((node, root)) = found else { return };
    root.iter().for_each(Concealment::hide);
    if node.is_instance_valid() {
        node.emit("left_view", &[]);
    }
    if node.is_instance_valid() {
        node.class().set_last_owner(None);
    }
}

/// Shows a hidden node again.
pub(crate) fn reveal(session: &SessionHandle, id: NodeId) {
    show_released(session);
    if let Some(concealment) = session.with(|state| state.scene.visit(id)?.take_concealment()) {
        concealment.undo();
        session.with(|state| state.scene.get_mut(id).map(SceneNode::reset_body));
    }
}

/// Shows the roots of the hidden nodes that have left the tree.
pub(crate) fn show_released(session: &SessionHandle) {
    while let Some(concealment) = session.with(|state| state.view.released().pop()) {
        concealment.undo();
    }
}

/// Emits `entered_view`, unless that was done since the node last left the view.
pub(crate) fn announce(session: &SessionHandle, id: NodeId) {
    let node = session.with(|state| {
        state
            .scene
            .get_mut(id)?
            .enter_view()
            .then(|| state.synced_node(id))?
    });
    if let Some(node) = node {
        node.emit("entered_view", &[]);
    }
}
