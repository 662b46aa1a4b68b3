//! Encodes the few samples of a reduced [`Lod`]. They are too far apart for prediction to pay.

use glam::{DQuat, IVec3, Vec3};

use super::{
    InputFrame, Lod,
    controls::QuantizedControls,
    quaternion::{QuantizedQuaternion, QuaternionGrid},
    rotation::valid_or_identity,
};
use crate::{
    bits::{BitReader, BitWriter, signed_width},
    curve::PREDICTION_MAX,
    error::DecodeError,
    time::Micros,
};

/// The widths of the fields that give the number of bits of an age, a position and a velocity.
const AGE_WIDTH_BITS: u32 = 4;
const POSITION_WIDTH_BITS: u32 = 5;
const VELOCITY_WIDTH_BITS: u32 = 4;
/// The largest magnitudes that these widths allow. Two positions may differ by twice theirs.
const AGE_MS_MAX: u64 = (1 << 15) - 1;
const POSITION_MAX: f32 = (1 << 28) as f32;
const VELOCITY_MAX: f32 = ((1 << 14) - 1) as f32;

/// The quantization of a reduced LOD. It uses less than half of the LOD's error.
#[derive(Debug, Clone, Copy)]
pub struct ReducedCodec {
    position_m: f32,
    linear_m_s: f32,
    angular_rad_s: f32,
    orientations: QuaternionGrid,
}

/// A sample in quantized units.
#[derive(Debug, Clone, Copy)]
struct Quantized {
    position: IVec3,
    orientation: QuantizedQuaternion,
    linear: IVec3,
    angular: IVec3,
    controls: QuantizedControls,
}

impl ReducedCodec {
    /// Returns the codec of an LOD. The exact LOD has that of the finest reduced one.
    #[must_use]
    pub fn of(lod: Lod) -> Self {
        let lod = lod.max(Lod::FINEST_REDUCED);
        let (position, angle) = (lod.position_error_m(), lod.orientation_error_rad());
        let seconds = lod.interval().max(PREDICTION_MAX).as_secs_f64() as f32;
        Self {
            position_m: position / 2.0,
            linear_m_s: position / seconds,
            angular_rad_s: angle / seconds,
            orientations: QuaternionGrid {
                steps: (2048 >> (lod.doublings() - 1)) - 1,
            },
        }
    }

    /// Returns a sample as a receiver decodes it, if its time is a whole millisecond.
    #[must_use]
    pub fn round(&self, frame: &InputFrame) -> InputFrame {
        self.frame(&self.quantize(frame), frame.sampled_at, frame.is_jump)
    }

    /// Writes samples that are not newer than `time`.
    pub(crate) fn put<'a>(
        &self,
        frames: impl Iterator<Item = &'a InputFrame>,
        time: Micros,
        writer: &mut BitWriter<'_>,
    ) {
        let (mut position, mut controls) = (IVec3::ZERO, QuantizedControls::NONE);
        for frame in frames {
            let sample = self.quantize(frame);
            let age = (time.since(frame.sampled_at).0 / 1_000).min(AGE_MS_MAX) as u32;
            let width = u32::BITS - age.leading_zeros();
            writer.put(width, AGE_WIDTH_BITS);
            writer.put(age, width);
            put_vector(sample.position - position, POSITION_WIDTH_BITS, writer);
            self.orientations.put(writer, sample.orientation);
            put_vector(sample.linear, VELOCITY_WIDTH_BITS, writer);
            put_vector(sample.angular, VELOCITY_WIDTH_BITS, writer);
            let has_flags = frame.is_jump || sample.controls != controls;
            writer.put(has_flags.into(), 1);
            if has_flags {
                writer.put(frame.is_jump.into(), 1);
                sample.controls.put(controls, writer);
            }
            (position, controls) = (sample.position, sample.controls);
        }
    }

    /// Reads `count` samples.
    pub(crate) fn take(
        &self,
        count: usize,
        time: Micros,
        reader: &mut BitReader<'_>,
        mut each: impl FnMut(InputFrame),
    ) -> Result<(), DecodeError> {
        let (mut position, mut controls) = (IVec3::ZERO, QuantizedControls::NONE);
        for _ in 0..count {
            let width = reader.take(AGE_WIDTH_BITS)?;
            let age = Micros::from_millis(reader.take(width)?.into());
            position = position.wrapping_add(take_vector(POSITION_WIDTH_BITS, reader)?);
            let orientation = self.orientations.take(reader)?;
            let linear = take_vector(VELOCITY_WIDTH_BITS, reader)?;
            let angular = take_vector(VELOCITY_WIDTH_BITS, reader)?;
            let mut is_jump = false;
            if reader.take(1)? == 1 {
                is_jump = reader.take(1)? == 1;
                controls = QuantizedControls::take(controls, reader)?;
            }
            let sample = Quantized {
                position,
                orientation,
                linear,
                angular,
                controls,
            };
            each(self.frame(&sample, time - age, is_jump));
        }
        Ok(())
    }

    fn quantize(&self, frame: &InputFrame) -> Quantized {
        let steps = |vector: Vec3, step: f32, max: f32| {
            IVec3::from_array(
                (vector / step)
                    .to_array()
                    .map(|steps| (steps.clamp(-max, max) + 0.5_f32.copysign(steps)) as i32),
            )
        };
        Quantized {
            position: steps(frame.position, self.position_m, POSITION_MAX),
            orientation: self
                .orientations
                .quantize(valid_or_identity(frame.orientation)),
            linear: steps(frame.linear_velocity, self.linear_m_s, VELOCITY_MAX),
            angular: steps(frame.angular_velocity, self.angular_rad_s, VELOCITY_MAX),
            controls: QuantizedControls::new(&frame.controls),
        }
    }

    fn frame(&self, sample: &Quantized, sampled_at: Micros, is_jump: bool) -> InputFrame {
        let orientation = self.orientations.dequantize(sample.orientation);
        InputFrame {
            sampled_at,
            position: sample.position.as_vec3() * self.position_m,
            orientation: DQuat::from_array(orientation).as_quat(),
            linear_velocity: sample.linear.as_vec3() * self.linear_m_s,
            angular_velocity: sample.angular.as_vec3() * self.angular_rad_s,
            controls: sample.controls.controls(),
            is_jump,
        }
    }
}

fn put_vector(vector: IVec3, width_bits: u32, writer: &mut BitWriter<'_>) {
    let numbers = vector.to_array();
    let width = numbers.map(signed_width).into_iter().fold(0, u32::max);
    writer.put(width, width_bits);
    for number in numbers {
        writer.put(number.cast_unsigned(), width);
    }
}

fn take_vector(width_bits: u32, reader: &mut BitReader<'_>) -> Result<IVec3, DecodeError> {
    let width = reader.take(width_bits)?;
    Ok(IVec3::new(
        reader.take_signed(width)?,
        reader.take_signed(width)?,
        reader.take_signed(width)?,
    ))
}
