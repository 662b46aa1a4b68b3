//! Sensor noise.

use glam::{DQuat, DVec3};
use synced_protocol::{id::mix, input::InputFrame};

use super::hand_state::HandState;
use crate::{Purpose, Random};

/// The RMS position noise, in meters.
pub const NOISE_POSITION_M: f64 = 0.3e-3;
/// The RMS rotation noise, in radians (0.1 degrees).
pub const NOISE_ANGLE_RAD: f64 = 0.1 * std::f64::consts::PI / 180.0;
/// The rate of noise samples.
const RATE_HZ: f64 = 1_000.0;
/// The number of uniform values summed to approximate a bounded normal distribution.
const SUMMANDS: u64 = 4;

/// Adds normally distributed noise to samples: [`NOISE_POSITION_M`] and [`NOISE_ANGLE_RAD`] on each
/// axis, which is more than a resting [`Motion`](super::Motion) has on all axes together.
pub fn add_noise(samples: &mut [InputFrame], seed: u64) {
    let mut random = Random::new(seed, Purpose::Players);
    // The sum of twelve uniform values has variance 1.
    let mut normal = || (0..12).map(|_| random.unit()).sum::<f64>() - 6.0;
    let mut vector = || DVec3::new(normal(), normal(), normal());
    for sample in samples {
        sample.position += (vector() * NOISE_POSITION_M).as_vec3();
        let turn = DQuat::from_scaled_axis(vector() * NOISE_ANGLE_RAD);
        sample.orientation = turn.as_quat() * sample.orientation;
    }
}

/// Noise that is the same for the same seed and time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Noise {
    seed: u64,
}

impl Noise {
    pub(super) const fn new(seed: u64) -> Self {
        Self { seed }
    }

    pub(super) fn added_to(self, truth: HandState, seconds: f64) -> HandState {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "the number of a tick; none is before the first"
        )]
        let tick = (seconds * RATE_HZ).max(0.0) as u64;
        let axis =
            |number: u64| self.normal(tick.wrapping_mul(6).wrapping_add(number)) / 3.0_f64.sqrt();
        let shift = DVec3::new(axis(0), axis(1), axis(2)) * NOISE_POSITION_M;
        let turn = DVec3::new(axis(3), axis(4), axis(5)) * NOISE_ANGLE_RAD;
        HandState {
            position: truth.position + shift,
            orientation: (DQuat::from_scaled_axis(turn) * truth.orientation).normalize(),
            ..truth
        }
    }

    /// Returns an approximately normal value with variance 1.
    fn normal(self, number: u64) -> f64 {
        let first = number.wrapping_mul(SUMMANDS);
        let sum: f64 = (0..SUMMANDS)
            .map(|more| self.uniform(first.wrapping_add(more)) - 0.5)
            .sum();
        sum * (12.0 / SUMMANDS as f64).sqrt()
    }

    /// Returns a uniform value from 0 to 1, using SplitMix64 (Steele, Lea and Flood, 2014).
    fn uniform(self, number: u64) -> f64 {
        let step = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        mix(self.seed.wrapping_add(step)) as f64 / u64::MAX as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::motion::{Motion, RIGHT_HOME};

    fn rms(of: impl Fn(HandState, HandState) -> f64) -> f64 {
        let rest = Motion::rest(RIGHT_HOME, 10.0, 5);
        let squares = (0..10_000).map(|tick| {
            let t = (f64::from(tick) + 0.5) / 1e3;
            of(rest.at(t), rest.sensed_at(t)).powi(2)
        });
        (squares.sum::<f64>() / 10_000.0).sqrt()
    }

    #[test]
    fn noise_has_the_documented_magnitude() {
        let position = rms(|truth, sensed| truth.position.distance(sensed.position));
        assert!(
            (position / NOISE_POSITION_M - 1.0).abs() < 0.03,
            "{position} m"
        );
        let angle = rms(|truth, sensed| truth.orientation.angle_between(sensed.orientation));
        assert!((angle / NOISE_ANGLE_RAD - 1.0).abs() < 0.03, "{angle} rad");
    }

    #[test]
    fn noise_is_determined_by_the_seed() {
        let sensed = |seed, t| Motion::rest(RIGHT_HOME, 1.0, seed).sensed_at(t);
        assert_eq!(sensed(1, 0.5), sensed(1, 0.5));
        assert_ne!(sensed(1, 0.5), sensed(2, 0.5));
        assert_ne!(sensed(1, 0.5), sensed(1, 0.501));
    }
}
