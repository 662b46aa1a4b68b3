//! The dormant bodies that a flying body may meet, sorted by place.

use std::collections::BTreeMap;

use glam::Vec3;

use super::approach::Course;
use crate::{engine::ObjectId, thresholds::OBSTACLE_M};

/// Positions in slices of one meter along the x axis, so that a flight tests only those it passes.
#[derive(Debug, Default)]
pub(crate) struct DormantObstacles(BTreeMap<(i32, ObjectId), Vec3>);

impl DormantObstacles {
    pub(crate) fn insert(&mut self, position: Vec3, body: ObjectId) {
        self.0.insert((slice(position.x), body), position);
    }

    pub(crate) fn remove(&mut self, position: Vec3, body: ObjectId) {
        self.0.remove(&(slice(position.x), body));
    }

    /// Returns at least the bodies that a course comes near within `seconds`.
    pub(super) fn along(
        &self,
        course: Course,
        seconds: f32,
    ) -> impl Iterator<Item = (Vec3, ObjectId)> {
        let ends = [course.position.x, course.after(seconds).position.x];
        // A parabola leaves the line between its ends by at most this much.
        let margin = OBSTACLE_M + course.acceleration.x.abs() * seconds * seconds / 8.0;
        let first = slice(ends[0].min(ends[1]) - margin);
        let last = slice(ends[0].max(ends[1]) + margin).max(first);
        let slices = self
            .0
            .range((first, ObjectId(0))..=(last, ObjectId(u64::MAX)));
        slices.map(|((_, body), position)| (*position, *body))
    }
}

fn slice(x: f32) -> i32 {
    x.floor() as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_course_lists_the_bodies_up_to_its_turning_point_and_no_distant_ones() {
        let mut obstacles = DormantObstacles::default();
        for x in [-3_i8, 0, 2, 5, 8] {
            obstacles.insert(Vec3::X * f32::from(x), ObjectId(x.unsigned_abs().into()));
        }
        obstacles.remove(Vec3::X * 2.0, ObjectId(2));
        let boomerang = Course {
            position: Vec3::X * 4.0,
            velocity: Vec3::X * -8.0,
            acceleration: Vec3::X * 8.0,
        };
        let listed = obstacles.along(boomerang, 2.0).map(|(_, body)| body.0);
        assert_eq!(listed.collect::<Vec<_>>(), [0, 5, 8]);
    }
}
