//! Confirms the last values of the streams that end because this game has unloaded their scene.
//!
//! The leader does that for a level's bodies and unowned nodes, and for a player who leaves.

use synced_physics::BodyOffset;
use synced_protocol::{
    id::{NodeId, PropertyId},
    simulation::Simulator,
    value::{BodyState, Value},
    view::Location,
};

use crate::{
    engine::variant,
    state::{SceneNode, SessionHandle, SessionState},
};

/// Returns the unconfirmed values that this player streams for a node that is leaving the tree.
pub(super) fn collect(state: &SessionState, id: NodeId) -> Option<Vec<(PropertyId, Value)>> {
    let node = state
        .scene
        .get(id)
        .filter(|node| node.is_streamed_by(state.connection.me()))?;
    let values = (0..)
        .map(PropertyId)
        .zip(node.binding()?.properties())
        .filter_map(|(index, property)| {
            let live = property
                .live()
                .filter(|live| !live.is_settled() && !property.is_body())?;
            let value = variant::to_value(&live.last_value(), &state.directory).ok()?;
            (value != Value::Nil).then_some((index, value))
        });
    Some(values.collect())
}

/// Whether a body waits for a simulator where its mover has left it. Its confirmed
/// pose is older than that.
pub(crate) fn is_left_behind(state: &SessionState, id: NodeId) -> bool {
    has_missed_motion(state, id)
        && state.replicated.get(id).is_some_and(|known| {
            known.simulator() == Simulator::INTERRUPTED
                && matches!(known.location(), Some(Location::Left(..)))
        })
}

/// A copy that has followed the stream knows more than the world's location tells.
fn has_missed_motion(state: &SessionState, id: NodeId) -> bool {
    let is_attached = state
        .replicated
        .get(id)
        .is_some_and(|known| known.attachment().is_some());
    let body = state.scene.get(id).and_then(SceneNode::body);
    body.is_some_and(|body| body.logic().has_missed_motion(is_attached))
}

/// Calls [`show_pose`] if this game has opened the body's level before it learned that the mover
/// had left. Runs scripts.
pub(crate) fn show_late_pose(session: &SessionHandle, id: NodeId) {
    let is_late = session.with(|state| {
        let me = state.connection.me();
        !state.connection.is_replaying()
            && has_missed_motion(state, id)
            && state.replicated.get(id).is_some_and(|known| {
                ![known.owner(), known.simulator().player].contains(&me)
                    && [state.replicated.level_around(id), known.round().level]
                        .into_iter()
                        .any(|level| state.roots.file_of(level).is_some())
            })
    });
    if is_late {
        show_pose(session, id);
    }
}

/// Moves a body that was just bound to where its mover has left it. Runs scripts.
pub(super) fn show_pose(session: &SessionHandle, id: NodeId) {
    let Some((mut body, (position, rotation))) = session.with(|state| {
        let pose = state.replicated.get(id)?.location()?.left_pose()?;
        Some((state.scene.alive(id)?.body()?.engine_body(), pose))
    }) else {
        return;
    };
    let from = body.state();
    body.jump(&BodyOffset::between(
        &from,
        &BodyState {
            position,
            rotation,
            ..from
        },
    ));
}
