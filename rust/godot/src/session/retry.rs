//! Retries the nodes whose parent or spawner was not in the scene.
//!
//! Godot has no signal for a node appearing at a given path, so this module polls. Another player
//! can create thousands of waiting nodes, so each frame retries only a few, round-robin. Those
//! without an instance are retried only after the tree has changed.

use synced_protocol::{id::NodeId, time::Micros};
use synced_transport::clock;

use crate::{
    engine::hierarchy,
    scene::{
        binding::{self, BindingTime},
        instantiate,
        tree::{self, TreeChanges},
    },
    send::propose,
    state::SessionHandle,
};

/// The time that each frame may spend retrying each kind of node.
const TIME_MAX: Micros = Micros(250);

/// The retry pass, with the last node of each kind that it tried.
#[derive(Debug, Default)]
pub(crate) struct RetryPass {
    uninstantiated: NodeId,
    parentless: NodeId,
    changes: TreeChanges,
}

impl RetryPass {
    /// Retries waiting nodes. The nodes that have left the tree must be processed first.
    pub(crate) fn run(&mut self, session: &SessionHandle, time: BindingTime) {
        session.with(|state| {
            if self.uninstantiated == NodeId::ROOT && self.changes.take(state) {
                state.waiting.queue_blocked();
            }
        });
        in_turn(
            &mut self.uninstantiated,
            |last| session.with(|state| state.waiting.next_uninstantiated(last)),
            |id| instantiate::instantiate(session, id),
        );
        in_turn(
            &mut self.parentless,
            |last| session.with(|state| state.waiting.next_parentless(last)),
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
            .scene
            .alive(id)
            .filter(|node| node.binding().is_some())?;
        let wanted = &state.replicated.get(id)?.spawn().parent;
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
        None if !rehomes => session.with(|state| state.waiting.await_parent(id)),
        // Rebinding moves the node, and sets its values for the new parent.
        Some(wanted) if wanted != present => session.with(|state| state.unbind(id)),
        _ => {
            session.with(|state| state.waiting.clear_unloaded(id));
            if rehomes {
                propose::reparent(session, &node, &present);
            }
        }
    }
}

/// Retries the nodes after `last` until time runs out or all have been tried.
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
