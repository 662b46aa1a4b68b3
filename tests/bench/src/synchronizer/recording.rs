//! The frames that a client has shown, and the latencies, gaps and errors computed from them.

use glam::DVec2;
use synced_harness::{
    Failure, Outcome,
    accuracy::{Accuracy, Deviation},
    distribution::Distribution,
};

use crate::{moving_objects, report::samples::Sample};

/// The number of values in a row from `peers_recorder.gd` that precede the objects' values.
const NUMBERS_BEFORE: usize = 2;
const NUMBERS_PER_OBJECT: usize = 2;
/// The middle of the ages that occur on loopback.
const EXPECTED_AGE_MS: f64 = 80.0;

/// One client's frames, in order.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FrameRecording {
    /// The recorded objects.
    objects: Vec<u32>,
    frames: Vec<RecordedFrame>,
}

#[derive(Debug, Clone, PartialEq)]
struct RecordedFrame {
    /// When the frame was shown, as a Unix time in microseconds.
    at_usec: f64,
    /// When the host moved the timestamped object to the position shown, on the same clock.
    stamp_usec: f64,
    /// The shown position of each recorded object, in meters.
    positions: Vec<DVec2>,
}

impl FrameRecording {
    /// Parses the values that `peers_recorder.gd` has recorded for `objects`.
    ///
    /// # Errors
    /// Fails if the number of values is not a multiple of the row length.
    pub(crate) fn new(objects: &[u32], numbers: &[f64]) -> Outcome<Self> {
        let row = NUMBERS_BEFORE + objects.len() * NUMBERS_PER_OBJECT;
        if !numbers.len().is_multiple_of(row) {
            return Err(Failure::new(format!(
                "{} values do not divide into rows of {row}",
                numbers.len()
            )));
        }
        let frame = |row: &[f64]| RecordedFrame {
            at_usec: row[0],
            stamp_usec: row[1],
            positions: row[NUMBERS_BEFORE..]
                .chunks(NUMBERS_PER_OBJECT)
                .map(DVec2::from_slice)
                .collect(),
        };
        Ok(Self {
            objects: objects.to_vec(),
            frames: numbers.chunks(row).map(frame).collect(),
        })
    }

    /// The number of updates of the timestamped object that were shown per second.
    pub(crate) fn updates_hz(&self) -> f64 {
        let seconds = match &self.frames[..] {
            [first, .., last] => (last.at_usec - first.at_usec) / 1e6,
            _ => 0.0,
        };
        self.latencies_ms().count() as f64 / seconds
    }

    /// The latency, gap and error figures, labeled with `subject`.
    pub(crate) fn values(&self, subject: &str) -> Vec<Sample> {
        let latencies: Distribution = self.latencies_ms().collect();
        let figures = [
            ("latency p50", "ms", latencies.median()),
            ("latency p99", "ms", latencies.quantile(0.99)),
            ("gap p99", "ms", self.gaps_ms().quantile(0.99)),
        ];
        Sample::list(
            subject,
            &[&figures[..], &self.accuracy().figures()].concat(),
        )
    }

    /// The times from each move of the timestamped object to the end of the first frame that shows
    /// it.
    fn latencies_ms(&self) -> impl Iterator<Item = f64> {
        let pairs = self.frames.windows(2);
        let updates = pairs.filter(|pair| pair[0].stamp_usec != pair[1].stamp_usec);
        updates.map(|pair| (pair[1].at_usec - pair[1].stamp_usec) / 1e3)
    }

    /// Compares the shown positions with the true ones at the end of each frame.
    fn accuracy(&self) -> Accuracy {
        let deviations = self.frames.iter().flat_map(|frame| {
            let shown = self.objects.iter().zip(&frame.positions);
            shown.map(|(object, position)| {
                Deviation::of(position.extend(0.0), EXPECTED_AGE_MS, |age_ms| {
                    moving_objects::position(*object, frame.at_usec - age_ms * 1e3).extend(0.0)
                })
            })
        });
        deviations.collect()
    }

    /// The intervals between frames in which an object's position changed.
    fn gaps_ms(&self) -> Distribution {
        let gaps = (0..self.objects.len()).flat_map(|index| {
            let pairs = self.frames.windows(2);
            let moved = pairs.filter(|pair| pair[0].positions[index] != pair[1].positions[index]);
            let times: Vec<_> = moved.map(|pair| pair[1].at_usec / 1e3).collect();
            times
                .windows(2)
                .map(|pair| pair[1] - pair[0])
                .collect::<Vec<_>>()
        });
        gaps.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FRAME_USEC: f64 = 20_000.0;
    const LAG_USEC: f64 = 30_000.0;

    /// Objects 0 and 3 with a constant lag, updated in every frame except the `missing` ones.
    fn recording(missing: &[u32]) -> FrameRecording {
        let mut numbers = Vec::new();
        let mut newest = 1.7e15;
        for frame in 0..200 {
            let now = 1.7e15 + FRAME_USEC * f64::from(frame);
            if !missing.contains(&frame) {
                newest = now - LAG_USEC;
            }
            numbers.extend([now, newest]);
            for object in [0, 3] {
                numbers.extend(moving_objects::position(object, newest).to_array());
            }
        }
        FrameRecording::new(&[0, 3], &numbers).unwrap()
    }

    #[test]
    fn a_constant_lag_counts_as_latency_and_as_error() {
        let recording = recording(&[]);
        assert!(
            recording
                .latencies_ms()
                .all(|latency| (latency - 30.0).abs() < 0.01)
        );
        let accuracy = recording.accuracy();
        assert!((accuracy.age_ms - 30.0).abs() < 0.01 && accuracy.overshoot_mm < 0.1);
        assert!((accuracy.mean_mm - 47.1).abs() < 0.1, "30 ms at 1.57 m/s");
        assert!((recording.gaps_ms().quantile(1.0) - 20.0).abs() < 0.01);
    }

    #[test]
    fn missing_updates_count_as_gaps_and_as_error() {
        let recording = recording(&[50, 51, 120, 121, 122, 160, 161]);
        assert!((recording.gaps_ms().quantile(1.0) - 80.0).abs() < 0.01);
        assert!(recording.accuracy().p99_mm > 100.0);
        assert!((recording.updates_hz() - 192.0 / 3.98).abs() < 1e-6);
    }
}
