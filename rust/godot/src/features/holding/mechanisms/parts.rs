//! Takes the parts of a mechanism out of the ordinary replication, and returns them to it.

use std::collections::BTreeMap;

use synced_physics::{Body, BodyEvent, Mover, NodeOwnership, Request, Scene};
use synced_protocol::{id::NodeId, simulation::SimulationClaim};
use synced_transport::clock;

use super::assembly::Assembly;
use crate::{
    features::{holding::state::HoldingState, physics::scene::PhysicsScene},
    state::SessionState,
};

/// Leaves a part to this game's engine. A new binding undoes that.
pub(super) fn seat(state: &mut SessionState, id: NodeId) {
    let node = state.scene.get_mut(id).filter(|node| node.is_alive());
    if let Some(body) = node.and_then(|node| node.body_mut()) {
        body.begin_pull();
    }
}

/// Makes this player the simulator of the parts that nobody holds.
pub(super) fn claim(state: &mut SessionState, parts: &[NodeId]) {
    let since = state.replicated.log_index();
    let is_free = |id: &NodeId| {
        let node = state.scene.get(*id).filter(|node| node.body().is_some());
        state.features.attachments().shown(*id).is_none()
            && node.is_some_and(|node| node.ownership().is_some())
    };
    let free = Vec::from_iter(parts.iter().copied().filter(is_free));
    if !free.is_empty() {
        PhysicsScene::new(state).send(Request::Claim(free, SimulationClaim::Touch { since }));
    }
}

/// Whether another player has moved a part on, so that this game's copy is outdated.
pub(super) fn is_superseded(state: &SessionState, id: NodeId) -> bool {
    let node = state.scene.get(id);
    let known = node.and_then(|node| node.body().zip(node.mover(state.connection.me())));
    known.is_some_and(|(body, mover)| body.logic().is_superseded(mover))
}

/// Takes those out of the `rested` bodies whose mechanism has a part that still moves. Parts that
/// are put to rest in turns strain their joints, and can wake each other forever.
pub(crate) fn rest_together(state: &mut SessionState, rested: &mut Vec<NodeId>) {
    let logic = |id: NodeId| Some(state.scene.alive(id)?.body()?.logic());
    let mut moves_by_part = BTreeMap::new();
    let has_moving_part = |id: &mut NodeId| {
        if !moves_by_part.contains_key(id)
            && logic(*id).is_some_and(Body::is_jointed)
            && let Some(node) = state.scene.alive(*id)
            && let Ok(body) = node.root().clone().try_cast()
        {
            let parts = Assembly::around(state, &body).ids(state);
            let mut bodies = parts.iter().copied().filter_map(logic);
            let moves = bodies.any(Body::is_simulating);
            moves_by_part.extend(parts.into_iter().map(|part| (part, moves)));
        }
        logic(*id).is_some_and(Body::is_jointed) && moves_by_part.get(id) == Some(&true)
    };
    for id in Vec::from_iter(rested.extract_if(.., has_moving_part)) {
        if let Some(node) = state.scene.get_mut(id) {
            node.tell_body(BodyEvent::RestPostponed);
        }
    }
}

/// Undoes [`seat`], unless an attachment places the part.
pub(super) fn unseat(state: &mut SessionState, id: NodeId) {
    if state
        .features
        .attachments()
        .mounted(id)
        .is_some_and(|mounted| mounted.role.is_seated())
    {
        return;
    }
    let me = state.connection.me();
    let Some(node) = state.scene.get_mut(id) else {
        return;
    };
    let mover = node.mover(me).unwrap_or(Mover::Nobody);
    let is_interrupted = node.ownership().is_some_and(NodeOwnership::is_interrupted);
    if let Some(body) = node.body_mut() {
        body.end_pull(mover, is_interrupted);
    }
    // The simulator was right to be silent until now.
    state
        .simulators()
        .record_activity(mover.player(me), clock::now());
    state.scene.wake(id);
}
