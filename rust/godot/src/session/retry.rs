//! Retries the nodes whose parent or spawner was not in the scene.
//!
//! Godot has no signal for a path that begins to exist, so this polls. Another player can create
//! thousands of such nodes, so each frame tries only a few, in turn.

use std::{collections::BTreeSet, ops::Bound};

use synced_protocol::{id::NodeId, time::Micros};
use synced_transport::clock;

use crate::{
    classes::session::with_state,
    scene::{
        binding::{self, BindingTime},
        instantiate,
    },
    send::propose,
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
    pub(crate) fn run(&mut self, time: BindingTime) {
        in_turn(
            &mut self.uninstantiated,
            |last| with_state(|state| take_next(&mut state.waiting.uninstantiated, last)),
            instantiate::instantiate,
        );
        in_turn(
            &mut self.parentless,
            |last| with_state(|state| take_next(&mut state.waiting.parentless, last)),
            |id| retry_parent(id, time),
        );
    }
}

fn retry_parent(id: NodeId, time: BindingTime) {
    let Some(tree_root) = instantiate::tree_root() else {
        return;
    };
    let bound = with_state(|state| {
        let node = state.scene.alive(id).filter(|it| it.binding().is_some())?;
        let wanted = &state.replicated.get(id)?.spawn().parent;
        let wanted = state.resolve_parent(wanted, &tree_root);
        let rehomes = state.rehomes(id);
        Some((node.node.clone(), node.root.get_parent()?, wanted, rehomes))
    });
    let Some((node, present, wanted, rehomes)) = bound else {
        binding::bind_if_possible(id, time);
        return;
    };
    with_state(|state| match wanted {
        None if !rehomes => _ = state.waiting.parentless.insert(id),
        // Binding it again moves it, and sets its values for that parent.
        Some(wanted) if wanted != present => state.unbind(id),
        _ => _ = state.waiting.unloaded.remove(&id),
    });
    if rehomes && !with_state(|state| state.waiting.unloaded.contains(&id)) {
        propose::reparent(&node, &present);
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

/// A node that still has to wait is put back by whoever tries it.
fn take_next(waiting: &mut BTreeSet<NodeId>, last: NodeId) -> Option<NodeId> {
    let mut later = waiting.range((Bound::Excluded(last), Bound::Unbounded));
    let id = *later.next()?;
    waiting.take(&id)
}
