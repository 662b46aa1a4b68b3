//! Samples, frames and their durations.

use synced_protocol::voice::FRAME_DURATION;

/// The sample rate of the codec and of [`Playout`](crate::Playout)'s output, in hertz.
pub const SAMPLE_RATE: u32 = 48_000;

pub(crate) const FRAME_SAMPLES: usize = samples_in(FRAME_DURATION.0 as i64);
/// Noise suppression and echo cancellation work on blocks of 10 ms.
pub(crate) const BLOCK_SAMPLES: usize = FRAME_SAMPLES / 2;

pub(crate) type Block = [f32; BLOCK_SAMPLES];
pub(crate) type FrameSamples = [f32; FRAME_SAMPLES];

/// The full scale of 16-bit samples, which the libraries expect even of floats.
pub(crate) const PCM_SCALE: f32 = 32_768.0;

/// The number of samples in a duration, or 0 if it is negative.
pub(crate) const fn samples_in(duration_us: i64) -> usize {
    if duration_us < 0 {
        return 0;
    }
    (duration_us.saturating_mul(SAMPLE_RATE as i64) / 1_000_000) as usize
}

/// The duration of a number of samples, in microseconds.
pub(crate) const fn duration_us(samples: usize) -> i64 {
    ((samples as u64).saturating_mul(1_000_000) / SAMPLE_RATE as u64) as i64
}
