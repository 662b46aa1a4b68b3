//! Encodes a batch.

use super::{
    age::put_age,
    controls::QuantizedControls,
    flags::SampleFlags,
    frame::InputFrame,
    keyframe::{Keyframe, KeyframeWidths},
    motion::Motion,
    plan::{BatchPlan, SampleBuffer, SamplePlan},
    precision::Precision,
    step_sizes::StepSizes,
};
use crate::{bits::BitWriter, time::Micros};

/// Appends a batch of at most [`MAX_BATCH_FRAMES`](super::MAX_BATCH_FRAMES) samples. Writes nothing
/// if `frames` is empty.
pub(super) fn encode(
    frames: &[InputFrame],
    precision: Precision,
    sent_at: Micros,
    writer: &mut BitWriter<'_>,
) {
    let Some((first, rest)) = frames.split_first() else {
        return;
    };
    let scale = StepSizes::of(precision);
    let mut buffer = SampleBuffer::default();
    let plan = BatchPlan::new((first, rest), sent_at, scale, &mut buffer);
    writer.put(plan.samples.len() as u32, 6);
    writer.put(precision.code(), 2);
    if !plan.samples.is_empty() {
        plan.codes.put(writer);
    }
    plan.widths.put_self(writer);
    put_age(plan.age_ticks, writer);
    let mut flags = keyframe_flags(first);
    flags.put(SampleFlags::FIRST, writer);
    plan.first.put(plan.widths, scale, writer);
    for (frame, sample) in rest.iter().zip(plan.samples) {
        plan.codes.interval.put(sample.interval, writer);
        let expected = flags.expected_next();
        flags = SampleFlags {
            is_keyframe: sample.is_keyframe,
            ..keyframe_flags(frame)
        };
        flags.put(expected, writer);
        if sample.is_keyframe {
            put_keyframe(frame, plan.widths, scale, writer);
        } else {
            put_residual(&plan, sample, writer);
        }
    }
}

fn keyframe_flags(frame: &InputFrame) -> SampleFlags {
    SampleFlags {
        is_keyframe: true,
        is_jump: frame.is_jump,
        controls: QuantizedControls::new(&frame.controls),
    }
}

fn put_keyframe(
    frame: &InputFrame,
    widths: KeyframeWidths,
    scale: &StepSizes,
    writer: &mut BitWriter<'_>,
) {
    Keyframe::quantize(&Motion::of(frame, scale), scale).put(widths, scale, writer);
}

fn put_residual(plan: &BatchPlan<'_>, sample: &SamplePlan, writer: &mut BitWriter<'_>) {
    let (codes, residual) = (&plan.codes, &sample.residual);
    codes.linear.put(residual.linear, writer);
    codes.angular.put(residual.angular, writer);
    codes.position.put(residual.position, writer);
    codes.orientation.put(residual.orientation, writer);
}
