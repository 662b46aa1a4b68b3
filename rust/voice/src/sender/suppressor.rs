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
    /// `None` while the sound passes unchanged.
    filter: Option<Bins>,
}

impl Suppressor {
    pub(super) fn new() -> Self {
        Self {
            fft: Fft4g::new(FFT_SAMPLES),
            speech: [0.0; BINS],
            gains: [1.0; BINS],
            filter: None,
        }
    }

    /// Filters the block that `analysis` has heard last.
    pub(super) fn apply(&mut self, block: &mut Block, analysis: &Analysis) {
        let excess_db = CLEAN_DB - (analysis.speech_dbfs() - analysis.floor_dbfs());
        let depth_db = DEPTH_DB_MAX * (excess_db / (CLEAN_DB - NOISY_DB)).clamp(0.0, 1.0).powi(2);
        self.update_gains(analysis, amplitude(-depth_db));
        let filter = (depth_db > 0.0).then(|| self.minimum_phase());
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
        for (i, (gain, speech)) in self.gains.iter_mut().zip(&mut self.speech).enumerate() {
            let spread = (i as f32 * SPREAD) as usize;
            let near = &ratios[i - spread..BINS.min(i + spread + 1)];
            let ratio = near.iter().sum::<f32>() / near.len() as f32;
            let expected = MEMORY * *speech + (1.0 - MEMORY) * (ratio - 1.0).max(0.0);
            let wiener = expected / (expected + 1.0);
            *speech = wiener * wiener * ratio;
            *gain = wiener.max(least).max(*gain * RELEASE);
        }
    }

    /// Finds the causal filter with these gains, by folding their cepstrum onto positive times.
    fn minimum_phase(&self) -> Bins {
        let mut bins = [0.0; FFT_SAMPLES];
        for ([re, _], gain) in bins.as_chunks_mut().0.iter_mut().zip(&self.gains) {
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

fn noise_factor(bin: usize) -> f32 {
    NOISE_FACTOR + RUMBLE_FACTOR / (1.0 + (bin as f32 / RUMBLE_BINS).powi(4))
}
