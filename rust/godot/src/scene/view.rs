//! Hides and shows the nodes that stay in the tree while they are outside this player's view.
//!
//! Such a node is unbound, so it is neither read nor written. A client cannot tell it from a node
//! that the session lacks, other than by declaring it.

use godot::{classes::Node, prelude::*};
use synced_protocol::id::NodeId;

use super::{audience, declaration};
use crate::{
    engine::{concealment::Concealment, hierarchy::self_and_ancestors},
    state::{SceneNode, SessionHandle, SessionState},
};

/// The error message for an operation on a node outside the view.
pub(crate) const OUTSIDE: &str =
    "the node is outside this player's view. Check is_in_view(), or wait for entered_view";

/// Whether every node is in this player's range, whatever its radius.
pub(crate) fn is_complete(state: &SessionState) -> bool {
    state.roster.acts_as_server(state.connection.me()) || state.connection.is_replaying()
}

/// Whether this node or one of its ancestors is the root of a node outside the view.
pub(crate) fn is_hidden(state: &SessionState, node: &Gd<Node>) -> bool {
    state.view.has_outside()
        && self_and_ancestors(node)
            .filter_map(|above| state.directory.id_of(above.instance_id()))
            .any(|id| state.view.is_outside(id))
}

/// Whether a node's parent is outside the view.
pub(crate) fn is_covered(state: &SessionState, id: NodeId) -> bool {
    let parent = || state.directory.root(id)?.get_parent();
    state.view.has_outside() && parent().is_some_and(|parent| is_hidden(state, &parent))
}

/// Whether a scene node that has not arrived is probably just outside the view.
pub(super) fn is_presumed_outside(state: &SessionState, id: NodeId) -> bool {
    let is_private = state
        .scene
        .get(id)
        .is_some_and(|node| !node.config().policy.visibility.is_public);
    is_covered(state, id) || waits_for_observer(state, id) || (is_private && !is_complete(state))
}

/// Whether a node is declared only once an observer is near. A player who is alone declares all
/// nodes, so that those who join later need not.
fn waits_for_observer(state: &SessionState, id: NodeId) -> bool {
    let has_radius = state
        .scene
        .get(id)
        .is_some_and(|node| node.config().policy.visibility.radius_cm > 0);
    has_radius && !is_complete(state) && state.roster.players().len() > 1
}

/// Hides a node that has not arrived, and declares it unless distance explains its absence.
pub(super) fn presume_outside(session: &SessionHandle, id: NodeId) {
    conceal(session, id);
    let is_due = session.with(|state| {
        if state
            .scene
            .get(id)
            .is_none_or(|node| node.spawned_with().is_some())
        {
            return false;
        }
        let waits = is_covered(state, id) || waits_for_observer(state, id);
        if waits {
            state.view.doubt(id);
        }
        !waits
    });
    if is_due {
        declaration::propose_declared(session, id);
    }
}

/// Hides an unbound node and emits `left_view`, unless it is outside already.
pub(crate) fn conceal(session: &SessionHandle, id: NodeId) {
    show_released(session);
    let found = session.with(|state| {
        let node = state
            .scene
            .alive(id)
            .filter(|_| !state.view.is_outside(id))?;
        // A root with several `SyncedNode`s follows the first one.
        let is_first = state.directory.id_of(node.root().instance_id()) == Some(id);
        let (handle, root) = (node.handle().clone(), is_first.then(|| node.root().clone()));
        state
            .view
            .add_outside(id, root.as_ref().map(Concealment::of));
        state.scene.get_mut(id)?.left_view();
        Some((handle, root))
    });
    let Some((node, root)) = found else { return };
    root.iter().for_each(Concealment::hide);
    if node.is_instance_valid() {
        node.emit("left_view", &[]);
    }
}

/// Shows a node again, before it is bound.
pub(super) fn reveal(session: &SessionHandle, id: NodeId) {
    if session.with(|state| state.view.release(id)) {
        show_released(session);
        session.with(|state| state.scene.get_mut(id).map(SceneNode::reset_body));
    }
}

/// Shows the roots of the nodes that no longer count as outside.
pub(crate) fn show_released(session: &SessionHandle) {
    while let Some(concealment) = session.with(|state| state.view.next_released()) {
        concealment.undo();
    }
}

/// Completes the binding of a node, if it has succeeded.
pub(super) fn bound(session: &SessionHandle, id: NodeId) {
    let is_bound = session.with(|state| {
        let is_bound = state
            .scene
            .alive(id)
            .is_some_and(|node| node.binding().is_some());
        if is_bound {
            audience::reconcile(state, id);
        }
        is_bound
    });
    if is_bound {
        announce(session, id);
    }
}

/// Shows all nodes, which are under local control after a session.
pub(crate) fn reveal_all(session: &SessionHandle) {
    for id in session.with(|state| state.view.outside()) {
        reveal(session, id);
        announce(session, id);
    }
}

fn announce(session: &SessionHandle, id: NodeId) {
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
