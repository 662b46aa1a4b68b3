//! Learns a player's height, reach and tracker mounts during play, without a calibration pose.

use glam::Vec3;

use crate::{
    math::{Pose, facing, follow, ramp},
    proportions::EYE_HEIGHT,
    tracking::Tracking,
};

/// The point around which a human head turns, relative to the eyes, in real meters.
pub(crate) const EYES_TO_SKULL: Vec3 = Vec3::new(0.0, -0.075, 0.08);
/// Eyes below this height, in real meters, may belong to a seated adult.
const STANDING_MIN: f32 = 1.29;
/// No seated player has their eyes above this height, in real meters.
const SEATED_MAX: f32 = 1.48;
/// The eye heights of players, in real meters.
const HEIGHTS: [f32; 2] = [0.9, 2.3];
/// A player who keeps up this speed, in m/s, for [`WALK_SECONDS`] is not seated.
const WALK_SPEED: f32 = 0.35;
const WALK_SECONDS: f32 = 1.5;
/// The share by which the body is taller than its player, which keeps the feet on the floor as the
/// head sways. More would visibly bend the knees at rest, so strides get an addition.
const STANDING_MARGIN: f32 = 0.005;
const WALKING_MARGIN: f32 = 0.012;
/// The factors by which a model's arms may be resized.
const ARM_SCALES: [f32; 2] = [0.9, 1.2];
/// A value counts once it has been held for this long, which is longer than a jump.
const HOLD_SECONDS: f32 = 0.6;
/// A value that varies by less than this share counts with its top: a walking head reaches its
/// standing height only once per step.
const RIPPLE: f32 = 0.04;
/// A peak is replaced after it has not been reached for one to two times this long.
const MEMORY_SECONDS: f32 = 20.0;
/// The shares by which a peak must differ from the decided value to replace it. Each decision is
/// sent to all players, and a body that is too small floats sooner than a large one crouches.
const GROWTH_MIN: f32 = 0.003;
const SHRINKAGE_MIN: f32 = 0.012;
/// The speeds between which [`WALKING_MARGIN`] is added.
const STRIDE_SPEEDS: [f32; 2] = [0.2, 1.0];
/// How far above the eyes the tilt of a head may raise the known height, in real meters.
const TILT_GAIN_MAX: f32 = 0.03;
/// The height that an upright trunk loses to its curve, and the most that is added for a stoop.
const STOOP_SLACK: f32 = 0.02;
const STOOP_MAX: f32 = 0.1;
/// The height that a runner loses to bent knees, and the speeds between which a run begins.
const RUNNING_DROP: f32 = 0.04;
const RUNNING_SPEEDS: [f32; 2] = [1.6, 2.4];
/// Eyes above this share of their known height belong to a standing player.
const STANDING_SHARE: f32 = 0.92;
/// The time constant with which a body changes its size.
const RESIZE_SECONDS: f32 = 0.25;
/// The cosines of the largest tilt and turn of a tracker that has the axes of its joint.
const JOINT_TILT_COSINE: f32 = 0.7;
const JOINT_TURN_COSINE: f32 = 0.2;

/// The result of a calibration. A value that is not positive is unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Size {
    /// The height of the standing player's eyes, in real meters, from 0.9 to 2.3.
    pub eye_height: f32,
    /// The length of the player's arms relative to the model's, from 0.9 to 1.2.
    pub arm_scale: f32,
}

/// A value that this machine calibrates, unless the player's own machine has done so.
#[derive(Debug, Clone, Copy, Default)]
struct Decision {
    own: f32,
    imposed: Option<f32>,
}

impl Decision {
    fn value(self) -> f32 {
        self.imposed.unwrap_or(self.own)
    }

    fn revise(&mut self, peak: f32) {
        if peak > self.own * (1.0 + GROWTH_MIN) || peak < self.own * (1.0 - SHRINKAGE_MIN) {
            self.own = peak;
        }
    }
}

fn validated(value: f32, [least, most]: [f32; 2]) -> Option<f32> {
    (value > 0.0).then(|| value.clamp(least, most))
}

/// The largest value that a measurement has held recently.
#[derive(Debug, Clone, Copy)]
struct Peak {
    /// The peaks of the previous and the current period.
    periods: [f32; 2],
    period_seconds: f32,
    /// The smallest and the largest value of the current hold.
    held: [f32; 2],
    held_seconds: f32,
}

impl Peak {
    const fn new(value: f32) -> Self {
        Self {
            periods: [value, 0.0],
            period_seconds: 0.0,
            held: [f32::MAX, 0.0],
            held_seconds: 0.0,
        }
    }

    fn value(&self) -> f32 {
        self.periods[0].max(self.periods[1])
    }

    /// Without a measurement, the peak does not age.
    fn observe(&mut self, measured: Option<f32>, delta: f32) {
        if let Some(measured) = measured {
            self.held = [self.held[0].min(measured), self.held[1].max(measured)];
            self.held_seconds += delta;
            if self.held_seconds < HOLD_SECONDS {
                return;
            }
            let [least, most] = self.held;
            let held = if most < least * (1.0 + RIPPLE) {
                most
            } else {
                least
            };
            self.periods[1] = self.periods[1].max(held);
            self.period_seconds += self.held_seconds;
            if self.period_seconds > MEMORY_SECONDS {
                *self = Self::new(self.periods[1]);
            }
        }
        (self.held, self.held_seconds) = ([f32::MAX, 0.0], 0.0);
    }
}

/// The height of the player's eyes when standing, in real meters.
#[derive(Debug, Clone)]
pub(crate) struct Height {
    /// Zero until the player has been seen standing.
    peak: Peak,
    decision: Decision,
    shown: f32,
    margin: f32,
    is_new: bool,
    walk_seconds: f32,
}

impl Height {
    /// A model of a human size keeps that size until its player stands.
    pub(crate) fn new(model: f32) -> Self {
        let is_human = (STANDING_MIN..1.8).contains(&model);
        Self {
            peak: Peak::new(0.0),
            decision: Decision::default(),
            shown: if is_human { model } else { EYE_HEIGHT },
            margin: STANDING_MARGIN,
            is_new: true,
            walk_seconds: 0.0,
        }
    }

    pub(crate) fn decided(&self) -> f32 {
        self.decision.value()
    }

    pub(crate) fn impose(&mut self, height: f32) {
        self.decision.imposed = validated(height, HEIGHTS);
    }

    pub(crate) fn resume(&mut self, height: f32) {
        self.decision.own = validated(height, HEIGHTS).unwrap_or(0.0);
        self.peak = Peak::new(self.decision.own);
    }

    /// The size of the body, relative to [`EYE_HEIGHT`].
    pub(crate) fn size(&self) -> f32 {
        self.shown * (1.0 + self.margin) / EYE_HEIGHT
    }

    /// The eye height that the player would have with a level head and a straight back.
    fn upright_eyes(&self, tracking: &Tracking, speed: f32) -> f32 {
        let skull = tracking.head.transform(EYES_TO_SKULL);
        let mut level = skull.y - EYES_TO_SKULL.y;
        if tracking.is_camera() {
            level = tracking.head.position.y;
        } else if self.peak.value() > 0.0 {
            // A simulated headset also tilts without a neck, which seems to raise the skull.
            level = level.min(
                self.peak
                    .value()
                    .max(tracking.head.position.y + TILT_GAIN_MAX),
            );
        }
        let stoop = tracking.hips.map_or(0.0, |hips| {
            let trunk = skull - hips.position;
            (trunk.length() - trunk.y - STOOP_SLACK).clamp(0.0, STOOP_MAX)
        });
        let bent_knees = RUNNING_DROP * ramp(speed, RUNNING_SPEEDS);
        level + stoop + bent_knees
    }

    /// `tracking` is in real meters, and `speed` is the player's within the play area.
    pub(crate) fn observe(&mut self, tracking: &Tracking, speed: f32, delta: f32) {
        let (known, eyes) = (self.peak.value(), self.upright_eyes(tracking, speed));
        self.walk_seconds = if speed > WALK_SPEED {
            self.walk_seconds + delta
        } else {
            0.0
        };
        let margin = STANDING_MARGIN + WALKING_MARGIN * ramp(speed, STRIDE_SPEEDS);
        self.margin += (margin - self.margin) * follow(delta, RESIZE_SECONDS);
        // The headset may pass to a shorter player, but sitting must not shrink anyone.
        let lowest = if known > 0.0 {
            SEATED_MAX.min(STANDING_SHARE * known)
        } else {
            STANDING_MIN
        };
        let may_stand = eyes > lowest || self.walk_seconds > WALK_SECONDS;
        let measured = (may_stand && (HEIGHTS[0]..HEIGHTS[1]).contains(&eyes)).then_some(eyes);
        self.peak.observe(measured, delta);
        self.decision.revise(self.peak.value());
        if self.decided() > 0.0 {
            let share = if self.is_new {
                1.0
            } else {
                follow(delta, RESIZE_SECONDS)
            };
            self.shown += (self.decided() - self.shown) * share;
            self.is_new = false;
        } else if self.is_new && eyes > HEIGHTS[0] {
            (self.shown, self.is_new) = (measured.unwrap_or(self.shown), false);
        }
    }
}

/// The length of the player's arms, relative to the model's.
#[derive(Debug, Clone)]
pub(crate) struct Reach {
    peak: Peak,
    decision: Decision,
    shown: f32,
}

impl Reach {
    pub(crate) const fn new() -> Self {
        Self {
            peak: Peak::new(1.0),
            decision: Decision {
                own: 1.0,
                imposed: None,
            },
            shown: 1.0,
        }
    }

    pub(crate) const fn scale(&self) -> f32 {
        self.shown
    }

    pub(crate) fn decided(&self) -> f32 {
        self.decision.value()
    }

    pub(crate) fn impose(&mut self, scale: f32) {
        self.decision.imposed = validated(scale, ARM_SCALES);
    }

    /// `extension` is the distance from a shoulder to its wrist, in lengths of the model's arm.
    pub(crate) fn observe(&mut self, extension: f32, delta: f32) {
        let measured = (extension > ARM_SCALES[0]).then_some(extension.min(ARM_SCALES[1]));
        self.peak.observe(measured, delta);
        self.decision.revise(self.peak.value());
        self.shown += (self.decided() - self.shown) * follow(delta, RESIZE_SECONDS);
    }
}

/// How a tracker sits on the hips or on a foot.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Mount {
    /// The joint in the tracker's space, once it is known.
    joint: Option<Pose>,
    /// Whether the tracker has had the axes of a joint at any time.
    is_plausible: bool,
    still_seconds: f32,
}

impl Mount {
    /// Returns the pose of the joint, which is at `standing` if the player `stands` still.
    pub(crate) fn joint(
        &mut self,
        tracker: Pose,
        standing: Pose,
        stands: bool,
        delta: f32,
    ) -> Pose {
        if let Some(joint) = self.joint {
            return Pose::new(
                tracker.transform(joint.position),
                tracker.rotation * joint.rotation,
            );
        }
        // Body tracking reports the joint itself, more exactly than it can be estimated.
        let is_joint = (tracker.rotation * Vec3::Y).y > JOINT_TILT_COSINE
            && facing(tracker.rotation).dot(facing(standing.rotation)) > JOINT_TURN_COSINE;
        self.is_plausible |= is_joint;
        self.still_seconds = if stands {
            self.still_seconds + delta
        } else {
            0.0
        };
        if self.still_seconds > HOLD_SECONDS {
            self.joint = Some(if is_joint {
                Pose::IDENTITY
            } else {
                standing.relative_to(tracker)
            });
        }
        if self.is_plausible {
            tracker
        } else {
            Pose::new(tracker.position, standing.rotation)
        }
    }
}
