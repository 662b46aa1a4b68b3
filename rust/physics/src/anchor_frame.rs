//! The frame of what a mechanism is jointed to, such as a train.
//!
//! Each game shows a vehicle at another time. A pose in the world would be off the joints on every
//! other screen, by the way that the vehicle makes in between.

use glam::{Quat, Vec3};
use synced_protocol::{input::Pose, value::BodyState};

use crate::{
    engine::{AnchorFrame, Velocities},
    thresholds::{ANCHOR_JOLT_M_S, ANCHOR_JOLTS_MAX, ANCHOR_STILL_M_S},
};

/// Keeps a part in its place while a kinematic anchor stops or leaps, as one does after a long
/// frame or a gap in its stream. The joints would slam every door.
#[derive(Debug, Default)]
pub(crate) struct JoltGuard {
    last: Option<Box<Ride>>,
}

/// A part on its anchor, in one tick.
#[derive(Debug)]
struct Ride {
    relative: BodyState,
    /// The anchor's velocities in the last step, and those that the part has for the next one.
    measured: Velocities,
    assumed: Velocities,
    /// The number of consecutive ticks with a jolt.
    jolts: u8,
}

impl JoltGuard {
    /// Takes the result of a step. Returns the state that the part must get instead, after a jolt.
    pub(crate) fn check(&mut self, now: Option<(AnchorFrame, BodyState)>) -> Option<BodyState> {
        let Some((anchor, state)) = now.filter(|(anchor, _)| anchor.is_kinematic) else {
            self.last = None;
            return None;
        };
        let mut ride = Ride {
            relative: anchor.relative(&state),
            measured: anchor.velocities,
            assumed: anchor.velocities,
            jolts: 0,
        };
        let Some(last) = &mut self.last else {
            self.last = Some(ride.into());
            return None;
        };
        let with = |velocities| AnchorFrame {
            velocities,
            ..anchor
        };
        let velocity = |velocities| with(velocities).velocity_at(state.position.into());
        // The hands have pulled with the measured velocity, and the part has had the assumed one.
        let differs = |before| velocity(ride.measured).distance(velocity(before)) > ANCHOR_JOLT_M_S;
        if differs(last.measured) || differs(last.assumed) {
            ride.jolts = last.jolts.saturating_add(1);
        }
        // An anchor that always moves unevenly would keep the hands from moving the part.
        let is_undone = (1..=ANCHOR_JOLTS_MAX).contains(&ride.jolts);
        if is_undone {
            ride.relative = last.relative;
            // A leap does not go on, so the part must not get its speed.
            if velocity(last.measured).length() < velocity(ride.measured).length() {
                ride.assumed = last.measured;
            }
        }
        **last = ride;
        is_undone.then(|| with(last.assumed).to_world(&last.relative))
    }
}

impl AnchorFrame {
    /// Converts a pose and its velocities from this frame.
    #[must_use]
    pub fn carry(&self, (pose, relative): (Pose, Velocities)) -> (Pose, Velocities) {
        let (pose, turn) = (self.pose * pose, self.pose.orientation);
        let velocities = Velocities {
            linear: self.velocity_at(pose.position) + turn * relative.linear,
            angular: self.velocities.angular + turn * relative.angular,
        };
        (pose, velocities)
    }

    /// Returns the anchor in the space to which `convert` takes a state.
    #[must_use]
    pub fn converted(self, convert: impl FnOnce(BodyState) -> BodyState) -> Self {
        let state = convert(join((self.pose, self.velocities)));
        Self {
            pose: pose_of(&state),
            velocities: (&state).into(),
            ..self
        }
    }

    /// Converts a state from this frame.
    #[must_use]
    pub fn to_world(self, state: &BodyState) -> BodyState {
        join(self.carry((pose_of(state), state.into())))
    }

    /// Converts a state into this frame.
    pub(crate) fn relative(&self, state: &BodyState) -> BodyState {
        let (pose, absolute) = (pose_of(state), Velocities::from(state));
        let back = self.pose.inverse();
        let velocities = Velocities {
            linear: back.orientation * (absolute.linear - self.velocity_at(pose.position)),
            angular: back.orientation * (absolute.angular - self.velocities.angular),
        };
        join((back * pose, velocities))
    }

    /// Whether the anchor takes a point along, which is in meters.
    pub(crate) fn moves(&self, point: Vec3) -> bool {
        // A wheel on the axis of a turntable is turned, and not moved.
        let speeds = [self.velocity_at(point), self.velocities.angular];
        speeds.iter().any(|speed| speed.length() > ANCHOR_STILL_M_S)
    }

    /// The velocity in m/s of a point that is fixed to the anchor.
    #[must_use]
    pub fn velocity_at(&self, point: Vec3) -> Vec3 {
        self.velocities.linear + self.velocities.angular.cross(point - self.pose.position)
    }
}

fn pose_of(state: &BodyState) -> Pose {
    Pose {
        position: state.position.into(),
        orientation: Quat::from_array(state.rotation).normalize(),
    }
}

fn join((pose, velocities): (Pose, Velocities)) -> BodyState {
    velocities.applied_to(BodyState {
        position: pose.position.into(),
        rotation: pose.orientation.normalize().to_array(),
        ..BodyState::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A carousel that turns at 2 rad/s, on a train at 5 m/s.
    fn carousel(seconds: f32) -> AnchorFrame {
        AnchorFrame {
            pose: Pose {
                position: Vec3::X * 5.0 * seconds,
                orientation: Quat::from_rotation_y(2.0 * seconds),
            },
            velocities: Velocities {
                linear: Vec3::X * 5.0,
                angular: Vec3::Y * 2.0,
            },
            is_kinematic: true,
        }
    }

    #[test]
    fn a_state_keeps_its_place_on_an_anchor_that_is_shown_at_another_time() {
        let seat = Pose {
            position: Vec3::Z,
            ..Pose::default()
        };
        let at = |seconds| join(carousel(seconds).carry((seat, Velocities::default())));
        let sent = carousel(1.0).relative(&at(1.0));
        assert!(Velocities::from(&sent).linear.length() < 1e-5);
        let shown = carousel(1.2).to_world(&sent);
        assert!(Vec3::from(shown.position).distance(at(1.2).position.into()) < 1e-5);
        let way = Vec3::from(at(1.201).position) - Vec3::from(at(1.199).position);
        assert!(Vec3::from(shown.linear_velocity).distance(way / 0.002) < 0.01);
    }

    #[test]
    fn only_a_jolt_of_the_anchor_is_undone() {
        let mut guard = JoltGuard::default();
        let at = |anchor: AnchorFrame, z| {
            let mut state = join(Default::default());
            state.position[2] = z;
            Some((anchor, anchor.to_world(&state)))
        };
        assert_eq!(guard.check(at(carousel(0.0), 1.0)), None);
        assert_eq!(guard.check(at(carousel(0.016), 1.1)), None);
        let stopped = AnchorFrame {
            velocities: Velocities::default(),
            ..carousel(0.016)
        };
        let restored = guard.check(at(stopped, 2.0)).unwrap();
        assert!((stopped.relative(&restored).position[2] - 1.1).abs() < 1e-5);
        assert!(Vec3::from(restored.linear_velocity).length() < 1e-4);
    }

    #[test]
    fn an_anchor_that_never_moves_evenly_leaves_ticks_to_the_hands() {
        let mut guard = JoltGuard::default();
        let undone = (0..100).filter(|tick| {
            let mut anchor = carousel(0.0);
            anchor.velocities.linear.x = [3.3, 6.7][tick % 2];
            let state = anchor.to_world(&join(Default::default()));
            guard.check(Some((anchor, state))).is_some()
        });
        assert_eq!(undone.count(), usize::from(ANCHOR_JOLTS_MAX));
    }
}
