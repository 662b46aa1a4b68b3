//! The measurements of a model.

use glam::Vec3;

use crate::math::other_side;

/// The eye height to which every body is scaled internally, in meters.
pub(crate) const EYE_HEIGHT: f32 = 1.6;
/// A usable model has no joint farther from its hips, and no shorter limb bone or trunk.
const JOINT_DISTANCE_MAX: f32 = 10.0 * EYE_HEIGHT;
const BONE_LENGTH_MIN: f32 = 0.01;
/// The radius of a head, relative to the distance from its joint to the eyes.
const HEAD_RADIUS_SHARE: f32 = 0.9;
/// From the hip to the ankle.
const HUMAN_LEG_LENGTH: f32 = 0.88;
/// Keeps a limb from folding completely, where it would have no direction.
const FOLD_GAP: f32 = 0.001;

/// The rest positions of a model's joints, in any unit. The model stands in a T pose or an A pose,
/// faces -Z, and has its soles at Y = 0. A missing bone takes the position of its child.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Proportions {
    /// The point between the eyes.
    pub eyes: Vec3,
    /// The root of the spine and the legs.
    pub hips: Vec3,
    /// Spine, chest and upper chest.
    pub spine: [Vec3; 3],
    /// The base of the neck.
    pub neck: Vec3,
    /// The base of the skull.
    pub head: Vec3,
    /// The inner ends of the collarbones.
    pub shoulders: [Vec3; 2],
    /// Upper arm, lower arm and hand.
    pub arms: [[Vec3; 3]; 2],
    /// Upper leg, lower leg and foot.
    pub legs: [[Vec3; 3]; 2],
    /// The balls of the feet, or the ankles if the model has no toes.
    pub toes: [Vec3; 2],
}

impl Proportions {
    /// The height of the eyes with both legs vertical, since some models rest with them spread.
    pub(crate) fn eye_height(&self) -> f32 {
        let [hip, _, ankle] = self.legs[0];
        self.eyes.y + hip.distance(ankle) - (hip.y - ankle.y)
    }

    /// Scales to [`EYE_HEIGHT`]. Returns `None` unless the joints form an upright body.
    pub(crate) fn normalized(&self) -> Option<Self> {
        let factor = EYE_HEIGHT / self.eye_height();
        let mut is_bounded = factor > 0.0;
        let mut scale = |joint: Vec3| {
            is_bounded &= joint.distance(self.hips) * factor < JOINT_DISTANCE_MAX;
            joint * factor
        };
        let body = Self {
            eyes: scale(self.eyes),
            hips: scale(self.hips),
            spine: self.spine.map(&mut scale),
            neck: scale(self.neck),
            head: scale(self.head),
            shoulders: self.shoulders.map(&mut scale),
            arms: self.arms.map(|arm| arm.map(&mut scale)),
            legs: self.legs.map(|leg| leg.map(&mut scale)),
            toes: self.toes.map(&mut scale),
        };
        let limbs = body.arms.into_iter().chain(body.legs);
        let has_limbs = limbs.flat_map(bones).all(|length| length > BONE_LENGTH_MIN);
        (is_bounded && has_limbs && body.head.y > body.pelvis().y + BONE_LENGTH_MIN).then_some(body)
    }

    /// The point between the hip joints. Rigs disagree about where the hips bone is.
    pub(crate) fn pelvis(&self) -> Vec3 {
        self.legs[0][0].midpoint(self.legs[1][0])
    }

    /// The height of the skull above the hip joints.
    pub(crate) fn trunk(&self) -> f32 {
        self.head.y - self.pelvis().y
    }

    /// The height of the skull's base when the head rests on the floor.
    pub(crate) fn head_radius(&self) -> f32 {
        HEAD_RADIUS_SHARE * self.eyes.distance(self.head)
    }

    /// The length of a leg, relative to that of a typical human.
    pub(crate) fn leg_ratio(&self) -> f32 {
        length(self.legs[0]) / HUMAN_LEG_LENGTH
    }
}

/// The lengths of a limb's two bones.
pub(crate) fn bones([root, middle, end]: [Vec3; 3]) -> [f32; 2] {
    [root.distance(middle), middle.distance(end)]
}

/// The length of a straight limb.
pub(crate) fn length(limb: [Vec3; 3]) -> f32 {
    bones(limb).iter().sum()
}

/// Limits the offset from a limb's root to its end to what its two bones can span.
pub(crate) fn within_reach(offset: Vec3, [upper, lower]: [f32; 2]) -> Vec3 {
    let distance = offset
        .length()
        .max((upper - lower).abs() + FOLD_GAP)
        .min(upper + lower);
    offset.normalize_or(Vec3::NEG_Y) * distance
}

/// The center and the radius of the circle on which the elbow or the knee lies, if the limb spans
/// `offset`. The center is relative to the limb's root.
pub(crate) fn joint_circle(offset: Vec3, [upper, lower]: [f32; 2]) -> (Vec3, f32) {
    let (axis, distance) = offset.normalize_and_length();
    let along = (distance * distance + upper * upper - lower * lower) / (2.0 * distance);
    (axis * along, other_side(upper, along))
}
