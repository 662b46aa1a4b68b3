//! The quantized state of a physics body.

use glam::Quat;

use super::{position::PackedPosition, rotation_scale::UNIT_ERROR_MAX};
use crate::{
    bits::{BitReader, BitWriter},
    bytes_io::Reader,
    error::DecodeError,
    input::quaternion::{QuantizedQuaternion, QuaternionGrid},
    value::BodyState,
};

/// A precision of 1 mm and 0.2 degrees, the same as
/// [`Precision::Coarse`](crate::input::Precision::Coarse).
const POSITION_STEPS: f32 = 512.0;
const ROTATIONS: QuaternionGrid = QuaternionGrid { steps: 500 };
/// A resolution of 1.6 cm/s and 0.9 degrees per second.
const VELOCITY_STEPS: f32 = 64.0;

/// The size of each vector's width field. The width fields come first in the encoding.
const WIDTH_BITS: u32 = 5;
/// The widths of three vectors, and one bit of padding.
const HEAD_BYTES: usize = 2;

/// The state of a physics body, quantized.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(in crate::live) struct PackedBody {
    /// Position, linear and angular velocity.
    vectors: [PackedPosition; 3],
    rotation: QuantizedQuaternion,
}

impl PackedBody {
    /// The format code in the tag. It follows the codes of [`PackedValue`](super::PackedValue).
    pub(in crate::live) const CODE: u8 = 9;

    /// Returns `None` if the state is not finite or too large, or if the rotation is not a unit
    /// quaternion.
    pub(in crate::live) fn of(body: &BodyState) -> Option<Self> {
        let rotation = Quat::from_array(body.rotation);
        let is_unit = (rotation.length() - 1.0).abs() <= UNIT_ERROR_MAX;
        is_unit.then_some(())?;
        Some(Self {
            vectors: [
                PackedPosition::with_steps(body.position, POSITION_STEPS)?,
                PackedPosition::with_steps(body.linear_velocity, VELOCITY_STEPS)?,
                PackedPosition::with_steps(body.angular_velocity, VELOCITY_STEPS)?,
            ],
            rotation: ROTATIONS.quantize(rotation.as_dquat().to_array()),
        })
    }

    pub(in crate::live) fn put(&self, out: &mut Vec<u8>) {
        let mut writer = BitWriter::new(out);
        for vector in self.vectors {
            writer.put(vector.width(), WIDTH_BITS);
        }
        writer.put(0, 1);
        for vector in self.vectors {
            vector.put(&mut writer);
        }
        ROTATIONS.put(&mut writer, self.rotation);
        writer.finish();
    }

    pub(in crate::live) fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut head = BitReader::new(reader.take(HEAD_BYTES)?);
        let mut widths = [0; 3];
        for width in &mut widths {
            *width = head.take(WIDTH_BITS)?;
        }
        head.take(1)?;
        let bits = 3 * widths.iter().sum::<u32>() + ROTATIONS.bits();
        let mut bits = BitReader::new(reader.take(bits.div_ceil(8) as usize)?);
        let mut vectors = [PackedPosition::default(); 3];
        for (vector, width) in vectors.iter_mut().zip(widths) {
            *vector = PackedPosition::take(width, &mut bits)?;
        }
        let rotation = ROTATIONS.take(&mut bits)?;
        bits.finish()?;
        Ok(Self { vectors, rotation })
    }

    pub(in crate::live) fn state(&self) -> BodyState {
        let [position, linear, angular] = self.vectors;
        BodyState {
            position: position.to_units(POSITION_STEPS),
            rotation: ROTATIONS.dequantize(self.rotation).map(|part| part as f32),
            linear_velocity: linear.to_units(VELOCITY_STEPS),
            angular_velocity: angular.to_units(VELOCITY_STEPS),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn vector(longest: f32) -> impl Strategy<Value = [f32; 3]> {
        prop::array::uniform3(-longest..longest)
    }

    proptest! {
        #[test]
        fn a_packed_body_is_accurate_to_one_quantization_step(
            position in vector(1e3), linear_velocity in vector(50.0), angular_velocity in vector(50.0), axis in vector(3.0),
        ) {
            let rotation = Quat::from_scaled_axis(axis.into());
            let sent = BodyState { position, rotation: rotation.to_array(), linear_velocity, angular_velocity };
            let mut bytes = Vec::new();
            PackedBody::of(&sent).unwrap().put(&mut bytes);
            let mut reader = Reader::new(&bytes);
            let got = PackedBody::take(&mut reader).unwrap().state();
            prop_assert_eq!(reader.finish(), Ok(()));
            prop_assert!(bytes.len() <= 27);
            prop_assert!(rotation.angle_between(Quat::from_array(got.rotation)) < 0.005);
            for (got, sent, steps) in [
                (got.position, position, POSITION_STEPS),
                (got.linear_velocity, linear_velocity, VELOCITY_STEPS),
                (got.angular_velocity, angular_velocity, VELOCITY_STEPS),
            ] {
                prop_assert!(got.iter().zip(sent).all(|(got, sent)| (got - sent).abs() <= 0.51 / steps));
            }
        }
    }

    #[test]
    fn a_crate_that_falls_in_a_room_takes_18_bytes() {
        let falling = BodyState {
            position: [3.0, 1.5, -6.0],
            rotation: [0.0, 0.0, 0.0, 1.0],
            linear_velocity: [0.4, -3.0, 0.1],
            angular_velocity: [0.5, 1.0, 0.0],
        };
        let mut bytes = Vec::new();
        PackedBody::of(&falling).unwrap().put(&mut bytes);
        assert_eq!(bytes.len(), 18);
    }

    #[test]
    fn non_finite_bodies_are_not_packed() {
        let body = BodyState {
            linear_velocity: [f32::NAN, 0.0, 0.0],
            rotation: [0.0, 0.0, 0.0, 1.0],
            ..BodyState::default()
        };
        assert_eq!(PackedBody::of(&body), None);
        assert_eq!(
            PackedBody::of(&BodyState::default()),
            None,
            "a zero quaternion is not a valid rotation"
        );
    }
}
