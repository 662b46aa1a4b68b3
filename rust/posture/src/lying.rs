//! Decides whether the body lies, and in which direction.

use glam::{Quat, Vec3};

use crate::{
    math::{Pose, facing, flat, follow, ramp, settle, wrap, yaw_of},
    motion::Motion,
    weights::Weights,
};

/// The skull's heights between which a body comes to lie. Leaning forward, it first passes through
/// a squat or all fours.
const FORWARD_HEIGHTS: [f32; 2] = [0.48, 0.35];
const BACKWARD_HEIGHTS: [f32; 2] = [0.7, 0.56];
/// Between these heights of the skull, the hips reach the floor and stop following the head.
const RESTING_HEIGHTS: [f32; 2] = [0.7, 0.42];
/// The sines of the head's tilt between which the crown begins to show the body's direction. A
/// player on their back can tilt it toward the feet by about the first.
const CROWN_TILTS: [f32; 2] = [0.4, 0.9];
/// A lying body turns around its head at most this fast, in radians per second.
const TURN_SPEED_MAX: f32 = 4.0;
const BLEND_SECONDS: f32 = 0.08;
/// The proneness, and the head's distance from the hips, between which a body begins to recline.
const RECLINING_PRONENESS: [f32; 2] = [0.6, 0.1];
const RECLINING_OFFSETS: [f32; 2] = [0.05, 0.2];
/// Keeps the turning speed of an upright body finite.
const SHARE_MIN: f32 = 0.01;

/// A body on the floor. Its roll from the back to the belly is the yaw of the stance.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Lying {
    share: f32,
    /// The evidence for the horizontal offset from the hips to the head.
    offset: Vec3,
    /// The yaw of `offset`, without its jumps.
    bearing: f32,
}

impl Lying {
    /// From 0 when upright to 1 when lying.
    pub(crate) const fn share(&self) -> f32 {
        self.share
    }

    /// The horizontal direction from the feet to the head.
    pub(crate) fn direction(&self) -> Vec3 {
        Quat::from_rotation_y(self.bearing) * Vec3::NEG_Z
    }

    /// 1 on the belly, 0 on a side and -1 on the back, for a trunk with this yaw.
    pub(crate) fn proneness(&self, yaw: f32) -> f32 {
        (self.bearing - yaw).cos()
    }

    pub(crate) fn update(
        &mut self,
        weights: &Weights,

        motion: &Motion,
        hips: Option<Pose>,
        yaw: f32,
    ) {
        let below = |heights| ramp(motion.height, heights);
        match hips {
            Some(hips) => self.offset = flat(motion.skull.position - hips.position),
            None => self.estimate(weights, motion, below(RESTING_HEIGHTS)),
        }
        let turn_max = TURN_SPEED_MAX * motion.delta / self.share.max(SHARE_MIN);
        let turn = wrap(yaw_of(self.offset) - self.bearing);
        self.bearing = wrap(self.bearing + turn.clamp(-turn_max, turn_max));

        let reclines = ramp(self.proneness(yaw), RECLINING_PRONENESS)
            * ramp(self.offset.length(), RECLINING_OFFSETS);
        let share = below(FORWARD_HEIGHTS).max(reclines * below(BACKWARD_HEIGHTS));
        self.share = settle(self.share, share, follow(motion.delta, BLEND_SECONDS));
    }

    /// A raised head looks the same on the back and on the belly. Only its path tells them apart,
    /// so the hips stay where they are until the neck could not bend that far.
    fn estimate(&mut self, weights: &Weights, motion: &Motion, resting: f32) {
        self.offset += flat(motion.sway) * motion.delta;
        let held = self.offset.normalize_or_zero();
        let crown = flat(motion.skull.rotation * Vec3::Y);
        let tilted = ramp(crown.length(), CROWN_TILTS);
        let gaze = facing(motion.skull.rotation);

        let mut lying = weights.lying_by_memory * held + crown * tilted;
        lying += weights.lying_by_gaze * (1.0 - tilted) * gaze * gaze.dot(held);
        if let Some([left, right]) = motion.hands {
            let across = flat(right - left);
            lying -= weights.lying_by_hand_line * across * across.dot(held);
            lying -= weights.lying_by_hand_center * tilted * flat(left + right);
        }
        let upright = weights.lying_down_by_path * motion.excursion
            + weights.lying_down_by_crown * crown
            + weights.lying_down_by_gaze * gaze;
        // A new body has no path to remember.
        let resting = if held == Vec3::ZERO {
            resting * tilted
        } else {
            resting
        };
        let goal = upright.lerp(lying.clamp_length_max(weights.lying_lever), resting);
        self.offset = self
            .offset
            .lerp(goal, follow(motion.delta, weights.lying_seconds));
    }
}
