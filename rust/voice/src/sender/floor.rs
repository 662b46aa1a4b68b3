//! Estimates how loud the background noise is, which decides how strongly it is suppressed.

use crate::loudness::decibels;

/// The level that is assumed until the noise has been heard alone.
const QUIET_DBFS: f32 = -90.0;
/// Speech has a gap within this many periods, whose lowest level is therefore that of the noise.
const PERIODS: usize = 10;
const PERIOD_BLOCKS: u32 = 50;
/// Speech alone rarely has so many periods in a row whose lowest powers are within this ratio.
const STEADY_PERIODS: usize = 4;
const STEADY_RATIO: f32 = 2.0;
/// A period with less voice has a gap.
const VOICED_BLOCKS_MIN: f32 = 14.0;
/// The blocks in which the analysis window fills, and those in which the microphone fades in.
const FILLING_BLOCKS: u32 = 4;
const FIRST_BLOCKS: u32 = 11;
/// The blocks without a voice that make a gap, and a pause that no consonant can fill.
const GAP_BLOCKS: u32 = 12;
const PAUSE_BLOCKS: u32 = 45;
/// Noise that sounds like voices has no gaps, and counts as known after this many blocks.
const KNOWN_BLOCKS: u32 = 300;
/// A hum or a crowd sounds like a voice too. Unlike speech, it rests at its lowest power, within
/// this ratio. After so many blocks there, it is suppressed, and then it counts as known.
const RESTING_RATIO: f32 = 1.6;
const RESTING_BLOCKS: u32 = 8;
const RESTING_BLOCKS_KNOWN: u32 = 30;
/// The share by which the level follows each block of a pause.
const PAUSE_RATE: f32 = 0.05;

pub(super) struct NoiseFloor {
    blocks: u32,
    unvoiced_blocks: u32,
    /// The sum of the probabilities of a voice in this period.
    voiced_blocks: f32,
    is_known: bool,
    resting_power: f32,
    resting_blocks: u32,
    power: f32,
    /// The lowest power of each period, newest first.
    lowest: [f32; PERIODS],
    /// Unlike the lowest power, this includes noise that comes and goes.
    pause_dbfs: f32,
}

impl NoiseFloor {
    pub(super) fn new() -> Self {
        Self {
            blocks: 0,
            unvoiced_blocks: 0,
            voiced_blocks: 0.0,
            is_known: false,
            resting_power: 1.0,
            resting_blocks: 0,
            power: 0.0,
            lowest: [1.0; PERIODS],
            pause_dbfs: QUIET_DBFS,
        }
    }

    /// Takes a block's mean square, and the probability that it has a voice.
    pub(super) fn hear(&mut self, power: f32, voice_probability: f32) {
        self.blocks = self.blocks.wrapping_add(1);
        self.voiced_blocks += voice_probability;
        self.power += 0.4 * (power - self.power);
        if self.blocks.is_multiple_of(PERIOD_BLOCKS) {
            self.end_period();
        } else if self.blocks > FIRST_BLOCKS {
            self.lowest[0] = self.lowest[0].min(self.power);
        }
        self.unvoiced_blocks = if voice_probability < 0.5 {
            self.unvoiced_blocks.saturating_add(1)
        } else {
            0
        };
        self.is_known = self.is_known
            || self.unvoiced_blocks >= GAP_BLOCKS
            || self.count_resting_blocks() >= RESTING_BLOCKS_KNOWN
            || self.blocks >= KNOWN_BLOCKS;
        let error_db = decibels(self.power) - self.pause_dbfs;
        if self.is_pause() || error_db < 0.0 {
            self.pause_dbfs += PAUSE_RATE * error_db;
        }
    }

    fn count_resting_blocks(&mut self) -> u32 {
        if self.blocks <= FILLING_BLOCKS || RESTING_RATIO * self.power < self.resting_power {
            (self.resting_power, self.resting_blocks) = (self.power, 0);
        }
        self.resting_blocks += u32::from(self.power < RESTING_RATIO * self.resting_power);
        self.resting_blocks
    }

    /// Forgets quieter periods as soon as it is clear that the noise has become louder.
    fn end_period(&mut self) {
        let recent = &self.lowest[..STEADY_PERIODS];
        let least = recent.iter().copied().fold(1.0, f32::min);
        if std::mem::take(&mut self.voiced_blocks) < VOICED_BLOCKS_MIN {
            self.lowest = [self.lowest[0]; PERIODS];
        } else if recent.iter().all(|power| *power < STEADY_RATIO * least) {
            self.lowest[STEADY_PERIODS..].fill(least);
        }
        self.lowest.rotate_right(1);
        self.lowest[0] = self.power;
    }

    pub(super) const fn is_pause(&self) -> bool {
        self.unvoiced_blocks >= PAUSE_BLOCKS
    }

    /// Whether the noise has been heard alone. A player may be speaking as the microphone opens.
    pub(super) const fn is_known(&self) -> bool {
        self.is_known
    }

    pub(super) fn dbfs(&self) -> f32 {
        if !self.is_known && self.resting_blocks < RESTING_BLOCKS {
            return QUIET_DBFS;
        }
        decibels(self.lowest.into_iter().fold(self.power, f32::min)).max(self.pause_dbfs)
    }
}
