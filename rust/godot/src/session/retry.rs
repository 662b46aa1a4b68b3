//! Retries the nodes whose parent or spawner was not in the scene.
//!
//! Godot has no signal for a path that begins to exist, so this polls. Another player can create
//! thousands of such nodes, so each frame tries only a few, in turn.

use synced_protocol::{id::NodeId, time::Micros};
use synced_transport::clock;

use crate::{
    engine::hierarchy,
    scene::{
        binding::{self, BindingTime},
        instantiate, tree,
    },
    send::propose,
    state::SessionHandle,
};

/// How long a frame may retry nodes of each kind.
const TIME_MAX: Micros = Micros(250);

/// The pass, with the last node of each kind that it has tried.
#[derive(Debug, Default)]
pub(crate) struct RetryPass {
    uninstantiated: NodeId,
    parentless: NodeId,
}

impl RetryPass {
    /// Departures must have been processed before.
    pub(crate) fn run(&mut self, session: &SessionHandle, time: BindingTime) {
        in_turn(
            &mut self.uninstantiated,
            |last| session.with(|state| state.waiting_mut().next_uninstantiated(last)),
            |id| instantiate::instantiate(session, id),
        );
        in_turn(
            &mut self.parentless,
            |last| session.with(|state| state.waiting_mut().next_parentless(last)),
            |id| retry_parent(session, id, time),
        );
    }
}

fn retry_parent(session: &SessionHandle, id: NodeId, time: BindingTime) {
    let Some(tree_root) = hierarchy::tree_root() else {
        return;
    };
    let bound = session.with(|state| {
        let node = state
            .scene()
            .alive(id)
            .filter(|it| it.binding().is_some())?;
        let wanted = &state.replicated().get(id)?.spawn().parent;
        let wanted = tree::resolve_parent(state, wanted, &tree_root);
        let rehomes = tree::rehomes(state, id);
        Some((
            node.handle().clone(),
            node.root().get_parent()?,
            wanted,
            rehomes,
        ))
    });
    let Some((node, present, wanted, rehomes)) = bound else {
        binding::bind_if_possible(session, id, time);
        return;
    };
    match wanted {
        None if !rehomes => session.with(|state| state.waiting_mut().await_parent(id)),
        // Binding it again moves it, and sets its values for that parent.
        Some(wanted) if wanted != present => session.with(|state| state.unbind(id)),
        _ => {
            session.with(|state| state.waiting_mut().clear_unloaded(id));
            if rehomes {
                propose::reparent(session, &node, &present);
            }
        }
    }
}

/// Tries the nodes after `last` until the time is over or all have had their turn.
fn in_turn(last: &mut NodeId, next: impl Fn(NodeId) -> Option<NodeId>, retry: impl Fn(NodeId)) {
    let deadline = clock::now() + TIME_MAX;
    while let Some(id) = next(*last) {
        *last = id;
        retry(id);
        if clock::now() > deadline {
            return;
        }
    }
    *last = NodeId::ROOT;
}
