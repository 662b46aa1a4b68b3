//! Validates property values that set the pose or velocity of a physics body.

use std::mem::discriminant;

use crate::value::{BodyState, Value};

/// Pixels per meter in two dimensions.
const PIXELS_PER_METER: f32 = 100.0;
/// The maximum magnitude of an element of a body's basis.
const SCALE_MAX: f32 = 1e4;
/// The minimum determinant of a body's basis. Physics engines invert the basis.
pub const DETERMINANT_MIN: f32 = 1e-12;
/// The largest difference between the squared length of a rotation and 1.
const ROTATION_ERROR_MAX: f32 = 0.01;

impl Value {
    /// Whether the value can be the position, rotation, velocity or transform of a physics body:
    /// coordinates are within [`BodyState::POSITION_MAX`], a basis can be inverted, and a
    /// quaternion has unit length.
    #[must_use]
    pub fn is_valid_for_body(&self) -> bool {
        const METERS: f32 = BodyState::POSITION_MAX;
        const PIXELS: f32 = METERS * PIXELS_PER_METER;
        match self {
            Self::Float(angle) => angle.abs() <= f64::from(METERS),
            Self::Vector2(parts) => are_within(parts, PIXELS),
            Self::Vector3(parts) => are_within(parts, METERS),
            Self::Quaternion(parts) => {
                let squared: f32 = parts.iter().map(|part| part * part).sum();
                (squared - 1.0).abs() <= ROTATION_ERROR_MAX
            }
            Self::Basis(basis) => is_invertible(basis),
            Self::Transform2D([a, b, c, d, origin @ ..]) => {
                is_invertible(&[*a, *b, 0.0, *c, *d, 0.0, 0.0, 0.0, 1.0])
                    && are_within(origin, PIXELS)
            }
            Self::Transform3D([basis @ .., x, y, z]) => {
                is_invertible(basis) && are_within(&[*x, *y, *z], METERS)
            }
            Self::Body(body) => body.is_plausible(),
            _ => false,
        }
    }

    /// Whether the value is the state of a body in motion, in the world's frame or its anchor's.
    #[must_use]
    pub fn is_body_state(&self) -> bool {
        matches!(self, Self::Body(_)) || BodyState::from_anchored_value(self).is_some()
    }

    /// Whether both values convert to the same Variant type.
    #[must_use]
    pub fn has_type_of(&self, other: &Self) -> bool {
        let is_transform = |value: &Self| matches!(value, Self::Transform3D(_) | Self::Body(_));
        discriminant(self) == discriminant(other) || (is_transform(self) && is_transform(other))
    }
}

impl BodyState {
    /// Packs a state that is relative to what the body is jointed to. The type tells the frame, so
    /// nothing takes it for a place in the world.
    #[must_use]
    pub fn to_anchored_value(&self) -> Value {
        let (linear, angular) = (&self.linear_velocity, &self.angular_velocity);
        Value::PackedFloat32Array([&self.position[..], &self.rotation, linear, angular].concat())
    }

    /// Returns `None` unless the value is a plausible result of [`Self::to_anchored_value`].
    #[must_use]
    pub fn from_anchored_value(value: &Value) -> Option<Self> {
        let Value::PackedFloat32Array(numbers) = value else {
            return None;
        };
        let (position, rest) = numbers.split_first_chunk()?;
        let (rotation, rest) = rest.split_first_chunk()?;
        let (linear_velocity, rest) = rest.split_first_chunk()?;
        let state = Self {
            position: *position,
            rotation: *rotation,
            linear_velocity: *linear_velocity,
            angular_velocity: rest.try_into().ok()?,
        };
        state.is_plausible().then_some(state)
    }
}

fn are_within(numbers: &[f32], limit: f32) -> bool {
    numbers.iter().all(|number| number.abs() <= limit)
}

fn is_invertible(basis: &[f32; 9]) -> bool {
    let [a, b, c, d, e, f, g, h, i] = *basis;
    let determinant = a * (e * i - f * h) - b * (d * i - f * g) + c * (d * h - e * g);
    are_within(basis, SCALE_MAX) && determinant.abs() >= DETERMINANT_MIN
}
