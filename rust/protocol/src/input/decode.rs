//! Decodes a batch.

use super::{
    age::take_age,
    batch_codes::BatchCodes,
    flags::SampleFlags,
    frame::InputFrame,
    keyframe::{Keyframe, KeyframeWidths},
    motion::{max_age_ticks, tick_before},
    precision::Precision,
    predictor::{MotionVector, Predictor, ResidualSource},
    step_sizes::StepSizes,
};
use crate::{bits::BitReader, error::DecodeError, time::Micros};

/// Passes each sample to `each`, oldest first.
pub(super) fn decode(
    bytes: &[u8],
    sent_at: Micros,
    mut each: impl FnMut(InputFrame),
) -> Result<(), DecodeError> {
    let reader = &mut BitReader::new(bytes);
    let rest = reader.take(6)?;
    let scale = StepSizes::of(Precision::from_code(reader.take(2)?)?);
    let codes = match rest {
        0 => BatchCodes::NONE,
        _ => BatchCodes::take(reader)?,
    };
    let widths = KeyframeWidths::take_self(reader)?;
    let newest = tick_before(sent_at, scale);
    let age = u64::from(take_age(reader)?);
    if age > max_age_ticks(scale) {
        return Err(OUT_OF_TIME);
    }
    let mut tick = newest - age.min(newest);
    let time = |tick: u64| Micros(tick * scale.tick_us);
    let mut flags = SampleFlags::take(SampleFlags::FIRST, reader)?;
    let first = Keyframe::take(widths, scale, reader)?.motion(scale);
    each(first.frame(time(tick), flags.controls, flags.is_jump, scale));

    let mut predictor = Predictor::new(scale, codes.model, &first);
    for _ in 0..rest {
        let ticks = codes.interval.take(reader)?.ticks(scale)?;
        if u64::from(ticks) > newest - tick {
            return Err(OUT_OF_TIME);
        }
        tick += u64::from(ticks);
        flags = SampleFlags::take(flags.expected_next(), reader)?;
        let motion = if flags.is_keyframe {
            let motion = Keyframe::take(widths, scale, reader)?.motion(scale);
            predictor.reset_to(&motion);
            motion
        } else {
            let mut residuals = ResidualReader {
                codes: &codes,
                reader,
            };
            predictor.advance(ticks, &mut residuals)?
        };
        each(motion.frame(time(tick), flags.controls, flags.is_jump, scale));
    }
    reader.finish()
}

const OUT_OF_TIME: DecodeError = DecodeError::OutOfRange {
    what: "sample time",
};

/// Reads the residuals from the batch.
struct ResidualReader<'a, 'b> {
    codes: &'a BatchCodes,
    reader: &'a mut BitReader<'b>,
}

impl ResidualSource for ResidualReader<'_, '_> {
    type Error = DecodeError;

    #[inline]
    fn vector(&mut self, vector: MotionVector, _: [f64; 3]) -> Result<[i32; 3], DecodeError> {
        let code = match vector {
            MotionVector::Linear => self.codes.linear,
            MotionVector::Angular => self.codes.angular,
            MotionVector::Position => self.codes.position,
        };
        code.take(self.reader)
    }

    #[inline]
    fn orientation(&mut self, _: [f64; 4]) -> Result<[i32; 3], DecodeError> {
        self.codes.orientation.take(self.reader)
    }
}
