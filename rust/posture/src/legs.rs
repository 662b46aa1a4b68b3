//! Places ankles and knees.

use glam::{Quat, Vec3};

use crate::{
    floor,
    math::{Pose, SIDES, flat, follow, other_side, ramp},
    proportions::{Proportions, bones, length, within_reach},
    solution::Limb,
    weights::Weights,
};

/// A foot stays level until it is this far above the floor, so that its toes do not scrape.
const CLEARANCE: f32 = 0.025;
/// A knee that straightens fully snaps.
const EXTENSION_MAX: f32 = 0.995;
/// The gap to its tracker at which a foot starts to move. A turn counts with this lever.
const START_GAP: f32 = 0.03;
const TURN_LEVER: f32 = 0.12;
/// It stops within this gap of a tracker that is slower than this.
const STOP_GAP: f32 = 0.002;
const STOP_SPEED: f32 = 0.2;
/// How fast it rises and sinks, and the time constant with which it follows its tracker.
const RISE_SPEED: f32 = 0.8;
const SINK_SPEED: f32 = 0.5;
const FOLLOW_SECONDS: f32 = 0.01;
/// The lifts between which it comes free of the floor.
const FREE_LIFTS: [f32; 2] = [0.6 * CLEARANCE, CLEARANCE];
/// The distances behind the hip between which a leg begins to trail.
const TRAILING_DISTANCES: [f32; 2] = [-0.25, 0.15];
/// The lifts between which a trailing leg begins to bend.
const BENDING_LIFTS: [f32; 2] = [0.0, 0.1];
/// Limit how fast and how far a trailing foot points down.
const FOOT_LENGTH_MIN: f32 = 0.14;
const FOOT_PITCH_MAX: f32 = 0.9;
/// How quickly the bend of the toes reverses as the sole turns up.
const INSTEP_REVERSAL: f32 = 4.0;
/// The lifts between which the toes begin to bend.
const TOE_LIFTS: [f32; 2] = [0.08, 0.0];
/// How far a folded leg turns outward, and the extensions between which it begins to.
const SPLAY: f32 = 0.35;
const SPLAY_EXTENSIONS: [f32; 2] = [0.6, 0.3];

/// Holds a tracked foot still on the floor, and lifts it when its tracker moves away.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TrackedFoot {
    shown: Pose,
    is_moving: bool,
    lift: f32,
}

impl TrackedFoot {
    pub(crate) fn ankle(
        &mut self,
        body: &Proportions,
        side: usize,
        hip: Vec3,
        tracker: Pose,
        delta: f32,
    ) -> Pose {
        let (ankle, toes) = (body.legs[side][2], body.toes[side]);
        let standing = |foot: Pose| ankle.y.max(toes.y - (foot.rotation * (toes - ankle)).y);
        let turn = (tracker.rotation * Vec3::Z).distance(self.shown.rotation * Vec3::Z);
        let gap = flat(tracker.position - self.shown.position)
            .length()
            .max(TURN_LEVER * turn);
        self.is_moving = gap
            > if self.is_moving {
                STOP_GAP + STOP_SPEED * delta
            } else {
                START_GAP
            };
        let rise = if self.is_moving {
            RISE_SPEED
        } else {
            -SINK_SPEED
        };
        self.lift = (self.lift + rise * delta).clamp(0.0, CLEARANCE);
        let lift = self.lift.max(tracker.position.y - standing(tracker));
        let freedom = ramp(lift, FREE_LIFTS);
        self.shown = self
            .shown
            .lerp(tracker, freedom * follow(delta, FOLLOW_SECONDS));
        let offset = flat(self.shown.position - hip).length();
        let lowest = hip.y - other_side(length(body.legs[side]), offset);
        let floor = standing(self.shown);
        self.shown.position.y = floor + lift.max((lowest - floor).min(CLEARANCE));
        self.shown
    }

    /// Keeps the foot on its spot while the unit changes.
    pub(crate) fn rescale(&mut self, factor: f32) {
        self.shown.position *= factor;
    }

    /// Moves the foot without a step.
    pub(crate) fn place(&mut self, ankle: Pose) {
        self.shown = ankle;
    }
}

/// The ankle above a sole. If the leg is too short, the foot rises instead of sliding.
pub(crate) fn ankle_above(body: &Proportions, side: usize, hip: Vec3, sole: Pose) -> Pose {
    let (leg, offset) = (body.legs[side], flat(sole.position - hip));
    let lowest = hip.y - other_side(EXTENSION_MAX * length(leg), offset.length());
    // A trailing leg bends and points its foot down. A leading one lands straight and level.
    let trailing = ramp((sole.rotation * Vec3::Z).dot(offset), TRAILING_DISTANCES);
    let bend = trailing * sole.position.y * ramp(sole.position.y, BENDING_LIFTS);
    let lift = sole.position.y.max(lowest - leg[2].y + bend);
    let foot = body.toes[side].distance(leg[2]).max(FOOT_LENGTH_MIN);
    let pitch = ((lift - CLEARANCE) / foot).clamp(0.0, FOOT_PITCH_MAX) * trailing;
    Pose::new(
        sole.position.with_y(leg[2].y + lift),
        sole.rotation * Quat::from_rotation_x(-pitch),
    )
}

/// The rotation of the toes, which bend where they would enter the floor.
pub(crate) fn toes(body: &Proportions, side: usize, ankle: Pose) -> Quat {
    let rest = body.toes[side];
    let lift = ankle.transform(rest - body.legs[side][2]).y - rest.y;
    let pitch = (ankle.rotation * Vec3::Z).y.max(0.0);
    // The toes of a foot that lies on its instep bend the other way.
    let sole_down = (1.0 + INSTEP_REVERSAL * (ankle.rotation * Vec3::Y).y).clamp(-1.0, 1.0);
    ankle.rotation * Quat::from_rotation_x(pitch * sole_down * ramp(lift, TOE_LIFTS))
}

pub(crate) fn leg(
    weights: &Weights,
    body: &Proportions,
    side: usize,
    hips: Pose,
    ankle: Pose,
) -> Limb {
    let hip = hips.transform(body.legs[side][0] - body.hips);
    let [upper, lower] = bones(body.legs[side]);
    let offset = within_reach(ankle.position - hip, [upper, lower]);
    let (axis, distance) = (offset.normalize(), offset.length());
    let hinge = (hips.rotation * Vec3::X).lerp(ankle.rotation * Vec3::X, weights.knee_by_foot);
    // A folded leg turns outward, or its knee would enter the chest.
    let splay = SIDES[side] * SPLAY * ramp(distance / (upper + lower), SPLAY_EXTENSIONS);
    let bend = (hinge.cross(axis) + splay * hinge.reject_from_normalized(axis))
        .try_normalize()
        .unwrap_or_else(|| axis.any_orthonormal_vector());
    let escape = SIDES[side] * hinge;
    Limb {
        target: Pose::new(hip + offset, ankle.rotation),
        pole: floor::pole(hip, offset, [upper, lower], bend, escape),
    }
}
