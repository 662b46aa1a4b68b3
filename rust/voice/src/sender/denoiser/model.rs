//! Reads the network's weights from a file in RNNoise's format.
//!
//! The file is a series of named arrays. Each has a header of 64 bytes: `DNNw`, then a version, a
//! type, its length and its padded length as 32-bit numbers, and its name.

use std::{collections::BTreeMap, sync::Arc};

use wide::f32x8;

use super::{
    bands::BANDS,
    features::FEATURES,
    layer::{Layer, MAX_INPUTS, Strip, TILE_COLUMNS, TILE_ROWS, Tile, WEIGHT_MAX},
};
use crate::{error::VoiceError, loudness};

/// The number of blocks that a convolution sees.
pub(super) const SPAN: usize = 3;
/// The number of outputs of the first layer, and of each later one.
pub(super) const NARROW: usize = 128;
pub(super) const WIDE: usize = 384;
/// Each recurrent unit computes two gates and a candidate for its state.
pub(super) const GATES: usize = 3;

const HEADER_BYTES: usize = 64;
const NAME_OFFSET: usize = 20;
const TILE_BYTES: usize = TILE_ROWS * TILE_COLUMNS;
/// The file's scales assume that an input of 1 is given as this integer.
const INPUT_STEPS: f32 = 127.0;

/// The weights of the network that suppresses noise and detects speech. Clones share them.
#[derive(Clone)]
pub struct NoiseModel(Arc<Layers>);

pub(super) struct Layers {
    pub first: Layer,
    pub second: Layer,
    pub recurrent: [Recurrent; 3],
    pub gains: Layer,
    pub speech: Layer,
}

pub(super) struct Recurrent {
    pub input: Layer,
    pub state: Layer,
    /// The weight from each value of the state to its own gates, which `state` leaves out.
    pub diagonal: Vec<f32x8>,
}

impl NoiseModel {
    /// Reads a file that RNNoise's `dump_weights_blob` has written.
    ///
    /// # Errors
    /// If the file is damaged, lacks a layer, or has one of another size.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, VoiceError> {
        let layers = Arrays::parse(bytes).and_then(|arrays| arrays.layers());
        layers.map(Arc::new).map(Self).ok_or(VoiceError::Data)
    }

    pub(super) fn layers(&self) -> &Layers {
        &self.0
    }
}

struct Arrays<'a>(BTreeMap<&'a [u8], &'a [u8]>);

impl<'a> Arrays<'a> {
    fn parse(mut bytes: &'a [u8]) -> Option<Self> {
        let mut arrays = BTreeMap::new();
        while !bytes.is_empty() {
            let (header, rest) = bytes.split_first_chunk::<HEADER_BYTES>()?;
            let [length, padded] = [3, 4].map(|i| integer(header.as_chunks().0[i]));
            let name = header[NAME_OFFSET..].split(|&byte| byte == 0).next()?;
            arrays.insert(name, rest.get(..length)?);
            bytes = rest.get(padded..).filter(|_| header.starts_with(b"DNNw"))?;
        }
        Some(Self(arrays))
    }

    fn layers(&self) -> Option<Layers> {
        Some(Layers {
            first: self.dense("conv1", SPAN * FEATURES, NARROW)?,
            second: self.quantized("conv2", SPAN * NARROW, WIDE)?,
            recurrent: [self.recurrent(1)?, self.recurrent(2)?, self.recurrent(3)?],
            gains: self.dense("dense_out", MAX_INPUTS, BANDS)?,
            speech: self.dense("vad_dense", MAX_INPUTS, 1)?,
        })
    }

    fn recurrent(&self, number: u8) -> Option<Recurrent> {
        let state = format!("gru{number}_recurrent");
        let diagonal = self.floats(&state, "weights_diag", GATES * WIDE)?;
        Some(Recurrent {
            input: self.quantized(&format!("gru{number}_input"), WIDE, GATES * WIDE)?,
            state: self.quantized(&state, WIDE, GATES * WIDE)?,
            diagonal: diagonal.chunks(TILE_ROWS).map(f32x8::from).collect(),
        })
    }

    /// Reads floats that are stored column by column, and rounds them.
    fn dense(&self, name: &str, columns: usize, rows: usize) -> Option<Layer> {
        let weights = self.floats(name, "weights_float", columns * rows)?;
        let unit = loudness::peak(&weights) / f32::from(WEIGHT_MAX);
        let weight = |row: usize, column: usize| {
            let weight = weights.get(column * rows + row).filter(|_| row < rows);
            weight.map_or(0, |weight| (weight / unit).round() as i16)
        };
        let strip = |(strip, biases)| {
            let tile = |place| {
                Tile::new(place, |row, column| {
                    weight(strip * TILE_ROWS + row, place * TILE_COLUMNS + column)
                })
            };
            Strip {
                tiles: (0..columns.div_ceil(TILE_COLUMNS)).map(tile).collect(),
                units: f32x8::splat(unit),
                biases: f32x8::from(biases),
            }
        };
        let biases = self.floats(name, "bias", rows)?;
        let strips = biases.chunks(TILE_ROWS).enumerate().map(strip).collect();
        Some(Layer { strips })
    }

    /// Reads tiles of 8-bit integers. A sparse layer has an index, with the number of each strip's
    /// tiles, followed by their first columns.
    fn quantized(&self, name: &str, columns: usize, rows: usize) -> Option<Layer> {
        let mut tiles = self
            .bytes(name, "weights_int8")?
            .as_chunks::<TILE_BYTES>()
            .0
            .iter();
        let index = self.bytes(name, "weights_idx");
        let mut index = index.map(|bytes| bytes.as_chunks().0.iter().copied().map(integer));
        let mut next_or = |dense| index.as_mut().map_or(Some(dense), Iterator::next);
        let scales = self.floats(name, "scale", rows)?;
        let biases = self.floats(name, "bias", rows)?;
        let places = columns / TILE_COLUMNS;
        let mut strips = Vec::new();
        for (scales, biases) in scales.chunks(TILE_ROWS).zip(biases.chunks(TILE_ROWS)) {
            let count = next_or(places).filter(|count| *count <= places)?;
            let tile = |i| {
                let first = next_or(i * TILE_COLUMNS)?;
                let is_inside = first < columns && first.is_multiple_of(TILE_COLUMNS);
                let bytes = tiles.next().filter(|_| is_inside)?;
                let weight = |row: usize, column: usize| {
                    bytes[row * TILE_COLUMNS + column].cast_signed().into()
                };
                Some(Tile::new(first / TILE_COLUMNS, weight))
            };
            strips.push(Strip {
                tiles: (0..count).map(tile).collect::<Option<_>>()?,
                units: f32x8::from(scales) * INPUT_STEPS,
                biases: f32x8::from(biases),
            });
        }
        tiles.next().is_none().then_some(Layer { strips })
    }

    fn floats(&self, layer: &str, part: &str, count: usize) -> Option<Vec<f32>> {
        let words = self.bytes(layer, part)?.as_chunks().0.iter().copied();
        let floats: Vec<f32> = words.map(f32::from_le_bytes).collect();
        (floats.len() == count && floats.iter().all(|value| value.is_finite())).then_some(floats)
    }

    fn bytes(&self, layer: &str, part: &str) -> Option<&'a [u8]> {
        self.0.get(format!("{layer}_{part}").as_bytes()).copied()
    }
}

fn integer(bytes: [u8; 4]) -> usize {
    u32::from_le_bytes(bytes) as usize
}
