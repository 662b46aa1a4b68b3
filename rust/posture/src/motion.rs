//! What the trackers say about the body's movement.

use glam::Vec3;

use crate::{
    calibration::EYES_TO_SKULL,
    math::{Pose, flat, follow, ramp},
    proportions::{EYE_HEIGHT, Proportions},
    tracking::Tracking,
    weights::Weights,
};

/// Legs do not keep up with more than this, in m/s.
const SPEED_MAX: f32 = 8.0;
/// A controller that is farther from the head than this has been put down.
const HAND_DISTANCE_MAX: f32 = 1.2;
/// The head's drops between which the knees come to count as bent.
pub(crate) const BENT_KNEE_DROPS: [f32; 2] = [0.02, 0.16];
/// How far tilting a headset may raise the skull, and the factor by which an excess is taken back.
const TILT_SLACK: f32 = 0.04;
const TILT_CORRECTION: f32 = 1.25;
/// A frame's movement is a jump if it exceeds that of the highest speed by this distance or angle.
const JUMP_DISTANCE: f32 = 0.2;
const JUMP_ANGLE: f32 = 0.1;
/// The fastest smooth turn of the play area, in radians per second.
const TURN_SPEED_MAX: f32 = 4.0;
/// Nobody moves their head this far without a step.
const EXCURSION_MAX: f32 = 0.7;
/// The time constant of the play area's velocity.
const TRAVEL_SECONDS: f32 = 0.08;

/// The movement in one frame, in the space of the play area.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Motion {
    /// The time since the previous frame, in seconds.
    pub(crate) delta: f32,
    /// The base of the skull. Unlike the eyes, it stays in place when the head turns.
    pub(crate) skull: Pose,
    /// How far the skull is below its standing height.
    pub(crate) drop: f32,
    /// The height of the player's own skull, which does not depend on the model's head.
    pub(crate) height: f32,
    /// The wrists relative to the skull, if both are held.
    pub(crate) hands: Option<[Vec3; 2]>,
    /// The skull's velocity within the play area.
    pub(crate) sway: Vec3,
    /// The horizontal part of `sway`, averaged over about a step.
    pub(crate) drift: Vec3,
    /// The skull's horizontal offset from where it has been in the last seconds.
    pub(crate) excursion: Vec3,
    /// The play area's horizontal velocity over the ground.
    pub(crate) travel: Vec3,
    /// Moves a point on the ground from the previous frame's play area into this frame's.
    pub(crate) ground: Pose,
}

impl Motion {
    pub(crate) fn at_rest(body: &Proportions, tracking: &Tracking) -> Self {
        let to_skull = body.head - body.eyes;
        let mut skull = tracking.head.transform(to_skull);
        // A desktop camera tilts without a neck. That must not lift the body off the floor.
        let level = skull.y - to_skull.y;
        let slack = if tracking.is_camera() {
            0.0
        } else {
            TILT_SLACK
        };
        let by_tilt = level - tracking.head.position.y - slack;
        skull.y -= TILT_CORRECTION * by_tilt.min(level - EYE_HEIGHT).max(0.0);
        let [left, right] = tracking.wrists.map(|wrist| {
            Some(wrist?.position - skull).filter(|offset| offset.length() < HAND_DISTANCE_MAX)
        });
        Self {
            skull: Pose::new(skull, tracking.head.rotation),
            drop: EYE_HEIGHT + to_skull.y - skull.y,
            height: tracking.head.transform(EYES_TO_SKULL).y,
            hands: left.zip(right).map(Into::into),
            ..Self::default()
        }
    }

    /// Adds the velocities. Returns `None` if the head has jumped within the play area.
    pub(crate) fn after(
        self,
        weights: &Weights,
        previous: &Self,
        mut ground: Pose,
        delta: f32,
    ) -> Option<Self> {
        let distance_max = JUMP_DISTANCE + SPEED_MAX * delta;
        let moved = self.skull.position - previous.skull.position;
        if flat(moved).length() > distance_max {
            return None;
        }
        let below = flat(self.skull.position);
        let mut traveled = flat(below - ground.transform(below));
        let turned = 2.0 * ground.rotation.xyz().length();
        if traveled.length() > distance_max || turned > JUMP_ANGLE + TURN_SPEED_MAX * delta {
            (ground, traveled) = (Pose::IDENTITY, Vec3::ZERO);
        }
        let average = |old: Vec3, moved: Vec3, seconds| {
            old.lerp(moved / delta, follow(delta, seconds))
                .clamp_length_max(SPEED_MAX)
        };
        Some(Self {
            delta,
            sway: average(previous.sway, moved, weights.sway_seconds),
            drift: average(previous.drift, flat(moved), weights.drift_seconds),
            excursion: (previous.excursion * (1.0 - follow(delta, weights.excursion_seconds))
                + flat(moved))
            .clamp_length_max(EXCURSION_MAX),
            travel: average(previous.travel, traveled, TRAVEL_SECONDS),
            ground,
            ..self
        })
    }

    /// The part of the head's movement that is likely to be taken back without a step.
    pub(crate) fn lunge(&self, weights: &Weights) -> Vec3 {
        self.excursion
            * ramp(
                self.excursion.length(),
                [EXCURSION_MAX, weights.lunge_length],
            )
    }

    /// The horizontal velocity over the ground.
    pub(crate) fn velocity(&self) -> Vec3 {
        flat(self.sway) + self.travel
    }
}
