//! Softens clicks and crackling, which are too short for the suppressor.

use std::array;

use crate::units::{BLOCK_SAMPLES, Block};

/// The treble's power is measured in cells of 1 ms, and compared with that of the last 20 ms.
const CELL_SAMPLES: usize = 48;
const BLOCK_CELLS: usize = BLOCK_SAMPLES / CELL_SAMPLES;
const CELLS: usize = 2 * BLOCK_CELLS;
/// A click fills at most this many cells. The pulses of a voice recur, and fill more.
const CLICK_CELLS: usize = 6;
/// A click is limited to this multiple of the power of the loudest other cell.
const PEAK_RATIO: f32 = 2.5;
/// The share by which the bass follows each sample. It ends at about 600 Hz.
const BASS_RATE: f32 = 0.08;

#[derive(Default)]
pub(super) struct ClickLimiter {
    powers: [f32; CELLS],
    previous: f32,
    bass: f32,
    /// The share of the treble that is being removed.
    cut: f32,
}

impl ClickLimiter {
    /// A `strength` of 0 leaves the block unchanged, and 1 limits fully.
    pub(super) fn apply(&mut self, block: &mut Block, strength: f32) {
        let cells = block.as_chunks_mut::<CELL_SAMPLES>().0;
        self.powers.rotate_left(BLOCK_CELLS);
        for (power, cell) in self.powers[BLOCK_CELLS..].iter_mut().zip(&*cells) {
            let step = |sample: &f32| sample - std::mem::replace(&mut self.previous, *sample);
            *power = cell.iter().map(step).map(|it| it * it).sum::<f32>() + f32::MIN_POSITIVE;
        }
        let mut sorted = self.powers;
        sorted.sort_unstable_by(|a, b| b.total_cmp(a));
        let limit = PEAK_RATIO * sorted[CLICK_CELLS];
        let cuts: [f32; BLOCK_CELLS] = array::from_fn(|i| {
            strength * (1.0 - (limit / self.powers[BLOCK_CELLS + i]).min(1.0).sqrt())
        });
        self.cut = self.cut.max(cuts[0]);
        for (i, cell) in cells.iter_mut().enumerate() {
            let (from, to) = (self.cut, cuts[i].max(cuts[(i + 1).min(BLOCK_CELLS - 1)]));
            for (j, sample) in cell.iter_mut().enumerate() {
                self.bass += BASS_RATE * (*sample - self.bass);
                let cut = from + (to - from) * j as f32 / CELL_SAMPLES as f32;
                *sample -= cut * (*sample - self.bass);
            }
            self.cut = to;
        }
    }
}
