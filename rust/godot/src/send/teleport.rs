//! `SyncedNode.teleport()`: makes the other players jump to a node's new live values.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Mutation,
    simulation::SimulationClaim,
};

use crate::{
    classes::{node::SyncedNode, session::with_state},
    scene::report,
    state::{NodeError, OptimisticChange, Proposal, SessionState},
};

/// Marks the present frame's changes of a node as a teleport. Reports an error once if this player
/// may not move the node.
pub(crate) fn teleport(node: &Gd<SyncedNode>) {
    let (id, root) = (node.bind().id(), node.bind().get_root());
    if let Some(mut root) = root {
        root.reset_physics_interpolation();
    }
    let Some(id) = id else { return };
    if with_state(|state| {
        !mark(state, id) && state.reported.node_error(id, NodeError::RefusedTeleport)
    }) {
        let message = "teleport: this player does not own the node. Call request_ownership() first";
        report::error_at(id, message);
    }
}

/// Returns `false` if this player may not move the node.
fn mark(state: &mut SessionState, id: NodeId) -> bool {
    let me = state.connection.me();
    let Some(node) = state.scene.get_mut(id).filter(|node| node.is_alive()) else {
        return true;
    };
    // Without a session, or before the session has the node, nobody else sees it.
    let is_held = node.ownership().is_none() || node.is_held_by(me);
    let is_free = node.ownership().map(|it| it.owner()) == Some(PlayerId::SERVER);
    let is_loose = node.body().is_some_and(|body| !body.is_held_still());
    let is_claimed = !is_held && is_free && is_loose;
    if !is_held && !is_claimed {
        return false;
    }
    node.teleported();
    state.write_order.teleported(id);
    if is_claimed {
        let since = state.replicated.log_index();
        let (nodes, claim) = (vec![id], SimulationClaim::Touch { since });
        let change = OptimisticChange::Simulate(id, claim);
        state.propose(Proposal::new(Mutation::Simulate { nodes, claim }, change));
    }
    true
}
