//! Selects the frames that applied a load and summarizes their durations.

use crate::{Failure, Outcome};

/// The length of a row from `gauge.gd`: the event count and the duration in microseconds.
const NUMBERS_PER_ROW: usize = 2;
/// The number of unrelated events, such as clock updates and statistics, allowed in a frame.
const STRAY_UPDATES_MAX: u64 = 8;
/// The smallest percentage of a load that counts as roughly one load.
const ABOUT_MIN: u64 = 90;
/// The largest percentage of a load that counts as roughly one load.
const ABOUT_MAX: u64 = 110;

/// The recorded frames, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GaugeFrames {
    frames: Vec<GaugeFrame>,
    events_per_load: u64,
    counted: CountedFrames,
}

/// Selects frames by how much of a load they applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CountedFrames {
    /// Exactly one whole load.
    All,
    /// About one load: newer live values replace older ones, and datagrams are not aligned with
    /// frames.
    About,
    /// Any part of a load: loads are spread over frames.
    Some,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct GaugeFrame {
    updates: u64,
    spent_us: u64,
}

/// The main-thread time that the addon takes per frame, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct FrameTimes {
    /// The number of frames measured.
    pub frames: usize,
    /// The mean.
    pub mean_ms: f64,
    /// The median.
    pub p50_ms: f64,
    /// The 99th percentile.
    pub p99_ms: f64,
    /// The maximum.
    pub max_ms: f64,
}

impl FrameTimes {
    /// Summarizes durations given in microseconds. Returns `None` if there are none.
    #[must_use]
    pub fn of(mut spent_us: Vec<u64>) -> Option<Self> {
        spent_us.sort_unstable();
        let longest = *spent_us.last()?;
        let frames = spent_us.len();
        let ms = |us: u64| us as f64 / 1e3;
        let quantile = |counted: usize| ms(spent_us[(frames * counted).div_ceil(100).max(1) - 1]);
        Some(Self {
            frames,
            mean_ms: ms(spent_us.iter().sum()) / frames as f64,
            p50_ms: quantile(50),
            p99_ms: quantile(99),
            max_ms: ms(longest),
        })
    }
}

impl GaugeFrames {
    /// Parses the frames that `gauge.gd` recorded. `counted` selects the frames to summarize,
    /// relative to the number of events per load.
    ///
    /// # Errors
    /// Fails if the last row is incomplete.
    pub fn new(numbers: &[f64], events_per_load: u64, counted: CountedFrames) -> Outcome<Self> {
        let (rows, rest) = numbers.as_chunks::<NUMBERS_PER_ROW>();
        if !rest.is_empty() {
            return Err(Failure::new("the last frame is incomplete"));
        }
        let frame = |[updates, spent_us]: &[f64; NUMBERS_PER_ROW]| GaugeFrame {
            updates: *updates as u64,
            spent_us: spent_us.round() as u64,
        };
        Ok(Self {
            frames: rows.iter().map(frame).collect(),
            events_per_load,
            counted,
        })
    }

    /// Summarizes the durations of the selected frames.
    ///
    /// # Errors
    /// Fails if no frame was selected.
    pub fn times(&self) -> Outcome<FrameTimes> {
        let counting = self.frames.iter().filter(|frame| self.counts(frame));
        let spent_us = counting.map(|frame| frame.spent_us).collect();
        FrameTimes::of(spent_us).ok_or_else(|| {
            let most = self.frames.iter().map(|frame| frame.updates).max();
            Failure::new(format!(
                "none of {} frames applied a load of {} updates; the maximum in one frame is {}",
                self.frames.len(),
                self.events_per_load,
                most.unwrap_or_default()
            ))
        })
    }

    /// Returns the mean and maximum number of consecutive frames needed to apply a load. Loads must
    /// be separated by idle frames.
    #[must_use]
    pub fn frames_per_load(&self) -> (f64, usize) {
        let loads = self.frames.split(|frame| !is_busy(frame));
        let lengths: Vec<_> = loads
            .map(<[GaugeFrame]>::len)
            .filter(|frames| *frames > 0)
            .collect();
        let longest = lengths.iter().copied().max().unwrap_or_default();
        let mean = lengths.iter().sum::<usize>() as f64 / lengths.len().max(1) as f64;
        (mean, longest)
    }

    fn counts(&self, frame: &GaugeFrame) -> bool {
        let events_per_load = self.events_per_load;
        match self.counted {
            CountedFrames::All => {
                (events_per_load..=events_per_load + STRAY_UPDATES_MAX).contains(&frame.updates)
            }
            CountedFrames::About => (events_per_load * ABOUT_MIN / 100
                ..=events_per_load * ABOUT_MAX / 100)
                .contains(&frame.updates),
            CountedFrames::Some => is_busy(frame),
        }
    }
}

fn is_busy(frame: &GaugeFrame) -> bool {
    frame.updates > STRAY_UPDATES_MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(frames: &[(u64, u64)], counted: CountedFrames) -> GaugeFrames {
        let numbers = frames
            .iter()
            .flat_map(|(updates, us)| [*updates as f64, *us as f64]);
        GaugeFrames::new(&numbers.collect::<Vec<_>>(), 200, counted).unwrap()
    }

    #[test]
    fn only_frames_that_applied_one_whole_load_count() {
        let frames = [
            (0, 5),
            (200, 100),
            (203, 300),
            (150, 80),
            (400, 900),
            (50, 40),
        ];
        let times = rows(&frames, CountedFrames::All).times().unwrap();
        assert_eq!(times.frames, 2);
        assert_eq!((times.p50_ms, times.p99_ms, times.max_ms), (0.1, 0.3, 0.3));
        assert!((times.mean_ms - 0.2).abs() < 1e-9);
        assert!(rows(&frames[..1], CountedFrames::All).times().is_err());
        assert_eq!(
            rows(&frames, CountedFrames::Some).times().unwrap().frames,
            5
        );
    }

    #[test]
    fn roughly_one_load_of_live_values_counts_as_a_load() {
        let frames = [(180, 1), (179, 2), (220, 3), (221, 4)];
        assert_eq!(
            rows(&frames, CountedFrames::About).times().unwrap().frames,
            2
        );
    }

    #[test]
    fn a_load_spans_every_frame_that_applied_part_of_it() {
        let frames = [(0, 1), (200, 1), (2, 1), (120, 1), (60, 1), (20, 1), (0, 1)];
        assert_eq!(
            rows(&frames, CountedFrames::All).frames_per_load(),
            (2.0, 3)
        );
    }

    #[test]
    fn the_p99_of_100_frames_is_the_99th_value() {
        let frames: Vec<_> = (1..=100).map(|us| (200, us * 1_000)).collect();
        let times = rows(&frames, CountedFrames::All).times().unwrap();
        assert_eq!(
            (times.p50_ms, times.p99_ms, times.max_ms),
            (50.0, 99.0, 100.0)
        );
    }
}
