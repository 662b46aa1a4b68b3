//! Keeps a node that this player gets late from acting out its past.
//!
//! Its confirmed pose is where it last rested. If it is moving, only its stream tells where it is,
//! and no area may detect it until then.

use synced_physics::{BodyEvent, NodeOwnership, Velocities};
use synced_protocol::id::{LogIndex, NodeId, PlayerId};
use synced_transport::clock;

use crate::{
    engine::viewpoint,
    state::{SceneNode, SessionState, StreamDue},
};

/// Where a node of the scene file is before it is bound, if it can move.
pub(super) fn local_position(state: &SessionState, id: NodeId) -> Option<[f32; 3]> {
    let node = state.scene.alive(id)?;
    let is_here = node.spawned_with().is_none();
    (is_here && node.config().has_live_position()).then(|| viewpoint::position(node.root()))?
}

/// Handles a node that was just bound. `before` is its earlier [`local_position`].
pub(super) fn begin(state: &mut SessionState, id: NodeId, before: Option<[f32; 3]>) {
    let Some((node, known)) = state.scene.alive(id).zip(state.replicated.get(id)) else {
        return;
    };
    // An attached node has no stream, and is placed before the next tick.
    if known
        .attachment()
        .is_some_and(|held| !held.mount.is_streamed)
    {
        return;
    }
    let is_in_snapshot = !state.connection.is_up();
    let is_first = state.connection.is_connecting() || !node.has_entered_view();
    let is_streamed =
        is_moved_by_other(state, node) && node.receives_live() && !state.connection.is_replaying();
    if is_first && is_streamed && node.tracker().is_some() {
        state.arrivals.add(id, node.root(), StreamDue::Always, true);
        return;
    }
    // Nothing of a node that the present commit has spawned is older than that commit.
    let past = LogIndex(1)..=state.replicated.log_index();
    let is_old = is_in_snapshot
        || known
            .versions()
            .iter()
            .any(|version| past.contains(version));
    if !(is_first && is_old && known.is_confirmed() && node.config().has_live_position()) {
        return;
    }
    let was_moving = state.arrivals.was_moving(id, clock::now());
    // A resting node sends nothing, and its load would fall during the wait. A snapshot needs no
    // wait, and at the edge of the range, bodies are put back if they slip.
    let keeps_load = is_in_snapshot || known.visibility().radius_cm > 0;
    let (root, is_owned) = (node.root().clone(), known.owner() != PlayerId::SERVER);
    let is_interrupted = node.ownership().is_some_and(NodeOwnership::is_interrupted);
    if let Some(shared) = state.scene.get_mut(id).and_then(SceneNode::body_mut) {
        if is_streamed {
            shared.handle(BodyEvent::Arrived);
        } else if is_interrupted {
            shared.handle(BodyEvent::ArrivedInterrupted { at: clock::now() });
        }
        // The velocity is that of the spawn, or of the time before the session.
        shared.engine_body().set_velocities(Velocities::default());
        // An owned body may well be resting.
        if is_owned && !keeps_load && !was_moving {
            return;
        }
    }
    if is_streamed {
        // The player may be standing on a platform that was already at this place.
        let with_platforms = was_moving || keeps_load && before != viewpoint::position(&root);
        let due = if is_in_snapshot {
            StreamDue::AtJoin
        } else {
            StreamDue::IfMoving
        };
        state.arrivals.add(id, &root, due, with_platforms);
    }
}

/// Lets physics detect the nodes whose place is known by now. Runs in each tick, and after a join.
pub(crate) fn run(state: &mut SessionState) {
    if state.connection.is_up() {
        let mut arrivals = std::mem::take(&mut state.arrivals);
        arrivals.tick(|id| {
            let node = state.scene.alive(id)?;
            is_moved_by_other(state, node).then(|| state.shown_at(id, node))
        });
        state.arrivals = arrivals;
    }
}

fn is_moved_by_other(state: &SessionState, node: &SceneNode) -> bool {
    let (me, sender) = (state.connection.me(), node.sender());
    sender.is_some_and(|sender| ![me, PlayerId::SERVER].contains(&sender))
        && !node.is_claimed_by(me)
}
