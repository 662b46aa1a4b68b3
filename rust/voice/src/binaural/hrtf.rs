//! A set of measured head-related impulse responses.

use std::sync::Arc;

use glam::Vec3;
use sofar::filter::Filter;

use crate::error::VoiceError;

/// The length of a response.
pub(super) const TAPS: usize = 128;
/// The number in a file that stands for 1.
const UNIT: f32 = 8_192.0;
const MAGIC: &[u8] = b"HRIR";
const RECORD_BYTES: usize = 2 * (3 + TAPS);

/// How sound from each direction reaches the ears of a symmetric head. Clones share the data.
#[derive(Clone)]
pub struct Hrtf {
    directions: Arc<[Vec3]>,
    /// The left ear's response for each direction.
    responses: Arc<[[f32; TAPS]]>,
}

impl Hrtf {
    /// Reads a file of `scripts/build-voice-data`. After the text `HRIR`, each direction has its
    /// unit vector and 128 samples at 48 kHz for the left ear, as little-endian `i16` in units of
    /// 1/8192.
    ///
    /// # Errors
    /// If the file has another format, or no direction.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, VoiceError> {
        let body = bytes.strip_prefix(MAGIC).unwrap_or_default();
        let (records @ [_, ..], []) = body.as_chunks::<RECORD_BYTES>() else {
            return Err(VoiceError::Data);
        };
        Ok(Self {
            directions: records
                .iter()
                .map(|record| Vec3::from(numbers(record)).normalize_or_zero())
                .collect(),
            responses: records
                .iter()
                .map(|record| numbers(&record[RECORD_BYTES - 2 * TAPS..]))
                .collect(),
        })
    }

    /// Returns the index of the nearest measurement. Blending neighbors would cancel high
    /// frequencies, because their delays differ.
    pub(super) fn nearest(&self, direction: Vec3) -> usize {
        let cosines = self
            .directions
            .iter()
            .map(|measured| measured.dot(direction));
        let nearest = cosines.enumerate().max_by(|a, b| a.1.total_cmp(&b.1));
        nearest.map_or(0, |(index, _)| index)
    }

    /// Writes both ears' responses for a measurement.
    pub(super) fn fill(&self, index: usize, filter: &mut Filter) {
        let direction = self.directions[index];
        let mirrored = self.nearest(direction.with_x(-direction.x));
        filter.left.copy_from_slice(&self.responses[index]);
        filter.right.copy_from_slice(&self.responses[mirrored]);
    }
}

fn numbers<const N: usize>(bytes: &[u8]) -> [f32; N] {
    std::array::from_fn(|i| f32::from(i16::from_le_bytes(bytes.as_chunks().0[i])) / UNIT)
}
