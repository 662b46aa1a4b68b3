//! Keeps a node that this player gets late from acting out its past.
//!
//! Its confirmed pose is where it last rested. If it is moving, only its stream tells where it is,
//! and no area may detect it until then.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    value::BodyState,
};

use crate::{
    engine::{placement::Undetected, rigid_body::RigidBody},
    state::{SceneNode, SessionState},
};

/// Handles a node that was just bound.
pub(super) fn begin(state: &mut SessionState, id: NodeId) -> Option<()> {
    let (node, known) = state.scene.alive(id).zip(state.replicated.get(id))?;
    let is_in_snapshot = !state.connection.is_up();
    let is_first = state.connection.is_connecting() || !node.has_entered_view();
    // Nothing of a node that the present commit has spawned is older than that commit.
    let past = LogIndex(1)..=state.replicated.log_index();
    let is_old = is_in_snapshot || known.versions().iter().any(|it| past.contains(it));
    if !(is_first && is_old && known.is_confirmed() && node.config().has_live_position()) {
        return None;
    }
    let is_moved = is_moved_by_other(state, node);
    if let Some(mut body) = RigidBody::of(node.root()).filter(|_| node.body().is_some()) {
        // The velocity is that of the spawn, or of the time before the session.
        body.set_velocities(&BodyState::default());
        // An owned body may well be resting, with others on top. At the edge of the range, those
        // are put back if they slip.
        let is_owned = known.owner() != PlayerId::SERVER;
        if is_owned && !is_in_snapshot && known.visibility().radius_cm == 0 {
            return None;
        }
    }
    if is_moved && node.receives_live() && !state.connection.is_replaying() {
        let colliders = Undetected::begin(node.root())?;
        state.arrivals.add(id, colliders, is_in_snapshot);
    }
    Some(())
}

/// Lets physics detect the nodes whose place is known by now. Runs in each tick, and after a join.
pub(crate) fn run(state: &mut SessionState) {
    if state.connection.is_up() {
        let mut arrivals = std::mem::take(&mut state.arrivals);
        arrivals.tick(|id| {
            let node = state.scene.alive(id)?;
            is_moved_by_other(state, node).then(|| state.shown_at(node))
        });
        state.arrivals = arrivals;
    }
}

fn is_moved_by_other(state: &SessionState, node: &SceneNode) -> bool {
    let (me, sender) = (
        state.connection.me(),
        node.sender(|| state.roster.acting_host()),
    );
    sender.is_some_and(|it| ![me, PlayerId::SERVER].contains(&it)) && !node.is_held_by(me)
}
