//! Validates the input of tracked nodes: speed, area, age and rate of samples.

use std::{fmt, iter};

use glam::Vec3;
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PropertyId},
    input::{InputFrame, Pose, decode_batch, decode_joints},
    time::Micros,
    value::Value,
};
use synced_world::World;

use crate::{
    config::{InputLimits, MOVE_JUDGED_MAX, MOVE_SLACK_M},
    stats::BlockRejections,
};

/// The limit that a block violates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum InputViolation {
    /// The reported speed, or the distance between two samples, is too large.
    Speed,
    /// The reported angular speed is too large.
    AngularSpeed,
    /// A position is too far from the origin.
    Area,
    /// A sample is too old.
    Age,
    /// The rate of new samples is too high.
    Samples,
}

impl InputViolation {
    pub(crate) const fn count(self, rejections: &mut BlockRejections) {
        match self {
            Self::Speed => rejections.speed += 1,
            Self::AngularSpeed => rejections.angular_speed += 1,
            Self::Area => rejections.area += 1,
            Self::Age => rejections.age += 1,
            Self::Samples => rejections.samples += 1,
        }
    }
}

impl fmt::Display for InputViolation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Speed => "the speed exceeds the limit",
            Self::AngularSpeed => "the angular speed exceeds the limit",
            Self::Area => "the position is too far from the origin",
            Self::Age => "the samples are too old",
            Self::Samples => "the sample rate exceeds the limit",
        })
    }
}

/// The time and position of a sample, against which the next sample is checked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SamplePoint {
    pub(crate) at: Micros,
    position: Vec3,
}

impl SamplePoint {
    pub(crate) const fn of(frame: &InputFrame) -> Self {
        Self {
            at: frame.sampled_at,
            position: frame.position,
        }
    }
}

/// The summary of a valid batch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckedBatch {
    /// How many samples are newer than the newest known one.
    pub(crate) new_samples: usize,
    /// The last sample, against which the next batch is checked.
    pub(crate) newest: SamplePoint,
}

/// Decodes a batch into `frames` and checks it. `previous` is the newest sample relayed so far, and
/// `oldest` is the earliest sample time that is accepted.
pub(crate) fn check_batch(
    limits: &InputLimits,
    batch: &[u8],
    sent_at: Micros,
    oldest: Micros,
    previous: Option<SamplePoint>,
    frames: &mut Vec<InputFrame>,
) -> Result<Result<CheckedBatch, InputViolation>, DecodeError> {
    let mut check = BatchCheck {
        limits,
        oldest,
        previous,
        last: None,
        new_samples: 0,
        violation: None,
    };
    frames.clear();
    decode_batch(batch, sent_at, |frame| {
        check.add(&frame);
        frames.push(frame);
    })?;
    Ok(check.finish())
}

/// Checks that a live property accepts a value.
pub(crate) fn check_value(
    world: &World,
    node: NodeId,
    property: PropertyId,
    value: &Value,
) -> Result<(), InputViolation> {
    match value {
        Value::Body(body) if !body.is_plausible() => Err(InputViolation::Speed),
        _ if world.accepts_live(node, property, value) => Ok(()),
        _ => Err(InputViolation::Area),
    }
}

/// Checks that an aim is within the area.
pub(crate) fn check_aim(limits: &InputLimits, aim: &Pose) -> Result<(), InputViolation> {
    within_area(limits, iter::once(aim.position))
}

/// Decodes a hand's joints and checks that they are within the area.
pub(crate) fn check_joints(
    limits: &InputLimits,
    packed: &[u8],
) -> Result<Result<(), InputViolation>, DecodeError> {
    let hand = decode_joints(packed, Micros::ZERO)?;
    let positions = hand.joints.iter().map(|joint| joint.pose.position);
    Ok(within_area(limits, positions))
}

struct BatchCheck<'a> {
    limits: &'a InputLimits,
    oldest: Micros,
    previous: Option<SamplePoint>,
    last: Option<SamplePoint>,
    new_samples: usize,
    violation: Option<InputViolation>,
}

impl BatchCheck<'_> {
    fn add(&mut self, frame: &InputFrame) {
        let point = SamplePoint::of(frame);
        let violation = self.violation_of(frame, point);
        self.violation = self.violation.or(violation);
        self.new_samples +=
            usize::from(self.previous.is_none_or(|previous| previous.at < point.at));
        self.last = Some(point);
    }

    fn violation_of(&self, frame: &InputFrame, point: SamplePoint) -> Option<InputViolation> {
        let limits = self.limits;
        let is_faster = |velocity: Vec3, limit: u32| velocity.length_squared() > square(limit);
        if within_area(limits, iter::once(point.position)).is_err() {
            Some(InputViolation::Area)
        } else if is_faster(frame.angular_velocity, limits.angular_speed_radps_max) {
            Some(InputViolation::AngularSpeed)
        } else if is_faster(frame.linear_velocity, limits.speed_mps_max)
            || self.is_too_far(frame, point)
        {
            Some(InputViolation::Speed)
        } else {
            (point.at < self.oldest).then_some(InputViolation::Age)
        }
    }

    /// Whether a sample that is not marked as a jump is too far from the previous one.
    fn is_too_far(&self, frame: &InputFrame, point: SamplePoint) -> bool {
        let last = self.last.or(self.previous);
        let Some(last) = last.filter(|last| !frame.is_jump && last.at <= point.at) else {
            return false;
        };
        let span = point.at.since(last.at);
        if span > MOVE_JUDGED_MAX {
            return false;
        }
        let seconds = span.as_secs_f64() as f32;
        let reach = self.limits.speed_mps_max as f32 * seconds + MOVE_SLACK_M;
        last.position.distance_squared(point.position) > reach * reach
    }

    /// Returns the result of the check. A batch without samples is invalid.
    fn finish(self) -> Result<CheckedBatch, InputViolation> {
        match (self.violation, self.last) {
            (Some(violation), _) => Err(violation),
            (None, None) => Err(InputViolation::Samples),
            (None, Some(newest)) => Ok(CheckedBatch {
                new_samples: self.new_samples,
                newest,
            }),
        }
    }
}

fn within_area(
    limits: &InputLimits,
    mut positions: impl Iterator<Item = Vec3>,
) -> Result<(), InputViolation> {
    let area = square(limits.area_m_max);
    if positions.all(|point| point.length_squared() <= area) {
        Ok(())
    } else {
        Err(InputViolation::Area)
    }
}

fn square(limit: u32) -> f32 {
    let limit = limit as f32;
    limit * limit
}
