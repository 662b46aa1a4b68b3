//! Tells speech from background noise, and estimates the level of both.
//!
//! The noise's spectrum follows Gerkmann and Hendriks, "Unbiased MMSE-based noise power estimation
//! with low complexity and low tracking delay" (2012). The voice detector is WebRTC's.

use std::{array, f32::consts::FRAC_PI_2, ops::Range};

use sonora_agc2::vad_wrapper::VoiceActivityDetectorWrapper;
use sonora_fft::fft4g::Fft4g;

use super::floor::NoiseFloor;
use crate::{
    loudness::{self, decibels},
    units::{BLOCK_SAMPLES, Block, SAMPLE_RATE},
};

pub(super) const FFT_SAMPLES: usize = 1024;
pub(super) const BINS: usize = FFT_SAMPLES / 2;
/// The window rises slowly and falls quickly, so that the newest samples count most.
const WINDOW_RISE: f32 = 724.0;
const WINDOW_FALL: f32 = 300.0;
/// A consonant may stand out in only one of these bands.
const BANDS_HZ: [usize; 5] = [120, 900, 2_200, 4_500, 9_000];
const SPEECH_HZ: Range<usize> = 100..12_000;
/// Rumble disturbs less than hiss of the same power.
const RUMBLE_HZ: Range<usize> = 100..700;
const HISS_HZ: Range<usize> = 700..8_000;
const RUMBLE_WEIGHT: f32 = 0.1;
/// Keeps ratios finite in digital silence. Summed over all bins, it is -93 dBFS.
const POWER_MIN: f32 = 1e-12;

/// The assumed ratio of speech to noise in a bin that contains speech.
const PRESENT_RATIO: f32 = 31.6;
/// The share by which the recent presence of speech follows each block.
const PRESENCE_RATE: f32 = 0.07;
/// In a pause, what has been present this much is taken for a new noise.
const LASTING_PRESENCE: f32 = 0.85;
/// The share by which the noise follows each block, in a pause and during speech.
const NOISE_RATE: f32 = 0.1;
const NOISE_RATE_IN_SPEECH: f32 = 0.04;
/// The mean noise follows the blocks that are unlikely to have a voice, each up to this multiple of
/// the steady noise.
const MEAN_RATIO_MAX: f32 = 4.0;
const MEAN_RATE: f32 = 0.02;
const UNVOICED_PROBABILITY: f32 = 0.3;
/// The probability of a voice falls at most by this factor per block, to cover the ends of words.
const VOICE_RELEASE: f32 = 0.8;
/// The blocks that are taken for noise at first.
const FIRST_BLOCKS: u32 = 6;
/// A microphone may fade in, so the noise follows all that is no voice for this many blocks.
const EARLY_BLOCKS: u32 = 50;

/// How much a band must exceed the noise to stand out, in decibels. Wide bands fluctuate less.
const ONSET_DB: [f32; 4] = [5.5, 4.5, 4.0, 3.5];
const ONSET_DBFS_MIN: f32 = -74.0;
/// Until the noise is known, a band also stands out above this level.
const FIRST_ONSET_DBFS: f32 = -45.0;
/// The detector takes some noises for a voice, so a voice must also exceed the noise by this much.
const VOICE_DB: f32 = 5.0;
const VOICE_PROBABILITY: f32 = 0.85;
/// Only certain speech counts for its level, so that noise is not amplified.
const CERTAIN_DB: f32 = 10.0;
const CERTAIN_PROBABILITY: f32 = 0.95;
/// The detector expects the range of 16-bit samples.
const DETECTOR_SCALE: f32 = 32_768.0;

/// The level of speech until some has been heard.
pub(super) const NOMINAL_DBFS: f32 = -21.0;
/// The level of speech is known after this many voiced blocks, and is their mean up to the maximum.
const LEVEL_BLOCKS_MIN: f32 = 8.0;
const LEVEL_BLOCKS_MAX: f32 = 300.0;
/// A block that differs more from the level, in decibels, may be of another voice. The louder voice
/// is the player's, so a quieter block has little weight, and a louder one shortens the memory.
const OTHER_VOICE_DB: f32 = 13.0;
const QUIETER_WEIGHT: f32 = 0.2;
const LOUDER_MEMORY: f32 = 0.7;

/// The mean square of the samples, by frequency.
pub(super) type Spectrum = [f32; BINS];

/// What a block contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Content {
    Background,
    /// Something stands out from the background. It may be the beginning of a word.
    Sound,
    Voice,
}

pub(super) struct Analysis {
    fft: Fft4g,
    window: [f32; FFT_SAMPLES],
    detector: VoiceActivityDetectorWrapper,
    samples: [f32; FFT_SAMPLES],
    blocks: u32,
    power: Spectrum,
    noise: Spectrum,
    /// Unlike the steady `noise`, this includes noise that fluctuates, such as a crowd's.
    mean_noise: Spectrum,
    voice_probability: f32,
    /// The recent probability that each bin contains speech.
    presence: [f32; BINS],
    floor: NoiseFloor,
    speech_power: f32,
    voiced_blocks: f32,
}

impl Analysis {
    pub(super) fn new() -> Self {
        let window: [f32; FFT_SAMPLES] = array::from_fn(|i| {
            let age = (FFT_SAMPLES - i) as f32;
            let height = (age / WINDOW_FALL).min(1.0 - (age - WINDOW_FALL) / WINDOW_RISE);
            (FRAC_PI_2 * height.max(0.0)).sin().powi(2)
        });
        let scale = 2f32.sqrt() / (loudness::rms(&window) * FFT_SAMPLES as f32);
        let backend = sonora_simd::detect_backend();
        Self {
            fft: Fft4g::new(FFT_SAMPLES),
            window: window.map(|weight| weight * scale),
            detector: VoiceActivityDetectorWrapper::new(backend, SAMPLE_RATE.cast_signed()),
            samples: [0.0; FFT_SAMPLES],
            blocks: 0,
            power: [POWER_MIN; BINS],
            noise: [POWER_MIN; BINS],
            mean_noise: [POWER_MIN; BINS],
            voice_probability: 0.0,
            presence: [0.0; BINS],
            floor: NoiseFloor::new(),
            speech_power: 0.0,
            voiced_blocks: 0.0,
        }
    }

    pub(super) fn hear(&mut self, block: &Block) -> Content {
        self.blocks = self.blocks.saturating_add(1);
        self.samples.copy_within(BLOCK_SAMPLES.., 0);
        self.samples[FFT_SAMPLES - BLOCK_SAMPLES..].copy_from_slice(block);
        let mut bins: [f32; FFT_SAMPLES] = array::from_fn(|i| self.samples[i] * self.window[i]);
        self.fft.rdft(&mut bins);
        for (power, [re, im]) in self.power.iter_mut().zip(bins.as_chunks().0) {
            *power = re * re + im * im + POWER_MIN;
        }
        let probability = self.detector.analyze(&block.map(|it| it * DETECTOR_SCALE));
        self.follow_noise(probability);
        self.voice_probability = probability.max(VOICE_RELEASE * self.voice_probability);
        self.follow_mean_noise();
        let rumble = RUMBLE_WEIGHT * sum(&self.power, RUMBLE_HZ);
        self.floor
            .hear(rumble + sum(&self.power, HISS_HZ), probability);
        if !self.stands_out() {
            return Content::Background;
        }
        let power = sum(&self.power, SPEECH_HZ);
        let excess_db = decibels(power) - decibels(sum(&self.noise, SPEECH_HZ));
        let exceeds = |least_db| excess_db >= least_db || !self.floor.is_known();
        if probability < VOICE_PROBABILITY || !exceeds(VOICE_DB) {
            return Content::Sound;
        }
        if probability >= CERTAIN_PROBABILITY && exceeds(CERTAIN_DB) && excess_db >= VOICE_DB {
            self.follow_speech(power);
        }
        Content::Voice
    }

    /// The latest samples, which end with the block.
    pub(super) const fn samples(&self) -> &[f32; FFT_SAMPLES] {
        &self.samples
    }

    pub(super) const fn power(&self) -> &Spectrum {
        &self.power
    }

    pub(super) fn noise(&self) -> Spectrum {
        array::from_fn(|i| self.noise[i].max(self.mean_noise[i]))
    }

    pub(super) const fn voice_probability(&self) -> f32 {
        self.voice_probability
    }

    pub(super) fn floor_dbfs(&self) -> f32 {
        self.floor.dbfs()
    }

    pub(super) fn speech_dbfs(&self) -> f32 {
        if self.voiced_blocks < LEVEL_BLOCKS_MIN {
            return NOMINAL_DBFS;
        }
        decibels(self.speech_power)
    }

    fn stands_out(&self) -> bool {
        let highest = if self.floor.is_known() {
            0.0
        } else {
            FIRST_ONSET_DBFS
        };
        BANDS_HZ.windows(2).zip(ONSET_DB).any(|(band, onset_db)| {
            let level = |spectrum| decibels(sum(spectrum, band[0]..band[1]));
            level(&self.power) > (level(&self.noise) + onset_db).clamp(ONSET_DBFS_MIN, highest)
        })
    }

    fn follow_speech(&mut self, power: f32) {
        let difference_db = decibels(power) - self.speech_dbfs();
        let mut weight = 1.0;
        if self.voiced_blocks >= LEVEL_BLOCKS_MIN {
            if difference_db > OTHER_VOICE_DB {
                self.voiced_blocks = LEVEL_BLOCKS_MIN.max(LOUDER_MEMORY * self.voiced_blocks);
            } else if difference_db < -OTHER_VOICE_DB {
                weight = QUIETER_WEIGHT;
            }
        }
        self.voiced_blocks = LEVEL_BLOCKS_MAX.min(self.voiced_blocks + weight);
        self.speech_power += weight * (power - self.speech_power) / self.voiced_blocks;
    }

    fn follow_mean_noise(&mut self) {
        for ((mean, noise), power) in self.mean_noise.iter_mut().zip(&self.noise).zip(&self.power) {
            let most = MEAN_RATIO_MAX * noise;
            if self.voice_probability < UNVOICED_PROBABILITY {
                *mean += MEAN_RATE * (power.min(most) - *mean);
            }
            *mean = mean.min(most);
        }
    }

    fn follow_noise(&mut self, voice_probability: f32) {
        let rate = NOISE_RATE + (NOISE_RATE_IN_SPEECH - NOISE_RATE) * voice_probability;
        let is_early_noise = self.blocks <= EARLY_BLOCKS
            && self.floor.is_known()
            && voice_probability.max(self.voice_probability) < 0.5;
        let bins = self.noise.iter_mut().zip(&mut self.presence);
        for ((noise, recent), power) in bins.zip(&self.power) {
            if self.blocks <= FIRST_BLOCKS {
                *noise += (power - *noise) / self.blocks as f32;
                continue;
            }
            let evidence = (power / *noise * PRESENT_RATIO / (1.0 + PRESENT_RATIO)).min(30.0);
            let mut presence = 1.0 / (1.0 + (1.0 + PRESENT_RATIO) * (-evidence).exp());
            *recent += PRESENCE_RATE * (presence - *recent);
            // What never pauses is a noise that has become louder.
            if *recent > 0.99 {
                presence = presence.min(0.99);
            }
            if is_early_noise || (self.floor.is_pause() && *recent > LASTING_PRESENCE) {
                presence = presence.min(0.5);
            }
            *noise += rate * (1.0 - presence) * (power - *noise);
        }
    }
}

fn sum(spectrum: &Spectrum, hertz: Range<usize>) -> f32 {
    let bin = |hertz| hertz * FFT_SAMPLES / SAMPLE_RATE as usize;
    spectrum[bin(hertz.start)..bin(hertz.end)].iter().sum()
}
