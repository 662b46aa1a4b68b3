//! `SyncedNode.teleport()`: makes other players apply a node's new live values without
//! interpolation.

use godot::obj::InstanceId;
use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::Mutation,
    simulation::SimulationClaim,
};

use crate::{
    engine::{pose::GlobalPose, rigid_body::RigidBody},
    scene::{
        advice::{self, Goal},
        deferred, report, view,
    },
    state::{NodeHandle, OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Marks a node's changes in this frame as a teleport. Reports an error once if this player may not
/// move the node. Returns the root that was teleported.
pub(crate) fn teleport(session: &SessionHandle, node: &NodeHandle) -> Option<InstanceId> {
    let (id, mut root) = (node.class().id(), node.class().get_root()?);
    if session.with(|state| id.is_some_and(|id| state.lives.is_hidden(id))) {
        report::warning(node, &format!("teleport: {}", view::OUTSIDE));
        return None;
    }
    if let Some(id) = id.filter(|id| session.with(|state| deferred::is_deferred(state, *id))) {
        // The binding would put a body back.
        let pose = GlobalPose::of(&root);
        deferred::need(session, id);
        pose.inspect(|pose| pose.apply(&root));
        if !root.is_instance_valid() {
            return None;
        }
    }
    root.reset_physics_interpolation();
    // The next physics tick would overwrite a position that was set in an input handler.
    if root.is_instance_valid() && root.is_inside_tree() && RigidBody::of(&root).is_some() {
        root.call("force_update_transform", &[]);
    }
    let Some(id) = id.filter(|id| !session.with(|state| mark(state, *id))) else {
        return Some(root.instance_id_unchecked());
    };
    let advice = session.with(|state| advice::for_rights(state, id, Goal::Change));
    report::refusal(node, "teleport: this player does not own the node", &advice);
    None
}

/// Returns `false` if this player may not move the node.
pub(crate) fn mark(state: &mut SessionState, id: NodeId) -> bool {
    let me = state.connection.me();
    let Some(node) = state.scene.get_mut(id).filter(|node| node.is_alive()) else {
        return true;
    };
    // An unbound node is not visible to other players.
    let is_held = node.ownership().is_none() || node.is_streamed_by(me);
    let is_free = node.ownership().map(|ownership| ownership.owner()) == Some(PlayerId::SERVER);
    let is_loose = node.body().is_some_and(|body| !body.is_held_still());
    let is_claimed = !is_held && is_free && is_loose;
    let is_carried =
        node.is_body_frozen() && node.ownership().is_some_and(|known| known.stands_in());
    if !is_held && !is_claimed && !is_carried {
        return false;
    }
    node.teleported();
    node.outdate_live(|_| true);
    // The pose of a body that was flying until now is not read in every frame.
    state.scene.recheck(id);
    state.write_order.teleported(id);
    if is_claimed || is_carried {
        claim(state, id);
    }
    true
}

/// Claims an unowned body that a script has moved, because servers relay only its simulator's pose.
pub(super) fn claim(state: &mut SessionState, id: NodeId) {
    let node = state.scene.get_mut(id).filter(|node| node.is_body_frozen());
    if let Some(binding) = node.and_then(|node| node.binding_mut()) {
        binding.ownership_mut().carry();
    }
    let since = state.replicated.log_index();
    let (nodes, claim) = (vec![id], SimulationClaim::Touch { since });
    let change = OptimisticChange::Simulate(id, claim);
    state.propose(Proposal::new(Mutation::Simulate { nodes, claim }, change));
}
