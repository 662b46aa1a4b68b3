//! Interpolates a tracked hand's joints between measurements.

use std::collections::VecDeque;

use synced_protocol::{
    input::{HandJoints, JOINTS, Pose},
    time::Micros,
};

/// The number of buffered measurements. At 60 Hz this covers any playout delay.
const MEASUREMENTS: usize = 16;
/// Measurements further apart than this are not interpolated.
const SPAN_MAX: Micros = Micros::from_millis(200);

/// The latest measurements of one hand's joints.
#[derive(Debug, Default)]
pub struct JointsBuffer {
    /// In chronological order, without duplicates. Allocated on first use, because most controllers
    /// have no joints.
    measured: VecDeque<HandJoints>,
}

impl JointsBuffer {
    /// Adds a measurement. Ignores it unless it is newer than all buffered measurements.
    pub(crate) fn insert(&mut self, hand: &HandJoints) {
        let is_late = |newest: &HandJoints| newest.sampled_at >= hand.sampled_at;
        if self.measured.back().is_some_and(is_late) {
            return;
        }
        if self.measured.len() == MEASUREMENTS {
            self.measured.pop_front();
        } else if self.measured.capacity() == 0 {
            self.measured.reserve_exact(MEASUREMENTS);
        }
        self.measured.push_back(*hand);
    }

    pub(crate) fn clear(&mut self) {
        self.measured.clear();
    }

    /// The joints at a time, interpolated between two measurements or else taken from the nearest
    /// one. `None` if there are no measurements.
    pub fn sample_at(&self, at: Micros) -> Option<[Pose; JOINTS]> {
        let after = self.measured.partition_point(|hand| hand.sampled_at <= at);
        let Some(before) = after.checked_sub(1) else {
            return self.measured.front().map(poses);
        };
        let a = self.measured.get(before)?;
        let Some(b) = self.measured.get(after) else {
            return Some(poses(a));
        };
        let span = b.sampled_at.since(a.sampled_at);
        if span > SPAN_MAX {
            return Some(poses(a));
        }
        let t = at.since(a.sampled_at).as_secs_f64() / span.as_secs_f64();
        Some(interpolate(a, b, t as f32))
    }
}

fn poses(hand: &HandJoints) -> [Pose; JOINTS] {
    hand.joints.map(|joint| joint.pose)
}

fn interpolate(a: &HandJoints, b: &HandJoints, t: f32) -> [Pose; JOINTS] {
    std::array::from_fn(|joint| {
        let [a, b] = [a, b].map(|hand| hand.joints[joint].pose);
        Pose {
            position: a.position.lerp(b.position, t),
            orientation: a.orientation.slerp(b.orientation, t).normalize(),
        }
    })
}

#[cfg(test)]
mod tests {
    use glam::{Quat, Vec3};

    use super::*;

    fn hand(at_ms: u64, x: f32) -> HandJoints {
        let mut hand = HandJoints {
            sampled_at: Micros::from_millis(at_ms),
            ..HandJoints::default()
        };
        for joint in &mut hand.joints {
            joint.pose.position = Vec3::X * x;
            joint.pose.orientation = Quat::from_rotation_y(x);
        }
        hand
    }

    fn x_at(buffer: &JointsBuffer, at_ms: u64) -> f32 {
        let joints = buffer.sample_at(Micros::from_millis(at_ms)).unwrap();
        joints[JOINTS - 1].position.x
    }

    #[test]
    fn joints_are_interpolated_between_measurements_and_clamped_outside_them() {
        let mut buffer = JointsBuffer::default();
        assert!(buffer.sample_at(Micros::ZERO).is_none());
        [hand(100, 0.0), hand(120, 1.0)]
            .iter()
            .for_each(|hand| buffer.insert(hand));
        let seen = [0, 100, 105, 120, 900].map(|at| x_at(&buffer, at));
        assert_eq!(seen, [0.0, 0.0, 0.25, 1.0, 1.0]);
        let turned = buffer.sample_at(Micros::from_millis(110)).unwrap()[0].orientation;
        assert!(turned.angle_between(Quat::from_rotation_y(0.5)) < 1e-3);
    }

    #[test]
    fn widely_spaced_measurements_are_not_interpolated_and_late_ones_are_dropped() {
        let mut buffer = JointsBuffer::default();
        [hand(100, 1.0), hand(50, 9.0), hand(500, 2.0)]
            .iter()
            .for_each(|hand| buffer.insert(hand));
        assert_eq!([99, 450, 500].map(|at| x_at(&buffer, at)), [1.0, 1.0, 2.0]);
        (0..1_000).for_each(|step| buffer.insert(&hand(1_000 + step, 0.0)));
        assert_eq!(buffer.measured.len(), MEASUREMENTS);
    }
}
