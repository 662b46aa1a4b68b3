//! Steps. A foot is either fixed to the ground or in the air, so it never slides.

use std::f32::consts::{PI, TAU};

use glam::{Quat, Vec2, Vec3};

use crate::{
    math::{Pose, SIDES, ease, facing, flat, follow, other_side, ramp, wrap, yaw_of},
    motion::{BENT_KNEE_DROPS, Motion},
    proportions::{Proportions, length},
    stance::Stance,
    weights::Weights,
};

/// The share at each end of a step in which the foot moves only vertically.
const VERTICAL_SHARE: f32 = 0.1;
/// The pelvis's heights between which a body sinks into a squat, from a stool to a chair, and from
/// there to the floor.
const SQUAT_HEIGHTS: [f32; 2] = [0.7, 0.35];
const CHAIR_HEIGHTS: [f32; 2] = [0.8, 0.6];
const FLOOR_SEAT_HEIGHTS: [f32; 2] = [0.4, 0.15];
/// The speeds between which the feet spread for standing.
const STANDING_SPEEDS: [f32; 2] = [0.55, 0.2];
/// The further spread per radian that the hips swerve.
const SPREAD_BY_SWERVE: f32 = 0.05;
/// A foot is towed once its leg lifts it this high, but never within this share of the leg.
const TOW_LIFT: f32 = 0.06;
const TOW_RADIUS_MIN: f32 = 0.3;
/// How far a foot rises before it moves.
const STEP_CLEARANCE: f32 = 0.03;
/// The arc of a step above that: in place, per m/s up to a limit, and in a run.
const STEP_HEIGHT: f32 = 0.015;
const STEP_HEIGHT_BY_SPEED: f32 = 0.03;
const STEP_HEIGHT_SPEED_MAX: f32 = 1.5;
const STEP_HEIGHT_RUNNING: f32 = 0.14;
/// The most of the head's drop that counts against walking, and toward the tolerance of a foot.
const WALKING_DROP_MAX: f32 = 0.3;
const STRAIN_DROP_MAX: f32 = 0.4;
/// In cycles per second.
const CADENCE_MAX: f32 = 2.2;
/// The share of a cycle after which the other foot has its turn.
const HALF_CYCLE: f32 = 0.5;
/// The speeds of stick locomotion between which the player's own rhythm begins to count.
const ON_FOOT_SPEEDS: [f32; 2] = [0.5, 0.0];
/// The factors on the cadence with which the cycle may seek that rhythm.
const PACE_MIN: f32 = 0.4;
const PACE_MAX: f32 = 1.9;
/// The addition to that factor, as a foot falls behind by these distances.
const HURRY: f32 = 0.6;
const HURRY_DISTANCES: [f32; 2] = [0.45, 0.6];
/// Feet that are slightly out of place step after this time, unless the head has dropped farther.
const SETTLE_SECONDS: f32 = 1.2;
const SETTLE_DROP_MAX: f32 = 0.15;

/// A place on the floor.
#[derive(Debug, Clone, Copy, Default)]
struct Footprint {
    position: Vec3,
    yaw: f32,
}

/// Where the feet would stand if the body stopped as it is.
fn footprints(
    weights: &Weights,
    body: &Proportions,
    motion: &Motion,
    stance: &Stance,
    hips: [Vec3; 2],
) -> [Footprint; 2] {
    let (pelvis, legs) = (hips[0].midpoint(hips[1]), body.leg_ratio());
    let balancing = 1.0 - stance.seated;
    let squatting = ramp(pelvis.y / legs, SQUAT_HEIGHTS);
    let center = flat(pelvis.lerp(
        motion.skull.position,
        (weights.feet_below_head + weights.feet_below_head_squatting * squatting) * balancing,
    ));
    let on_seat = weights.feet_before_stool
        + weights.feet_before_chair * ramp(pelvis.y, CHAIR_HEIGHTS)
        + weights.feet_before_floor_seat * ramp(pelvis.y, FLOOR_SEAT_HEIGHTS);
    let back =
        legs * (weights.feet_behind * balancing * (1.0 - squatting) - on_seat * stance.seated);
    let standing = ramp((motion.drift + motion.travel).length(), STANDING_SPEEDS);
    let braced = ramp(motion.drop, BENT_KNEE_DROPS) * balancing;
    let center = center
        - motion.lunge(weights)
            * balancing
            * (weights.feet_by_lunge + weights.feet_by_lunge_braced * braced);
    let spread = standing * (weights.feet_spread + weights.feet_spread_braced * braced);
    let width = weights.feet_by_hip_width * hips[0].distance(hips[1])
        + legs * (spread + SPREAD_BY_SWERVE * stance.swerve.abs());
    let yaw = stance.yaw + stance.swerve;
    let heading = Quat::from_rotation_y(yaw);
    // In a braced stance, the foot on the side of the leading hand is ahead.
    let hands = motion
        .hands
        .map_or(0.0, |[left, right]| (heading.inverse() * (right - left)).z);
    let stagger = legs * standing * braced * weights.stagger_by_hands * hands;
    SIDES.map(|sign| Footprint {
        position: center + heading * Vec3::new(sign * width, 0.0, back + sign * stagger),
        yaw: yaw - sign * (weights.toe_out + weights.toe_out_by_spread * spread),
    })
}

#[derive(Debug, Clone, Copy, Default)]
struct Foot {
    place: Footprint,
    /// The progress of the current step from 0 to 1, or `None` on the ground.
    step: Option<f32>,
    /// The height of the sole above the floor.
    lift: f32,
}

impl Foot {
    /// Takes the foot along once its leg has pulled it well off the ground.
    fn tow(&mut self, hip: Vec3, leg: [Vec3; 3]) {
        let height = (hip.y - leg[2].y - TOW_LIFT).max(0.0);
        let radius = other_side(length(leg), height).max(TOW_RADIUS_MIN * length(leg));
        let offset = flat(self.place.position - hip);
        if offset.length() > radius {
            self.place.position = flat(hip) + offset.clamp_length_max(radius);
        }
    }

    /// Advances the current step by the share `advance`. The goal may change on the way.
    fn swing(&mut self, goal: Footprint, advance: f32, height: f32) {
        let Some(before) = self.step else { return };
        let now = (before + advance).min(1.0);
        let remaining = |step| {
            let share = ramp(step, [VERTICAL_SHARE, 1.0 - VERTICAL_SHARE]);
            1.0 - share.midpoint(ease(share))
        };
        if remaining(before) > 0.0 {
            let share = 1.0 - remaining(now) / remaining(before);
            self.place.position = self.place.position.lerp(goal.position, share);
            self.place.yaw += wrap(goal.yaw - self.place.yaw) * share;
        }
        let clear = ramp(now.min(1.0 - now), [0.0, VERTICAL_SHARE]);
        self.lift = STEP_CLEARANCE * clear + height * (PI * now).sin().max(0.0) * 2.0 * (1.0 - now);
        self.step = (now < 1.0).then_some(now);
    }
}

/// Reads the player's own steps from the swing of the arms and the sway of the head.
#[derive(Debug, Clone, Copy, Default)]
struct Rhythm {
    /// How far the right hand is ahead of the left one, smoothed over a moment and over a stride.
    swing: [f32; 2],
}

impl Rhythm {
    /// Returns a vector whose angle is the phase of the gait, and whose length is the confidence.
    fn observe(&mut self, weights: &Weights, motion: &Motion, stance: &Stance) -> Vec2 {
        let to_body = stance.heading().inverse();
        let swing = motion
            .hands
            .map_or(0.0, |[left, right]| (to_body * (left - right)).z);
        let change = (swing - self.swing[0]) * follow(motion.delta, weights.swing_seconds);
        self.swing[0] += change;
        self.swing[1] += (swing - self.swing[1]) * follow(motion.delta, weights.swing_mean_seconds);
        let sway = (to_body * (motion.sway - motion.drift)).x;
        let forward = (-2.0 * (to_body * motion.velocity()).z).clamp(-1.0, 1.0);
        let by_arms = Vec2::new(-weights.cosine_by_swing, weights.sine_by_swing)
            * (swing - self.swing[1])
            + Vec2::new(weights.cosine_by_swing_speed, weights.sine_by_swing_speed) * change
                / motion.delta;
        (by_arms * forward + Vec2::new(-weights.cosine_by_sway, -weights.sine_by_sway) * sway)
            .clamp_length_max(1.0)
    }
}

/// Both feet, and the cycle in which they take turns.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Gait {
    feet: [Foot; 2],
    /// The foot that lifted last.
    leading: usize,
    /// The cycles since then. The other foot's turn comes at one half. `None` while standing.
    phase: Option<f32>,
    rhythm: Rhythm,
    /// How long the feet have stood slightly out of place, in seconds.
    unsettled: f32,
}

impl Gait {
    pub(crate) fn standing(
        weights: &Weights,
        body: &Proportions,
        motion: &Motion,
        stance: &Stance,
        hips: [Vec3; 2],
    ) -> Self {
        let places = footprints(weights, body, motion, stance, hips);
        Self {
            feet: places.map(|place| Foot {
                place,
                ..Foot::default()
            }),
            ..Self::default()
        }
    }

    /// The point on the floor between the feet.
    pub(crate) fn support(&self) -> Vec3 {
        self.feet[0]
            .place
            .position
            .midpoint(self.feet[1].place.position)
    }

    pub(crate) fn sole(&self, side: usize) -> Pose {
        let Foot { place, lift, .. } = self.feet[side];
        Pose::new(
            place.position.with_y(lift),
            Quat::from_rotation_y(place.yaw),
        )
    }

    /// Keeps the feet on their spots while the unit changes by `factor` and the play area moves.
    pub(crate) fn hold(&mut self, factor: f32, ground: Pose) {
        let turn = yaw_of(facing(ground.rotation));
        for Foot { place, .. } in &mut self.feet {
            place.position = flat(ground.transform(place.position * factor));
            place.yaw = wrap(place.yaw + turn);
        }
    }

    /// Puts a foot below its tracker, from where it steps on if the tracker is lost.
    pub(crate) fn track(&mut self, side: usize, ankle: Pose) {
        let place = Footprint {
            position: flat(ankle.position),
            yaw: yaw_of(facing(ankle.rotation)),
        };
        self.feet[side] = Foot {
            place,
            ..Foot::default()
        };
    }

    pub(crate) fn update(
        &mut self,
        weights: &Weights,
        body: &Proportions,
        motion: &Motion,
        stance: &Stance,
        hips: [Vec3; 2],
    ) {
        let homes = footprints(weights, body, motion, stance, hips);
        let legs = body.leg_ratio();
        // A head that moves slowly, or down and up, is more likely to lean than to walk.
        let walking = ramp(
            motion
                .drift
                .lerp(flat(motion.sway), weights.walk_by_sway)
                .length()
                - weights.walk_by_drop * motion.drop.clamp(0.0, WALKING_DROP_MAX),
            [0.0, weights.walk_speed],
        );
        let velocity = flat(motion.sway) * walking + motion.travel;
        let speed = velocity.length() / legs;
        let running = ramp(speed, [weights.jog_speed, weights.run_speed]);
        let to_body = stance.heading().inverse();
        // Steps to the side are short and quick.
        let sideways = (to_body * velocity).x.abs() / legs;
        let cadence = (weights.cadence
            + weights.cadence_by_speed * speed
            + weights.cadence_by_side_speed * sideways)
            .min(CADENCE_MAX);
        let airborne = weights.airborne + weights.airborne_running * running;
        let cue = self.rhythm.observe(weights, motion, stance);

        let strains = [0, 1].map(|side| {
            let (place, home) = (self.feet[side].place, homes[side]);
            let distance = place
                .position
                .distance(home.position + weights.strain_seconds * velocity);
            let tolerance = legs
                * (weights.strain_distance
                    + weights.strain_distance_by_drop * motion.drop.clamp(0.0, STRAIN_DROP_MAX));
            (distance / tolerance).max(wrap(home.yaw - place.yaw).abs() / weights.strain_angle)
        });
        let advance =
            cadence * motion.delta * self.pace(weights, motion, cue, homes, velocity, legs);
        // Nobody shuffles their feet for comfort in a squat.
        if motion.drop > SETTLE_DROP_MAX && stance.seated < 0.5 {
            self.unsettled = 0.0;
        }
        self.take_turns(weights, strains, cue, advance, motion.delta);

        let lead = (velocity * weights.step_lead * (1.0 - airborne) / cadence)
            .clamp_length_max(weights.step_lead_max * legs);
        let height = legs
            * (STEP_HEIGHT
                + STEP_HEIGHT_BY_SPEED * speed.min(STEP_HEIGHT_SPEED_MAX)
                + STEP_HEIGHT_RUNNING * running);
        for (side, (foot, home)) in self.feet.iter_mut().zip(homes).enumerate() {
            let remaining = (1.0 - foot.step.unwrap_or(1.0) - advance / airborne).max(0.0);
            let position = home.position + lead + velocity * remaining * airborne / cadence;
            foot.swing(Footprint { position, ..home }, advance / airborne, height);
            foot.tow(hips[side], body.legs[side]);
        }
    }

    /// The factor on the cadence that brings the cycle into step with the player.
    fn pace(
        &self,
        weights: &Weights,
        motion: &Motion,
        cue: Vec2,
        homes: [Footprint; 2],
        velocity: Vec3,
        legs: f32,
    ) -> f32 {
        let start = if self.leading == 0 { 0.0 } else { HALF_CYCLE };
        let phase = Vec2::from_angle(TAU * (start + self.phase.unwrap_or(0.0)));
        // The arms of a player who moves with a stick do not swing in time.
        let on_foot = ramp(motion.travel.length(), ON_FOOT_SPEEDS);
        let other = 1 - self.leading;
        let behind = (homes[other].position - self.feet[other].place.position)
            .dot(velocity.normalize_or_zero());
        let hurry = HURRY * ramp(behind / legs, HURRY_DISTANCES);
        (1.0 + on_foot * weights.pace_by_phase * phase.perp_dot(cue)).clamp(PACE_MIN, PACE_MAX)
            + hurry
    }

    /// Lifts a foot if it is due. A strain of 1 is enough to start from standing.
    fn take_turns(
        &mut self,
        weights: &Weights,
        strains: [f32; 2],
        cue: Vec2,
        advance: f32,
        delta: f32,
    ) {
        let (next, phase) = if let Some(phase) = &mut self.phase {
            *phase += advance;
            let next = 1 - self.leading;
            if *phase < HALF_CYCLE || self.feet[next].step.is_some() {
                return;
            }
            if strains[next] < weights.strain_to_continue {
                self.phase = self.feet[self.leading].step.and(Some(HALF_CYCLE));
                return;
            }
            (next, (*phase - HALF_CYCLE).min(advance))
        } else {
            let strain = strains[0].max(strains[1]);
            self.unsettled = if strain > weights.strain_to_settle {
                self.unsettled + delta
            } else {
                0.0
            };
            if strain < 1.0 && self.unsettled < SETTLE_SECONDS {
                return;
            }
            let prefers_left = (strains[0] - strains[1]) * weights.first_foot_by_strain
                + cue.dot(Vec2::new(
                    weights.first_foot_by_cosine,
                    weights.first_foot_by_sine,
                ));
            (usize::from(prefers_left < 0.0), 0.0)
        };
        self.feet[next].step = Some(0.0);
        (self.leading, self.phase, self.unsettled) = (next, Some(phase), 0.0);
    }
}
