//! Packed values stay within the error bounds of their precision.

use glam::{Mat3, Quat, Vec3};
use proptest::prelude::*;

use super::super::{numbers::Numbers, packed::Packed, rotation_scale::UNIT_ERROR_MAX};
use crate::{
    bits::{BitReader, BitWriter},
    input::Precision,
    value::{BodyState, Value},
};

const PRECISIONS: [Precision; 3] = [Precision::Exact, Precision::Fine, Precision::Coarse];

/// Returns the value as it arrives and its size in bytes, or `None` if it is not quantized.
fn again(value: &Value, precision: Precision) -> Option<(Value, usize)> {
    let packed = Packed::from(Numbers::quantize(value, Some(precision))?);
    let mut bytes = Vec::new();
    let mut bits = BitWriter::new(&mut bytes);
    packed.put(&mut bits);
    bits.finish();
    let mut bits = BitReader::new(&bytes);
    assert_eq!(
        Packed::take(&mut bits, &mut Vec::new()).as_ref(),
        Ok(&packed)
    );
    assert_eq!(bits.finish(), Ok(()));
    Some((packed.value().unwrap(), bytes.len()))
}

/// A power of two. With range bounds that are not exactly representable, proptest occasionally
/// fails an internal assertion.
const STEP: f32 = 1.0 / 1024.0;

fn any_rotation() -> impl Strategy<Value = Quat> {
    let component = prop_oneof![-1.0_f32..=1.0, 0.5 - STEP..0.5 + STEP, Just(0.0)];
    prop::array::uniform4(component)
        .prop_filter("not zero", |raw| raw.iter().any(|c| c.abs() > 1e-3))
        .prop_map(|raw| Quat::from_array(raw).normalize())
}

fn any_scale() -> impl Strategy<Value = Vec3> {
    prop_oneof![
        Just(Vec3::ONE),
        (STEP..1e3).prop_map(Vec3::splat),
        prop::array::uniform3(STEP..1e3).prop_map(Vec3::from_array),
        prop::array::uniform3(1.0 - STEP..1.0 + STEP).prop_map(Vec3::from_array),
    ]
}

fn any_position() -> impl Strategy<Value = [f32; 3]> {
    let metres = prop_oneof![-4.0_f32..4.0, -1e3_f32..1e3, -1e-3_f32..1e-3];
    prop::array::uniform3(metres)
}

fn transform(rotation: Quat, scale: Vec3, origin: [f32; 3]) -> [f32; 12] {
    let basis = Mat3::from_quat(rotation) * Mat3::from_diagonal(scale);
    let mut transform = [0.0; 12];
    transform[..9].copy_from_slice(&basis.to_cols_array());
    transform[9..].copy_from_slice(&origin);
    transform
}

/// The rounding error of 32-bit floats.
const ROUNDING_RAD: f32 = 1e-5;

fn assert_axes(got: &[f32], sent: &[f32], precision: Precision) {
    let bound = precision.orientation_error_rad_max() + 2.0 * UNIT_ERROR_MAX + ROUNDING_RAD;
    for (got, sent) in got.chunks(3).zip(sent.chunks(3)) {
        let [got, sent] = [got, sent].map(Vec3::from_slice);
        let off = got.distance(sent) / sent.length();
        assert!(off <= bound, "{got} for {sent}: {off}");
    }
}

fn assert_position(got: &[f32], sent: &[f32], precision: Precision) {
    for (got, sent) in got.iter().zip(sent) {
        let off = (got - sent).abs();
        assert!(off <= precision.position_error_m_max(), "{got} for {sent}");
    }
}

#[test]
fn a_basis_with_a_near_zero_axis_is_not_packed() {
    let basis = Value::Basis([1.0, 0.0, 0.0, 0.0, 0.0, 1.951_214e-22, 0.0, -1e10, 0.0]);
    assert_eq!(again(&basis, PRECISIONS[0]), None);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn a_transform_is_within_the_error_bounds(
        rotation in any_rotation(),
        scale in any_scale(),
        origin in any_position(),
        precision in prop::sample::select(&PRECISIONS[..]),
    ) {
        let sent = transform(rotation, scale, origin);
        let Some((Value::Transform3D(got), bytes)) = again(
            &Value::Transform3D(sent),
            precision,
        ) else {
            panic!("{sent:?} is not packed");
        };
        assert_axes(&got[..9], &sent[..9], precision);
        assert_position(&got[9..], &sent[9..], precision);
        prop_assert!(bytes <= 31, "{bytes}");
        let basis = Value::Basis(*sent.first_chunk().unwrap());
        let Some((Value::Basis(got), _)) = again(&basis, precision) else {
            panic!("{basis:?} is not packed");
        };
        assert_axes(&got, &sent[..9], precision);
    }

    #[test]
    fn a_quaternion_is_within_the_error_bounds(
        rotation in any_rotation(), precision in prop::sample::select(&PRECISIONS[..]),
    ) {
        let Some((Value::Quaternion(got), bytes)) = again(
            &Value::Quaternion(rotation.to_array()),
            precision,
        ) else {
            panic!("{rotation} is not packed");
        };
        let got = Quat::from_array(got);
        let off = 2.0 * (rotation.inverse() * got).xyz().length().asin();
        prop_assert!(off <= precision.orientation_error_rad_max() + ROUNDING_RAD, "{off}");
        prop_assert!(bytes <= 8, "{bytes}");
    }

    #[test]
    fn a_vector_is_within_the_absolute_and_relative_error_bounds(
        sent in any_position(), precision in prop::sample::select(&PRECISIONS[..]),
    ) {
        if let Some((Value::Vector3(got), bytes)) = again(&Value::Vector3(sent), precision) {
            assert_position(&got, &sent, precision);
            let [got, sent] = [got, sent].map(Vec3::from_array);
            prop_assert!((got - sent).abs().max_element() <= 1e-3 * sent.abs().max_element());
            prop_assert!(bytes <= 12, "{bytes}");
        } else {
            prop_assert!(Vec3::from_array(sent).abs().max_element() < 1.1);
        }
    }

    #[test]
    fn packing_a_packed_position_again_does_not_change_it(
        origin in any_position(), precision in prop::sample::select(&PRECISIONS[..]),
    ) {
        let once = again(
            &Value::Transform3D(transform(Quat::IDENTITY, Vec3::ONE, origin)),
            precision,
        ).unwrap().0;
        prop_assert_eq!(again(&once, precision).unwrap().0, once);
    }

    #[test]
    fn arbitrary_bits_decode_to_a_finite_value_or_an_error(
        kind in 0..5_u8,
        mut bytes in prop::collection::vec(any::<u8>(), 1..64),
    ) {
        bytes[0] = bytes[0] & 0xf0 | kind << 1 | 1;
        if let Ok(value) = Packed::take(
            &mut BitReader::new(&bytes),
            &mut Vec::new(),
        ).and_then(|packed| packed.value()) {
            let text = format!("{value:?}");
            prop_assert!(!text.contains("NaN") && !text.contains("inf"), "{text}");
        }
    }

    #[test]
    fn each_lod_errs_by_less_than_a_pixel_at_its_distance(
        rotation in any_rotation(),
        origin in any_position(),
    ) {
        let sent = transform(rotation, Vec3::ONE, origin);
        let packed =
            Packed::new(&Value::Transform3D(sent), Some(Precision::Fine), &mut Vec::new()).unwrap();
        for (lod, metres) in [(1, 4.0), (2, 8.0), (3, 32.0)] {
            let Ok(Value::Transform3D(got)) = packed.coarser(lod).unwrap().value() else {
                panic!("{packed:?}");
            };
            let point =
                |numbers: [f32; 12]| Vec3::from_slice(&numbers) + Vec3::from_slice(&numbers[9..]);
            prop_assert!(
                point(got).distance(point(sent)) <= 0.7e-3 * metres,
                "{got:?} for {sent:?}"
            );
        }
    }

    #[test]
    fn a_body_is_within_the_error_bounds_at_any_lod(
        rotation in any_rotation(),
        vectors in prop::array::uniform3(any_position()),
    ) {
        let [position, linear_velocity, angular_velocity] = vectors;
        let sent = Value::Body(
            BodyState { position, rotation: rotation.to_array(), linear_velocity, angular_velocity }
        );
        let Some((Value::Body(got), _)) = again(&sent, Precision::Exact) else {
            panic!("{sent:?} is not packed");
        };
        assert_position(&got.position, &position, Precision::Coarse);
        prop_assert!(Quat::from_array(got.rotation).dot(rotation).abs() > 0.999_99);
        for (got, sent) in [
            (got.linear_velocity, linear_velocity),
            (got.angular_velocity, angular_velocity),
        ] {
            prop_assert!(Vec3::from(got).abs_diff_eq(sent.into(), 1.0 / 128.0));
        }
        prop_assert_eq!(Packed::new(&sent, None, &mut Vec::new()).unwrap().coarser(3), None);
    }

    #[test]
    fn any_numbers_are_packed_within_the_error_bounds_or_not_at_all(
        numbers in prop::array::uniform12(
            prop_oneof![any::<f32>(), -2.0_f32..2.0, Just(0.0), Just(1.0), Just(f32::NAN)]
        ),
    ) {
        let precision = Precision::Fine;
        if let Some((Value::Transform3D(got), _)) = again(&Value::Transform3D(numbers), precision) {
            assert_axes(&got[..9], &numbers[..9], precision);
            assert_position(&got[9..], &numbers[9..], precision);
        }
        if let Some((Value::Vector3(got), _)) = again(
            &Value::Vector3([numbers[0], numbers[1], numbers[2]]),
            precision,
        ) {
            assert_position(&got, &numbers[..3], precision);
        }
    }
}

#[test]
fn unrepresentable_values_are_not_packed() {
    let (one, middle) = (Vec3::ONE, [0.0; 3]);
    let plain = |transform: [f32; 12]| again(&Value::Transform3D(transform), Precision::Fine);
    assert!(plain(transform(Quat::IDENTITY, one, [2047.9, 0.0, -2047.9])).is_some());
    assert_eq!(
        plain(transform(Quat::IDENTITY, one, [2048.1, 0.0, 0.0])),
        None
    );
    assert_eq!(
        plain(transform(Quat::IDENTITY, one, [0.0, f32::NAN, 0.0])),
        None
    );
    assert_eq!(plain(transform(Quat::IDENTITY, -one, middle)), None);
    assert_eq!(plain(transform(Quat::IDENTITY, Vec3::ZERO, middle)), None);
    let mut skewed = transform(Quat::IDENTITY, one, middle);
    skewed[1] = 0.001;
    assert_eq!(plain(skewed), None);
    for value in [
        Value::Quaternion([0.0, 0.0, 0.0, 1.01]),
        Value::Quaternion([f32::NAN; 4]),
        Value::Vector3([0.01, 0.02, 0.03]),
        Value::Vector3([f32::INFINITY, 0.0, 0.0]),
        Value::Float(0.5),
    ] {
        assert_eq!(again(&value, Precision::Fine), None, "{value:?}");
    }
    assert!(again(&Value::Vector3(middle), Precision::Fine).is_some());
}
