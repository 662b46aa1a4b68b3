//! Keyframes: samples that are coded without prediction.

use super::{motion::Motion, quaternion::QuantizedQuaternion, step_sizes::StepSizes};
use crate::{
    bits::{BitReader, BitWriter, signed_width},
    error::DecodeError,
};

/// A quantized sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Keyframe {
    position: [i32; 3],
    orientation: QuantizedQuaternion,
    linear: [i32; 3],
    angular: [i32; 3],
}

/// The bit widths shared by all keyframes of a batch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct KeyframeWidths {
    position: u32,
    linear: u32,
    angular: u32,
}

const WIDTH_BITS: u32 = 5;

impl Keyframe {
    pub(super) fn quantize(motion: &Motion, scale: &StepSizes) -> Self {
        let rounded = |vector: [f64; 3]| vector.map(|steps| steps.round() as i32);
        Self {
            position: rounded(motion.position),
            orientation: scale.orientations.quantize(motion.orientation),
            linear: rounded(motion.linear),
            angular: rounded(motion.angular),
        }
    }

    pub(super) fn motion(&self, scale: &StepSizes) -> Motion {
        Motion {
            position: self.position.map(f64::from),
            orientation: scale.orientations.dequantize(self.orientation),
            linear: self.linear.map(f64::from),
            angular: self.angular.map(f64::from),
        }
    }

    pub(super) fn put(
        &self,
        widths: KeyframeWidths,
        scale: &StepSizes,
        writer: &mut BitWriter<'_>,
    ) {
        put(self.position, widths.position, writer);
        scale.orientations.put(writer, self.orientation);
        put(self.linear, widths.linear, writer);
        put(self.angular, widths.angular, writer);
    }

    pub(super) fn take(
        widths: KeyframeWidths,
        scale: &StepSizes,
        reader: &mut BitReader<'_>,
    ) -> Result<Self, DecodeError> {
        Ok(Self {
            position: take(widths.position, reader)?,
            orientation: scale.orientations.take(reader)?,
            linear: take(widths.linear, reader)?,
            angular: take(widths.angular, reader)?,
        })
    }
}

impl KeyframeWidths {
    /// Increases the widths so that `keyframe` fits.
    pub(super) fn fit(&mut self, keyframe: &Keyframe) {
        let widen = |width: u32, vector: [i32; 3]| {
            let widths = vector.map(signed_width);
            widths.into_iter().fold(width, u32::max)
        };
        self.position = widen(self.position, keyframe.position);
        self.linear = widen(self.linear, keyframe.linear);
        self.angular = widen(self.angular, keyframe.angular);
    }

    pub(super) fn put_self(self, writer: &mut BitWriter<'_>) {
        for width in [self.position, self.linear, self.angular] {
            writer.put(width, WIDTH_BITS);
        }
    }

    pub(super) fn take_self(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            position: reader.take(WIDTH_BITS)?,
            linear: reader.take(WIDTH_BITS)?,
            angular: reader.take(WIDTH_BITS)?,
        })
    }
}

fn put(vector: [i32; 3], width: u32, writer: &mut BitWriter<'_>) {
    vector
        .iter()
        .for_each(|steps| writer.put(steps.cast_unsigned(), width));
}

fn take(width: u32, reader: &mut BitReader<'_>) -> Result<[i32; 3], DecodeError> {
    Ok([
        reader.take_signed(width)?,
        reader.take_signed(width)?,
        reader.take_signed(width)?,
    ])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::input::Precision;

    proptest! {
        #[test]
        fn a_keyframe_round_trips_with_fitted_widths(
            position in prop::array::uniform3(-1e9..1e9_f64),
            orientation in prop::array::uniform4(0.1..1.0_f64),
            linear in prop::array::uniform3(-300.0..300.0_f64),
            angular in prop::array::uniform3(-2.0..2.0_f64),
        ) {
            let scale = StepSizes::of(Precision::Fine);
            let motion = Motion { position, orientation, linear, angular };
            let keyframe = Keyframe::quantize(&motion, scale);
            let mut widths = KeyframeWidths::default();
            widths.fit(&keyframe);
            let mut bytes = Vec::new();
            let mut writer = BitWriter::new(&mut bytes);
            widths.put_self(&mut writer);
            keyframe.put(widths, scale, &mut writer);
            writer.finish();
            let mut reader = BitReader::new(&bytes);
            let read = KeyframeWidths::take_self(&mut reader).unwrap();
            prop_assert_eq!(read, widths);
            prop_assert_eq!(Keyframe::take(read, scale, &mut reader), Ok(keyframe));
        }
    }

    #[test]
    fn widths_only_grow() {
        let scale = StepSizes::of(Precision::Fine);
        let far = Motion {
            position: [1000.0, 0.0, 0.0],
            orientation: [0.0, 0.0, 0.0, 1.0],
            linear: [0.0; 3],
            angular: [-1.0, 0.0, 0.0],
        };
        let near = Motion {
            position: [1.0; 3],
            linear: [3.0; 3],
            angular: [0.0; 3],
            ..far
        };
        let mut widths = KeyframeWidths::default();
        for motion in [far, near] {
            widths.fit(&Keyframe::quantize(&motion, scale));
        }
        let fitting = KeyframeWidths {
            position: 11,
            linear: 3,
            angular: 1,
        };
        assert_eq!(widths, fitting);
    }
}
