//! Converts a device's samples to mono frames at the codec's rate.

use std::ops::RangeInclusive;

use rubato::{
    Async, FixedAsync, Resampler, SincInterpolationParameters, SincInterpolationType,
    WindowFunction, audioadapter_buffers::direct::InterleavedSlice,
};

use crate::{
    error::VoiceError,
    units::{FRAME_SAMPLES, FrameSamples, SAMPLE_RATE, duration_us},
};

const SAMPLE_RATES: RangeInclusive<u32> = 8_000..=384_000;
/// The resampler delays by half of its filter's length.
const FILTER_SAMPLES: usize = 64;
/// The share by which the offset follows each sample, which removes what is below 4 Hz.
const OFFSET_RATE: f32 = 0.0005;
/// A pulse at -140 dBFS. In digital silence, the filters would decay to subnormal numbers, with
/// which they take twice as long.
const DITHER: f32 = 1e-7;

pub(super) struct Input {
    sample_rate: u32,
    /// `None` if the device has the codec's rate.
    resampler: Option<Async<f32>>,
    pending: Vec<f32>,
    /// The constant offset of a cheap microphone, which would count as loud noise.
    offset: f32,
}

impl Input {
    pub(super) fn new(sample_rate: u32) -> Result<Self, VoiceError> {
        if !SAMPLE_RATES.contains(&sample_rate) {
            return Err(VoiceError::SampleRate(sample_rate));
        }
        let resampler = (sample_rate != SAMPLE_RATE).then(|| {
            let ratio = f64::from(SAMPLE_RATE) / f64::from(sample_rate);
            let filter =
                SincInterpolationParameters::new(FILTER_SAMPLES, WindowFunction::Blackman2)
                    .interpolation(SincInterpolationType::Linear);
            Async::new_sinc(ratio, 1.0, &filter, FRAME_SAMPLES, 1, FixedAsync::Output)
        });
        let resampler = resampler
            .transpose()
            .map_err(|_| VoiceError::SampleRate(sample_rate))?;
        let capacity = resampler
            .as_ref()
            .map_or(FRAME_SAMPLES, Resampler::input_frames_max);
        Ok(Self {
            sample_rate,
            resampler,
            pending: Vec::with_capacity(capacity),
            offset: 0.0,
        })
    }

    pub(super) fn set_sample_rate(&mut self, sample_rate: u32) -> Result<(), VoiceError> {
        if sample_rate != self.sample_rate {
            *self = Self {
                offset: self.offset,
                ..Self::new(sample_rate)?
            };
        }
        Ok(())
    }

    /// The duration of a number of the device's samples, in microseconds.
    pub(super) fn duration_us(&self, samples: usize) -> i64 {
        samples as i64 * 1_000_000 / i64::from(self.sample_rate)
    }

    pub(super) fn delay_us(&self) -> i64 {
        duration_us(self.resampler.as_ref().map_or(0, Resampler::output_delay))
    }

    /// Consumes samples from the front until a frame is complete, or until none are left.
    pub(super) fn next_frame<const N: usize>(
        &mut self,
        samples: &mut &[[f32; N]],
    ) -> Option<FrameSamples> {
        let needed = self
            .resampler
            .as_ref()
            .map_or(FRAME_SAMPLES, Resampler::input_frames_next);
        let (taken, rest) = samples.split_at(samples.len().min(needed - self.pending.len()));
        *samples = rest;
        self.pending.extend(taken.iter().map(to_mono));
        if self.pending.len() < needed {
            return None;
        }
        let frame = self.convert();
        self.pending.clear();
        frame.map(|frame| self.without_offset(frame))
    }

    fn without_offset(&mut self, mut frame: FrameSamples) -> FrameSamples {
        frame[0] += DITHER;
        frame.map(|sample| {
            self.offset += OFFSET_RATE * (sample - self.offset);
            sample - self.offset
        })
    }

    fn convert(&mut self) -> Option<FrameSamples> {
        let Some(resampler) = &mut self.resampler else {
            return self.pending.as_slice().try_into().ok();
        };
        let mut frame = [0.0; FRAME_SAMPLES];
        let input = InterleavedSlice::new(&self.pending[..], 1, self.pending.len()).ok()?;
        let mut output = InterleavedSlice::new_mut(&mut frame[..], 1, FRAME_SAMPLES).ok()?;
        resampler
            .process_into_buffer(&input, &mut output, None)
            .ok()?;
        Some(frame)
    }
}

/// A single NaN from a faulty driver would stay in the filters' state forever.
fn to_mono<const N: usize>(channels: &[f32; N]) -> f32 {
    let mean = channels.iter().sum::<f32>() / N as f32;
    if mean.is_finite() {
        mean.clamp(-1.0, 1.0)
    } else {
        0.0
    }
}
