//! Has the engine report the next movement of a node that is no longer read.

use synced_protocol::id::NodeId;

use crate::{engine::transform_listener::TransformListener, state::SessionHandle};

/// The next change of one of the node's synced transforms will wake it. May run scripts.
pub(crate) fn arm(session: &SessionHandle, id: NodeId) {
    while let Some(parent) = session.with(|state| state.scene.visit(id)?.arm_listeners())
        && let Some(listener) = TransformListener::attach(parent, id)
    {
        session.with(|state| {
            state
                .scene
                .visit(id)
                .map(|node| node.add_listener(listener))
        });
    }
}
