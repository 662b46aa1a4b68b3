//! Keeps what scripts do to the nodes of a new or a large scene that wait for their binding.
//!
//! Such a node is bound as soon as it is used. A value that a script has written meanwhile then
//! stays, and change detection sends it or reports it like any other write.

use std::rc::Rc;

use synced_protocol::{id::NodeId, mutation::Lane};
use synced_scene::LifeEvent;

use super::{targets, tree};
use crate::{
    engine::pose,
    state::{SessionHandle, SessionState, Snapshot},
};

/// Records the values of the nodes that begin to wait. Runs scripts.
pub(crate) fn begin(session: &SessionHandle, nodes: &[NodeId]) {
    for id in watch(session, nodes) {
        need(session, id);
    }
}

/// Records the values of a scene that has just become the current one. What scripts write from now
/// on is a change, and no longer a part of the scene. Runs getters.
pub(crate) fn watch_queued(session: &SessionHandle) {
    let queued = session.with(|state| state.connection.is_joined().then(|| state.lives.queued()));
    watch(session, &queued.unwrap_or_default());
}

/// Returns the nodes that cannot wait.
fn watch(session: &SessionHandle, nodes: &[NodeId]) -> Vec<NodeId> {
    let mut urgent = Vec::new();
    for &id in nodes {
        let targets = targets::resolve(session, id).unwrap_or_default();
        let watched = session.with(|state| {
            let node = state.scene.get(id)?;
            // Hands, and what they hold, must go on.
            let is_urgent = node.tracker().is_some() || state.hooks().is_attached(state, id);
            urgent.extend(is_urgent.then_some(id));
            if state.scene.snapshots().contains_key(&id) {
                return None;
            }
            // Physics moves a body, and the binding of an ancestor changes a global pose. A script
            // that moves a node in every frame must go on from its saved place.
            let is_watched = |(index, (path, lane)): (usize, &(String, Lane))| {
                *lane != Lane::Body
                    && !(*lane == Lane::Live && node.config().policy.is_saved(index))
                    && !(pose::is_global(path) && tree::synced_ancestors(state, id).count() > 0)
            };
            Some(Vec::from_iter(
                node.config().properties.iter().enumerate().map(is_watched),
            ))
        });
        if let Some(watched) = watched {
            let snapshot = Rc::new(Snapshot::of(targets.into_iter().zip(watched)));
            session.with(|state| state.scene.snapshots_mut().insert(id, snapshot));
        }
    }
    urgent
}

/// Whether a node waits for a later frame.
pub(crate) fn is_deferred(state: &SessionState, id: NodeId) -> bool {
    state.lives.is_waiting(id) && state.scene.snapshots().contains_key(&id)
}

/// Binds a node now if it waits for a later frame. Runs scripts.
pub(crate) fn need(session: &SessionHandle, id: NodeId) {
    if session.with(|state| is_deferred(state, id)) {
        session.report(LifeEvent::Needed(id));
    }
}

/// Like [`need`], if a script has written the node.
pub(crate) fn need_if_written(session: &SessionHandle, id: NodeId) {
    let snapshot = session.with(|state| state.scene.snapshots().get(&id).cloned());
    if snapshot.is_some_and(|snapshot| snapshot.has_writes()) {
        need(session, id);
    }
}

/// Binds all waiting nodes that scripts have written, so that no operation overtakes a write.
pub(crate) fn bind_written(session: &SessionHandle) {
    written(session).for_each(|(id, _)| need(session, id));
}

/// Binds the waiting nodes with a confirmed write, which may last only for this frame. A node that
/// merely moves can wait, because only its last live value matters.
pub(crate) fn bind_confirmed_writes(session: &SessionHandle) {
    for (id, snapshot) in written(session) {
        let config = session.with(|state| Some(state.scene.get(id)?.config().properties.clone()));
        let mut lanes = config.iter().flat_map(|listed| listed.iter()).enumerate();
        if lanes.any(|(index, (_, lane))| *lane == Lane::Confirmed && snapshot.is_written(index)) {
            need(session, id);
        }
    }
}

/// The waiting nodes that scripts have written. Runs getters.
fn written(session: &SessionHandle) -> impl Iterator<Item = (NodeId, Rc<Snapshot>)> {
    let waiting = session.with(|state| {
        let snapshots = state.lives.has_waiting().then(|| state.scene.snapshots());
        let all = snapshots.into_iter().flat_map(|snapshots| snapshots.iter());
        Vec::from_iter(all.map(|(id, snapshot)| (*id, Rc::clone(snapshot))))
    });
    waiting
        .into_iter()
        .filter(|(_, snapshot)| snapshot.has_writes())
}

/// Finds out what scripts have written to a node, before the session changes it. Runs getters.
pub(super) fn close(session: &SessionHandle, id: NodeId) {
    if let Some(mut snapshot) = session.with(|state| state.scene.snapshots_mut().remove(&id)) {
        Rc::make_mut(&mut snapshot).close();
        session.with(|state| state.scene.snapshots_mut().insert(id, snapshot));
    }
}

/// Returns the snapshot of a node that has waited, until it is bound.
pub(super) fn snapshot(state: &SessionState, id: NodeId) -> Option<Rc<Snapshot>> {
    state.scene.snapshots().get(&id).cloned()
}
