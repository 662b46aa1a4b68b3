//! Decides where the body faces, how far it leans, and what carries it.

use std::f32::consts::FRAC_PI_2;

use glam::{Quat, Vec3};

use crate::{
    floor::JOINT_HEIGHT,
    lying::Lying,
    math::{facing, flat, follow, ramp, rotation_by, settle, wrap, yaw_of},
    motion::{BENT_KNEE_DROPS, Motion},
    proportions::{Proportions, bones},
    support::{Support, on_hands},
    tracking::Tracking,
    weights::Weights,
};

/// How far the head turns before the body must follow.
const TWIST_MAX: f32 = 1.3;
/// The height of the hip joints when sitting or lying on the floor.
const PELVIS_HEIGHT_MIN: f32 = 0.13;
/// How much higher they stay in a squat, where the heels are below them.
const HEELS_HEIGHT: f32 = 0.17;
/// The lean of a body that begins to lie down.
const RECLINE_MIN: f32 = 0.3;
/// How far the hips turn into a sideways course, and the backward speeds at which that reverses.
const SWERVE_MAX: f32 = 0.8;
const BACKWARD_SPEEDS: [f32; 2] = [0.2, 0.5];
/// How far the head of a player who appears seated is behind the feet.
const SEATED_OVERHANG: f32 = 0.37;
/// The cosine of the largest lean, at which the head is below the hips.
const LEAN_COSINE_MIN: f32 = -0.5;
/// The skull's heights between which the heels come below the hips.
const ON_HEELS_HEIGHTS: [f32; 2] = [0.35, 0.65];
/// The share of the head's drop that leaning may explain, and the drop that is always assumed.
const LEAN_DROP_SHARE: f32 = 0.9;
const LEAN_DROP_MIN: f32 = 0.004;
/// The head's drops between which a kneeling body goes on all fours.
const ALL_FOURS_DROPS: [f32; 2] = [0.72, 0.9];
/// How far the line between the hands, and their sum, must agree with the gaze to turn the body.
const HAND_LINE_AGREEMENTS: [f32; 2] = [-0.15, 0.1];
const HAND_CENTER_AGREEMENTS: [f32; 2] = [0.0, 0.4];
/// A faster course turns the body no further.
const COURSE_SPEED_MAX: f32 = 1.5;
/// A seated player begins to recline between these backward tilts of the crown, heights of the
/// skull and backward speeds.
const RECLINING_TILTS: [f32; 2] = [0.1, 0.4];
const RECLINING_HEIGHTS: [f32; 2] = [1.0, 0.85];
const RECLINING_SPEEDS: [f32; 2] = [0.1, 0.4];
/// Faster stick locomotion brings a body to its feet.
const STAYING_SPEED_MAX: f32 = 0.3;
/// Where an untracked hand is assumed, relative to the skull.
const HANGING_HAND: Vec3 = Vec3::new(0.0, -0.6, -0.1);
/// The head's overhang counts fully below this speed, and up to this length.
const PLANTED_SPEED: f32 = 0.1;
const OVERHANG_MAX: f32 = 0.5;
/// The head's drops between which a crouch becomes a deep squat.
const SQUAT_DROPS: [f32; 2] = [0.15, 0.5];
/// How far a seated body leans back.
const BACKREST_ANGLE: f32 = 0.1;
/// The time constants of the stance.
const SWERVE_SECONDS: f32 = 0.2;
const LEAN_SECONDS: f32 = 0.04;
const TURN_SECONDS: f32 = 0.13;
const TURN_SECONDS_WITHOUT_HANDS: f32 = 0.3;
const SIT_SECONDS: f32 = 0.25;
const KNEEL_SECONDS: f32 = 0.15;

/// The attitude of the trunk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stance {
    /// The heading of the trunk before it leans.
    pub(crate) yaw: f32,
    /// How far the hips and legs turn from there into a sideways course, so as not to collide.
    pub(crate) swerve: f32,
    /// The horizontal direction in which the trunk leans, times its angle from the vertical.
    pub(crate) lean: Vec3,
    /// From 0 with the weight on the feet to 1 with the weight on a seat.
    pub(crate) seated: f32,
    /// From 0 to 1 with the weight on the knees.
    pub(crate) kneeling: f32,
    /// Takes precedence over sitting and kneeling.
    pub(crate) lying: Lying,
    pub(crate) support: Support,
}

impl Stance {
    /// A player who appears with a low head is taken to sit.
    pub(crate) fn new() -> Self {
        Self {
            yaw: 0.0,
            swerve: 0.0,
            lean: Vec3::ZERO,
            seated: 0.0,
            kneeling: 0.0,
            lying: Lying::default(),
            support: Support::Seat,
        }
    }

    /// Guesses the heading after a jump of the head or a pause. A lying body keeps its roll.
    pub(crate) fn place(&mut self, motion: &Motion) {
        self.yaw = yaw_of(self.gaze(motion));
    }

    pub(crate) fn heading(&self) -> Quat {
        Quat::from_rotation_y(self.yaw)
    }

    /// The rotation by a share of the lean.
    pub(crate) fn tilt(&self, share: f32) -> Quat {
        rotation_by(Vec3::Y.cross(self.lean) * share)
    }

    /// The direction that the head would face if a lying body were set upright.
    pub(crate) fn gaze(&self, motion: &Motion) -> Vec3 {
        let head = motion.skull.rotation;
        // The neck has already done a part of that for a raised head.
        let raised = (head * Vec3::Y).y.clamp(0.0, 1.0);
        facing(self.tilt(-self.lying.share() * (1.0 - raised * raised)) * head)
    }

    /// `feet` is the point between the feet, once they are placed.
    pub(crate) fn update(
        &mut self,
        weights: &Weights,
        body: &Proportions,
        tracking: &Tracking,
        motion: &Motion,
        feet: Option<Vec3>,
    ) {
        self.lying.update(weights, motion, tracking.hips, self.yaw);
        match tracking.hips {
            Some(hips) => self.yaw = yaw_of(facing(self.tilt(-self.lying.share()) * hips.rotation)),
            None => self.turn(weights, motion),
        }
        let heading = self.heading();
        let course = heading.inverse() * motion.travel.clamp_length_max(1.0);
        let swerve = SWERVE_MAX
            * (1.0 - self.lying.share())
            * course.x
            * (2.0 * ramp(course.z, BACKWARD_SPEEDS) - 1.0);
        self.swerve += (swerve - self.swerve) * follow(motion.delta, SWERVE_SECONDS);
        let overhang = feet.map(|feet| heading.inverse() * flat(motion.skull.position - feet));
        self.shift_weight(motion);
        let overhang = overhang.unwrap_or(Vec3::Z * SEATED_OVERHANG * self.seated);
        let lean = heading * self.likely_lean(weights, motion, heading.inverse(), overhang);

        // The head is fixed, so leaning raises the hips. They must stay above the floor, and
        // within the legs' reach of it.
        let trunk = body.trunk();
        let angle_at = |height: f32| (height / trunk).clamp(LEAN_COSINE_MIN, 1.0).acos();
        let on_heels = (1.0 - self.seated) * ramp(motion.skull.position.y, ON_HEELS_HEIGHTS);
        let lowest = PELVIS_HEIGHT_MIN + HEELS_HEIGHT * body.leg_ratio() * on_heels;
        let least = angle_at(motion.skull.position.y - lowest).min(FRAC_PI_2);
        let most = angle_at(trunk - LEAN_DROP_SHARE * motion.drop.max(LEAN_DROP_MIN));
        let lean = lean + heading * Vec3::NEG_Z * (least - lean.length()).max(0.0);
        let lean = lean.clamp_length_max(most.max(least));
        let on_thighs = angle_at(motion.skull.position.y - JOINT_HEIGHT - bones(body.legs[0])[0]);
        let on_all_fours = ramp(motion.drop, ALL_FOURS_DROPS);
        let kneeling = lean.lerp(heading * Vec3::NEG_Z * on_thighs, on_all_fours);
        let lean = lean.lerp(kneeling.clamp_length_max(on_thighs), self.kneeling);
        let on_floor = angle_at(motion.skull.position.y - PELVIS_HEIGHT_MIN).max(RECLINE_MIN);
        let share = self.lying.share().max(self.reclining(motion));
        let lean = lean.lerp(self.lying.direction() * on_floor, share);
        self.lean = self.lean.lerp(lean, follow(motion.delta, LEAN_SECONDS));
    }

    fn turn(&mut self, weights: &Weights, motion: &Motion) {
        let (gaze, lying) = (self.gaze(motion), self.lying.share());
        let mut forward = gaze;
        if let Some([left, right]) = motion.hands {
            let across = Vec3::Y.cross(self.tilt(-lying) * (right - left));
            let between = flat(left + right) * (1.0 - lying);
            // Crossed arms and hands behind the back must not turn the body around.
            forward += weights.heading_by_hand_line
                * across
                * ramp(across.dot(gaze), HAND_LINE_AGREEMENTS);
            forward += weights.heading_by_hand_center
                * between
                * ramp(between.dot(gaze), HAND_CENTER_AGREEMENTS);
        }
        let course = motion.drift.clamp_length_max(COURSE_SPEED_MAX) * (1.0 - lying);
        forward += weights.heading_by_course * course * ramp(course.dot(gaze), [0.0, 1.0]);
        // A body rests flat rather than tilted, also while its head is turned aside.
        let flat_side = (2.0 * self.lying.proneness(self.yaw)).clamp(-1.0, 1.0);
        forward += weights.lying_flat * lying * flat_side * self.lying.direction();
        let seconds = if motion.hands.is_some() {
            TURN_SECONDS
        } else {
            TURN_SECONDS_WITHOUT_HANDS
        } + self.seated * (1.0 - lying);
        let yaw = self.yaw + wrap(yaw_of(forward) - self.yaw) * follow(motion.delta, seconds);
        let gaze = yaw_of(gaze);
        self.yaw = gaze + wrap(yaw - gaze).clamp(-TWIST_MAX, TWIST_MAX);
    }

    /// From 0 to 1 for a seated player who sinks backward. The trunk must lean back before the hips
    /// reach the floor, because it cannot swing through afterward.
    fn reclining(&self, motion: &Motion) -> f32 {
        let crown = self.heading().inverse() * motion.skull.rotation * Vec3::Y;
        f32::from(self.support == Support::Seat)
            * ramp(crown.z, RECLINING_TILTS)
            * ramp(motion.height, RECLINING_HEIGHTS)
            * ramp(
                (self.heading().inverse() * motion.drift).z,
                RECLINING_SPEEDS,
            )
    }

    fn shift_weight(&mut self, motion: &Motion) {
        self.support = self.support.next(motion, &self.lying, self.yaw);
        let stays = motion.travel.length() < STAYING_SPEED_MAX;
        let sits = self.support == Support::Seat && stays;
        let kneels = self.support == Support::Knees && (stays || on_hands(motion) > 0.5);
        self.seated += (f32::from(sits) - self.seated) * follow(motion.delta, SIT_SECONDS);
        self.kneeling = settle(
            self.kneeling,
            f32::from(kneels),
            follow(motion.delta, KNEEL_SECONDS),
        );
    }

    /// Returns the lean in the body's frame. `overhang` is the head's offset from the feet.
    fn likely_lean(
        &self,
        weights: &Weights,
        motion: &Motion,
        to_body: Quat,
        overhang: Vec3,
    ) -> Vec3 {
        let crown = to_body * (motion.skull.rotation * Vec3::Y);
        let hanging = [HANGING_HAND; 2];
        let [left, right] = motion
            .hands
            .map_or(hanging, |hands| hands.map(|hand| to_body * hand));
        let hands = left.midpoint(right);
        let velocity = to_body * motion.velocity();
        let lunge = to_body * motion.lunge(weights);
        let low = ramp(motion.drop, BENT_KNEE_DROPS);
        // Walking feet say nothing about balance.
        let planted = ramp(
            (motion.drift + motion.travel).length(),
            [weights.balance_speed, PLANTED_SPEED],
        );
        let overhang = overhang.clamp_length_max(OVERHANG_MAX) * planted;

        let upright = -weights.lean_by_crown * crown.z + weights.lean_by_hands * hands.z
            - weights.lean_by_speed * velocity.z
            - weights.lean_by_overhang * overhang.z;
        let crouched = weights.crouch_lean - weights.crouch_by_crown * crown.z
            + weights.crouch_by_hands * hands.z
            - weights.crouch_by_lunge * lunge.z
            - weights.crouch_by_overhang * overhang.z;
        let deep = weights.squat_lean - weights.squat_by_crown * crown.z.min(0.0);
        let forward = upright + low * crouched + deep * ramp(motion.drop, SQUAT_DROPS);
        let on_seat = (weights.seat_lean
            - weights.seat_by_overhang * overhang.z
            - weights.seat_by_crown * crown.z)
            .max(-BACKREST_ANGLE);
        let sideways = low * crown.x
            + weights.side_lean_by_hands * (left.y - right.y)
            + weights.side_lean_by_overhang * overhang.x;
        Vec3::new(sideways, 0.0, -forward - (on_seat - forward) * self.seated)
    }
}
