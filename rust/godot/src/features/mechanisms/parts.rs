//! Takes the parts of a mechanism out of the ordinary replication, and returns them to it.

use synced_physics::{Mover, Request, Scene};
use synced_protocol::{id::NodeId, simulation::SimulationClaim};
use synced_transport::clock;

use crate::{scene::physics::PhysicsScene, state::SessionState};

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
        state.attachments.shown(*id).is_none()
            && node.is_some_and(|node| node.ownership().is_some())
    };
    let free = Vec::from_iter(parts.iter().copied().filter(is_free));
    if !free.is_empty() {
        PhysicsScene::new(state).send(Request::Claim(free, SimulationClaim::Touch { since }));
    }
}

/// Undoes [`seat`], unless an attachment places the part.
pub(super) fn unseat(state: &mut SessionState, id: NodeId) {
    if state
        .attachments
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
    node.body_mut()
        .into_iter()
        .for_each(|body| body.end_pull(mover));
    // The simulator was right to be silent until now.
    state
        .simulators()
        .record_activity(mover.player(me), clock::now());
    state.scene.wake(id);
}
