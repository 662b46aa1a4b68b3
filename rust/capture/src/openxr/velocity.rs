//! Estimates velocities from poses, for runtimes that do not report them.

use glam::Vec3;
use synced_protocol::{input::Pose, time::Micros};

/// The number of stored poses.
const POSES: usize = 16;
/// Velocities are computed over at least this interval, to reduce noise.
const SPAN_MIN: Micros = Micros::from_millis(8);
/// Older poses are not used.
const SPAN_MAX: Micros = Micros::from_millis(50);

/// Estimates velocities from the most recent poses.
#[derive(Debug, Default)]
pub(super) struct VelocityEstimator {
    poses: [Option<(Micros, Pose)>; POSES],
    next: usize,
}

impl VelocityEstimator {
    /// Discards all poses, after a jump.
    pub(super) fn forget(&mut self) {
        self.poses = Default::default();
    }

    /// Returns the linear velocity in meters per second and the angular velocity in radians per
    /// second, measured from the newest pose that is at least [`SPAN_MIN`] old. Both are zero if
    /// there is no such pose.
    pub(super) fn velocities(&mut self, now: Micros, pose: Pose) -> (Vec3, Vec3) {
        let fits = |(at, _): &&(Micros, Pose)| {
            let span = now - *at;
            SPAN_MIN <= span && span <= SPAN_MAX
        };
        let earlier = self.poses.iter().flatten().filter(fits);
        let earlier = earlier.max_by_key(|(at, _)| *at).copied();
        self.poses[self.next] = Some((now, pose));
        self.next = (self.next + 1) % POSES;
        earlier.map_or((Vec3::ZERO, Vec3::ZERO), |(at, earlier)| {
            let seconds = (now - at).as_secs_f64() as f32;
            let rotation = pose.orientation * earlier.orientation.inverse();
            // Take the shorter rotation.
            let rotation = if rotation.w < 0.0 {
                -rotation
            } else {
                rotation
            };
            (
                (pose.position - earlier.position) / seconds,
                rotation.to_scaled_axis() / seconds,
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;

    use super::*;

    fn at(ms: u64) -> Pose {
        let seconds = ms as f32 * 1e-3;
        Pose {
            position: Vec3::new(2.0 * seconds, 0.0, 0.0),
            orientation: Quat::from_rotation_z(-3.0 * seconds),
        }
    }

    #[test]
    fn velocities_are_estimated_from_recent_poses() {
        let mut motion = VelocityEstimator::default();
        for ms in 1..=40 {
            let (linear, angular) = motion.velocities(Micros::from_millis(ms), at(ms));
            if ms > 8 {
                assert!(linear.distance(Vec3::X * 2.0) < 1e-3, "{linear}");
                assert!(angular.distance(Vec3::Z * -3.0) < 1e-3, "{angular}");
            }
        }
    }

    #[test]
    fn after_a_pause_or_a_jump_the_velocity_is_zero() {
        let mut motion = VelocityEstimator::default();
        motion.velocities(Micros::from_millis(1), at(1));
        let zero = (Vec3::ZERO, Vec3::ZERO);
        assert_eq!(motion.velocities(Micros::from_millis(80), at(80)), zero);
        motion.forget();
        assert_eq!(motion.velocities(Micros::from_millis(90), at(90)), zero);
    }

    #[test]
    fn a_negated_quaternion_is_not_a_full_rotation() {
        let mut motion = VelocityEstimator::default();
        motion.velocities(Micros::from_millis(1), at(1));
        let mut pose = at(11);
        pose.orientation = -pose.orientation;
        let (_, angular) = motion.velocities(Micros::from_millis(11), pose);
        assert!(angular.distance(Vec3::Z * -3.0) < 1e-3, "{angular}");
    }
}
