//! Continues a body's motion across a shift of the world root.

use glam::Vec3;
use synced_client::physics::{BodyOffset, extrapolated};
use synced_protocol::{time::Micros, value::BodyState};

use crate::engine::{
    rigid_body::RigidBody,
    space::{self, Isometry},
};

/// A body is only put back on its course from within this many steps, plus `SLACK_M` meters.
/// Otherwise a script has moved it.
const STEPS_MAX: f32 = 3.0;
const SLACK_M: f32 = 0.01;

/// Turns the velocities with the root, which the engine does not do.
pub(super) fn turn(body: &mut RigidBody, step: Isometry, last: Option<&BodyState>) {
    let (state, root) = (body.state_for_step(), body.space());
    let turned = root.inverse().state(step.state(root.state(state)));
    let choose = |of: fn(&BodyState) -> [f32; 3]| {
        let error = |it| last.map_or(0.0, |last| Vec3::from(of(it)).distance(of(last).into()));
        of(if space::has_followed(error(&state), error(&turned)) {
            &state
        } else {
            &turned
        })
    };
    body.set_velocities(&BodyState {
        linear_velocity: choose(|it| it.linear_velocity),
        angular_velocity: choose(|it| it.angular_velocity),
        ..state
    });
}

/// The offset that returns a body to its course in the first tick after the global movement `step`.
///
/// Between two ticks, a node is one step behind its body, so moving it loses that step. After a
/// shift in an input handler, the engine instead puts the node back to its old global pose.
pub(super) fn lost_motion(
    body: &RigidBody,
    step: Isometry,
    last: &BodyState,
    tick: Micros,
) -> Option<BodyOffset> {
    let (state, root) = (body.state(), body.space());
    let start = BodyState {
        position: last.position,
        rotation: last.rotation,
        ..state
    };
    let expected = extrapolated(&start, tick);
    let distance = |it: BodyState| BodyOffset::between(&it, &expected).distance.length();
    let shifted = root.inverse().state(step.state(root.state(state)));
    let is_explained =
        distance(state).min(distance(shifted)) < STEPS_MAX * distance(start) + SLACK_M;
    Some(BodyOffset::between(&state, &expected)).filter(|it| is_explained && !it.is_negligible())
}
