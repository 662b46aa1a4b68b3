//! Multiplies by a sparse matrix of integers, which is most of the network's work.

use std::array;

use wide::{f32x8, i16x8, i32x4};

use crate::loudness;

/// The size of the tiles of which a matrix consists. Those with only zeros are left out.
pub(super) const TILE_ROWS: usize = 8;
pub(super) const TILE_COLUMNS: usize = 4;
pub(super) const MAX_INPUTS: usize = 1536;
/// The largest integers for a weight and for an input.
pub(super) const WEIGHT_MAX: i16 = 511;
const INPUT_MAX: i16 = 2047;
const _: () = assert!(MAX_INPUTS * WEIGHT_MAX as usize * INPUT_MAX as usize <= i32::MAX as usize);

/// An affine function.
pub(super) struct Layer {
    pub strips: Vec<Strip>,
}

/// The rows that [`TILE_ROWS`] outputs are computed from.
pub(super) struct Strip {
    pub tiles: Vec<Tile>,
    /// The value of one step of each row's weights.
    pub units: f32x8,
    pub biases: f32x8,
}

pub(super) struct Tile {
    /// The first column, divided by [`TILE_COLUMNS`].
    place: usize,
    /// Each vector holds two rows.
    weights: [[i16; 2 * TILE_COLUMNS]; TILE_ROWS / 2],
}

impl Tile {
    /// `weight` gets a row and a column of the tile.
    pub(super) fn new(place: usize, weight: impl Fn(usize, usize) -> i16) -> Self {
        let pair = |pair| array::from_fn(|i| weight(2 * pair + i / TILE_COLUMNS, i % TILE_COLUMNS));
        Self {
            place,
            weights: array::from_fn(pair),
        }
    }
}

impl Layer {
    /// Returns the first `N` strips of outputs.
    pub(super) fn apply<const N: usize>(&self, inputs: &[f32]) -> [f32x8; N] {
        let unit = loudness::peak(inputs).max(1.0) / f32::from(INPUT_MAX);
        // Each vector has the inputs of a tile twice, to match the two rows in a vector of weights.
        let mut columns = [i16x8::ZERO; MAX_INPUTS / TILE_COLUMNS];
        for (column, inputs) in columns.iter_mut().zip(inputs.chunks(TILE_COLUMNS)) {
            let twice = array::from_fn(|i| inputs.get(i % TILE_COLUMNS).copied().unwrap_or(0.0));
            *column =
                i16x8::from_i32x8_saturate((f32x8::from_array(twice) / unit).fast_round_int());
        }
        array::from_fn(|strip| {
            let strip = &self.strips[strip];
            let mut sums = [i32x4::ZERO; TILE_ROWS / 2];
            for tile in &strip.tiles {
                for (sum, weights) in sums.iter_mut().zip(tile.weights) {
                    *sum += i16x8::from_array(weights).dot(columns[tile.place]);
                }
            }
            let halves = sums.map(i32x4::to_array);
            let halves = halves.as_flattened();
            let rows = array::from_fn(|row| (halves[2 * row] + halves[2 * row + 1]) as f32);
            f32x8::from_array(rows) * strip.units * unit + strip.biases
        })
    }
}
