//! The shapes of colliders, and when they touch. An engine cannot test past poses or rotations.

use glam::Vec3;
use synced_protocol::{curve::rotation::angle_between, input::Pose};

use super::gjk;
use crate::thresholds::{NEAR_M, SWEEP_STEPS_MAX, TOUCH_M};

/// The points within `radius_m` of a convex hull. A sphere has one corner, and a capsule two.
#[derive(Debug, Clone, PartialEq)]
pub struct Convex {
    /// The corners in the collider's frame, in meters. There is at least one.
    pub corners: Vec<Vec3>,
    /// The thickness around the hull.
    pub radius_m: f32,
}

impl Convex {
    /// Returns a sphere around the origin.
    #[must_use]
    pub fn sphere(radius_m: f32) -> Self {
        Self {
            corners: vec![Vec3::ZERO],
            radius_m,
        }
    }

    /// Returns a box around the origin, whose edges have these lengths in meters.
    #[must_use]
    pub fn cuboid(size: Vec3) -> Self {
        let corner = |index: u8| {
            Vec3::from_array([1, 2, 4].map(|bit| if index & bit == 0 { -0.5 } else { 0.5 }))
        };
        Self {
            corners: (0..8).map(|index| corner(index) * size).collect(),
            radius_m: 0.0,
        }
    }

    fn support(&self, direction: Vec3) -> Vec3 {
        self.corners
            .iter()
            .copied()
            .max_by(|one, other| one.dot(direction).total_cmp(&other.dot(direction)))
            .unwrap_or_default()
    }
}

/// All shapes of one collider.
#[derive(Debug, Clone, PartialEq)]
pub struct Shape {
    parts: Vec<Convex>,
    /// The distance from the origin to the farthest point.
    reach_m: f32,
}

/// The place where two shapes are closest.
#[derive(Debug, Clone, Copy)]
pub(super) struct Gap {
    /// At most zero if they overlap.
    pub(super) width_m: f32,
    /// The global point on the second shape.
    pub(super) position: Vec3,
    /// The direction from the first shape to the second, or zero if that is unknown.
    pub(super) normal: Vec3,
}

/// A shape that moves evenly from one pose to another.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sweep<'a> {
    pub(super) shape: &'a Shape,
    pub(super) from: Pose,
    pub(super) to: Pose,
}

impl Shape {
    /// Returns the union of the parts.
    #[must_use]
    pub fn new(parts: Vec<Convex>) -> Self {
        let reaches = parts.iter().flat_map(|part| {
            part.corners
                .iter()
                .map(|corner| corner.length() + part.radius_m)
        });
        Self {
            reach_m: reaches.fold(0.0, f32::max),
            parts,
        }
    }

    /// Returns a ray from the origin to a point, in meters.
    #[must_use]
    pub fn ray(to: Vec3) -> Self {
        Self::new(vec![Convex {
            corners: vec![Vec3::ZERO, to],
            radius_m: 0.0,
        }])
    }

    pub(super) fn point() -> Self {
        Self::new(vec![Convex::sphere(0.0)])
    }

    pub(super) const fn reach_m(&self) -> f32 {
        self.reach_m
    }

    /// Scales each part about its center.
    pub(super) fn scaled(&self, factor: f32) -> Self {
        Self::new(
            self.parts
                .iter()
                .map(|part| {
                    let center = part.corners.iter().sum::<Vec3>() / part.corners.len() as f32;
                    Convex {
                        corners: part
                            .corners
                            .iter()
                            .map(|corner| center.lerp(*corner, factor))
                            .collect(),
                        radius_m: part.radius_m * factor,
                    }
                })
                .collect(),
        )
    }

    pub(super) fn gap(&self, pose: Pose, other: &Self, other_pose: Pose) -> Gap {
        // The other shape's frame keeps the numbers small, also far from the origin.
        let Pose {
            position,
            orientation,
        } = other_pose.inverse() * pose;
        let mut least = Gap {
            width_m: f32::INFINITY,
            position: other_pose.position,
            normal: Vec3::ZERO,
        };
        for own in &self.parts {
            for theirs in &other.parts {
                let [from, to] = gjk::closest_points(|direction| {
                    [
                        position + orientation * own.support(orientation.conjugate() * direction),
                        theirs.support(-direction),
                    ]
                });
                let distance_m = from.distance(to);
                let width_m = distance_m - own.radius_m - theirs.radius_m;
                if width_m < least.width_m {
                    let normal = if distance_m > TOUCH_M / 4.0 {
                        (to - from) / distance_m
                    } else {
                        Vec3::ZERO
                    };
                    least = Gap {
                        width_m,
                        position: other_pose.position
                            + other_pose.orientation
                                * (to - normal * theirs.radius_m.min(distance_m)),
                        normal: other_pose.orientation * normal,
                    };
                }
            }
        }
        least
    }

    /// The distance in meters from the shape at `pose` to a point. It is not positive inside.
    #[must_use]
    pub fn distance_m(&self, pose: Pose, point: Vec3) -> f32 {
        self.gap(pose, &Self::point(), at_point(point)).width_m
    }
}

impl Sweep<'_> {
    /// Returns the share of the motion after which the shapes first touch, by Mirtich's
    /// conservative advancement (1996).
    pub(super) fn first_touch(self, other: Self) -> Option<f32> {
        let way = self.way() - other.way();
        let (turn_m, mut share) = (self.turn_m() + other.turn_m(), 0.0);
        let is_convex = self.shape.parts.len() == 1 && other.shape.parts.len() == 1;
        for _ in 0..SWEEP_STEPS_MAX {
            let gap = self.shape.gap(
                between(self.from, self.to, share),
                other.shape,
                between(other.from, other.to, share),
            );
            if gap.width_m <= TOUCH_M {
                return Some(share);
            }
            let closing_m = turn_m
                + if is_convex {
                    way.dot(gap.normal)
                } else {
                    way.length()
                };
            share += (gap.width_m - TOUCH_M / 2.0) / closing_m.max(0.0);
            if !(0.0..=1.0).contains(&share) {
                break;
            }
        }
        None
    }

    /// Whether the bounding spheres may meet, also by a bounce within the motion.
    pub(super) fn is_near(self, other: Self) -> bool {
        self.from.position.distance(other.from.position)
            < (self.way() - other.way()).length()
                + self.shape.reach_m
                + other.shape.reach_m
                + NEAR_M
    }

    pub(super) fn way(self) -> Vec3 {
        self.to.position - self.from.position
    }

    /// The longest way that the rotation gives any point.
    fn turn_m(self) -> f32 {
        angle_between(self.from.orientation, self.to.orientation) * self.shape.reach_m
    }
}

pub(super) fn at_point(position: Vec3) -> Pose {
    Pose {
        position,
        ..Pose::default()
    }
}

pub(super) fn between(from: Pose, to: Pose, share: f32) -> Pose {
    Pose {
        position: from.position.lerp(to.position, share),
        orientation: from.orientation.slerp(to.orientation, share).normalize(),
    }
}

#[cfg(test)]
mod tests {
    use glam::Quat;

    use super::*;

    #[test]
    fn the_distance_of_a_point_from_a_box_is_exact() {
        let size = Vec3::new(0.02, 0.4, 1.0);
        let shape = Shape::new(vec![Convex::cuboid(size)]);
        for step in 0..2_000_u16 {
            let wave = |rate: f32| (f32::from(step) * rate).sin();
            let point = Vec3::new(wave(0.7) * 0.05, wave(1.3) * 0.4, wave(2.9));
            let pose = Pose {
                position: Vec3::splat(9.0),
                orientation: Quat::from_scaled_axis(point * 7.0),
            };
            let exact = (point.abs() - size / 2.0).max(Vec3::ZERO).length();
            let found = shape.distance_m(pose, (pose * at_point(point)).position);
            assert!(
                (found - exact).abs() < 1e-3,
                "{point}: {found} instead of {exact}"
            );
        }
    }

    #[test]
    fn a_swing_of_10_m_s_meets_a_blade_of_2_cm_in_any_phase_of_a_tick() {
        let blade = Shape::new(vec![Convex::cuboid(Vec3::new(0.02, 0.02, 2.2))]);
        let swing = |angle| Pose {
            position: Vec3::ZERO,
            orientation: Quat::from_rotation_x(angle),
        };
        let touch = |phase: u8, distance_m: f32| {
            let guard = Pose {
                position: Vec3::Z * distance_m,
                orientation: Quat::from_rotation_y(1.57),
            };
            let start = -0.025 - f32::from(phase) * 0.001;
            Sweep {
                shape: &blade,
                from: swing(start),
                to: swing(start + 10.0 / 72.0),
            }
            .first_touch(Sweep {
                shape: &blade,
                from: guard,
                to: guard,
            })
        };
        assert!((0..120).all(|phase| touch(phase, 1.0).is_some() && touch(phase, 1.12).is_none()));
    }
}
