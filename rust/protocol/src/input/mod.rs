//! Controller samples, and the codec for the batches that carry them in datagrams.
//!
//! Each batch can be decoded independently. It begins with a keyframe, and each later sample is
//! stored as the residual of a prediction. The prediction uses either the samples' velocities or
//! extrapolation, whichever fits the batch better. Residuals are quantized and Rice coded.
//! [`wire`](crate::wire#input-batches) specifies the format.

mod age;
mod batch_codes;
mod controls;
mod decode;
mod detail;
mod encode;
mod flags;
mod frame;
mod interval;
mod keyframe;
mod lod;
mod model;
mod model_selection;
mod motion;
mod plan;
mod pose;
mod precision;
mod predictor;
pub(crate) mod quaternion;
mod reduced;
mod rotation;
mod scalar_code;
mod step_sizes;
mod vector_code;
mod vector_predictor;

use crate::{bits::BitWriter, error::DecodeError, time::Micros};

pub use detail::{Detail, DetailKind, MAX_DETAIL_BYTES, decode_detail, encode_detail};
pub use frame::{Controls, InputFrame, MAX_BATCH_FRAMES, MAX_FRAME_AGE};
pub use lod::{Lod, PIXEL_ERROR_PER_M};
pub use pose::Pose;
pub use precision::Precision;
pub use reduced::ReducedCodec;

/// Appends a batch with the last [`MAX_BATCH_FRAMES`] samples of `frames`, which are ordered oldest
/// first. Writes nothing if `frames` is empty.
///
/// Out-of-range numbers are clamped, NaN becomes zero, and an invalid orientation becomes the
/// identity. Timestamps are made monotonic and clamped to `sent_at`.
pub fn encode_batch(
    frames: &[InputFrame],
    precision: Precision,
    sent_at: Micros,
    out: &mut Vec<u8>,
) {
    let newest = &frames[frames.len().saturating_sub(MAX_BATCH_FRAMES)..];
    let mut writer = BitWriter::new(out);
    encode::encode(newest, precision, sent_at, &mut writer);
    writer.finish();
}

/// Decodes a batch and passes each sample to `each`, oldest first.
///
/// # Errors
/// Returns a [`DecodeError`] if the batch is malformed. Samples before the error have already been
/// passed to `each`.
pub fn decode_batch(
    bytes: &[u8],
    sent_at: Micros,
    each: impl FnMut(InputFrame),
) -> Result<(), DecodeError> {
    decode::decode(bytes, sent_at, each)
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec3};
    use proptest::prelude::*;

    use super::*;

    const SENT_AT: Micros = Micros::from_secs(1_000_000);

    fn any_frame() -> impl Strategy<Value = InputFrame> {
        let numbers = prop::array::uniform16(any::<f32>());
        (numbers, any::<u64>(), any::<bool>()).prop_map(|(n, sampled_at, is_jump)| InputFrame {
            sampled_at: Micros(sampled_at),
            position: Vec3::new(n[0], n[1], n[2]),
            orientation: Quat::from_xyzw(n[3], n[4], n[5], n[6]),
            linear_velocity: Vec3::new(n[7], n[8], n[9]),
            angular_velocity: Vec3::new(n[10], n[11], n[12]),
            controls: Controls {
                buttons: n[13].to_bits() as u16,
                trigger: n[13],
                grip: n[14],
                stick: [n[15], n[0]],
            },
            is_jump,
        })
    }

    fn assert_sound(frame: &InputFrame, sent_at: Micros) {
        assert!(frame.position.is_finite(), "{frame:?}");
        assert!(frame.orientation.is_normalized(), "{frame:?}");
        assert!(frame.linear_velocity.is_finite(), "{frame:?}");
        assert!(frame.angular_velocity.is_finite(), "{frame:?}");
        assert!(frame.sampled_at <= sent_at, "{frame:?}");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2_000))]

        #[test]
        fn arbitrary_bytes_decode_to_samples_or_an_error(
            head in any::<[u8; 2]>(),
            sent_at in prop_oneof![
                Just(SENT_AT),
                any::<u64>().prop_map(Micros),
                Just(Micros(u64::MAX))
            ],
            bytes in prop::collection::vec(any::<u8>(), 0..400),
        ) {
            let bytes = [&head, bytes.as_slice()].concat();
            let mut count = 0;
            let _ = decode_batch(&bytes, sent_at, |frame| {
                count += 1;
                assert_sound(&frame, sent_at);
            });
            prop_assert!(count <= MAX_BATCH_FRAMES);
        }

        #[test]
        fn any_floats_encode_to_a_valid_batch(
            frames in prop::collection::vec(any_frame(), 1..9),
            precision in prop::sample::select(
                &[Precision::Exact, Precision::Fine, Precision::Coarse][..]
            ),
        ) {
            let mut bytes = Vec::new();
            encode_batch(&frames, precision, SENT_AT, &mut bytes);
            let mut count = 0;
            decode_batch(&bytes, SENT_AT, |frame| {
                count += 1;
                assert_sound(&frame, SENT_AT);
            }).unwrap();
            prop_assert_eq!(count, frames.len());
        }
    }

    #[test]
    fn an_empty_batch_encodes_to_no_bytes() {
        let mut bytes = Vec::new();
        encode_batch(&[], Precision::Fine, SENT_AT, &mut bytes);
        assert!(bytes.is_empty());
    }
}
