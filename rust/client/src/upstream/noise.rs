//! Estimates the sensor noise of a resting controller, so that the noise need not be sent.
//!
//! Hand motion has almost no third derivative within a millisecond. The third difference of
//! consecutive samples is therefore noise, with 20 times the noise variance. Without this estimate,
//! a controller lying on a table would use many times the bandwidth of a throw, with no visible
//! benefit.

use glam::Vec3;
use synced_protocol::{
    input::{InputFrame, Precision},
    time::Micros,
};

use crate::playout::rotation_vector_between;

/// Over longer intervals, movement cannot be distinguished from noise.
const INTERVAL_MAX: Micros = Micros::from_millis(3);
/// The variance of the third difference is (1 + 9 + 9 + 1) times the variance of independent noise,
/// on each of three axes.
const THIRD_DIFFERENCE: f32 = 3.0 * 20.0;
/// The weight of one sample in the moving average of the variance. Outliers, such as drum hits, are
/// clamped by the factor `OUTLIER`.
const VARIANCE_WEIGHT: f32 = 1.0 / 64.0;
const OUTLIER: f32 = 4.0;
/// The noise floor, in meters and radians.
const NOISE_MIN_M: f32 = 2e-5;
const NOISE_MIN_RAD: f32 = 1e-4;
/// The weight of one sample in the moving average of the velocity.
const VELOCITY_WEIGHT: f32 = 1.0 / 16.0;
/// Noise rarely moves a sample further than this many standard deviations from the curve through
/// its neighbors.
const DEVIATIONS: f32 = 5.0;
/// The maximum speed of a resting controller, in meters per second and radians per second. Faster
/// motion keeps full precision, because a throw's velocity is fitted to all its samples.
const REST_SPEED_MAX_M_S: f32 = 0.3;
const REST_SPEED_MAX_RAD_S: f32 = 2.0;

/// The maximum error of an interpolated sample.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct ErrorBounds {
    pub(super) position_m: f32,
    pub(super) angle_rad: f32,
}

impl ErrorBounds {
    pub(super) const fn of(precision: Precision) -> Self {
        Self {
            position_m: precision.position_error_m_max(),
            angle_rad: precision.orientation_error_rad_max(),
        }
    }
}

/// Estimates the noise of one controller.
#[derive(Debug, Default)]
pub(super) struct NoiseEstimator {
    last: Option<InputFrame>,
    position: NoiseChannel,
    angle: NoiseChannel,
}

/// The noise estimate for either the position or the orientation, based on differences between
/// consecutive samples.
#[derive(Debug, Default)]
struct NoiseChannel {
    steps: [Vec3; 2],
    /// The number of entries in `steps` that come from consecutive samples.
    known: usize,
    /// The variance of the noise, on one axis.
    variance: f32,
    velocity: Vec3,
}

impl NoiseEstimator {
    /// Updates the estimate with the next sample.
    pub(super) fn learn(&mut self, frame: &InputFrame) {
        let before = self.last.replace(*frame);
        let interval = |before: &InputFrame| frame.sampled_at.since(before.sampled_at);
        let Some(before) = before.filter(|before| {
            !frame.is_jump && (Micros(1)..=INTERVAL_MAX).contains(&interval(before))
        }) else {
            self.position.reset();
            self.angle.reset();
            return;
        };
        let seconds = interval(&before).as_secs_f64() as f32;
        let moved = frame.position - before.position;
        let turned = rotation_vector_between(before.orientation, frame.orientation);
        self.position.learn(moved, seconds, NOISE_MIN_M);
        self.angle.learn(turned, seconds, NOISE_MIN_RAD);
    }

    /// Returns the error bounds for a precision. At rest, the bounds are widened by the noise.
    pub(super) fn bounds(&self, precision: Precision) -> ErrorBounds {
        let mut bounds = ErrorBounds::of(precision);
        let rests = self.position.velocity.length() < REST_SPEED_MAX_M_S
            && self.angle.velocity.length() < REST_SPEED_MAX_RAD_S;
        if rests {
            bounds.position_m += self.position.noise();
            bounds.angle_rad += self.angle.noise();
        }
        bounds
    }
}

impl NoiseChannel {
    /// `floor` is the minimum noise level used when clamping outliers.
    fn learn(&mut self, step: Vec3, seconds: f32, floor: f32) {
        let [older, old] = self.steps;
        self.steps = [old, step];
        self.velocity += (step / seconds - self.velocity) * VELOCITY_WEIGHT;
        if self.known < self.steps.len() {
            self.known += 1;
            return;
        }
        let third = step - 2.0 * old + older;
        let variance = third.length_squared() / THIRD_DIFFERENCE;
        let max = OUTLIER * self.variance.max(floor * floor);
        self.variance += (variance.min(max) - self.variance) * VARIANCE_WEIGHT;
    }

    fn reset(&mut self) {
        self.known = 0;
        self.velocity = Vec3::ZERO;
    }

    fn noise(&self) -> f32 {
        DEVIATIONS * self.variance.sqrt()
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;
    use synced_protocol::id::mix;

    use super::*;

    const NOISE_M: f32 = 3e-4;
    const NOISE_RAD: f32 = 1.7e-3;

    /// Approximately normal, with a standard deviation of 1.
    fn random(seed: u64) -> Vec3 {
        let axis = |axis: u64| {
            let parts =
                (0..12).map(|part| mix(seed * 64 + axis * 16 + part) as f64 / u64::MAX as f64);
            (parts.sum::<f64>() - 6.0) as f32
        };
        Vec3::new(axis(0), axis(1), axis(2))
    }

    /// Simulates one second of a controller at 1 kHz. Returns the final estimate and the widest
    /// error bounds seen.
    fn learned(position: impl Fn(f32) -> Vec3, noise: f32) -> (NoiseEstimator, ErrorBounds) {
        let mut learned = NoiseEstimator::default();
        let mut widest = ErrorBounds::of(Precision::Fine);
        for index in 0..1_000_u64 {
            let t = index as f32 * 1e-3;
            learned.learn(&InputFrame {
                sampled_at: Micros::from_millis(index),
                position: position(t) + random(index) * NOISE_M * noise,
                orientation: Quat::from_scaled_axis(random(index + 5_000) * NOISE_RAD * noise),
                ..InputFrame::default()
            });
            let bounds = learned.bounds(Precision::Fine);
            widest.position_m = widest.position_m.max(bounds.position_m);
        }
        (learned, widest)
    }

    #[test]
    fn the_noise_of_a_resting_controller_is_measured_and_tolerated() {
        let (noise, _) = learned(|_| Vec3::ONE, 1.0);
        let [position, angle] =
            [&noise.position, &noise.angle].map(|channel| channel.variance.sqrt());
        assert!((position / NOISE_M - 1.0).abs() < 0.25, "{position}");
        assert!((angle / NOISE_RAD - 1.0).abs() < 0.25, "{angle}");
        let (bounds, fine) = (
            noise.bounds(Precision::Fine),
            ErrorBounds::of(Precision::Fine),
        );
        assert!(bounds.position_m > fine.position_m + 4.0 * NOISE_M * 0.75);
        assert!(bounds.angle_rad > fine.angle_rad + 4.0 * NOISE_RAD * 0.75);
    }

    #[test]
    fn slow_movement_and_a_hit_after_a_rest_are_not_noise() {
        let fine = ErrorBounds::of(Precision::Fine).position_m;
        let slow = |t: f32| Vec3::new((3.0 * t).sin(), (7.0 * t).cos(), t) * 0.04;
        assert!(learned(slow, 0.0).1.position_m < fine * 1.1);
        let struck = |t: f32| {
            Vec3::Y
                * if t < 0.5 {
                    0.0
                } else {
                    (t - 0.5).min(0.05) * 4.0
                }
        };
        assert!(learned(struck, 0.0).1.position_m < fine * 2.0);
    }

    #[test]
    fn a_moving_hand_keeps_its_full_precision_in_spite_of_noise() {
        let (noise, _) = learned(|t| Vec3::X * 1.0 * t, 1.0);
        assert_eq!(
            noise.bounds(Precision::Fine),
            ErrorBounds::of(Precision::Fine)
        );
    }

    #[test]
    fn distant_samples_and_jumps_do_not_count_as_noise() {
        let mut noise = NoiseEstimator::default();
        for index in 0..1_000 {
            noise.learn(&InputFrame {
                sampled_at: Micros(index * (INTERVAL_MAX.0 + 1)),
                position: random(index) * NOISE_M,
                ..InputFrame::default()
            });
            noise.learn(&InputFrame {
                sampled_at: Micros(index * (INTERVAL_MAX.0 + 1) + 1_000),
                position: random(index),
                is_jump: true,
                ..InputFrame::default()
            });
        }
        assert_eq!(noise.position.variance, 0.0);
    }
}
