//! The recent path of a copy that runs ahead of its stream.
//!
//! The sender's copy has a time of its own too, and engines lose part of a step in a collision. A
//! received state is therefore looked up by its position and velocity, and not by its timestamp.

use std::collections::VecDeque;

use glam::Vec3;

use super::approach::Course;
use crate::thresholds::{PATH_TICKS, PATH_TOLERANCE_M, VELOCITY_WEIGHT_S};

/// Courses with their times of flight in seconds, oldest first.
#[derive(Debug, Default)]
pub(super) struct FlightPath(VecDeque<(f32, Course)>);

/// How a received state differs from the path at the time of flight `at_s`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deviation {
    pub(super) at_s: f32,
    pub(super) position: Vec3,
    pub(super) velocity: Vec3,
}

impl Deviation {
    pub(super) fn size_m(&self) -> f32 {
        self.position.length() + VELOCITY_WEIGHT_S * self.velocity.length()
    }

    /// The displacement to which it has grown by a time of flight.
    pub(super) fn position_at(&self, at_s: f32) -> Vec3 {
        self.position + self.velocity * (at_s - self.at_s)
    }
}

impl FlightPath {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn push(&mut self, at_s: f32, course: Course) {
        if self.0.len() == PATH_TICKS {
            self.0.pop_front();
        }
        self.0.push_back((at_s, course));
    }

    /// Returns the deviation from the nearest point, or `None` if `remote` is not on the path.
    pub(super) fn find(&self, remote: Course, tick_s: f32) -> Option<Deviation> {
        let deviations = self.0.iter().map(|&(at_s, course)| {
            let seconds = course
                .seconds_to(remote.position)
                .clamp(-1.5 * tick_s, 1.5 * tick_s);
            let nearest = course.after(seconds);
            Deviation {
                at_s: at_s + seconds,
                position: remote.position - nearest.position,
                velocity: remote.velocity - nearest.velocity,
            }
        });
        let least = deviations.min_by(|a, b| a.size_m().total_cmp(&b.size_m()));
        least.filter(|deviation| {
            deviation.size_m() < PATH_TOLERANCE_M + remote.velocity.length() * tick_s / 2.0
        })
    }

    /// Moves the path as the copy is about to be moved, so that a deviation is corrected once.
    pub(super) fn correct(&mut self, deviation: &Deviation) {
        for (at_s, course) in &mut self.0 {
            course.position += deviation.position_at(*at_s);
            course.velocity += deviation.velocity;
        }
    }
}
