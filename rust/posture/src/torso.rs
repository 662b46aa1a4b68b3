//! Hangs the spine from the head.

use glam::{Quat, Vec3};

use crate::{
    floor::{TRUNK_HEIGHT, raise},
    math::{Pose, arc, ramp, wrap, yaw_of},
    motion::Motion,
    proportions::Proportions,
    stance::Stance,
    weights::Weights,
};

/// How far the body sinks below the tracked head during stick locomotion. The head of a player who
/// stands still does not dip as in a walk, and straight legs cannot stride.
const TRAVEL_DIP: f32 = 0.025;
/// How far the floor lifts a body off its tracked head. A play area's floor can be set too high.
const LIFT_MAX: f32 = 0.3;
/// The most that the lower hip joint of a lying body is above the floor.
const LYING_HIPS_HEIGHT_MAX: f32 = 0.17;
/// The sine of the angle by which a neck slopes down to a head on the floor.
const NECK_SLOPE_MAX: f32 = 0.5;
/// The speeds between which the body sinks by [`TRAVEL_DIP`].
const DIP_SPEEDS: [f32; 2] = [0.2, 1.2];
/// The skull's heights between which a leaning back begins to curve.
const CURVE_HEIGHTS: [f32; 2] = [0.3, 0.7];
/// A head that turns farther twists the chest no more.
const GAZE_ANGLE_MAX: f32 = 1.5;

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
        // A bending back curves, and a lying one is straight.
        let curve = ramp(motion.skull.position.y, CURVE_HEIGHTS) * (1.0 - stance.lying.share());
        let hips = tracked_hips.map_or_else(
            || {
                stance.tilt(1.0 - weights.hips_lean_deficit * curve)
                    * Quat::from_rotation_y(stance.yaw + stance.swerve)
            },
            |tracked| tracked.rotation,
        );
        let mut chest = stance.tilt(1.0 + weights.chest_lean_excess * curve) * heading;
        let mut twist = weights.twist_by_gaze
            * wrap(yaw_of(stance.gaze(motion)) - stance.yaw).clamp(-GAZE_ANGLE_MAX, GAZE_ANGLE_MAX);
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
            ramp(middle, [0.0, weights.spine_bend_share * body.trunk()])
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
        let dip = TRAVEL_DIP * ramp(motion.travel.length(), DIP_SPEEDS) * curve;
        let nape = neck * (body.neck - body.head);
        // On the side, the chest rests on a shoulder.
        let shoulder = (chest * (body.arms[1][0] - body.arms[0][0])).y.abs() / 2.0;
        let rise = TRUNK_HEIGHT.max(shoulder) - motion.skull.position.y;
        let bow = raise(nape, rise.min(NECK_SLOPE_MAX * nape.length()));
        let lift = (rise - (bow * nape).y).max(body.head_radius() - motion.skull.position.y);
        let top = motion.skull.position + bow * nape + Vec3::Y * (lift.clamp(0.0, LIFT_MAX) - dip);
        let sacrum = hips * (body.spine[0] - body.hips);
        if let Some(tracked) = tracked_hips {
            let aim = arc(span(&spine), top - tracked.position - sacrum);
            spine = spine.map(|rotation| aim * rotation);
        }
        Self {
            hips: Pose::new(top - span(&spine) - sacrum, hips),
            spine,
            neck: bow * neck,
            chest: Pose::new(top - spine[2] * (body.neck - body.spine[2]), spine[2]),
        }
        .above_floor(
            body,
            top,
            tracked_hips.map_or(stance.lying.share(), |_| 0.0),
        )
    }

    /// Swings the trunk around the base of the neck until the lower hip joint clears the floor.
    /// As far as the body is `lying`, hips that a large head or an arched back has lifted come
    /// down.
    fn above_floor(self, body: &Proportions, pivot: Vec3, lying: f32) -> Self {
        let [left, right] = self.hip_joints(body);
        let lowest = left.y.min(right.y).min(self.hips.position.y);
        let trunk = left.midpoint(right) - pivot;
        let excess = lying * (lowest - LYING_HIPS_HEIGHT_MAX);
        let turn = if excess > 0.0 {
            raise(-trunk, excess - trunk.y)
        } else {
            raise(trunk, trunk.y + TRUNK_HEIGHT.min(pivot.y) - lowest)
        };
        let swing =
            |pose: Pose| Pose::new(pivot + turn * (pose.position - pivot), turn * pose.rotation);
        Self {
            hips: swing(self.hips),
            spine: self.spine.map(|bone| turn * bone),
            chest: swing(self.chest),
            ..self
        }
    }

    pub(crate) fn hip_joints(&self, body: &Proportions) -> [Vec3; 2] {
        body.legs
            .map(|[hip, ..]| self.hips.transform(hip - body.hips))
    }
}
