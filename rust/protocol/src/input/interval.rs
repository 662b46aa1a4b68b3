//! The interval between two samples: a multiple of the nominal interval, plus jitter.

use super::{scalar_code::ScalarCode, step_sizes::StepSizes};
use crate::{
    bits::{BitReader, BitWriter, unzigzag, zigzag},
    error::DecodeError,
};

/// An interval of `skipped` + 1 nominal intervals plus `jitter` ticks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Interval {
    skipped: u32,
    jitter: i32,
}

impl Interval {
    pub(super) fn new(ticks: u32, scale: &StepSizes) -> Self {
        let nominal = scale.nominal_interval();
        let skipped = ((ticks + nominal / 2) / nominal).saturating_sub(1);
        Self {
            skipped,
            jitter: ticks.cast_signed() - ((skipped + 1) * nominal).cast_signed(),
        }
    }

    /// # Errors
    /// Returns the interval in ticks, or an error if it is negative or too long.
    pub(super) fn ticks(self, scale: &StepSizes) -> Result<u32, DecodeError> {
        let nominal = i64::from(scale.nominal_interval());
        let ticks = (i64::from(self.skipped) + 1) * nominal + i64::from(self.jitter);
        u32::try_from(ticks).map_err(|_| DecodeError::OutOfRange {
            what: "interval between samples",
        })
    }
}

/// The entropy codes of a batch's intervals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct IntervalCode {
    skipped: ScalarCode,
    jitter: ScalarCode,
}

impl IntervalCode {
    pub(super) const NONE: Self = Self {
        skipped: ScalarCode::ZERO,
        jitter: ScalarCode::ZERO,
    };

    pub(super) fn fitting(intervals: impl Iterator<Item = Interval> + Clone) -> Self {
        Self {
            skipped: ScalarCode::fitting(intervals.clone().map(|interval| interval.skipped)),
            jitter: ScalarCode::fitting(intervals.map(|interval| zigzag(interval.jitter))),
        }
    }

    pub(super) fn put(self, interval: Interval, writer: &mut BitWriter<'_>) {
        self.skipped.put(interval.skipped, writer);
        self.jitter.put(zigzag(interval.jitter), writer);
    }

    pub(super) fn take(self, reader: &mut BitReader<'_>) -> Result<Interval, DecodeError> {
        Ok(Interval {
            skipped: self.skipped.take(reader)?,
            jitter: unzigzag(self.jitter.take(reader)?),
        })
    }

    pub(super) fn put_self(self, writer: &mut BitWriter<'_>) {
        self.skipped.put_self(writer);
        self.jitter.put_self(writer);
    }

    pub(super) fn take_self(reader: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            skipped: ScalarCode::take_self(reader)?,
            jitter: ScalarCode::take_self(reader)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::input::Precision;

    fn scale() -> impl Strategy<Value = &'static StepSizes> {
        let precisions = [Precision::Exact, Precision::Fine, Precision::Coarse];
        prop::sample::select(precisions.map(StepSizes::of).to_vec())
    }

    fn round_trip(intervals: &[Interval]) -> (Vec<Interval>, usize) {
        let code = IntervalCode::fitting(intervals.iter().copied());
        let mut bytes = Vec::new();
        let mut writer = BitWriter::new(&mut bytes);
        intervals
            .iter()
            .for_each(|interval| code.put(*interval, &mut writer));
        writer.finish();
        let mut reader = BitReader::new(&bytes);
        let read = intervals.iter().map(|_| code.take(&mut reader).unwrap());
        (read.collect(), bytes.len())
    }

    proptest! {
        #[test]
        fn every_interval_that_fits_a_batch_round_trips(
            ticks in prop::collection::vec(0..16_000_000_u32, 1..20),
            scale in scale(),
        ) {
            let intervals: Vec<_> =
                ticks.iter().map(|ticks| Interval::new(*ticks, scale)).collect();
            let (read, _) = round_trip(&intervals);
            let again: Result<Vec<_>, _> =
                read.iter().map(|interval| interval.ticks(scale)).collect();
            prop_assert_eq!(again, Ok(ticks));
        }

        #[test]
        fn negative_intervals_are_refused(
            skipped in any::<u32>(),
            jitter in any::<i32>(),
            scale in scale(),
        ) {
            let ticks =
                i64::from(scale.nominal_interval()) * (i64::from(skipped) + 1) + i64::from(jitter);
            let read = Interval { skipped, jitter }.ticks(scale);
            prop_assert_eq!(read.ok(), u32::try_from(ticks).ok());
        }
    }

    #[test]
    fn nominal_intervals_take_no_bits_and_multiples_take_few() {
        let scale = StepSizes::of(Precision::Fine);
        let nominal = [Interval::new(100, scale); 40];
        assert_eq!(round_trip(&nominal).1, 0);
        let thinned: Vec<_> = (0..40)
            .map(|index| Interval::new(100 * (1 + index % 8), scale))
            .collect();
        assert!(round_trip(&thinned).1 * 8 <= 40 * 4);
    }
}
