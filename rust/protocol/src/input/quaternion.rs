//! Quantized orientations: a variant of the "smallest three" encoding, which stores the ratios of
//! the other components to the largest one.
//!
//! This projects the sphere of unit quaternions onto the faces of a hypercube, with one face for
//! each component that may be the largest. Opposite quaternions represent the same orientation. The
//! angle between two orientations is at most twice the distance between their ratios, so a uniform
//! grid bounds the error everywhere.

use crate::{
    bits::{BitReader, BitWriter},
    error::DecodeError,
};

/// The quantization grid for ratios. With `steps` steps between 0 and 1, the orientation error
/// stays below sqrt(3) / `steps`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct QuaternionGrid {
    pub(crate) steps: i32,
}

/// The index of the largest component, and the other three divided by it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct QuantizedQuaternion {
    /// The index of the largest component: 0 for x, 1 for y, 2 for z, 3 for w.
    pub(crate) largest: u32,
    /// The three ratios, each from `-steps` to `steps`.
    pub(crate) ratios: [i32; 3],
}

const OTHERS: [[usize; 3]; 4] = [[1, 2, 3], [0, 2, 3], [0, 1, 3], [0, 1, 2]];
const LARGEST_BITS: u32 = 2;

impl QuaternionGrid {
    /// Quantizes a quaternion of any length, which must be finite and not zero.
    pub(crate) fn quantize(self, orientation: [f64; 4]) -> QuantizedQuaternion {
        let largest = index_of_largest(orientation);
        let divisor = orientation[largest];
        let steps = f64::from(self.steps);
        QuantizedQuaternion {
            largest: largest as u32,
            ratios: OTHERS[largest]
                .map(|index| (orientation[index] / divisor * steps).round() as i32),
        }
    }

    /// Converts a grid point to a unit quaternion.
    pub(crate) fn dequantize(self, point: QuantizedQuaternion) -> [f64; 4] {
        let largest = point.largest as usize & 3;
        let mut components = [1.0; 4];
        for (index, ratio) in OTHERS[largest].into_iter().zip(point.ratios) {
            components[index] = f64::from(ratio) / f64::from(self.steps);
        }
        let squares = components.map(|component| component * component);
        let length = (squares[0] + squares[1] + squares[2] + squares[3]).sqrt();
        components.map(|component| component / length)
    }

    /// Writes the index, then the three ratios as the digits of one number.
    pub(crate) fn put(self, writer: &mut BitWriter<'_>, point: QuantizedQuaternion) {
        let [x, y, z] = point.ratios.map(|ratio| (ratio + self.steps) as u64);
        let number = (z * self.values() + y) * self.values() + x;
        writer.put(point.largest, LARGEST_BITS);
        writer.put_wide(number, self.ratios_bits());
    }

    pub(crate) fn take(
        self,
        reader: &mut BitReader<'_>,
    ) -> Result<QuantizedQuaternion, DecodeError> {
        let largest = reader.take(LARGEST_BITS)?;
        let number = reader.take_wide(self.ratios_bits())?;
        let values = self.values();
        let (yz, x) = (number / values, number % values);
        Ok(QuantizedQuaternion {
            largest,
            ratios: [x, yz % values, yz / values].map(|digit| digit as i32 - self.steps),
        })
    }

    /// The number of values that a ratio can take.
    const fn values(self) -> u64 {
        2 * self.steps as u64 + 1
    }

    const fn ratios_bits(self) -> u32 {
        let values = self.values();
        (values * values * values).ilog2() + 1
    }
}

fn index_of_largest(components: [f64; 4]) -> usize {
    let mut largest = 3;
    for index in 0..3 {
        if components[index].abs() > components[largest].abs() {
            largest = index;
        }
    }
    largest
}

#[cfg(test)]
mod tests {
    use glam::{DQuat, Quat};
    use proptest::prelude::*;

    use super::*;

    fn radians_between(a: DQuat, b: DQuat) -> f64 {
        2.0 * (a.inverse() * b).xyz().length().asin()
    }

    /// A power of two. With range bounds that are not exactly representable, proptest occasionally
    /// fails an internal assertion.
    const STEP: f32 = 1.0 / 512.0;

    /// Generates orientations, including cases near the edges where a different component becomes
    /// the largest.
    fn any_orientation() -> impl Strategy<Value = Quat> {
        let component = prop_oneof![
            -1.0_f32..=1.0,
            0.5 - STEP..0.5 + STEP,
            -0.5 - STEP..-0.5 + STEP,
            -1e-3_f32..1e-3
        ];
        prop::array::uniform4(component)
            .prop_filter("not zero", |raw| raw.iter().any(|c| c.abs() > 1e-3))
            .prop_map(|raw| Quat::from_array(raw).normalize())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn the_quantization_error_is_bounded_by_the_grid_resolution(
            orientation in any_orientation(),
            steps in prop::sample::select(&[200, 500, 2_500, 10_000][..]),
        ) {
            let grid = QuaternionGrid { steps };
            let point = grid.quantize(orientation.as_dquat().to_array());
            prop_assert!(point.ratios.iter().all(|ratio| ratio.abs() <= steps));
            let decoded = DQuat::from_array(grid.dequantize(point));
            let off = radians_between(decoded, orientation.as_dquat().normalize());
            prop_assert!(off <= 3_f64.sqrt() / f64::from(steps), "{off}");
        }

        #[test]
        fn a_quantized_quaternion_round_trips(
            orientation in any_orientation(),
            steps in prop::sample::select(&[200, 500, 2_500, 10_000][..]),
        ) {
            let grid = QuaternionGrid { steps };
            let point = grid.quantize(orientation.as_dquat().to_array());
            let mut bytes = Vec::new();
            let mut writer = BitWriter::new(&mut bytes);
            grid.put(&mut writer, point);
            writer.finish();
            prop_assert_eq!(bytes.len(), (LARGEST_BITS + grid.ratios_bits()).div_ceil(8) as usize);
            prop_assert_eq!(grid.take(&mut BitReader::new(&bytes)), Ok(point));
        }

        #[test]
        fn arbitrary_bits_decode_to_a_unit_quaternion(
            bits in any::<[u8; 6]>(),
            steps in prop::sample::select(&[200, 500, 2_500, 10_000][..]),
        ) {
            let grid = QuaternionGrid { steps };
            let point = grid.take(&mut BitReader::new(&bytes_of(bits))).unwrap();
            prop_assert!(DQuat::from_array(grid.dequantize(point)).is_normalized());
        }
    }

    fn bytes_of(bits: [u8; 6]) -> Vec<u8> {
        [bits.as_slice(), &[0]].concat()
    }
}
