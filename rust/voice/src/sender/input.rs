//! Converts a device's samples to mono blocks at the codec's rate.

use std::ops::RangeInclusive;

use rubato::{
    Async, FixedAsync, Resampler, SincInterpolationParameters, SincInterpolationType,
    WindowFunction, audioadapter_buffers::direct::InterleavedSlice,
};

use crate::{
    error::VoiceError,
    units::{BLOCK_SAMPLES, Block, SAMPLE_RATE, duration_us},
};

const SAMPLE_RATES: RangeInclusive<u32> = 8_000..=384_000;
/// The resampler delays by half of its filter's length.
const FILTER_SAMPLES: usize = 64;

pub(super) struct Input {
    sample_rate: u32,
    /// `None` if the device has the codec's rate.
    resampler: Option<Async<f32>>,
    pending: Vec<f32>,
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
            Async::new_sinc(ratio, 1.0, &filter, BLOCK_SAMPLES, 1, FixedAsync::Output)
        });
        let resampler = resampler
            .transpose()
            .map_err(|_| VoiceError::SampleRate(sample_rate))?;
        let capacity = resampler
            .as_ref()
            .map_or(BLOCK_SAMPLES, Resampler::input_frames_max);
        Ok(Self {
            sample_rate,
            resampler,
            pending: Vec::with_capacity(capacity),
        })
    }

    pub(super) fn set_sample_rate(&mut self, sample_rate: u32) -> Result<(), VoiceError> {
        if sample_rate != self.sample_rate {
            *self = Self::new(sample_rate)?;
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

    /// Consumes samples from the front until a block is complete, or until none are left.
    pub(super) fn next_block<const N: usize>(
        &mut self,
        samples: &mut &[[f32; N]],
    ) -> Option<Block> {
        let needed = self
            .resampler
            .as_ref()
            .map_or(BLOCK_SAMPLES, Resampler::input_frames_next);
        let (taken, rest) = samples.split_at(samples.len().min(needed - self.pending.len()));
        *samples = rest;
        self.pending.extend(taken.iter().map(to_mono));
        if self.pending.len() < needed {
            return None;
        }
        let block = self.convert();
        self.pending.clear();
        block
    }

    fn convert(&mut self) -> Option<Block> {
        let Some(resampler) = &mut self.resampler else {
            return self.pending.as_slice().try_into().ok();
        };
        let mut block = [0.0; BLOCK_SAMPLES];
        let input = InterleavedSlice::new(&self.pending[..], 1, self.pending.len()).ok()?;
        let mut output = InterleavedSlice::new_mut(&mut block[..], 1, BLOCK_SAMPLES).ok()?;
        resampler
            .process_into_buffer(&input, &mut output, None)
            .ok()?;
        Some(block)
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
