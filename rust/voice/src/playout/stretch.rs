//! Changes the delay during speech, by removing or repeating a part of a frame.
//!
//! The part is chosen so that the waveform continues, which in a vowel makes it one pitch period.
//! Unlike resampling, this keeps the pitch, needs no lookahead, and recovers from a stall quickly.

use std::ops::RangeInclusive;

use crate::{
    loudness,
    units::{FRAME_SAMPLES, duration_us, samples_in},
};

/// The pitch periods of voices from 400 Hz down to 80 Hz, in samples.
const MIN_PERIOD: usize = 120;
pub(super) const MAX_PERIOD: usize = 600;
/// The search compares only each fourth sample.
const SEARCH_STEP: usize = 4;
/// The surplus is the least of this many frames, because devices pull at uneven intervals.
const WINDOW_FRAMES: usize = 12;
/// The surplus that is tolerated in quiet frames, and in loud ones, where a change is audible.
const QUIET_TOLERANCE_US: RangeInclusive<i64> = 0..=4_000;
const LOUD_TOLERANCE_US: RangeInclusive<i64> = -6_000..=30_000;
/// The surplus that shortening leaves. Devices pull whole blocks, so the next frame can be due
/// earlier than by the removed time, which would use up the margin for its arrival.
const KEPT_SURPLUS_US: i64 = 1_000;
/// A frame is quiet if it is this many decibels below the recent peak.
const QUIET_DB: f32 = 20.0;
const PEAK_DECAY_DB: f32 = 0.1;

pub(super) struct Stretcher {
    /// How much earlier each recent frame could have been played, newest first.
    surpluses_us: [i64; WINDOW_FRAMES],
    peak_dbfs: f32,
}

impl Stretcher {
    pub(super) fn new() -> Self {
        Self {
            surpluses_us: [0; WINDOW_FRAMES],
            peak_dbfs: -30.0,
        }
    }

    pub(super) fn begin_spurt(&mut self) {
        self.surpluses_us.fill(0);
    }

    /// Accounts for sound that was inserted or, if negative, removed.
    fn record_shift(&mut self, shift_us: i64) {
        self.surpluses_us = self
            .surpluses_us
            .map(|surplus| surplus.saturating_add(shift_us));
    }

    /// Shortens or lengthens a frame if needed. `surplus_us` is how much earlier it could have been
    /// played.
    pub(super) fn adjust(&mut self, frame: &mut Vec<f32>, surplus_us: i64) {
        self.surpluses_us.rotate_right(1);
        self.surpluses_us[0] = surplus_us;
        let surplus_us = self.surpluses_us.into_iter().min().unwrap_or(0);
        let dbfs = loudness::dbfs(frame);
        self.peak_dbfs = dbfs.max(self.peak_dbfs - PEAK_DECAY_DB);
        let is_quiet = dbfs < self.peak_dbfs - QUIET_DB;
        let tolerance = if is_quiet {
            QUIET_TOLERANCE_US
        } else {
            LOUD_TOLERANCE_US
        };
        if tolerance.contains(&surplus_us) {
            return;
        }
        let error_us = surplus_us - surplus_us.clamp(0, KEPT_SURPLUS_US);
        let wanted = samples_in(error_us.saturating_abs()).clamp(MIN_PERIOD, MAX_PERIOD);
        let period = if is_quiet { wanted } else { find_period(frame) };
        if surplus_us > 0 {
            shorten(frame, period);
            self.record_shift(-duration_us(period));
        } else {
            lengthen(frame, period);
            self.record_shift(duration_us(period));
        }
    }
}

/// The shift at which a frame is most similar to itself.
fn find_period(frame: &[f32]) -> usize {
    let similarity = |period: usize| {
        let (mut product, mut early, mut late) = (0.0, f32::EPSILON, f32::EPSILON);
        for (a, b) in frame.iter().zip(&frame[period..]).step_by(SEARCH_STEP) {
            product += a * b;
            early += a * a;
            late += b * b;
        }
        (period, product / (early * late).sqrt())
    };
    let candidates = (MIN_PERIOD..=MAX_PERIOD)
        .step_by(SEARCH_STEP)
        .map(similarity);
    candidates
        .max_by(|a, b| a.1.total_cmp(&b.1))
        .map_or(MIN_PERIOD, |(period, _)| period)
}

/// Fades from the frame to a copy that is one period ahead.
fn shorten(frame: &mut Vec<f32>, period: usize) {
    let overlap = FRAME_SAMPLES - period;
    for i in 0..overlap {
        frame[i] += (frame[i + period] - frame[i]) * i as f32 / overlap as f32;
    }
    frame.truncate(overlap);
}

/// Fades from the frame to a copy that is one period behind.
fn lengthen(frame: &mut Vec<f32>, period: usize) {
    let overlap = FRAME_SAMPLES - period;
    frame.extend_from_within(overlap..);
    for i in (0..overlap).rev() {
        frame[i + period] += (frame[i] - frame[i + period]) * i as f32 / overlap as f32;
    }
}
