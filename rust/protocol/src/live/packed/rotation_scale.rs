//! Decomposes a basis into rotation and scale.

use glam::{Mat3, Quat, Vec3};

use crate::{bytes_io::Reader, error::DecodeError};

/// The tolerance for axis lengths (relative) and right angles (as a cosine). It allows for the
/// rounding errors of repeated rotations.
pub(super) const UNIT_ERROR_MAX: f32 = 1e-4;

/// A basis that applies a scale and then a rotation.
#[derive(Debug, Clone, Copy)]
pub(super) struct ScaledRotation {
    pub(super) rotation: Quat,
    pub(super) scale: AxisScale,
}

/// The lengths of the axes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum AxisScale {
    /// All axes have length 1.
    Identity,
    /// All axes have the same length.
    Uniform(f32),
    /// Each axis has its own length.
    PerAxis([f32; 3]),
}

impl ScaledRotation {
    /// Returns `None` if the basis is skewed or mirrored.
    pub(super) fn of(basis: &Mat3) -> Option<Self> {
        let columns = [basis.x_axis, basis.y_axis, basis.z_axis];
        let lengths = columns.map(Vec3::length);
        let [x, y, z] = [0, 1, 2].map(|axis| columns[axis] / lengths[axis]);
        let cosines = Vec3::new(x.dot(y), y.dot(z), z.dot(x));
        let unit = Mat3::from_cols(x, y, z);
        // A very short axis may not normalize exactly, because its length is rounded.
        let is_unit = |axis: Vec3| (axis.length_squared() - 1.0).abs() <= UNIT_ERROR_MAX;
        let is_rotation = [x, y, z].into_iter().all(is_unit)
            && cosines.abs().max_element() <= UNIT_ERROR_MAX
            && unit.determinant() > 0.0;
        is_rotation.then(|| Self {
            rotation: Quat::from_mat3(&unit).normalize(),
            scale: AxisScale::of(lengths),
        })
    }
}

impl AxisScale {
    fn of(lengths: [f32; 3]) -> Self {
        let are_all = |length: f32| {
            let near = |other: &f32| (other - length).abs() <= UNIT_ERROR_MAX * length;
            lengths.iter().all(near)
        };
        let [x, ..] = lengths;
        if are_all(1.0) {
            Self::Identity
        } else if are_all(x) {
            Self::Uniform(x)
        } else {
            Self::PerAxis(lengths)
        }
    }

    /// Returns the format code, from 0 to 2.
    pub(super) const fn code(self) -> u8 {
        match self {
            Self::Identity => 0,
            Self::Uniform(_) => 1,
            Self::PerAxis(_) => 2,
        }
    }

    pub(super) fn put(self, out: &mut Vec<u8>) {
        let mut put = |length: f32| out.extend_from_slice(&length.to_le_bytes());
        match self {
            Self::Identity => {}
            Self::Uniform(length) => put(length),
            Self::PerAxis(lengths) => lengths.into_iter().for_each(put),
        }
    }

    pub(super) fn take(code: u8, reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let scale = match code {
            0 => Self::Identity,
            1 => Self::Uniform(reader.f32()?),
            _ => Self::PerAxis([reader.f32()?, reader.f32()?, reader.f32()?]),
        };
        if scale.lengths().is_finite() {
            Ok(scale)
        } else {
            Err(DecodeError::OutOfRange { what: "scale" })
        }
    }

    pub(super) fn scaled(self, rotation: Mat3) -> Mat3 {
        let lengths = self.lengths();
        Mat3::from_cols(
            rotation.x_axis * lengths.x,
            rotation.y_axis * lengths.y,
            rotation.z_axis * lengths.z,
        )
    }

    const fn lengths(self) -> Vec3 {
        match self {
            Self::Identity => Vec3::ONE,
            Self::Uniform(length) => Vec3::splat(length),
            Self::PerAxis(lengths) => Vec3::from_array(lengths),
        }
    }
}
