//! Validates the input of tracked nodes: speed, area, age and rate of samples.

use std::{fmt, iter};

use glam::Vec3;
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PropertyId},
    input::{InputFrame, Pose, decode_batch, decode_detail},
    time::Micros,
    value::Value,
};
use synced_world::World;

use crate::{
    config::{InputLimits, MOVE_SLACK_M},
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
    /// The history of the player has no space for another tracker.
    Trackers,
}

impl InputViolation {
    pub(crate) const fn count(self, rejections: &mut BlockRejections) {
        match self {
            Self::Speed => rejections.speed += 1,
            Self::AngularSpeed => rejections.angular_speed += 1,
            Self::Area => rejections.area += 1,
            Self::Age => rejections.age += 1,
            Self::Samples | Self::Trackers => rejections.samples += 1,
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
            Self::Trackers => "the player has streamed too many trackers within 30 seconds",
        })
    }
}

/// The time and position of a sample, against which the next sample is checked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SamplePoint {
    pub(crate) at: Micros,
    position: Vec3,
    /// What is left of [`MOVE_SLACK_M`]. Only movement below the speed limit restores it.
    slack_m: f32,
    /// The time of the last known jump.
    jumped_at: Micros,
}

impl SamplePoint {
    /// The point of a sample that needs no check. `before` is that of the previous sample.
    pub(crate) fn trusted(before: Option<Self>, frame: &InputFrame) -> Self {
        let jumped_at = frame.is_jump.then_some(frame.sampled_at);
        Self {
            at: frame.sampled_at,
            position: frame.position,
            slack_m: MOVE_SLACK_M,
            jumped_at: jumped_at
                .or(before.map(|before| before.jumped_at))
                .unwrap_or_default(),
        }
    }

    /// The point of a sample that must be a jump, or within reach of the previous sample.
    fn checked(
        before: Option<Self>,
        frame: &InputFrame,
        limits: &InputLimits,
    ) -> Result<Self, InputViolation> {
        let mut point = Self::trusted(before, frame);
        if let Some(before) = before.filter(|_| !frame.is_jump) {
            point.slack_m = (before.slack_m - before.excess_m(frame, limits)).min(MOVE_SLACK_M);
        }
        (point.slack_m >= 0.0)
            .then_some(point)
            .ok_or(InputViolation::Speed)
    }

    /// Whether the hand can have come here from an earlier sample.
    fn can_follow(&self, earlier: &InputFrame, limits: &InputLimits) -> bool {
        earlier.sampled_at < self.jumped_at || self.excess_m(earlier, limits) <= MOVE_SLACK_M
    }

    /// How much farther away an earlier or later sample is than the speed limit allows.
    fn excess_m(&self, frame: &InputFrame, limits: &InputLimits) -> f32 {
        let seconds = Micros(self.at.0.abs_diff(frame.sampled_at.0)).as_secs_f64() as f32;
        self.position.distance(frame.position) - limits.speed_mps_max as f32 * seconds
    }
}

/// The summary of a valid batch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CheckedBatch {
    /// How many samples are newer than the newest known one.
    pub(crate) new_samples: usize,
    /// The newest sample, against which the next batch is checked.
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
    frames.clear();
    decode_batch(batch, sent_at, |frame| frames.push(frame))?;
    Ok(check_frames(limits, frames, oldest, previous))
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

/// Checks that a detail is well formed. Receivers keep what it describes near its tracker.
pub(crate) fn check_detail(packed: &[u8]) -> Result<(), DecodeError> {
    decode_detail(packed, Micros::ZERO).map(drop)
}

/// Checks samples that are sorted by time. A batch without samples is invalid.
fn check_frames(
    limits: &InputLimits,
    frames: &[InputFrame],
    oldest: Micros,
    previous: Option<SamplePoint>,
) -> Result<CheckedBatch, InputViolation> {
    frames
        .iter()
        .try_for_each(|frame| check_frame(limits, frame))?;
    let first = match frames {
        // Senders repeat their last jump for longer than other samples.
        [jump, first, ..] if jump.is_jump => first,
        [first, ..] => first,
        [] => return Err(InputViolation::Samples),
    };
    if first.sampled_at < oldest {
        return Err(InputViolation::Age);
    }
    let is_old =
        |frame: &InputFrame| previous.is_some_and(|previous| frame.sampled_at <= previous.at);
    let (old, new) = frames.split_at(frames.partition_point(is_old));
    if previous.is_some_and(|previous| !old.iter().all(|frame| previous.can_follow(frame, limits)))
    {
        return Err(InputViolation::Speed);
    }
    let step = |before, frame| SamplePoint::checked(before, frame, limits).map(Some);
    old.iter().try_fold(None, step)?;
    // New samples continue from the accepted one, whatever the batch claims about the past.
    let newest = new.iter().try_fold(previous, step)?;
    Ok(CheckedBatch {
        new_samples: new.len(),
        newest: newest.ok_or(InputViolation::Samples)?,
    })
}

fn check_frame(limits: &InputLimits, frame: &InputFrame) -> Result<(), InputViolation> {
    let is_faster = |velocity: Vec3, limit: u32| velocity.length_squared() > square(limit);
    within_area(limits, iter::once(frame.position))?;
    if is_faster(frame.angular_velocity, limits.angular_speed_radps_max) {
        Err(InputViolation::AngularSpeed)
    } else if is_faster(frame.linear_velocity, limits.speed_mps_max) {
        Err(InputViolation::Speed)
    } else {
        Ok(())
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
