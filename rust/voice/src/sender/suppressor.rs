//! Suppresses background noise as far as it disturbs, without delaying the sound.
//!
//! The gains are those of a Wiener filter with the decision-directed estimate of Ephraim and Malah
//! (1984). They are applied as a minimum-phase filter, which needs no later samples.

use std::array;

use sonora_fft::fft4g::Fft4g;

use super::analysis::{Analysis, BINS, FFT_SAMPLES};
use crate::{
    loudness::amplitude,
    units::{BLOCK_SAMPLES, Block},
};

/// Noise that is this far below the speech is left alone, in decibels.
const CLEAN_DB: f32 = 53.0;
/// Noise that is this far below the speech is suppressed fully.
const NOISY_DB: f32 = 26.0;
const DEPTH_DB_MAX: f32 = 22.0;
/// From the first to the second of these ratios, measures set in that also change the speech.
const MILD_DB: f32 = 34.0;
const SEVERE_DB: f32 = 20.0;
/// In severe noise, gains are averaged within this share of their frequency, so they warble less.
const SMOOTHING: f32 = 0.2;
/// A bin whose mean gain during speech is below this is mostly masked. What passes there is often
/// noise, so it is turned down by up to 8 dB in severe noise.
const CLEAR_GAIN: f32 = 0.5;
const MASKED_WEIGHT: f32 = 0.4;
const MASKED_EXPONENT: f32 = 0.7;
/// The share by which the mean gain follows each block of speech.
const MEAN_GAIN_RATE: f32 = 0.01;
/// The weight of the previous block in the estimate of speech. Less lets the noise warble.
const MEMORY: f32 = 0.75;
/// The estimate of the noise is biased low.
const NOISE_FACTOR: f32 = 1.4;
/// Rumble fluctuates, and shares its bins with little speech. It ends at about 100 Hz.
const RUMBLE_FACTOR: f32 = 10.0;
const RUMBLE_BINS: f32 = 2.0;
/// A bin is judged together with those within this share of its frequency, as the ear does.
const SPREAD: f32 = 0.06;
/// The length of the filter's cepstrum, in samples. A shorter one smooths the gains.
const CEPSTRUM_SAMPLES: f32 = 260.0;
/// A gain falls at most by this factor per block, which keeps the ends of words.
const RELEASE: f32 = 0.7;
/// One filter fades into the next, because a step would click.
const FADE_SAMPLES: f32 = 240.0;
/// The inverse transform is not normalized.
const INVERSE_SCALE: f32 = 2.0 / FFT_SAMPLES as f32;

/// Pairs of a real and an imaginary part. The first pair is the two real bins at the ends.
type Bins = [f32; FFT_SAMPLES];

pub(super) struct Suppressor {
    fft: Fft4g,
    /// The ratio of speech to noise in the previous block.
    speech: [f32; BINS],
    gains: [f32; BINS],
    mean_gains: [f32; BINS],
    /// `None` while the sound passes unchanged.
    filter: Option<Bins>,
}

impl Suppressor {
    pub(super) fn new() -> Self {
        Self {
            fft: Fft4g::new(FFT_SAMPLES),
            speech: [0.0; BINS],
            gains: [1.0; BINS],
            mean_gains: [CLEAR_GAIN; BINS],
            filter: None,
        }
    }

    /// Filters the block that `analysis` has heard last.
    pub(super) fn apply(&mut self, block: &mut Block, analysis: &Analysis) {
        let excess_db = CLEAN_DB - ratio_db(analysis);
        let depth_db = DEPTH_DB_MAX * (excess_db / (CLEAN_DB - NOISY_DB)).clamp(0.0, 1.0).powi(2);
        self.update_gains(analysis, amplitude(-depth_db));
        let filter =
            (depth_db > 0.0).then(|| self.minimum_phase(&self.shaped_gains(severity(analysis))));
        if filter.is_none() && self.filter.is_none() {
            return;
        }
        let mut sound = *analysis.samples();
        self.fft.rdft(&mut sound);
        let [old, new] = [&self.filter, &filter]
            .map(|it| it.as_ref().map_or(*block, |it| self.convolve(&sound, it)));
        *block =
            array::from_fn(|i| old[i] + (new[i] - old[i]) * (i as f32 / FADE_SAMPLES).min(1.0));
        self.filter = filter;
    }

    fn update_gains(&mut self, analysis: &Analysis, least: f32) {
        let (power, noise) = (analysis.power(), analysis.noise());
        let ratios: [f32; BINS] = array::from_fn(|i| power[i] / (noise_factor(i) * noise[i]));
        let ratios = smoothed(&ratios, SPREAD);
        let mean_rate = MEAN_GAIN_RATE * analysis.voice_probability();
        let gains = self.gains.iter_mut().zip(&mut self.mean_gains);
        for (((gain, mean), speech), ratio) in gains.zip(&mut self.speech).zip(ratios) {
            let expected = MEMORY * *speech + (1.0 - MEMORY) * (ratio - 1.0).max(0.0);
            let wiener = expected / (expected + 1.0);
            *speech = wiener * wiener * ratio;
            *mean += mean_rate * (wiener - *mean);
            *gain = wiener.max(least).max(*gain * RELEASE);
        }
    }

    fn shaped_gains(&self, severity: f32) -> [f32; BINS] {
        let gains = smoothed(&self.gains, SMOOTHING * severity);
        array::from_fn(|i| {
            let weight = (self.mean_gains[i] / CLEAR_GAIN).powf(MASKED_EXPONENT * severity);
            gains[i] * weight.clamp(MASKED_WEIGHT, 1.0)
        })
    }

    /// Finds the causal filter with these gains, by folding their cepstrum onto positive times.
    fn minimum_phase(&self, gains: &[f32; BINS]) -> Bins {
        let mut bins = [0.0; FFT_SAMPLES];
        for ([re, _], gain) in bins.as_chunks_mut().0.iter_mut().zip(gains) {
            *re = gain.ln() * INVERSE_SCALE;
        }
        bins[1] = bins[FFT_SAMPLES - 2];
        self.fft.irdft(&mut bins);
        for (i, value) in bins.iter_mut().enumerate().skip(1) {
            *value *= 2.0 * (1.0 - i as f32 / CEPSTRUM_SAMPLES).max(0.0);
        }
        self.fft.rdft(&mut bins);
        (bins[0], bins[1]) = (bins[0].exp(), bins[1].exp());
        for [re, im] in bins[2..].as_chunks_mut().0 {
            let (gain, (sin, cos)) = (re.exp(), im.sin_cos());
            (*re, *im) = (gain * cos, gain * sin);
        }
        bins
    }

    /// Returns the last block of the filtered sound.
    fn convolve(&self, sound: &Bins, filter: &Bins) -> Block {
        let mut bins = *sound;
        (bins[0], bins[1]) = (bins[0] * filter[0], bins[1] * filter[1]);
        let pairs = bins[2..].as_chunks_mut().0.iter_mut();
        for ([a, b], [c, d]) in pairs.zip(filter[2..].as_chunks().0) {
            (*a, *b) = (*a * c - *b * d, *a * d + *b * c);
        }
        self.fft.irdft(&mut bins);
        array::from_fn(|i| bins[FFT_SAMPLES - BLOCK_SAMPLES + i] * INVERSE_SCALE)
    }
}

/// How much the noise masks the speech, from 0 to 1.
pub(super) fn severity(analysis: &Analysis) -> f32 {
    ((MILD_DB - ratio_db(analysis)) / (MILD_DB - SEVERE_DB)).clamp(0.0, 1.0)
}

fn ratio_db(analysis: &Analysis) -> f32 {
    analysis.speech_dbfs() - analysis.floor_dbfs()
}

/// Averages each bin with those within a share of its frequency.
fn smoothed(values: &[f32; BINS], share: f32) -> [f32; BINS] {
    let mut sums = [0.0; BINS + 1];
    for (i, value) in values.iter().enumerate() {
        sums[i + 1] = sums[i] + f64::from(*value);
    }
    array::from_fn(|i| {
        let spread = (i as f32 * share) as usize;
        let (start, end) = (i - spread, BINS.min(i + spread + 1));
        (sums[end] - sums[start]) as f32 / (end - start) as f32
    })
}

fn noise_factor(bin: usize) -> f32 {
    NOISE_FACTOR + RUMBLE_FACTOR / (1.0 + (bin as f32 / RUMBLE_BINS).powi(4))
}
