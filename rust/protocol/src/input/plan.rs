//! The first pass of the encoder: computes all residuals, then chooses the entropy codes that fit
//! them.

use super::{
    batch_codes::BatchCodes,
    frame::{InputFrame, MAX_BATCH_FRAMES},
    interval::{Interval, IntervalCode},
    keyframe::{Keyframe, KeyframeWidths},
    model::PredictionModel,
    model_selection::ModelSelector,
    motion::{Motion, tick_before, tick_of},
    predictor::{MotionVector, Predictor, ResidualSource},
    rotation::rotation_between,
    step_sizes::StepSizes,
    vector_code::VectorCode,
    vector_predictor::{add_scaled, scaled},
};
use crate::time::Micros;

/// A sample becomes a keyframe if its residual exceeds this many quantized units.
const RESIDUAL_MAX: f64 = 2_000.0;

/// The data that the encoder will write for a batch.
pub(super) struct BatchPlan<'a> {
    /// The age of the first sample when the datagram is sent.
    pub(super) age_ticks: u32,
    pub(super) first: Keyframe,
    pub(super) widths: KeyframeWidths,
    pub(super) codes: BatchCodes,
    /// The samples after the first.
    pub(super) samples: &'a [SamplePlan],
}

/// The data that the encoder will write for a sample after the first.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SamplePlan {
    pub(super) interval: Interval,
    ticks: u32,
    pub(super) is_keyframe: bool,
    /// Zero for a keyframe.
    pub(super) residual: Residual,
}

/// Storage for the samples of a plan.
pub(super) struct SampleBuffer([SamplePlan; MAX_BATCH_FRAMES]);

impl Default for SampleBuffer {
    fn default() -> Self {
        Self([SamplePlan::default(); MAX_BATCH_FRAMES])
    }
}

/// The difference between a sample and its prediction, in quantized units.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Residual {
    pub(super) linear: [i32; 3],
    pub(super) angular: [i32; 3],
    pub(super) position: [i32; 3],
    pub(super) orientation: [i32; 3],
}

impl<'a> BatchPlan<'a> {
    /// Plans the first sample and as many samples of `rest` as fit.
    pub(super) fn new(
        (first, rest): (&InputFrame, &[InputFrame]),
        sent_at: Micros,
        scale: &StepSizes,
        buffer: &'a mut SampleBuffer,
    ) -> Self {
        let samples = &mut buffer.0[..rest.len().min(MAX_BATCH_FRAMES)];
        let first_tick = tick_of(first, sent_at, scale);
        assign_intervals(first_tick, rest, sent_at, scale, samples);
        let motion = Motion::of(first, scale);
        let model = best_model(motion, rest, scale, samples);
        let keyframe = Keyframe::quantize(&motion, scale);
        let mut widths = KeyframeWidths::default();
        widths.fit(&keyframe);
        let predictor = Predictor::new(scale, model, &keyframe.motion(scale));
        compute_residuals(predictor, rest, scale, samples, &mut widths);
        Self {
            age_ticks: (tick_before(sent_at, scale) - first_tick) as u32,
            first: keyframe,
            widths,
            codes: best_codes(model, samples),
            samples,
        }
    }
}

fn assign_intervals(
    mut before: u64,
    rest: &[InputFrame],
    sent_at: Micros,
    scale: &StepSizes,
    samples: &mut [SamplePlan],
) {
    for (frame, sample) in rest.iter().zip(samples) {
        let tick = tick_of(frame, sent_at, scale).max(before);
        sample.ticks = (tick - before) as u32;
        sample.interval = Interval::new(sample.ticks, scale);
        before = tick;
    }
}

fn best_model(
    first: Motion,
    rest: &[InputFrame],
    scale: &StepSizes,
    samples: &[SamplePlan],
) -> PredictionModel {
    let mut selector = ModelSelector::new(scale);
    selector.add(first, 0);
    for (frame, sample) in rest.iter().zip(samples) {
        if frame.is_jump {
            selector.restart();
        }
        selector.add(Motion::of(frame, scale), sample.ticks);
    }
    selector.best()
}

/// Runs the decoder's predictor over the samples.
fn compute_residuals(
    mut predictor: Predictor,
    rest: &[InputFrame],
    scale: &StepSizes,
    samples: &mut [SamplePlan],
    widths: &mut KeyframeWidths,
) {
    for (frame, sample) in rest.iter().zip(samples) {
        let mut meter = ResidualMeter {
            motion: Motion::of(frame, scale),
            rotation_steps: f64::from(scale.orientations.steps),
            residual: Residual::default(),
        };
        if !frame.is_jump && predictor.advance(sample.ticks, &mut meter).is_ok() {
            sample.residual = meter.residual;
            continue;
        }
        let keyframe = Keyframe::quantize(&meter.motion, scale);
        widths.fit(&keyframe);
        predictor.reset_to(&keyframe.motion(scale));
        sample.is_keyframe = true;
    }
}

fn best_codes(model: PredictionModel, samples: &[SamplePlan]) -> BatchCodes {
    let residuals = samples.iter().map(|sample| &sample.residual);
    BatchCodes {
        model,
        interval: IntervalCode::fitting(samples.iter().map(|sample| sample.interval)),
        linear: VectorCode::fitting(residuals.clone().map(|residual| residual.linear)),
        angular: VectorCode::fitting(residuals.clone().map(|residual| residual.angular)),
        position: VectorCode::fitting(residuals.clone().map(|residual| residual.position)),
        orientation: VectorCode::fitting(residuals.map(|residual| residual.orientation)),
    }
}

/// Computes the residuals of a sample.
struct ResidualMeter {
    motion: Motion,
    rotation_steps: f64,
    residual: Residual,
}

#[derive(Debug)]
struct ResidualTooLarge;

impl ResidualSource for ResidualMeter {
    type Error = ResidualTooLarge;

    #[inline]
    fn vector(
        &mut self,
        vector: MotionVector,
        predicted: [f64; 3],
    ) -> Result<[i32; 3], ResidualTooLarge> {
        let (measured, residual) = match vector {
            MotionVector::Linear => (self.motion.linear, &mut self.residual.linear),
            MotionVector::Angular => (self.motion.angular, &mut self.residual.angular),
            MotionVector::Position => (self.motion.position, &mut self.residual.position),
        };
        *residual = rounded(add_scaled(measured, predicted, -1.0))?;
        Ok(*residual)
    }

    #[inline]
    fn orientation(&mut self, predicted: [f64; 4]) -> Result<[i32; 3], ResidualTooLarge> {
        let rotation = rotation_between(predicted, self.motion.orientation);
        self.residual.orientation = rounded(scaled(rotation, self.rotation_steps))?;
        Ok(self.residual.orientation)
    }
}

/// Rounds to the nearest quantized unit.
#[inline]
fn rounded(difference: [f64; 3]) -> Result<[i32; 3], ResidualTooLarge> {
    if difference
        .iter()
        .all(|difference| difference.abs() <= RESIDUAL_MAX)
    {
        Ok(difference.map(|difference| (difference + 0.5_f64.copysign(difference)) as i32))
    } else {
        Err(ResidualTooLarge)
    }
}
