//! What a tracker measures besides its pose: fingers, the body, the face and the gaze.
//!
//! Each is a list of small integers, so servers relay all kinds alike and no input can hold a NaN.
//! [`wire`](crate::wire#details) specifies the format and the meaning of the numbers.

use crate::{
    bits::{BitReader, BitWriter, signed_width},
    error::DecodeError,
    time::Micros,
};

/// The maximum encoded size of a [`Detail`].
pub const MAX_DETAIL_BYTES: usize =
    (HEADER_BITS + NUMBERS_MAX / GROUP * group_bits(WIDTH_MAX)).div_ceil(8);
const NUMBERS_MAX: usize = 220;
/// This many consecutive numbers share a width.
const GROUP: usize = 4;
const KIND_BITS: u32 = 3;
const COUNT_BITS: u32 = 6;
const HEADER_BITS: usize = (KIND_BITS + COUNT_BITS) as usize;
const WIDTH_BITS: u32 = 4;
const WIDTH_MAX: u32 = 15;
const NUMBER_MAX: i32 = (1 << (WIDTH_MAX - 1)) - 1;

/// What a [`Detail`] describes. A kind comes after those that it depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DetailKind {
    /// The sender's world scale, unless it is 1.
    Scale,
    /// The lengths and radii of a hand's bones.
    Bones,
    /// The pose of the wrist, and the rotations of a hand's other joints.
    Fingers,
    /// The poses of the body's joints.
    Body,
    /// The weights of the face's blend shapes.
    Face,
    /// The direction of the eyes.
    Gaze,
}

impl DetailKind {
    /// The number of kinds.
    pub const COUNT: usize = 6;
    /// All kinds, in the order of their codes.
    pub const ALL: [Self; Self::COUNT] = [
        Self::Scale,
        Self::Bones,
        Self::Fingers,
        Self::Body,
        Self::Face,
        Self::Gaze,
    ];

    /// Returns the kind of an encoded detail.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if `bytes` is empty or the kind is unknown.
    pub fn of(bytes: &[u8]) -> Result<Self, DecodeError> {
        Self::take(&mut BitReader::new(bytes))
    }

    fn take(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        let kind = Self::ALL.get(reader.take(KIND_BITS)? as usize);
        kind.copied().ok_or(DecodeError::OutOfRange {
            what: "kind of a detail",
        })
    }
}

/// One measurement. Without numbers, it says that its kind is no longer tracked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Detail {
    kind: DetailKind,
    sampled_at: Micros,
    groups: usize,
    numbers: [i16; NUMBERS_MAX],
}

impl Detail {
    /// Takes the first 220 numbers, clamps them to 15 bits, and appends zeros up to a multiple of
    /// four.
    pub fn new(kind: DetailKind, sampled_at: Micros, from: impl IntoIterator<Item = i32>) -> Self {
        let (mut numbers, mut count) = ([0; NUMBERS_MAX], 0_usize);
        for (slot, number) in numbers.iter_mut().zip(from) {
            *slot = number.clamp(-NUMBER_MAX - 1, NUMBER_MAX) as i16;
            count += 1;
        }
        Self {
            kind,
            sampled_at,
            groups: count.div_ceil(GROUP),
            numbers,
        }
    }

    /// What the numbers describe.
    #[must_use]
    pub const fn kind(&self) -> DetailKind {
        self.kind
    }

    /// The time of the measurement: local time before it is sent, and session time afterward.
    #[must_use]
    pub const fn sampled_at(&self) -> Micros {
        self.sampled_at
    }

    /// Returns the same measurement with another time.
    #[must_use]
    pub const fn at(self, sampled_at: Micros) -> Self {
        Self { sampled_at, ..self }
    }

    /// The quantized values.
    #[must_use]
    pub fn numbers(&self) -> &[i16] {
        &self.numbers[..self.groups * GROUP]
    }

    /// The number of bytes that [`encode_detail`] appends.
    #[must_use]
    pub fn encoded_len(&self) -> usize {
        let groups = self.numbers().chunks(GROUP).map(width).map(group_bits);
        (HEADER_BITS + groups.sum::<usize>()).div_ceil(8)
    }
}

fn width(group: &[i16]) -> u32 {
    group
        .iter()
        .map(|number| signed_width((*number).into()))
        .fold(0, u32::max)
}

const fn group_bits(width: u32) -> usize {
    WIDTH_BITS as usize + GROUP * width as usize
}

/// Appends a detail, without its time.
pub fn encode_detail(detail: &Detail, out: &mut Vec<u8>) {
    let mut writer = BitWriter::new(out);
    writer.put(detail.kind as u32, KIND_BITS);
    writer.put(detail.groups as u32, COUNT_BITS);
    for group in detail.numbers().chunks(GROUP) {
        let width = width(group);
        writer.put(width, WIDTH_BITS);
        for number in group {
            writer.put(i32::from(*number).cast_unsigned(), width);
        }
    }
    writer.finish();
}

/// Decodes the output of [`encode_detail`].
///
/// # Errors
/// Returns a [`DecodeError`] if the input is truncated, or has trailing bytes, an unknown kind or
/// too many numbers.
pub fn decode_detail(bytes: &[u8], sampled_at: Micros) -> Result<Detail, DecodeError> {
    let mut reader = BitReader::new(bytes);
    let mut detail = Detail::new(DetailKind::take(&mut reader)?, sampled_at, []);
    detail.groups = reader.take(COUNT_BITS)? as usize;
    let numbers = detail.numbers.get_mut(..detail.groups * GROUP);
    let numbers = numbers.ok_or(DecodeError::OutOfRange {
        what: "length of a detail",
    })?;
    for group in numbers.chunks_mut(GROUP) {
        let width = reader.take(WIDTH_BITS)?;
        for number in group {
            *number = reader.take_signed(width)? as i16;
        }
    }
    reader.finish()?;
    Ok(detail)
}
