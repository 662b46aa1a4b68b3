//! Decides where the body faces, how far it leans, and whether it sits.

use std::f32::consts::FRAC_PI_2;

use glam::{Quat, Vec3};

use crate::{
    math::{facing, flat, follow, ramp, wrap, yaw_of},
    motion::Motion,
    proportions::Proportions,
    tracking::Tracking,
    weights::Weights,
};

/// How far the head turns before the body must follow.
const TWIST_MAX: f32 = 1.3;
/// The head of a seated player is at least this far below its standing height.
const SEATED_DROP_MIN: f32 = 0.15;
/// Hardly anybody holds a half squat for this long.
const SQUAT_SECONDS_MAX: f32 = 8.0;
/// The height of the hip joints when sitting or lying on the floor.
const PELVIS_HEIGHT_MIN: f32 = 0.13;
/// How much higher they stay in a squat, where the heels are below them.
const HEELS_HEIGHT: f32 = 0.17;

/// The attitude of the trunk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stance {
    /// The heading of the trunk.
    pub(crate) yaw: f32,
    /// How far the hips and legs turn from there into a sideways course, so as not to collide.
    pub(crate) swerve: f32,
    /// The horizontal direction in which the trunk leans, times its angle from the vertical.
    pub(crate) lean: Vec3,
    /// From 0 with the weight on the feet to 1 with the weight on a seat.
    pub(crate) seated: f32,
    /// How long the player has been low and upright. Infinite once they are known to sit.
    pub(crate) low_seconds: f32,
}

impl Stance {
    /// A player who appears with a low head is taken to sit.
    pub(crate) const fn new() -> Self {
        Self {
            yaw: 0.0,
            swerve: 0.0,
            lean: Vec3::ZERO,
            seated: 0.0,
            low_seconds: f32::INFINITY,
        }
    }

    pub(crate) fn heading(&self) -> Quat {
        Quat::from_rotation_y(self.yaw)
    }

    /// `support` is the point between the feet, once they are placed.
    pub(crate) fn update(
        &mut self,
        weights: &Weights,
        body: &Proportions,
        tracking: &Tracking,
        motion: &Motion,
        support: Option<Vec3>,
    ) {
        match tracking.hips {
            Some(hips) => self.yaw = yaw_of(facing(hips.rotation)),
            None => self.turn(weights, motion),
        }
        let heading = self.heading();
        let course = heading.inverse() * motion.travel.clamp_length_max(1.0);
        let swerve = 0.8 * course.x * (2.0 * ramp(course.z, 0.2, 0.5) - 1.0);
        self.swerve += (swerve - self.swerve) * follow(motion.delta, 0.2);
        let overhang = support.map(|it| heading.inverse() * flat(motion.skull.position - it));
        self.sit(motion);
        let overhang = overhang.unwrap_or(Vec3::Z * 0.37 * self.seated);
        let lean = heading * self.likely_lean(weights, motion, heading.inverse(), overhang);

        // The head is fixed, so leaning raises the hips. They must stay above the floor, and
        // within the legs' reach of it.
        let trunk = body.head.y - body.pelvis().y;
        let angle_at = |height: f32| (height / trunk).clamp(-0.5, 1.0).acos();
        let on_heels = (1.0 - self.seated) * ramp(motion.skull.position.y, 0.35, 0.65);
        let lowest = PELVIS_HEIGHT_MIN + HEELS_HEIGHT * body.leg_ratio() * on_heels;
        let least = angle_at(motion.skull.position.y - lowest).min(FRAC_PI_2);
        let most = angle_at(trunk - 0.9 * motion.drop.max(0.004));
        let lean = lean + heading * Vec3::NEG_Z * (least - lean.length()).max(0.0);
        let lean = lean.clamp_length_max(most.max(least));
        self.lean = self.lean.lerp(lean, follow(motion.delta, 0.04));
    }

    fn turn(&mut self, weights: &Weights, motion: &Motion) {
        let gaze = facing(motion.skull.rotation);
        let mut forward = gaze;
        if let Some([left, right]) = motion.hands {
            let across = Vec3::Y.cross(right - left);
            let between = flat(left + right);
            // Crossed arms and hands behind the back must not turn the body around.
            forward += weights.heading_by_hand_line * across * ramp(across.dot(gaze), -0.15, 0.1);
            forward += weights.heading_by_hand_center * between * ramp(between.dot(gaze), 0.0, 0.4);
        }
        let course = motion.drift.clamp_length_max(1.5);
        forward += weights.heading_by_course * course * ramp(course.dot(gaze), 0.0, 1.0);
        let seconds = if motion.hands.is_some() { 0.13 } else { 0.3 } + self.seated;
        let yaw = self.yaw + wrap(yaw_of(forward) - self.yaw) * follow(motion.delta, seconds);
        let gaze = yaw_of(gaze);
        self.yaw = gaze + wrap(yaw - gaze).clamp(-TWIST_MAX, TWIST_MAX);
    }

    /// A squat keeps the head above the feet. Sitting down takes it backward.
    fn sit(&mut self, motion: &Motion) {
        let behind = (self.heading().inverse() * motion.excursion).z;
        let is_moving = motion.drift.length() > 0.7;
        // A head on the floor itself is not tracked yet.
        let lies = (0.0..0.55).contains(&motion.skull.position.y);
        if motion.drop < SEATED_DROP_MIN - 0.04 * self.seated || lies || is_moving {
            self.low_seconds = 0.0;
        } else if (motion.skull.rotation * Vec3::Y).y > 0.8 {
            self.low_seconds += if behind > 0.09 { 30.0 } else { 1.0 } * motion.delta;
        }
        let sits = self.low_seconds > SQUAT_SECONDS_MAX && motion.travel.length() < 0.3;
        self.seated += (f32::from(sits) - self.seated) * follow(motion.delta, 0.25);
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
        let hanging = [Vec3::new(0.0, -0.6, -0.1); 2];
        let [left, right] = motion
            .hands
            .map_or(hanging, |it| it.map(|hand| to_body * hand));
        let hands = left.midpoint(right);
        let velocity = to_body * motion.velocity();
        let lunge = to_body * motion.lunge(weights);
        let low = ramp(motion.drop, 0.02, 0.16);
        // Walking feet say nothing about balance.
        let planted = ramp(
            (motion.drift + motion.travel).length(),
            weights.balance_speed,
            0.1,
        );
        let overhang = overhang.clamp_length_max(0.5) * planted;

        let upright = -weights.lean_by_crown * crown.z + weights.lean_by_hands * hands.z
            - weights.lean_by_speed * velocity.z
            - weights.lean_by_overhang * overhang.z;
        let crouched = weights.crouch_lean - weights.crouch_by_crown * crown.z
            + weights.crouch_by_hands * hands.z
            - weights.crouch_by_lunge * lunge.z
            - weights.crouch_by_overhang * overhang.z;
        let deep = weights.squat_lean - weights.squat_by_crown * crown.z.min(0.0);
        let forward = upright + low * crouched + deep * ramp(motion.drop, 0.15, 0.5);
        let on_seat = (weights.seat_lean
            - weights.seat_by_overhang * overhang.z
            - weights.seat_by_crown * crown.z)
            .max(-0.1);
        let sideways = low * crown.x
            + weights.side_lean_by_hands * (left.y - right.y)
            + weights.side_lean_by_overhang * overhang.x;
        Vec3::new(sideways, 0.0, -forward - (on_seat - forward) * self.seated)
    }
}
