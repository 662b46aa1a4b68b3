//! Quantized positions and velocities.

use crate::{
    bits::{BitReader, BitWriter, signed_width},
    error::DecodeError,
    input::Precision,
};

/// The exclusive limit of a coordinate, in quantized units. The step size is a power of two, so
/// `f32` represents every smaller multiple exactly.
const STEPS_MAX: i32 = 1 << 24;
/// The bit width of a signed coordinate below [`STEPS_MAX`].
const WIDTH_MAX: u32 = 25;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct PackedPosition([i32; 3]);

/// Returns the number of quantization steps per meter. The error of a coordinate is at most half a
/// step.
pub(super) const fn steps_per_metre(precision: Precision) -> f32 {
    match precision {
        Precision::Exact => (1 << 14) as f32,
        Precision::Fine => (1 << 13) as f32,
        Precision::Coarse => (1 << 9) as f32,
    }
}

impl PackedPosition {
    /// Returns `None` if a coordinate is not finite or reaches [`STEPS_MAX`].
    pub(super) fn quantize(position: [f32; 3], precision: Precision) -> Option<Self> {
        Self::with_steps(position, steps_per_metre(precision))
    }

    /// Like [`quantize`](Self::quantize), with an explicit number of steps per unit.
    pub(super) fn with_steps(vector: [f32; 3], steps_per_unit: f32) -> Option<Self> {
        let steps = vector.map(|number| (number * steps_per_unit).round());
        // Comparisons with NaN are false.
        let fits = steps.iter().all(|steps| steps.abs() < STEPS_MAX as f32);
        fits.then(|| Self(steps.map(|steps| steps as i32)))
    }

    pub(super) fn to_metres(self, precision: Precision) -> [f32; 3] {
        self.to_units(steps_per_metre(precision))
    }

    pub(super) fn to_units(self, steps_per_unit: f32) -> [f32; 3] {
        self.0.map(|steps| steps as f32 / steps_per_unit)
    }

    /// The largest absolute coordinate, in quantized units.
    pub(super) fn longest(self) -> i32 {
        self.0.map(i32::abs).into_iter().fold(0, i32::max)
    }

    /// The bits per coordinate.
    pub(super) fn width(self) -> u32 {
        self.0.map(signed_width).into_iter().fold(0, u32::max)
    }

    pub(super) fn put(self, writer: &mut BitWriter<'_>) {
        let width = self.width();
        for steps in self.0 {
            writer.put(steps.cast_unsigned(), width);
        }
    }

    pub(super) fn take(width: u32, reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        if width > WIDTH_MAX {
            let what = "width of a position";
            return Err(DecodeError::OutOfRange { what });
        }
        let mut steps = [0; 3];
        for steps in &mut steps {
            *steps = reader.take_signed(width)?;
        }
        Ok(Self(steps))
    }
}
