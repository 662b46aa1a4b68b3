//! The legs of a body that kneels or lies. They are dragged instead of taking steps.

use glam::{Quat, Vec3};

use crate::{
    floor::{JOINT_HEIGHT, raise},
    math::{Pose, SIDES, flat, follow, other_side, ramp},
    proportions::{Proportions, bones, joint_circle, within_reach},
    solution::Limb,
    stance::Stance,
    weights::Weights,
};

/// How far the feet point away from the head when kneeling and when lying on the back.
const KNEELING_PITCH: f32 = 1.3;
const LYING_PITCH: f32 = 0.55;
/// The height of the ball of a foot that stands on its toes.
const TOES_HEIGHT: f32 = 0.05;
/// Hides the flips of a standing leg that has no room below falling hips.
const SMOOTHING_SECONDS: f32 = 0.06;
/// The shares of kneeling or lying between which the smoothing sets in.
const SMOOTHING_SHARES: [f32; 2] = [0.0, 0.1];
/// How far a straight leg's knee is taken to be ahead of its axis.
const KNEE_BIAS: f32 = 0.01;

/// A leg as the directions of its bones. Blending the ankles instead would lead them through the
/// hips, where the knee flips.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct RestingLeg {
    thigh: Vec3,
    shin: Vec3,
    foot: Quat,
}

impl RestingLeg {
    /// Moves away from the `standing` leg at `hip`, as far as the body kneels or lies.
    pub(crate) fn follow(
        &mut self,
        weights: &Weights,
        body: &Proportions,
        stance: &Stance,
        side: usize,
        (hip, standing): (Vec3, Limb),
        delta: f32,
    ) -> Limb {
        let lengths = bones(body.legs[side]);
        let upright = Self::of_limb(hip, lengths, standing);
        let share = stance.kneeling.max(stance.lying.share());
        if share == 0.0 {
            *self = upright;
            return standing;
        }
        let goal = upright
            .lerp(
                Self::kneeling(stance, (hip.y - JOINT_HEIGHT) / lengths[0]),
                stance.kneeling,
            )
            .lerp(Self::lying(weights, stance, side), stance.lying.share())
            .above_floor(body, side, hip, share);
        *self = self
            .lerp(
                goal,
                follow(delta, SMOOTHING_SECONDS * ramp(share, SMOOTHING_SHARES)),
            )
            .above_floor(body, side, hip, share);
        self.limb(hip, lengths)
    }

    fn of_limb(hip: Vec3, lengths: [f32; 2], limb: Limb) -> Self {
        let offset = limb.target.position - hip;
        let (center, radius) = joint_circle(offset, lengths);
        let knee = center + (limb.pole - hip - center).normalize_or_zero() * radius;
        Self {
            thigh: knee.normalize_or_zero(),
            shin: (offset - knee).normalize_or_zero(),
            foot: limb.target.rotation,
        }
    }

    /// The knee moves ahead as the hip sinks toward the heel. `height` is in thigh lengths.
    fn kneeling(stance: &Stance, height: f32) -> Self {
        let (heading, height) = (stance.heading(), height.clamp(0.0, 1.0));
        Self {
            thigh: heading * Vec3::new(0.0, -height, -other_side(1.0, height)),
            shin: heading * Vec3::Z,
            foot: heading * Quat::from_rotation_x(-KNEELING_PITCH),
        }
    }

    fn lying(weights: &Weights, stance: &Stance, side: usize) -> Self {
        let level = Quat::from_rotation_arc(Vec3::Y, stance.lying.direction()) * stance.heading();
        let outward = level * Vec3::X * SIDES[side];
        let prone = stance.lying.proneness(stance.yaw).max(0.0);
        let bend = weights.lying_leg_bend + weights.lying_leg_bend_on_side * outward.y.powi(2);
        let slope = weights.lying_leg_spread * flat(outward) - weights.lying_leg_slope * Vec3::Y;
        let bone = |angle: f32| level * Quat::from_rotation_x(angle) * Vec3::NEG_Y + slope;
        Self {
            thigh: bone(bend),
            shin: bone(-bend * (1.0 - prone)),
            foot: level * Quat::from_rotation_x(-LYING_PITCH * (1.0 + prone)),
        }
    }

    fn lerp(self, to: Self, share: f32) -> Self {
        Self {
            thigh: self.thigh.lerp(to.thigh, share),
            shin: self.shin.lerp(to.shin, share),
            foot: self.foot.lerp(to.foot, share),
        }
    }

    fn above_floor(self, body: &Proportions, side: usize, hip: Vec3, share: f32) -> Self {
        let (leg, toes) = (body.legs[side], body.toes[side]);
        let [upper, lower] = bones(leg);
        let hinge = self.foot * Vec3::X;
        // A bone that has no room to swing through below its joint passes on the outside.
        let clear = |direction: Vec3, length: f32, rise: f32| {
            let unit = direction.normalize_or(Vec3::NEG_Y);
            let lack = (rise / length - unit.y)
                .max(1.0 - direction.length())
                .clamp(0.0, 1.0);
            let bone =
                (direction + flat(hinge) * SIDES[side] * lack * lack).normalize_or(unit) * length;
            raise(bone, rise) * bone
        };
        let thigh = clear(self.thigh, upper, JOINT_HEIGHT - hip.y);
        let on_toes = toes.y.max(TOES_HEIGHT * share) - (self.foot * (toes - leg[2])).y;
        let shin = clear(self.shin, lower, on_toes.max(leg[2].y) - hip.y - thigh.y);
        Self {
            thigh: thigh / upper,
            shin: shin / lower,
            ..self
        }
    }

    fn limb(self, hip: Vec3, [upper, lower]: [f32; 2]) -> Limb {
        let (thigh, shin, hinge) = (self.thigh * upper, self.shin * lower, self.foot * Vec3::X);
        let offset = within_reach(thigh + shin, [upper, lower]);
        let axis = offset.normalize();
        // The hinge decides for a straight leg.
        let bend = (thigh.reject_from_normalized(axis) + KNEE_BIAS * hinge.cross(axis))
            .try_normalize()
            .unwrap_or_else(|| axis.any_orthonormal_vector());
        Limb {
            target: Pose::new(hip + offset, self.foot),
            pole: hip + 0.5 * offset + bend * (upper + lower),
        }
    }
}
