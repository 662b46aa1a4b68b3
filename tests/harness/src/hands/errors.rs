//! The errors of the displayed hands, relative to the real hands at the same moment.

use super::{GroundTruth, HandsFrame};
use crate::{
    accuracy::{Accuracy, Deviation},
    distribution::Distribution,
};

/// For hands without a timestamp: the middle of the ages that the emulated networks cause.
const EXPECTED_AGE_MS: f64 = 90.0;

/// The errors over both hands and all frames.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Errors {
    /// The errors of the positions.
    pub accuracy: Accuracy,
    /// The 99th percentile of the rotation error, in degrees.
    pub p99_deg: f64,
    /// The 99th percentile of the difference between a frame's displayed movement and the true one
    /// at the median age, in millimeters. A hand that freezes or leaps has a high value.
    pub stutter_mm: f64,
}

impl Errors {
    /// Compares consecutive frames with the ground truth.
    #[must_use]
    pub fn of(frames: &[HandsFrame], truths: &[GroundTruth; 2]) -> Self {
        let truth = |frame: &HandsFrame, hand: usize, age_ms: f64| {
            truths[hand].at(frame.unix_usec - age_ms * 1e3)
        };
        let shown = || frames.iter().flat_map(|frame| [(frame, 0), (frame, 1)]);
        let deviations = shown().map(|(frame, hand)| {
            let path = |age_ms| truth(frame, hand, age_ms).position;
            let expected_age_ms = match frame.hands[hand].at_usec {
                0.0 => EXPECTED_AGE_MS,
                at_usec => (frame.unix_usec - at_usec) / 1e3,
            };
            Deviation::of(frame.hands[hand].position, expected_age_ms, path)
        });
        let accuracy: Accuracy = deviations.collect();
        let angles = shown().map(|(frame, hand)| {
            let real = truth(frame, hand, 0.0).orientation;
            real.angle_between(frame.hands[hand].orientation)
                .to_degrees()
        });
        let offset = |frame: &HandsFrame, hand: usize| {
            frame.hands[hand].position - truth(frame, hand, accuracy.age_ms).position
        };
        let stutters = frames.windows(2).flat_map(|pair| {
            [0, 1].map(|hand| offset(&pair[0], hand).distance(offset(&pair[1], hand)) * 1e3)
        });
        Self {
            accuracy,
            p99_deg: Distribution::from_iter(angles).quantile(0.99),
            stutter_mm: Distribution::from_iter(stutters).quantile(0.99),
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_testbed::motion::{LEFT_HOME, Motion, RIGHT_HOME};

    use super::*;
    use crate::hands::ShownHand;

    /// The errors of hands at 2 m/s and 10 rad/s, with the given lag in each frame of 10 ms.
    fn errors(lag_ms: impl Fn(u32) -> u32) -> [f64; 5] {
        let truths =
            [LEFT_HOME, RIGHT_HOME].map(|home| GroundTruth::new(Motion::circles(home, 3.0), 0.0));
        let frame = |index: u32| HandsFrame {
            unix_usec: f64::from(index) * 1e4,
            session_usec: 0.0,
            hands: truths.each_ref().map(|truth| {
                let at_usec = f64::from(index * 10 - lag_ms(index)) * 1e3;
                let truth = truth.at(at_usec);
                ShownHand {
                    at_usec,
                    position: truth.position,
                    orientation: truth.orientation,
                }
            }),
        };
        let errors = Errors::of(&(100..300).map(frame).collect::<Vec<_>>(), &truths);
        let Accuracy {
            p99_mm,
            overshoot_mm,
            age_ms,
            ..
        } = errors.accuracy;
        [
            p99_mm,
            overshoot_mm,
            age_ms,
            errors.p99_deg,
            errors.stutter_mm,
        ]
        .map(f64::round)
    }

    #[test]
    fn a_constant_lag_is_an_error_and_a_frozen_frame_is_also_stutter() {
        assert_eq!(errors(|_| 20), [40.0, 0.0, 20.0, 11.0, 0.0]);
        let freezing = errors(|frame| if frame % 10 == 5 { 30 } else { 20 });
        assert_eq!(freezing, [60.0, 0.0, 20.0, 17.0, 20.0]);
    }
}
