//! Hangs the spine from the head.

use glam::{Quat, Vec3};

use crate::{
    math::{Pose, arc, facing, ramp, wrap, yaw_of},
    motion::Motion,
    proportions::Proportions,
    stance::Stance,
    weights::Weights,
};

/// How far the body sinks below the tracked head during stick locomotion. The head of a player who
/// stands still does not dip as in a walk, and straight legs cannot stride.
const TRAVEL_DIP: f32 = 0.025;

/// The bones between the head and the limbs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Torso {
    pub(crate) hips: Pose,
    pub(crate) spine: [Quat; 3],
    pub(crate) neck: Quat,
    /// The upper chest, which carries the shoulders.
    pub(crate) chest: Pose,
}

impl Torso {
    pub(crate) fn new(
        weights: &Weights,
        body: &Proportions,
        motion: &Motion,
        stance: &Stance,
        tracked_hips: Option<Pose>,
    ) -> Self {
        let (heading, head) = (stance.heading(), motion.skull.rotation);
        let tilt = |share: f32| Quat::from_scaled_axis(Vec3::Y.cross(stance.lean) * share);
        // A bending back curves, and a lying one is straight.
        let curve = ramp(motion.skull.position.y, 0.3, 0.7);
        let hips = tracked_hips.map_or_else(
            || {
                tilt(1.0 - weights.hips_lean_deficit * curve)
                    * Quat::from_rotation_y(stance.yaw + stance.swerve)
            },
            |it| it.rotation,
        );
        let mut chest = tilt(1.0 + weights.chest_lean_excess * curve) * heading;
        let mut twist =
            weights.twist_by_gaze * wrap(yaw_of(facing(head)) - stance.yaw).clamp(-1.5, 1.5);
        let mut roll = 0.0;
        if let Some([left, right]) = motion.hands {
            let across = chest.inverse() * (right - left);
            twist -= weights.twist_by_hands * across.z;
            roll = weights.roll_by_hands * across.y;
        }
        chest *= Quat::from_rotation_y(twist) * Quat::from_rotation_z(roll);
        let neck = chest.lerp(head, weights.neck_by_head);

        let joints = [body.spine[0], body.spine[1], body.spine[2], body.neck];
        let share = |bone: usize| {
            let middle = joints[bone].midpoint(joints[bone + 1]).y - body.pelvis().y;
            ramp(
                middle,
                0.0,
                weights.spine_bend_share * (body.head.y - body.pelvis().y),
            )
        };
        let mut spine = [
            hips.lerp(chest, share(0)),
            hips.lerp(chest, share(1)),
            chest,
        ];
        let span = |spine: &[Quat; 3]| -> Vec3 {
            (0..3)
                .map(|bone| spine[bone] * (joints[bone + 1] - joints[bone]))
                .sum()
        };
        let dip = TRAVEL_DIP * ramp(motion.travel.length(), 0.2, 1.2);
        let top = motion.skull.position - neck * (body.head - body.neck) - Vec3::Y * dip;
        let sacrum = hips * (body.spine[0] - body.hips);
        if let Some(tracked) = tracked_hips {
            let aim = arc(span(&spine), top - tracked.position - sacrum);
            spine = spine.map(|it| aim * it);
        }
        Self {
            hips: Pose::new(top - span(&spine) - sacrum, hips),
            spine,
            neck,
            chest: Pose::new(top - spine[2] * (body.neck - body.spine[2]), spine[2]),
        }
    }

    pub(crate) fn hip_joints(&self, body: &Proportions) -> [Vec3; 2] {
        body.legs
            .map(|[hip, ..]| self.hips.transform(hip - body.hips))
    }
}
