//! Decides what happens to a body that moves locally although nobody simulates it.
//!
//! Near the edge of the view, the body that supports it may be outside and not collide. Its fall is
//! then only local, and must not be streamed to the players who see both bodies.

use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use crate::{
    scene::view,
    state::{SceneNode, SessionState, SharedBody},
};

/// The width of the edge of a view, in meters. It is at most half of the radius.
const EDGE_WIDTH: f32 = 2.0;

/// What this player does about an abandoned body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Remedy {
    Simulate,
    /// Return the body to its confirmed pose.
    PutBack,
}

/// Returns `None` if the body is left to another player.
pub(super) fn remedy(state: &SessionState, id: NodeId, now: Micros) -> Option<Remedy> {
    let node = state.scene.alive(id)?;
    let body = node.body()?;
    let (radius, is_private) = restrictions(state, id);
    if is_at_edge(state, node, radius) && body.has_slipped(now) {
        return Some(Remedy::PutBack);
    }
    // Without host rights, the first player may not see the body, so everyone who does steps in.
    let is_unattended =
        (radius.is_some() || is_private) && state.roster.acting_host() == PlayerId::SERVER;
    let is_first = state.roster.first_near(state.connection.me()) == Some(state.connection.me());
    (is_first || is_unattended || body.is_pushed_here(now)).then_some(Remedy::Simulate)
}

/// Returns an interrupted body if this player may simulate it, and sees what could support it.
pub(super) fn resumable(state: &SessionState, id: NodeId) -> Option<&SharedBody> {
    let node = state.scene.alive(id)?;
    let may_simulate = state.myself().may_simulate_unowned(node.config().policy);
    let (radius, _) = restrictions(state, id);
    node.body()
        .filter(|_| may_simulate && !is_at_edge(state, node, radius))
}

/// Returns the radius within which a node is visible, and whether the node is private.
pub(super) fn restrictions(state: &SessionState, id: NodeId) -> (Option<f32>, bool) {
    let ancestry = state.replicated.ancestry(id);
    ancestry.fold((None, false), |(radius, is_private), above| {
        let visibility = above.visibility();
        (
            visibility.radius().or(radius),
            is_private || !visibility.is_public,
        )
    })
}

fn is_at_edge(state: &SessionState, node: &SceneNode, radius: Option<f32>) -> bool {
    radius.is_some_and(|radius| {
        !view::is_complete(state)
            && !state
                .view
                .is_near(node.root(), radius - EDGE_WIDTH.min(radius / 2.0))
    })
}
