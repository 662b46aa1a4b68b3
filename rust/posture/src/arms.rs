//! Places shoulders and elbows, and hands that are not tracked.

use std::f32::consts::{FRAC_PI_2, PI};

use glam::{Quat, Vec3};

use crate::{
    floor::{self, JOINT_HEIGHT},
    math::{Pose, SIDES, arc, ease, ramp, rotation_by},
    proportions::{Proportions, bones, length, within_reach},
    solution::Limb,
    stance::Stance,
    torso::Torso,
    weights::Weights,
};

/// How far a collarbone turns toward a hand that is otherwise out of reach.
const COLLARBONE_ANGLE_MAX: f32 = 0.7;
/// No human wrist is farther from its shoulder.
const HUMAN_REACH_MAX: f32 = 0.68;
/// The time that a lost hand takes to sink.
const SINK_SECONDS: f32 = 0.6;
/// The time that a hand takes to return to its tracker.
const RETURN_SECONDS: f32 = 0.15;
/// The forward swing of a relaxed arm: at rest, per meter of a stride up to a limit, and on a seat.
const RESTING_SWING: f32 = 0.1;
const SWING_BY_STRIDE: f32 = 0.6;
const STRIDE_MAX: f32 = 0.8;
const SEATED_SWING: f32 = 0.55;
/// In arm lengths: a relaxed arm's extension, its loss on a seat, and the gap beside the body.
const RESTING_EXTENSION: f32 = 0.96;
const SEATED_FLEXION: f32 = 0.1;
const RESTING_GAP: f32 = 0.14;
/// A relaxed arm swings forward to keep its wrist this far above the floor.
const RESTING_WRIST_HEIGHT_MIN: f32 = 0.2;
/// The wrist's heights above the shoulder, in arm lengths, between which the shoulder rises.
const SHRUG_HEIGHTS: [f32; 2] = [-0.1, 1.0];
/// Beyond this extension of the arm, the collarbone helps.
const EXTENSION_MAX: f32 = 0.99;
/// How strongly a shoulder gives way to the front, relative to its depth in the floor.
const SHOULDER_ESCAPE: f32 = 4.0;
/// An elbow on the floor escapes outward, with this slope toward the feet and this weight.
const ELBOW_ESCAPE_SLOPE: f32 = 0.5;
const ELBOW_ESCAPE: f32 = 0.5;
/// The direction of a right arm from which its elbow is carried along.
const CENTRAL_REACH: Vec3 = Vec3::new(0.6, 0.0, -0.8);

/// Moves a hand between its tracker and its resting place.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Hand {
    /// The last tracked pose, relative to the chest.
    last: Pose,
    /// From 0 at rest to 1 at the tracker.
    tracked: f32,
}

impl Hand {
    pub(crate) fn wrist(
        &mut self,
        tracker: Option<Pose>,
        chest: Pose,
        delta: f32,
        resting: impl FnOnce() -> Pose,
    ) -> Pose {
        let wrist = if let Some(tracker) = tracker {
            self.last = tracker.relative_to(chest);
            self.tracked = (self.tracked + delta / RETURN_SECONDS).min(1.0);
            tracker
        } else {
            self.tracked = (self.tracked - delta / SINK_SECONDS).max(0.0);
            Pose::new(
                chest.transform(self.last.position),
                chest.rotation * self.last.rotation,
            )
        };
        if self.tracked < 1.0 {
            resting().lerp(wrist, ease(self.tracked))
        } else {
            wrist
        }
    }
}

/// The wrist of a relaxed arm. `stride` is how far the left foot is ahead of the right one.
pub(crate) fn resting_wrist(
    body: &Proportions,
    torso: &Torso,
    stance: &Stance,
    side: usize,
    stride: f32,
) -> Pose {
    let shoulder = torso.chest.transform(body.arms[side][0] - body.spine[2]);
    let swing = RESTING_SWING
        + SWING_BY_STRIDE * SIDES[side] * stride.clamp(-STRIDE_MAX, STRIDE_MAX)
        + SEATED_SWING * stance.seated;
    let length = length(body.arms[side]) * (RESTING_EXTENSION - SEATED_FLEXION * stance.seated);
    let above_floor = ((shoulder.y - RESTING_WRIST_HEIGHT_MIN) / length)
        .clamp(0.0, 1.0)
        .acos();
    let arm = stance.heading() * Quat::from_rotation_x(swing + above_floor);
    let arm = arm.lerp(torso.chest.rotation, stance.lying.share());
    let hanging = Vec3::new(
        RESTING_GAP * SIDES[side] * (1.0 - stance.seated).max(stance.lying.share()),
        -1.0,
        0.0,
    );
    let palm_inward = Quat::from_rotation_y(SIDES[side] * FRAC_PI_2) * Quat::from_rotation_x(PI);
    let wrist = shoulder + arm * hanging * length;
    Pose::new(wrist.with_y(wrist.y.max(JOINT_HEIGHT)), arm * palm_inward)
}

/// A solved arm.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Arm {
    pub(crate) collarbone: Quat,
    pub(crate) limb: Limb,
    /// The distance to the wrist in lengths of the model's arm, or 0 if no human reaches that far.
    pub(crate) extension: f32,
}

impl Arm {
    pub(crate) fn new(
        weights: &Weights,
        body: &Proportions,
        chest: Pose,
        side: usize,
        wrist: Pose,
        scale: f32,
    ) -> Self {
        let local = wrist.relative_to(chest);
        let root = body.shoulders[side] - body.spine[2];
        let collarbone = body.arms[side][0] - body.shoulders[side];
        let bones = bones(body.arms[side]).map(|length| length * scale);
        let (length, target) = (bones[0] + bones[1], local.position - root);

        let reach = ((target - collarbone) / length).clamp_length_max(1.0);
        let shrug = Vec3::new(
            0.0,
            -weights.shoulder_by_reach * reach.z,
            weights.shrug_by_height * ramp(reach.y, SHRUG_HEIGHTS),
        );
        let relaxed = rotation_by(shrug * SIDES[side]);
        let turn = reach_out(relaxed * collarbone, target, EXTENSION_MAX * length) * relaxed;
        // A shoulder that the body lies on gives way to the front.
        let bone = chest.rotation * turn * collarbone;
        let rise = (JOINT_HEIGHT - chest.transform(root).y).min(0.0);
        let front = chest.rotation * Vec3::NEG_Z * SHOULDER_ESCAPE * (rise - bone.y);
        let clear = floor::raise_toward(bone, rise, bone + front);
        let turn = chest.rotation.inverse() * clear * chest.rotation * turn;

        let shoulder = root + turn * collarbone;
        let distance = local.position.distance(shoulder);
        let offset = within_reach(local.position - shoulder, bones);
        let bend = elbow_direction(weights, offset / length, local.rotation, SIDES[side]);
        let [span, bend, outward] = [
            offset,
            bend,
            Vec3::new(SIDES[side], -ELBOW_ESCAPE_SLOPE, 0.0),
        ]
        .map(|local| chest.rotation * local);
        Self {
            collarbone: chest.rotation * turn,
            limb: Limb {
                target: Pose::new(chest.transform(shoulder + offset), wrist.rotation),
                pole: floor::pole(
                    chest.transform(shoulder),
                    span,
                    bones,
                    bend,
                    bend + ELBOW_ESCAPE * outward,
                ),
            },
            extension: if distance < HUMAN_REACH_MAX {
                distance * scale / length
            } else {
                0.0
            },
        }
    }
}

/// Turns a collarbone until its end is within `length` of the target.
fn reach_out(collarbone: Vec3, target: Vec3, length: f32) -> Quat {
    let product = collarbone.length() * target.length();
    if target.distance(collarbone) <= length || product < 1e-4 {
        return Quat::IDENTITY;
    }
    let squares = collarbone.length_squared() + target.length_squared() - length * length;
    let allowed = (squares / (2.0 * product)).clamp(-1.0, 1.0).acos();
    let angle = (collarbone.angle_between(target) - allowed).clamp(0.0, COLLARBONE_ANGLE_MAX);
    rotation_by(collarbone.cross(target).normalize_or_zero() * angle)
}

/// The direction in which the elbow points, in the chest's frame. `reach` leads from the shoulder
/// to the wrist, in arm lengths.
///
/// Every such rule flips the elbow for some direction of the arm. Carrying the elbow along from a
/// central direction leaves only the opposite one, which lies behind the other shoulder.
fn elbow_direction(weights: &Weights, reach: Vec3, hand: Quat, sign: f32) -> Vec3 {
    let mirror = Vec3::new(sign, 1.0, 1.0);
    let reach = reach * mirror;
    let down = arc(CENTRAL_REACH, reach) * Vec3::NEG_Y;
    let out = down.cross(reach.normalize_or_zero());
    let turned = |angle: f32| {
        let (sin, cos) = angle.sin_cos();
        [down * cos + out * sin, out * cos - down * sin]
    };
    let swivel = weights.elbow_swivel - weights.elbow_by_reach * reach.x;
    // The elbow gives way to keep the wrist straight, and rises as the thumb turns down.
    let [_, rising] = turned(swivel);
    let by_hand = hand
        * Vec3::new(
            -weights.elbow_by_thumb * sign,
            -weights.elbow_by_fingers,
            -weights.elbow_by_palm,
        );
    turned(swivel + rising.dot(by_hand * mirror))[0] * mirror
}
