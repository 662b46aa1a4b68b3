//! Compares the velocities that a device reports with the motion of its poses.
//!
//! Some runtimes report velocities in the controller's own frame. Interpolation and prediction
//! would then move the hand the wrong way.

use glam::Vec3;
use synced_client::playout::VelocityEstimator;
use synced_protocol::{
    curve::{SPEED_M_S_MAX, rotation::rotation_vector_between},
    input::InputFrame,
    time::Micros,
};

/// The time over which a velocity is integrated. A window ends with a new pose, or at its maximum.
const WINDOW_MIN: Micros = Micros::from_millis(30);
const WINDOW_MAX: Micros = Micros::from_millis(100);
/// A window with less motion than this multiple of the noise proves nothing.
const MOTION_MIN: f32 = 5.0;
/// The magnitude may differ by this factor, because the timestamps of frames jitter.
const RATIO_MAX: f32 = 2.0;
/// A wrong window adds this much doubt, and a correct one removes 1.
const DOUBT_PER_ERROR: u8 = 3;
/// At this doubt, estimates replace the reported values until no doubt is left.
const DOUBT_TO_REPLACE: u8 = 12;
const DOUBT_MAX: u8 = 150;

/// Gives each sample its reported velocities while they match the poses, and estimates otherwise.
/// Only its creation allocates.
#[derive(Debug)]
pub struct VelocityCheck {
    estimator: VelocityEstimator,
    last: Option<InputFrame>,
    linear: Component,
    angular: Component,
}

/// The check of the linear or of the angular velocity.
#[derive(Debug, Default)]
struct Component {
    /// The noise of a pose, in meters or radians.
    noise: f32,
    /// The limit of a plausible value, per second.
    limit: f32,
    /// The sine of the largest angle between a correct velocity and the motion.
    deviation_max: f32,
    last_reported: Option<Vec3>,
    window: Window,
    doubt: u8,
    is_replaced: bool,
}

/// The motion since a window began, according to the poses and to the velocities.
#[derive(Debug, Default)]
struct Window {
    length: Micros,
    measured: Vec3,
    reported: Vec3,
}

impl Default for VelocityCheck {
    fn default() -> Self {
        let component = |noise, limit, deviation_max| Component {
            noise,
            deviation_max,
            limit,
            ..Component::default()
        };
        Self {
            estimator: VelocityEstimator::default(),
            last: None,
            linear: component(1e-3, 0.9 * SPEED_M_S_MAX, 0.15),
            // A gyroscope measures this one directly.
            angular: component(5e-3, 90.0, 0.03),
        }
    }
}

impl VelocityCheck {
    /// Returns the next sample with its velocities. `linear` is in meters per second, `angular` in
    /// radians per second, and each is `None` if the device does not report it.
    pub fn complete(
        &mut self,
        frame: InputFrame,
        linear: Option<Vec3>,
        angular: Option<Vec3>,
    ) -> InputFrame {
        let estimate = self.estimator.complete(frame);
        let last = self.last.replace(frame).filter(|_| !frame.is_jump);
        let step = last.map(|last| {
            (
                frame.sampled_at.since(last.sampled_at),
                frame.position - last.position,
                rotation_vector_between(last.orientation, frame.orientation),
            )
        });
        let linear = (self.linear).accept(linear, step.map(|(time, moved, _)| (time, moved)));
        let angular = (self.angular).accept(angular, step.map(|(time, _, turned)| (time, turned)));
        InputFrame {
            linear_velocity: linear.unwrap_or(estimate.linear_velocity),
            angular_velocity: angular.unwrap_or(estimate.angular_velocity),
            ..frame
        }
    }

    /// Whether a reported velocity is being replaced, because it has contradicted the poses.
    pub const fn is_replacing(&self) -> bool {
        self.linear.is_replaced || self.angular.is_replaced
    }
}

impl Component {
    /// Returns `reported` if it can be trusted. `step` is the time and the motion since the
    /// previous sample.
    fn accept(&mut self, reported: Option<Vec3>, step: Option<(Micros, Vec3)>) -> Option<Vec3> {
        let reported = reported.filter(|velocity| velocity.is_finite());
        let both = std::mem::replace(&mut self.last_reported, reported).zip(reported);
        match both.zip(step.filter(|(time, _)| *time <= WINDOW_MAX)) {
            Some(((before, now), (time, motion))) => self.add(time, motion, before.midpoint(now)),
            None => self.window = Window::default(),
        }
        reported.filter(|velocity| !self.is_replaced && velocity.length() <= self.limit)
    }

    fn add(&mut self, time: Micros, motion: Vec3, velocity: Vec3) {
        let window = &mut self.window;
        window.length = window.length + time;
        window.measured += motion;
        window.reported += velocity * time.as_secs_f64() as f32;
        let is_new_pose = motion.length() > 1e-3 * self.noise;
        if window.length < if is_new_pose { WINDOW_MIN } else { WINDOW_MAX } {
            return;
        }
        self.doubt = match std::mem::take(window).is_consistent(self.noise, self.deviation_max) {
            Some(true) => self.doubt.saturating_sub(1),
            Some(false) => (self.doubt + DOUBT_PER_ERROR).min(DOUBT_MAX),
            None => self.doubt,
        };
        self.is_replaced = self.doubt >= DOUBT_TO_REPLACE || (self.is_replaced && self.doubt > 0);
    }
}

impl Window {
    /// Returns `None` if there was too little motion to tell.
    fn is_consistent(&self, noise: f32, deviation_max: f32) -> Option<bool> {
        let (distance, direction) = (self.measured.length(), self.measured.normalize_or_zero());
        let size = distance.max(self.reported.length());
        let along = self.reported.dot(direction);
        let across = self.reported.distance(direction * along);
        (size >= MOTION_MIN * noise).then(|| {
            across <= noise + deviation_max * size
                && (distance / RATIO_MAX..=distance * RATIO_MAX).contains(&along)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_motion::{noise, swing};

    /// Returns the mean errors of both velocities in the second of two seconds, and whether any
    /// value was replaced. `report` makes the device's sample from the time.
    fn errors(step_ms: usize, report: impl Fn(u64) -> InputFrame) -> ([f32; 2], bool) {
        let (mut check, mut sums, mut was_replacing) = (VelocityCheck::default(), [0.0; 2], false);
        for ms in (1_000..3_000).step_by(step_ms) {
            let (frame, truth) = (report(ms), swing(ms));
            let [linear, angular] = [frame.linear_velocity, frame.angular_velocity].map(Some);
            let made = check.complete(frame, linear, angular);
            was_replacing |= check.is_replacing();
            let weight = if ms < 2_000 { 0.0 } else { step_ms as f32 };
            sums[0] += made.linear_velocity.distance(truth.linear_velocity) * weight;
            sums[1] += made.angular_velocity.distance(truth.angular_velocity) * weight;
        }
        (sums.map(|sum| sum / 1e3), was_replacing)
    }

    #[test]
    fn correct_velocities_are_kept_despite_noise_jitter_and_repeated_poses() {
        let noisy = |ms| InputFrame {
            position: swing(ms).position + noise(ms) * 2e-4,
            ..swing(ms)
        };
        let jittered = |ms| InputFrame {
            sampled_at: Micros::from_millis(ms + (noise(ms).x.abs() * 6.0) as u64),
            ..swing(ms)
        };
        let repeated = |ms: u64| InputFrame {
            sampled_at: Micros::from_millis(ms),
            ..swing(ms - ms % 14)
        };
        for step_ms in [1, 4, 14, 50] {
            assert_eq!(errors(step_ms, noisy), ([0.0; 2], false), "{step_ms}");
        }
        assert_eq!(errors(14, jittered), ([0.0; 2], false));
        assert!(!errors(1, repeated).1);
    }

    #[test]
    fn velocities_in_a_wrong_frame_or_unit_are_replaced() {
        let faults: [fn(&InputFrame, Vec3) -> Vec3; 5] = [
            |frame, velocity| frame.orientation.inverse() * velocity,
            |_, velocity| -velocity,
            |_, velocity| velocity * 180.0 / std::f32::consts::PI,
            |_, _| Vec3::ZERO,
            |_, _| Vec3::NAN,
        ];
        for (index, fault) in faults.into_iter().enumerate() {
            for step_ms in [1, 14] {
                let ([linear, angular], _) = errors(step_ms, |ms| {
                    let frame = swing(ms);
                    InputFrame {
                        linear_velocity: fault(&frame, frame.linear_velocity),
                        angular_velocity: fault(&frame, frame.angular_velocity),
                        ..frame
                    }
                });
                assert!(linear < 0.05, "fault {index}: {linear} m/s");
                assert!(angular < 0.5, "fault {index}: {angular} rad/s");
            }
        }
    }

    #[test]
    fn an_angular_velocity_that_is_tilted_by_five_degrees_is_replaced() {
        let tilt = glam::Quat::from_rotation_x(5_f32.to_radians());
        let tilted = |ms| InputFrame {
            angular_velocity: tilt * swing(ms).angular_velocity,
            ..swing(ms)
        };
        assert!(errors(1, tilted).1);
    }

    #[test]
    fn a_wrong_angular_velocity_leaves_the_linear_one_alone_and_is_used_again_once_correct() {
        let mut check = VelocityCheck::default();
        for ms in 0..8_000 {
            let frame = swing(ms);
            let angular = frame.angular_velocity * if ms < 2_000 { -1.0 } else { 1.0 };
            let made = check.complete(frame, Some(frame.linear_velocity), Some(angular));
            assert_eq!(made.linear_velocity, frame.linear_velocity);
            assert!(check.is_replacing() || !(300..4_000).contains(&ms), "{ms}");
        }
        assert!(!check.is_replacing());
    }
}
