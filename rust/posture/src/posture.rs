//! Solves one frame after another.

use glam::{Quat, Vec3};

use crate::{
    arms::{Arm, Hand, resting_wrist},
    calibration::{Height, Mount, Reach, Size},
    gait::Gait,
    legs::{self, TrackedFoot},
    math::{Pose, ramp, yaw_of},
    motion::Motion,
    proportions::{EYE_HEIGHT, Proportions},
    resting::RestingLeg,
    solution::{Limb, Solution},
    stance::Stance,
    torso::Torso,
    tracking::Tracking,
    weights::Weights,
};

/// After a longer pause, in seconds, the body is placed anew instead of moved.
const DELTA_MAX: f32 = 0.5;
/// Velocities are divided by the time step.
const DELTA_MIN: f32 = 1e-5;
/// A time step in which everything that is smoothed reaches its goal.
const SETTLING_SECONDS: f32 = 5.0;
/// A player stands still within this drop and speed of the head, cosine of its tilt, and difference
/// between the heights of the feet.
const STILL_DROP: f32 = 0.05;
const STILL_SPEED: f32 = 0.1;
const STILL_TILT_COSINE: f32 = 0.9;
const STILL_FEET_GAP: f32 = 0.03;
/// The most time that one frame adds to the calibration of a tracker.
const CALIBRATION_DELTA_MAX: f32 = 0.1;
/// The speeds of stick locomotion between which tracked feet take over from the gait.
const TRACKED_FEET_SPEEDS: [f32; 2] = [0.3, 0.1];

/// The body of one player: its calibration, its attitude and where its feet stand.
#[derive(Debug, Clone)]
pub struct Posture {
    weights: Weights,
    body: Proportions,
    /// The size of `body` relative to the model.
    normalization: f32,
    height: Height,
    reach: Reach,
    hips_mount: Mount,
    foot_mounts: [Mount; 2],
    previous: Tracking,
    /// `None` before the first frame.
    motion: Option<Motion>,
    stance: Stance,
    gait: Gait,
    hands: [Hand; 2],
    feet: [TrackedFoot; 2],
    resting_legs: [RestingLeg; 2],
}

impl Posture {
    /// Returns `None` if a joint is not finite, a bone of a limb has no length, or the head is not
    /// above the legs.
    #[must_use]
    pub fn new(model: &Proportions) -> Option<Self> {
        Self::with_weights(model, Weights::FITTED)
    }

    /// Like [`Self::new`], for the search that fits the weights.
    #[must_use]
    pub fn with_weights(model: &Proportions, weights: Weights) -> Option<Self> {
        Some(Self {
            weights,
            body: model.normalized()?,
            normalization: EYE_HEIGHT / model.eye_height(),
            height: Height::new(model.eye_height()),
            reach: Reach::new(),
            hips_mount: Mount::default(),
            foot_mounts: Default::default(),
            previous: Tracking::of_head(Pose::new(Vec3::Y * EYE_HEIGHT, Quat::IDENTITY)),
            motion: None,
            stance: Stance::new(),
            gait: Gait::default(),
            hands: Default::default(),
            feet: Default::default(),
            resting_legs: Default::default(),
        })
    }

    /// The size that the body has or approaches. It changes rarely.
    #[must_use]
    pub fn size(&self) -> Size {
        Size {
            eye_height: self.height.decided(),
            arm_scale: self.reach.decided(),
        }
    }

    /// Uses the size that the player's own machine has calibrated. Accepts any input: values are
    /// limited to their ranges, and unknown ones are calibrated here.
    pub fn impose_size(&mut self, size: Size) {
        self.height.impose(size.eye_height);
        self.reach.impose(size.arm_scale);
    }

    /// Continues the calibration from an earlier [`Size::eye_height`], or restarts it from 0.
    pub fn resume_calibration(&mut self, eye_height: f32) {
        self.height.resume(eye_height);
    }

    /// Solves a frame, `delta` seconds after the previous one. Accepts any input.
    pub fn solve(&mut self, tracking: &Tracking, delta: f32) -> Solution {
        let delta = delta.max(DELTA_MIN);
        let tracking = tracking.validated(&self.previous);
        let resized = self.calibrate_height(&tracking, delta.min(DELTA_MAX));
        let unit = tracking.world_scale * self.height.size();
        let ground = self
            .previous
            .origin
            .relative_to(tracking.origin)
            .scaled(unit.recip());
        self.previous = tracking;

        let mut tracking = tracking.scaled(unit.recip());
        let at_rest = Motion::at_rest(&self.body, &tracking);
        let moved = self
            .motion
            .filter(|_| delta <= DELTA_MAX)
            .and_then(|mut previous| {
                previous.skull.position *= resized;
                at_rest.after(&self.weights, &previous, ground, delta)
            });
        let motion = moved.unwrap_or(Motion {
            delta: SETTLING_SECONDS,
            ..at_rest
        });
        self.motion = Some(motion);
        self.calibrate_mounts(&mut tracking, &motion);
        if moved.is_some() {
            self.gait.hold(resized, motion.ground);
            self.feet.iter_mut().for_each(|foot| foot.rescale(resized));
        }
        let support = moved.map(|_| self.gait.support());
        if moved.is_none() {
            // Heading and lean depend on each other, so a new body needs a first guess.
            self.stance.place(&motion);
        }
        self.stance
            .update(&self.weights, &self.body, &tracking, &motion, support);

        let torso = Torso::new(
            &self.weights,
            &self.body,
            &motion,
            &self.stance,
            tracking.hips,
        );
        let hips = torso.hip_joints(&self.body);
        if moved.is_some() {
            self.gait
                .update(&self.weights, &self.body, &motion, &self.stance, hips);
        } else {
            self.gait = Gait::standing(&self.weights, &self.body, &motion, &self.stance, hips);
        }
        let legs = [0, 1].map(|side| self.leg(side, tracking.feet[side], &motion, &torso));
        let arm_scale = self.reach.scale();
        let arms = self.arms(&tracking, &torso, &legs, motion.delta);
        Solution {
            scale: unit * self.normalization,
            arm_scale,
            hips: torso.hips.scaled(unit),
            spine: torso.spine,
            neck: torso.neck,
            head: tracking.head.rotation,
            shoulders: arms.map(|arm| arm.collarbone),
            arms: arms.map(|arm| arm.limb.scaled(unit)),
            legs: legs.map(|leg| leg.scaled(unit)),
            toes: [0, 1].map(|side| legs::toes(&self.body, side, legs[side].target)),
        }
    }

    /// Returns the factor that converts stored positions to the new size.
    fn calibrate_height(&mut self, tracking: &Tracking, delta: f32) -> f32 {
        let size = self.height.size();
        let speed = self.motion.map_or(0.0, |motion| motion.drift.length());
        self.height
            .observe(&tracking.scaled(tracking.world_scale.recip()), speed, delta);
        size / self.height.size()
    }

    /// Replaces the poses of the trackers on hips and feet with those of their joints.
    fn calibrate_mounts(&mut self, tracking: &mut Tracking, motion: &Motion) {
        let Motion {
            skull, sway, drop, ..
        } = *motion;
        let heights = tracking
            .feet
            .map(|foot| foot.map_or(0.0, |foot| foot.position.y));
        let stands = drop.abs() < STILL_DROP
            && sway.length() < STILL_SPEED
            && (skull.rotation * Vec3::Y).y > STILL_TILT_COSINE
            && (heights[0] - heights[1]).abs() < STILL_FEET_GAP;
        let stance = &self.stance;
        let heading = || {
            stance.tilt(stance.lying.share()) * Quat::from_rotation_y(yaw_of(stance.gaze(motion)))
        };
        let delta = motion.delta.min(CALIBRATION_DELTA_MAX);
        if let Some(hips) = &mut tracking.hips {
            let offset = self.body.hips - self.body.head;
            let standing = Pose::new(skull.position + heading() * offset, heading());
            *hips = self.hips_mount.joint(*hips, standing, stands, delta);
        }
        for (side, foot) in tracking.feet.iter_mut().enumerate() {
            if let Some(foot) = foot {
                let ankle = foot.position.with_y(self.body.legs[side][2].y);
                *foot =
                    self.foot_mounts[side].joint(*foot, Pose::new(ankle, heading()), stands, delta);
            }
        }
    }

    fn leg(&mut self, side: usize, tracker: Option<Pose>, motion: &Motion, torso: &Torso) -> Limb {
        let hip = torso.hip_joints(&self.body)[side];
        let stepping = legs::ankle_above(&self.body, side, hip, self.gait.sole(side));
        let standing = legs::leg(&self.weights, &self.body, side, torso.hips, stepping);
        let estimate = self.resting_legs[side].follow(
            &self.weights,
            &self.body,
            &self.stance,
            side,
            (hip, standing),
            motion.delta,
        );
        // Tracked feet stand still during stick locomotion, and would slide over the ground.
        let tracked =
            ramp(motion.travel.length(), TRACKED_FEET_SPEEDS).max(self.stance.lying.share());
        if tracker.is_none() || motion.delta > DELTA_MAX {
            self.feet[side].place(tracker.unwrap_or(estimate.target));
        }
        let Some(tracker) = tracker else {
            return estimate;
        };
        let tracker = self.feet[side].ankle(&self.body, side, hip, tracker, motion.delta);
        if tracked == 1.0 {
            self.gait.track(side, tracker);
        }
        let ankle = estimate.target.lerp(tracker, tracked);
        legs::leg(&self.weights, &self.body, side, torso.hips, ankle)
    }

    fn arms(
        &mut self,
        tracking: &Tracking,
        torso: &Torso,
        legs: &[Limb; 2],
        delta: f32,
    ) -> [Arm; 2] {
        let stride =
            (legs[1].target.position - legs[0].target.position).dot(torso.hips.rotation * Vec3::Z);
        let mut extension = 0.0_f32;
        let arms = [0, 1].map(|side| {
            let resting = || resting_wrist(&self.body, torso, &self.stance, side, stride);
            let wrist = self.hands[side].wrist(tracking.wrists[side], torso.chest, delta, resting);
            let arm = Arm::new(
                &self.weights,
                &self.body,
                torso.chest,
                side,
                wrist,
                self.reach.scale(),
            );
            if tracking.wrists[side].is_some() {
                extension = extension.max(arm.extension);
            }
            arm
        });
        self.reach.observe(extension, delta.min(DELTA_MAX));
        arms
    }
}
