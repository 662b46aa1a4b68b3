//! Finds the writes that must be proposed before the next event is applied.

use synced_client::{event::SessionEvent, limits::EVENT_RING};
use synced_protocol::id::NodeId;
use synced_scene::SessionQueries;

use crate::state::{PropertyKey, SessionHandle, SyncedProperty};

/// Passes each node to `found` that a script has written since the last frame's end, in a physics
/// tick or a timer, and whose values the waiting events will replace. Runs getters.
pub(super) fn find(session: &SessionHandle, found: fn(&SessionHandle, NodeId)) {
    let mut nodes = Vec::new();
    session.with(|state| {
        if let Some(channel) = state.connection.channel() {
            channel.peek(EVENT_RING, |event| {
                if let SessionEvent::PropertySet { node, property, .. } = *event {
                    nodes.push(PropertyKey { node, property });
                }
            });
        }
        let roles = state.roster.roles(state.connection.me());
        let me = state.myself_with(roles);
        nodes.retain(|at| {
            state
                .scene
                .get(at.node)
                .is_some_and(|node| node.is_writable_by(me))
                && state
                    .scene
                    .property(*at)
                    .is_some_and(SyncedProperty::may_be_replaced)
        });
    });
    for at in nodes {
        let target = session.with(|state| Some(state.scene.property(at)?.target().clone()));
        let value = target.and_then(|target| target.read_anywhere());
        let is_written =
            |value| session.with(|state| Some(state.scene.property(at)?.is_written(&value)));
        if value.and_then(is_written) == Some(true) {
            found(session, at.node);
        }
    }
}

/// Returns the node on which a method is called. The event after the call may hand the node over,
/// with what the method has written.
pub(super) const fn answering(event: &SessionEvent) -> Option<NodeId> {
    match event {
        SessionEvent::Called(called) => Some(called.node),
        _ => None,
    }
}
