//! Sends a jump (a discontinuous change of a live property) in the same transaction as the node's
//! confirmed writes from that frame.
//!
//! Confirmed values are shown on arrival, live values after the playout delay. A node that is moved
//! and made visible would therefore appear at its old position first. Steady motion stays on the
//! live lane: showing it early would make the node stutter with every confirmed write.

use godot::{classes::Engine, obj::Singleton};
use synced_client::playout::{Meaning, distance, is_spatial};
use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::MAX_TREE_DEPTH,
    time::Micros,
    value::Value,
};

use crate::{
    engine::{raw::EngineValue, variant},
    scene::confirm,
    state::{PropertyKey, SessionHandle, SessionState, StepTiming, SyncedProperty},
};

/// A property that has not changed for this long counts as at rest.
const REST: Micros = Micros::from_millis(100);
/// The minimum distance of a jump, in meters.
const JUMP_DISTANCE_MIN: f32 = 0.25;
/// If a node is already moving, a change counts as a jump only above this speed, in meters per
/// second.
const JUMP_SPEED_MIN: f32 = 10.0;
/// A jump must also be this many times faster than the previous change. The factor is above 2,
/// because the measured speed of steady motion doubles when a frame has no physics tick.
const JUMP_SPEEDUP_MIN: f32 = 3.0;

/// Appends the node's live values that jumped in this frame to `written`. `now` is local time. Runs
/// getters, which may free any node.
pub(crate) fn append(
    session: &SessionHandle,
    node: NodeId,
    written: &mut Vec<(PropertyId, Value)>,
    now: Micros,
) {
    let targets = session.with(|state| {
        let held = state.scene.get(node);
        let held = held.filter(|held| held.is_streamed_by(state.connection.me()))?;
        Some(held.targets_where(SyncedProperty::is_live))
    });
    for (property, target) in targets.unwrap_or_default() {
        let Some(value) = target.read_anywhere() else {
            continue;
        };
        let at = PropertyKey { node, property };
        let jumped = session.with(|state| jumped(state, at, &value, written, now));
        // An invalid value would make the server reject the confirmed writes too.
        let jumped = jumped.filter(Value::has_sound_numbers);
        written.extend(jumped.map(|value| (property, value)));
    }
}

/// Returns a live property's current value if the property has just jumped to that value.
fn jumped(
    state: &SessionState,
    at: PropertyKey,
    value: &EngineValue,
    written: &[(PropertyId, Value)],
    now: Micros,
) -> Option<Value> {
    let node = state.scene.alive(at.node)?;
    let binding = node.binding()?;
    let property = binding.properties().get(usize::from(at.property.0))?;
    let live = property.live()?;
    let is_teleport = binding.was_teleported_in(Engine::singleton().get_process_frames());
    let to_value = |value: &EngineValue| variant::to_value(value, &state.directory).ok();
    let body = node.body().filter(|_| property.is_body());
    if let Some(body) = body.filter(|body| !body.is_held_still()) {
        return (is_teleport || body.was_moved_by_script()).then(|| to_value(value))?;
    }
    let ((before, timing), earlier) = live.steps_to(value, now)?;
    let (before, value) = (to_value(before)?, to_value(value)?);
    let earlier_speed = earlier.and_then(|(from, timing)| {
        Some(distance(&to_value(from)?, &before) / timing.span.as_secs_f64() as f32)
    });
    let step = Step {
        before: &before,
        after: &value,
        timing,
        earlier_speed: earlier_speed.unwrap_or_default(),
    };
    // Angles have no meaningful distance, so a change counts as a jump only if the angle was at
    // rest.
    let is_turning = property.target().meaning() != Meaning::Plain && timing.rest < REST;
    let is_visibility = |&(property, _): &(PropertyId, Value)| {
        let path = confirm::property_path(state, PropertyKey { property, ..at });
        path.is_some_and(|path| path.rsplit(':').next() == Some("visible"))
    };
    let is_jump = is_teleport || (!is_turning && step.is_jump(written.iter().any(is_visibility)));
    is_jump.then_some(value)
}

/// One change of a live property.
struct Step<'a> {
    before: &'a Value,
    after: &'a Value,
    timing: StepTiming,
    /// The speed of the previous change, in meters per second.
    earlier_speed: f32,
}

impl Step<'_> {
    /// Whether the change is a jump, as opposed to the start or continuation of steady motion.
    fn is_jump(&self, changes_visibility: bool) -> bool {
        let distance = distance(self.before, self.after);
        let is_far = distance > JUMP_DISTANCE_MIN;
        if self.timing.rest >= REST {
            return is_far || changes_visibility || !is_spatial(self.after);
        }
        let speed_min = JUMP_SPEED_MIN.max(JUMP_SPEEDUP_MIN * self.earlier_speed);
        is_far && distance > speed_min * self.timing.span.as_secs_f64() as f32
    }
}

/// The node's nearest ancestor that this player holds.
pub(crate) fn held_ancestor(state: &SessionState, node: NodeId) -> Option<NodeId> {
    let anchor = |id: &NodeId| Some(state.replicated.get(*id)?.spawn().parent.anchor);
    let mut ancestors = std::iter::successors(anchor(&node), anchor).take(MAX_TREE_DEPTH);
    let me = state.connection.me();
    ancestors.find(|id| {
        state
            .scene
            .get(*id)
            .is_some_and(|node| node.is_streamed_by(me))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_motion_is_not_a_jump_even_when_it_starts() {
        let x = |x| Value::Vector3([x, 0.0, 0.0]);
        for (to, ms, earlier_speed, changes_visibility, expected) in [
            (0.1, 14, 0.0, true, false),
            (0.4, 80, 0.0, false, false),
            (0.1, 900, 0.0, false, false),
            (0.1, 900, 0.0, true, true),
            (0.4, 900, 0.0, false, true),
            (0.4, 14, 0.0, false, true),
            (0.4, 14, 20.0, false, false),
            (9.0, 14, 20.0, false, true),
        ] {
            let span = Micros::from_millis(ms);
            let step = Step {
                before: &x(0.0),
                after: &x(to),
                timing: StepTiming { span, rest: span },
                earlier_speed,
            };
            let is_jump = step.is_jump(changes_visibility);
            assert_eq!(is_jump, expected, "{to} m after {ms} ms");
        }
    }
}
