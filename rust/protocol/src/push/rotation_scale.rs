//! Decomposes a basis into rotation and scale.

use glam::{Mat3, Quat, Vec3};

/// The tolerance for axis lengths (relative) and right angles (as a cosine). It allows for the
/// rounding errors of repeated rotations.
pub(super) const UNIT_ERROR_MAX: f32 = 1e-4;

/// A basis that applies a scale and then a rotation.
#[derive(Debug, Clone, Copy)]
pub(super) struct ScaledRotation {
    pub(super) rotation: Quat,
    /// The lengths of the axes.
    pub(super) scale: [f32; 3],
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
            scale: even_scale(lengths),
        })
    }

    pub(super) fn basis(self) -> [f32; 9] {
        let (axes, [x, y, z]) = (Mat3::from_quat(self.rotation), self.scale);
        Mat3::from_cols(axes.x_axis * x, axes.y_axis * y, axes.z_axis * z).to_cols_array()
    }
}

/// Removes the rounding errors of axis lengths that are all 1, or all equal.
fn even_scale(lengths: [f32; 3]) -> [f32; 3] {
    let are_all = |length: &f32| {
        let near = |other: &f32| (other - length).abs() <= UNIT_ERROR_MAX * length;
        lengths.iter().all(near)
    };
    [1.0, lengths[0]]
        .into_iter()
        .find(are_all)
        .map_or(lengths, |length| [length; 3])
}
