//! Derives the velocities of samples whose source measures only poses.

use std::collections::VecDeque;

use glam::Vec3;
use synced_protocol::{
    curve::{Curve, SPEED_M_S_MAX, rotation::rotation_vector_between},
    input::InputFrame,
    time::Micros,
};

use super::least_squares::LeastSquares;

/// The number of poses that are fitted. Five give a parabola, and fewer a line.
const POINTS: usize = 5;
/// The minimum time between fitted poses, so that a very short frame does not amplify noise.
const SPACING_MIN: Micros = Micros::from_millis(6);
/// Older poses are not fitted.
const AGE_MAX: Micros = Micros::from_millis(250);
/// A pose that has not changed for this long is at rest. A mouse reports every 8 ms.
const REST_MIN: Micros = Micros::from_millis(12);
/// Covers the fitted poses at 2 kHz.
const SAMPLES_MAX: usize = 64;
/// Estimates stay below a server's default limits, in meters and radians per second.
const LINEAR_MAX: f32 = 0.9 * SPEED_M_S_MAX;
const ANGULAR_MAX: f32 = 90.0;

/// Estimates each sample's velocities from the poses up to it. Only its creation allocates.
#[derive(Debug)]
pub struct VelocityEstimator {
    /// The samples since the last jump or rest.
    recent: VecDeque<InputFrame>,
    /// The first sample with the present pose.
    arrival: Option<InputFrame>,
}

impl Default for VelocityEstimator {
    fn default() -> Self {
        Self {
            recent: VecDeque::with_capacity(SAMPLES_MAX),
            arrival: None,
        }
    }
}

impl VelocityEstimator {
    /// Returns the next sample with its velocities. They are zero at a jump, at rest, and for the
    /// first step after a rest, which may be the only one.
    pub fn complete(&mut self, frame: InputFrame) -> InputFrame {
        let pose = |frame: &InputFrame| (frame.position, frame.orientation);
        self.arrival
            .take_if(|arrival| pose(arrival) != pose(&frame));
        let arrived_at = self.arrival.get_or_insert(frame).sampled_at;
        let is_at_rest = frame.sampled_at.since(arrived_at) >= REST_MIN;
        let last = self.recent.back();
        if is_at_rest || last.is_some_and(|last| Curve::between(last, &frame).is_jump()) {
            self.recent.clear();
        }
        if self.recent.len() == SAMPLES_MAX {
            self.recent.pop_front();
        }
        self.recent.extend((!is_at_rest).then_some(frame));
        let (linear, angular) = self.fit(&frame).unwrap_or_default();
        InputFrame {
            linear_velocity: linear.clamp_length_max(LINEAR_MAX),
            angular_velocity: angular.clamp_length_max(ANGULAR_MAX),
            ..frame
        }
    }

    fn fit(&self, newest: &InputFrame) -> Option<(Vec3, Vec3)> {
        let age = |frame: &InputFrame| newest.sampled_at.since(frame.sampled_at);
        let mut age_min = Micros::ZERO;
        let spaced = self.recent.iter().rev().filter(move |frame| {
            let is_fitted = (age_min..=AGE_MAX).contains(&age(frame));
            if is_fitted {
                age_min = age(frame) + SPACING_MIN;
            }
            is_fitted
        });
        let points = spaced.take(POINTS);
        let (last, oldest) = points.clone().enumerate().last()?;
        let [mut linear, mut angular] =
            [(); 2].map(|()| LeastSquares::new(last + 1, age(oldest).as_secs_f64()));
        // Rotations are summed by steps, because all of them together can exceed half a turn.
        let (mut turned, mut later) = (Vec3::ZERO, newest.orientation);
        for frame in points {
            turned += rotation_vector_between(later, frame.orientation);
            later = frame.orientation;
            let seconds = age(frame).as_secs_f64();
            linear.add(seconds, 1.0, (frame.position - newest.position).as_dvec3());
            angular.add(seconds, 1.0, turned.as_dvec3());
        }
        Some((linear.velocity()?.as_vec3(), angular.velocity()?.as_vec3()))
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;

    use super::*;

    /// A sample that has moved by `way` meters, and turned by as many radians.
    fn at(ms: u64, way: f32) -> InputFrame {
        let sign = if ms.is_multiple_of(2) { 1.0 } else { -1.0 };
        InputFrame {
            sampled_at: Micros::from_millis(ms),
            position: Vec3::X * way,
            orientation: Quat::from_rotation_x(way) * sign,
            ..InputFrame::default()
        }
    }

    #[track_caller]
    fn assert_speed(frames: impl IntoIterator<Item = InputFrame>, speed: f32, error: f32) {
        let (mut estimator, mut last) = (VelocityEstimator::default(), InputFrame::default());
        for frame in frames {
            last = estimator.complete(frame);
            assert!(estimator.recent.len() <= SAMPLES_MAX);
        }
        for velocity in [last.linear_velocity, last.angular_velocity] {
            assert!(velocity.distance(Vec3::X * speed) <= error, "{last:?}");
        }
    }

    /// Moves at 1 m/s until 100 ms, and then continues with other samples.
    fn steady_then(rest: &[InputFrame]) -> impl Iterator<Item = InputFrame> {
        (0..=10)
            .map(|step| at(10 * step, 0.01 * step as f32))
            .chain(rest.iter().copied())
    }

    #[test]
    fn acceleration_causes_no_lag_whatever_the_rate_and_the_sign_of_the_quaternions() {
        for step in [1, 11, 22] {
            let times = (0..=110).step_by(step);
            assert_speed(times.map(|ms| at(ms, 1e-5 * (ms * ms) as f32)), 2.2, 0.01);
        }
    }

    #[test]
    fn a_whole_step_in_a_very_short_frame_causes_no_spike() {
        assert_speed(steady_then(&[at(101, 0.11)]), 1.0, 0.8);
    }

    #[test]
    fn stops_single_steps_pauses_and_jumps_have_no_velocity() {
        let jump = InputFrame {
            is_jump: true,
            ..at(110, 0.3)
        };
        for rest in [
            &[at(110, 0.11), at(122, 0.11)][..],
            &[at(110, 0.11), at(122, 0.11), at(132, 0.4)],
            &[at(400, 0.4)],
            &[at(110, 3.0)],
            &[jump],
        ] {
            assert_speed(steady_then(rest), 0.0, 0.0);
        }
        assert_speed(steady_then(&[jump, at(120, 0.31)]), 1.0, 0.01);
    }

    #[test]
    fn estimates_stay_within_the_limits() {
        let mut estimator = VelocityEstimator::default();
        estimator.complete(at(0, 0.0));
        let orientation = Quat::from_rotation_x(3.0);
        let fast = estimator.complete(InputFrame {
            orientation,
            ..at(10, 0.49)
        });
        assert!((fast.linear_velocity.x - LINEAR_MAX).abs() < 0.01);
        assert!((fast.angular_velocity.x - ANGULAR_MAX).abs() < 0.01);
    }
}
