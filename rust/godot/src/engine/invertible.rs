//! Keeps the transforms of synced nodes invertible.
//!
//! The engine prints an error whenever it inverts a singular transform, which can be in every
//! frame. Games hide nodes by a scale of zero, so such a transform is corrected instead of refused.

use glam::Vec3;
use godot::prelude::*;

use super::math;

/// The least length of an axis. `Node2D` puts the same number in place of a scale of zero.
const SCALE_MIN: f32 = 1e-5;
/// The greatest length of an axis, at which the square of the determinant is still finite.
const SCALE_MAX: f32 = 1e6;
/// The least volume between the normalized axes. Rounding could turn a smaller one into zero.
const VOLUME_MIN: f32 = 1e-3;

/// How a property can make the transform of its node singular.
#[derive(Debug)]
pub(super) enum Distortion {
    Scale(Gd<Node3D>),
    Basis(Gd<Node3D>),
    Planar(Gd<Node2D>),
}

impl Distortion {
    /// Returns `None` if the property, whose `name` has no subnames, cannot do that.
    pub(super) fn of(node: &Gd<Node>, name: &str) -> Option<Self> {
        let name = name.strip_prefix("global_").unwrap_or(name);
        if !["transform", "basis", "quaternion", "scale", "skew"].contains(&name) {
            return None;
        }
        match node.clone().try_cast::<Node3D>() {
            Ok(node) if name == "scale" => Some(Self::Scale(node)),
            Ok(node) => Some(Self::Basis(node)),
            Err(node) => node.try_cast().ok().map(Self::Planar),
        }
    }

    /// Corrects the node after a write. A single component does not tell whether that is needed.
    pub(super) fn correct(&self) {
        match self {
            // The node remembers its rotation at a scale of zero, but its basis does not.
            Self::Scale(node) if node.is_instance_valid() => {
                let scale = math::vec3(node.get_scale());
                let bounded = scale.map(|part| bounded(part.abs()).copysign(part));
                if bounded != scale {
                    node.clone().set_scale(math::vector3(bounded));
                }
            }
            Self::Basis(node) if node.is_instance_valid() => {
                if let Some(basis) = corrected(node.get_basis()) {
                    node.clone().set_basis(basis);
                }
            }
            Self::Planar(node) if node.is_instance_valid() => {
                let Transform2D { a, b, origin } = node.get_transform();
                let [a, b] = [a, b].map(|axis| Vector3::new(axis.x, axis.y, 0.0));
                if let Some(basis) = corrected(Basis::from_cols(a, b, Vector3::BACK)) {
                    let [a, b, _] = basis.to_cols().map(|axis| Vector2::new(axis.x, axis.y));
                    node.clone().set_transform(Transform2D { a, b, origin });
                }
            }
            _ => {}
        }
    }
}

/// Returns a similar basis that can be inverted, or `None` if `basis` is within the limits.
pub(super) fn corrected(basis: Basis) -> Option<Basis> {
    let axes = basis.to_cols().map(math::vec3);
    let volume = |[x, y, z]: [Vec3; 3]| x.cross(y).dot(z).abs();
    let lengths = axes.map(Vec3::length);
    if lengths == lengths.map(bounded)
        && volume(axes) >= VOLUME_MIN * lengths.iter().product::<f32>()
    {
        return None;
    }
    // A node that is flattened along one axis keeps the other two.
    let mut directions = [0, 1, 2].map(|index| {
        let normal = axes[(index + 1) % 3].cross(axes[(index + 2) % 3]);
        axes[index].normalize_or(normal.normalize_or_zero())
    });
    if volume(directions) < VOLUME_MIN {
        directions = Vec3::AXES;
    }
    let [x, y, z] =
        [0, 1, 2].map(|index| math::vector3(directions[index] * bounded(lengths[index])));
    Some(Basis::from_cols(x, y, z))
}

/// A quaternion of length zero yields axes that are not numbers.
fn bounded(length: f32) -> f32 {
    if length.is_nan() {
        1.0
    } else {
        length.clamp(SCALE_MIN, SCALE_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turned(x: f32, y: f32, z: f32) -> Basis {
        Basis::from_axis_angle(Vector3::UP, 1.0) * Basis::from_diagonal(x, y, z)
    }

    #[test]
    fn a_mirrored_small_or_large_basis_is_kept() {
        assert_eq!(
            corrected(turned(-1.0, 2.0 * SCALE_MIN, SCALE_MAX / 2.0)),
            None
        );
    }

    #[test]
    fn a_flattened_basis_keeps_its_rotation() {
        let found = corrected(turned(0.0, 2.0, 3.0)).unwrap().to_cols();
        for (found, wanted) in found.into_iter().zip(turned(SCALE_MIN, 2.0, 3.0).to_cols()) {
            assert!(found.distance_to(wanted) < 1e-4 * wanted.length());
        }
    }

    #[test]
    fn any_singular_or_extreme_basis_becomes_invertible() {
        for size in [0.0, 1e-30, SCALE_MIN / 2.0, 2.0 * SCALE_MAX, 1e30, f32::NAN] {
            let axis = Vector3::splat(size);
            let nearly_flat = Vector3::new(1.0, 1.0, VOLUME_MIN);
            for basis in [
                turned(size, size, size),
                turned(size, 1.0, size),
                Basis::from_cols(axis, axis, axis),
                Basis::from_cols(Vector3::RIGHT, Vector3::UP, nearly_flat),
            ] {
                assert!(
                    corrected(basis).unwrap().determinant().powi(2).is_normal(),
                    "{basis}"
                );
            }
        }
    }
}
