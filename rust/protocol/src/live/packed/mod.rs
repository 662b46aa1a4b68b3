//! Quantized transforms, with the error bounds of a [`Precision`].
//!
//! Values are sent unpacked if they are not finite, too far from the origin, skewed or mirrored.
//! Short vectors are also sent unpacked, because their relative quantization error would be large.

mod body;
mod position;
mod rotation_scale;
#[cfg(test)]
mod tests;

use glam::{DQuat, Mat3, Quat};

pub(super) use self::body::PackedBody;
use self::{
    position::PackedPosition,
    rotation_scale::{AxisScale, ScaledRotation, UNIT_ERROR_MAX},
};
use crate::{
    bits::{BitReader, BitWriter},
    bytes_io::Reader,
    error::DecodeError,
    input::{
        Precision,
        quaternion::{QuantizedQuaternion, QuaternionGrid},
    },
    value::Value,
};

/// The header fields: the precision and the bit width of a coordinate.
const PRECISION_BITS: u32 = 2;
const WIDTH_BITS: u32 = 5;
/// The minimum length of a packed vector, in quantized units. A shorter vector may be a scale or a
/// velocity, for which the quantization is too coarse.
const VECTOR_STEPS_MIN: i32 = 512;

/// A quantized value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct PackedValue {
    kind: PackedKind,
    precision: Precision,
    position: PackedPosition,
    rotation: QuantizedQuaternion,
    scale: AxisScale,
}

/// The type of the value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PackedKind {
    Vector3,
    Quaternion,
    Basis,
    Transform3D,
}

impl PackedValue {
    /// Returns `None` if the value cannot be packed.
    pub(super) fn of(value: &Value, precision: Precision) -> Option<Self> {
        let packed = Self {
            kind: PackedKind::Vector3,
            precision,
            position: PackedPosition::default(),
            rotation: QuantizedQuaternion::default(),
            scale: AxisScale::Identity,
        };
        match value {
            Value::Vector3(vector) => packed.with_vector(*vector),
            Value::Quaternion(rotation) => packed.with_quaternion(*rotation),
            Value::Basis(basis) => packed.with_basis(PackedKind::Basis, *basis),
            Value::Transform3D(transform) => {
                let (basis, origin) = transform.split_first_chunk()?;
                Self {
                    position: PackedPosition::quantize(*origin.first_chunk()?, precision)?,
                    ..packed.with_basis(PackedKind::Transform3D, *basis)?
                }
                .into()
            }
            _ => None,
        }
    }

    /// Returns the format code for the tag, from 1 to 8.
    pub(super) const fn code(&self) -> u8 {
        match (self.kind, self.scale) {
            (PackedKind::Vector3, _) => 1,
            (PackedKind::Quaternion, _) => 2,
            (PackedKind::Basis, scale) => 3 + scale.code(),
            (PackedKind::Transform3D, scale) => 6 + scale.code(),
        }
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        self.scale.put(out);
        let mut writer = BitWriter::new(out);
        writer.put(self.precision.code(), PRECISION_BITS);
        if self.kind.has_position() {
            writer.put(self.position.width(), WIDTH_BITS);
            self.position.put(&mut writer);
        }
        if self.kind.has_rotation() {
            self.precision
                .orientations()
                .put(&mut writer, self.rotation);
        }
        writer.finish();
    }

    pub(super) fn take(code: u8, reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (kind, scale) = match code {
            1 => (PackedKind::Vector3, 0),
            2 => (PackedKind::Quaternion, 0),
            3..=5 => (PackedKind::Basis, code - 3),
            6..=8 => (PackedKind::Transform3D, code - 6),
            tag => {
                let what = "packed value";
                return Err(DecodeError::BadTag { what, tag });
            }
        };
        let scale = AxisScale::take(scale, reader)?;
        let (precision, width) = kind.peek(reader)?;
        let bits = kind.bits(precision.orientations(), width);
        let mut bits = BitReader::new(reader.take(bits.div_ceil(8) as usize)?);
        bits.take(kind.head_bits())?;
        let position = PackedPosition::take(width, &mut bits)?;
        let rotation = if kind.has_rotation() {
            precision.orientations().take(&mut bits)?
        } else {
            QuantizedQuaternion::default()
        };
        bits.finish()?;
        Ok(Self {
            kind,
            precision,
            position,
            rotation,
            scale,
        })
    }

    pub(super) fn value(&self) -> Value {
        let rotation =
            DQuat::from_array(self.precision.orientations().dequantize(self.rotation)).as_quat();
        let basis = || self.scale.scaled(Mat3::from_quat(rotation)).to_cols_array();
        let position = self.position.to_metres(self.precision);
        match self.kind {
            PackedKind::Vector3 => Value::Vector3(position),
            PackedKind::Quaternion => Value::Quaternion(rotation.to_array()),
            PackedKind::Basis => Value::Basis(basis()),
            PackedKind::Transform3D => {
                let mut transform = [0.0; 12];
                let (axes, origin) = transform.split_at_mut(9);
                axes.copy_from_slice(&basis());
                origin.copy_from_slice(&position);
                Value::Transform3D(transform)
            }
        }
    }

    fn with_vector(self, vector: [f32; 3]) -> Option<Self> {
        let position = PackedPosition::quantize(vector, self.precision)?;
        let is_exact = position.to_metres(self.precision) == vector;
        (is_exact || position.longest() >= VECTOR_STEPS_MIN).then_some(Self { position, ..self })
    }

    fn with_quaternion(self, rotation: [f32; 4]) -> Option<Self> {
        let rotation = Quat::from_array(rotation);
        let is_unit = (rotation.length() - 1.0).abs() <= UNIT_ERROR_MAX;
        is_unit.then(|| self.with_rotation(PackedKind::Quaternion, rotation))
    }

    fn with_basis(self, kind: PackedKind, basis: [f32; 9]) -> Option<Self> {
        let ScaledRotation { rotation, scale } =
            ScaledRotation::of(&Mat3::from_cols_array(&basis))?;
        Some(Self {
            scale,
            ..self.with_rotation(kind, rotation)
        })
    }

    fn with_rotation(self, kind: PackedKind, rotation: Quat) -> Self {
        let rotation = rotation.as_dquat().to_array();
        Self {
            kind,
            rotation: self.precision.orientations().quantize(rotation),
            ..self
        }
    }
}

impl PackedKind {
    const fn has_position(self) -> bool {
        matches!(self, Self::Vector3 | Self::Transform3D)
    }

    const fn has_rotation(self) -> bool {
        !matches!(self, Self::Vector3)
    }

    const fn head_bits(self) -> u32 {
        PRECISION_BITS + if self.has_position() { WIDTH_BITS } else { 0 }
    }

    const fn bits(self, orientations: QuaternionGrid, width: u32) -> u32 {
        self.head_bits()
            + 3 * width
            + if self.has_rotation() {
                orientations.bits()
            } else {
                0
            }
    }

    /// Reads the header, which is within the first byte, without consuming it.
    fn peek(self, reader: &Reader<'_>) -> Result<(Precision, u32), DecodeError> {
        let mut head = BitReader::new(reader.rest());
        let precision = Precision::from_code(head.take(PRECISION_BITS)?)?;
        let width = if self.has_position() {
            head.take(WIDTH_BITS)?
        } else {
            0
        };
        Ok((precision, width))
    }
}
