//! Values as integers, so that two values can be subtracted.
//!
//! Transforms are quantized, unless they are not finite, too far from the origin, skewed or
//! mirrored. Other values of a fixed size are split into words without loss.

use glam::{DQuat, Mat3, Quat};

use super::rotation_scale::{ScaledRotation, UNIT_ERROR_MAX};
use crate::{
    bits::{BitReader, BitWriter, signed_width},
    error::DecodeError,
    input::{
        Precision,
        quaternion::{QuantizedQuaternion, QuaternionGrid},
    },
    value::{BodyState, Value},
};

/// The steps per meter and per ratio of a quaternion, from the finest grid to the coarsest.
const GRIDS: [(f32, i32); 5] = [
    (16_384.0, 10_000),
    (8_192.0, 2_500),
    (2_048.0, 1_250),
    (512.0, 500),
    (128.0, 125),
];
/// The grid of [`Precision::Coarse`], which bodies use too.
const COARSE: u8 = 3;
/// The coarsest level of detail. LOD 0 is the sender's precision. At the LODs 1, 2 and 3, a
/// point 1 m from a node's origin is off by at most 1.9, 5.2 and 21 mm.
pub const LOD_MAX: u8 = 3;
/// A resolution of 1.6 cm/s and 0.9 degrees per second.
const VELOCITY_STEPS: f32 = 64.0;
/// The exclusive limit of a coordinate, in steps. `f32` represents every smaller number exactly.
const STEPS_MAX: f32 = (1 << 24) as f32;
/// A vector of fewer steps may be a scale or a velocity, for which the grid is too coarse.
const VECTOR_STEPS_MIN: i32 = 512;
/// The longest encoded value that is split into words, without its tag.
pub(super) const WORDS_BYTES_MAX: usize = 48;
/// Scales are sent as their bits minus these, so that the usual scale is zero.
const ONE: i32 = 1.0_f32.to_bits().cast_signed();

/// Three numbers of similar size.
type Group = [i32; 3];

/// A value as up to four groups: position, rotation, scale or linear velocity, angular velocity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Numbers {
    shape: Shape,
    groups: [Group; 4],
}

/// What the numbers mean. Only numbers of the same shape are subtracted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Shape {
    /// `largest` is the component of the quaternion by which the others are divided.
    Quantized { kind: Kind, grid: u8, largest: u8 },
    /// An encoded value of `length` bytes after its tag.
    Words { tag: u8, length: u8 },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Vector3,
    Quaternion,
    Basis,
    Transform3D,
    Body,
}

const KINDS: [Kind; 5] = [
    Kind::Vector3,
    Kind::Quaternion,
    Kind::Basis,
    Kind::Transform3D,
    Kind::Body,
];
/// The code that follows those of [`KINDS`].
const CODE_WORDS: u32 = 5;

impl Numbers {
    /// Returns `None` if the value cannot be quantized. Bodies are quantized without a precision.
    pub(super) fn quantize(value: &Value, precision: Option<Precision>) -> Option<Self> {
        let grid = match (value, precision) {
            (Value::Body(_), _) | (_, Some(Precision::Coarse)) => COARSE,
            (_, Some(Precision::Fine)) => 1,
            (_, Some(Precision::Exact)) => 0,
            (_, None) => return None,
        };
        Self::on_grid(value, grid)
    }

    /// Splits an encoded value into words, if it is short enough.
    pub(super) fn words(encoded: &[u8]) -> Option<Self> {
        let (&tag, content) = encoded.split_first()?;
        let mut padded = [0; WORDS_BYTES_MAX];
        padded.get_mut(..content.len())?.copy_from_slice(content);
        let mut groups = [[0; 3]; 4];
        for (number, word) in groups
            .as_flattened_mut()
            .iter_mut()
            .zip(padded.as_chunks().0)
        {
            *number = i32::from_le_bytes(*word);
        }
        let length = content.len() as u8;
        Some(Self {
            shape: Shape::Words { tag, length },
            groups,
        })
    }

    /// Returns the value on the coarsest suitable grid of an LOD, if that is coarser than its own.
    /// Bodies keep their grid, because receivers continue to simulate them.
    pub(super) fn coarser(&self, lod: u8) -> Option<Self> {
        let Shape::Quantized { kind, grid, .. } = self.shape else {
            return None;
        };
        let value = self
            .value(|_| Ok(Value::Nil))
            .ok()
            .filter(|_| kind != Kind::Body)?;
        let mut grids = (grid + 1..=lod.min(LOD_MAX) + 1).rev();
        grids.find_map(|grid| Self::on_grid(&value, grid))
    }

    /// Returns the value. `decode` decodes the bytes of a value that was split into words.
    pub(super) fn value(
        &self,
        decode: impl FnOnce(&[u8]) -> Result<Value, DecodeError>,
    ) -> Result<Value, DecodeError> {
        let (kind, grid, largest) = match self.shape {
            Shape::Quantized {
                kind,
                grid,
                largest,
            } => (kind, grid, largest.into()),
            Shape::Words { tag, length } => {
                let mut bytes = [tag; 1 + WORDS_BYTES_MAX];
                for (word, number) in bytes[1..]
                    .as_chunks_mut()
                    .0
                    .iter_mut()
                    .zip(self.groups.as_flattened())
                {
                    *word = number.to_le_bytes();
                }
                return decode(&bytes[..=length.into()]);
            }
        };
        let (per_metre, steps) = GRIDS[usize::from(grid)];
        let [position, ratios, third, fourth] = self.groups;
        let units = |group: Group, steps: f32| group.map(|number| number as f32 / steps);
        let position = units(position, per_metre);
        let rotation = || {
            let point = QuantizedQuaternion { largest, ratios };
            DQuat::from_array(QuaternionGrid { steps }.dequantize(point)).as_quat()
        };
        let basis = || {
            let scale = third.map(|bits| f32::from_bits(bits.wrapping_add(ONE).cast_unsigned()));
            let basis = ScaledRotation {
                rotation: rotation(),
                scale,
            }
            .basis();
            let is_finite = basis.iter().all(|number| number.is_finite());
            is_finite
                .then_some(basis)
                .ok_or(DecodeError::OutOfRange { what: "scale" })
        };
        Ok(match kind {
            Kind::Vector3 => Value::Vector3(position),
            Kind::Quaternion => Value::Quaternion(rotation().to_array()),
            Kind::Basis => Value::Basis(basis()?),
            Kind::Transform3D => {
                let mut transform = [0.0; 12];
                transform[..9].copy_from_slice(&basis()?);
                transform[9..].copy_from_slice(&position);
                Value::Transform3D(transform)
            }
            Kind::Body => Value::Body(BodyState {
                position,
                rotation: rotation().to_array(),
                linear_velocity: units(third, VELOCITY_STEPS),
                angular_velocity: units(fourth, VELOCITY_STEPS),
            }),
        })
    }

    pub(super) fn has_shape_of(&self, other: &Self) -> bool {
        self.shape == other.shape
    }

    /// Writes the shape and the numbers.
    pub(super) fn put(&self, bits: &mut BitWriter<'_>) {
        match self.shape {
            Shape::Quantized {
                kind,
                grid,
                largest,
            } => {
                bits.put(kind as u32, 3);
                bits.put(grid.into(), 3);
                bits.put(largest.into(), 2);
            }
            Shape::Words { tag, length } => {
                bits.put(CODE_WORDS, 3);
                bits.put(tag.into(), 5);
                bits.put(length.into(), 6);
            }
        }
        self.put_difference(&self.shape.zero(), bits);
    }

    pub(super) fn take(bits: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        let shape = match bits.take(3)? {
            CODE_WORDS => {
                let (tag, length) = (bits.take(5)? as u8, bits.take(6)? as u8);
                (usize::from(length) <= WORDS_BYTES_MAX).then_some(Shape::Words { tag, length })
            }
            code => {
                let (grid, largest) = (bits.take(3)? as u8, bits.take(2)? as u8);
                let kind = KINDS
                    .get(code as usize)
                    .filter(|_| usize::from(grid) < GRIDS.len());
                kind.map(|&kind| Shape::Quantized {
                    kind,
                    grid,
                    largest,
                })
            }
        };
        let what = "shape of a live value";
        shape
            .ok_or(DecodeError::OutOfRange { what })?
            .zero()
            .take_difference(bits)
    }

    /// Writes the difference from a baseline of the same shape. Most motion leaves some coordinates
    /// unchanged, so these cost one bit each.
    pub(super) fn put_difference(&self, baseline: &Self, bits: &mut BitWriter<'_>) {
        for index in self.shape.groups() {
            let (new, old) = (self.groups[index], baseline.groups[index]);
            let differences = [0, 1, 2].map(|axis| new[axis].wrapping_sub(old[axis]));
            let [x, y, z] = differences.map(|difference| u32::from(difference != 0));
            bits.put(x | y << 1 | z << 2, 3);
            let width = differences.map(signed_width).into_iter().fold(0, u32::max);
            if width > 0 {
                bits.put(width - 1, 5);
            }
            for difference in differences
                .into_iter()
                .filter(|difference| *difference != 0)
            {
                bits.put(difference.cast_unsigned(), width);
            }
        }
    }

    /// Reads a difference, and adds it to this baseline.
    pub(super) fn take_difference(mut self, bits: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        for group in &mut self.groups[self.shape.groups()] {
            let changed = bits.take(3)?;
            let width = if changed == 0 { 0 } else { bits.take(5)? + 1 };
            for axis in (0..3).filter(|axis| changed >> axis & 1 == 1) {
                group[axis] = group[axis].wrapping_add(bits.take_signed(width)?);
            }
        }
        Ok(self)
    }

    fn on_grid(value: &Value, grid: u8) -> Option<Self> {
        let (per_metre, steps) = GRIDS[usize::from(grid)];
        let unit = |parts| {
            Some(Quat::from_array(parts))
                .filter(|rotation| (rotation.length() - 1.0).abs() <= UNIT_ERROR_MAX)
        };
        let split = |basis| {
            let ScaledRotation { rotation, scale } =
                ScaledRotation::of(&Mat3::from_cols_array(basis))?;
            Some((
                Some(rotation),
                scale.map(|factor| factor.to_bits().cast_signed().wrapping_sub(ONE)),
            ))
        };
        let mut groups = [[0; 3]; 4];
        let rotation;
        let kind = match value {
            Value::Vector3(vector) => {
                (groups[0], rotation) = (round(*vector, per_metre)?, None);
                let is_exact = groups[0].map(|number| number as f32 / per_metre) == *vector;
                let is_long = groups[0]
                    .iter()
                    .any(|number| number.abs() >= VECTOR_STEPS_MIN);
                (is_exact || is_long).then_some(Kind::Vector3)?
            }
            Value::Quaternion(parts) => {
                rotation = Some(unit(*parts)?);
                Kind::Quaternion
            }
            Value::Basis(basis) => {
                (rotation, groups[2]) = split(basis)?;
                Kind::Basis
            }
            Value::Transform3D(transform) => {
                (rotation, groups[2]) = split(transform.first_chunk()?)?;
                groups[0] = round(*transform.last_chunk()?, per_metre)?;
                Kind::Transform3D
            }
            Value::Body(body) => {
                rotation = Some(unit(body.rotation)?);
                groups[0] = round(body.position, per_metre)?;
                groups[2] = round(body.linear_velocity, VELOCITY_STEPS)?;
                groups[3] = round(body.angular_velocity, VELOCITY_STEPS)?;
                Kind::Body
            }
            _ => return None,
        };
        let point = rotation
            .map(|rotation| QuaternionGrid { steps }.quantize(rotation.as_dquat().to_array()));
        let QuantizedQuaternion { largest, ratios } = point.unwrap_or_default();
        groups[1] = ratios;
        let largest = largest as u8;
        Some(Self {
            shape: Shape::Quantized {
                kind,
                grid,
                largest,
            },
            groups,
        })
    }
}

impl Shape {
    /// The groups in use.
    fn groups(self) -> std::ops::Range<usize> {
        match self {
            Self::Words { length, .. } => 0..usize::from(length).div_ceil(size_of::<Group>()),
            Self::Quantized { kind, .. } => match kind {
                Kind::Vector3 => 0..1,
                Kind::Quaternion => 1..2,
                Kind::Basis => 1..3,
                Kind::Transform3D => 0..3,
                Kind::Body => 0..4,
            },
        }
    }

    const fn zero(self) -> Numbers {
        Numbers {
            shape: self,
            groups: [[0; 3]; 4],
        }
    }
}

/// Returns `None` if a coordinate is not finite or reaches [`STEPS_MAX`].
fn round(vector: [f32; 3], steps_per_unit: f32) -> Option<Group> {
    let steps = vector.map(|number| (number * steps_per_unit).round());
    // Comparisons with NaN are false.
    let fits = steps.iter().all(|steps| steps.abs() < STEPS_MAX);
    fits.then(|| steps.map(|steps| steps as i32))
}
