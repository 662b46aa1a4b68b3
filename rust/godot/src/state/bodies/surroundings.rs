//! What flying bodies need to know about the scene in one physics tick.

use glam::Vec3;
use godot::{classes::Node, prelude::*};
use synced_client::physics::{Airspace, Anchor, Course};
use synced_protocol::id::PlayerId;

use crate::engine::rigid_body::RigidBody;

/// With more fast bodies, no flight begins. They would mostly collide with each other.
const FAST_BODIES_MAX: usize = 24;
/// A course meets a body whose origin it passes within this many meters.
const OBSTACLE_M: f32 = 0.35;
/// A shorter movement is not tested for collisions, in meters.
const SWEEP_MIN_M: f32 = 1e-3;

#[derive(Debug, Default)]
pub(crate) struct Surroundings {
    anchors: Vec<Anchor>,
    /// The node of each anchor.
    roots: Vec<Gd<Node>>,
    /// The shared bodies that are slow or at rest.
    obstacles: Vec<(Vec3, RigidBody)>,
    fast_bodies: usize,
}

impl Surroundings {
    /// Begins a tick. Returns the number of fast bodies, counted only as far as it matters.
    pub(crate) fn reset(&mut self, fast_bodies: impl Iterator) -> usize {
        self.anchors.clear();
        self.roots.clear();
        self.obstacles.clear();
        self.fast_bodies = fast_bodies.take(FAST_BODIES_MAX + 1).count();
        self.fast_bodies
    }

    pub(crate) fn add_anchor(&mut self, anchor: Anchor, root: Gd<Node>) {
        self.anchors.push(anchor);
        self.roots.push(root);
    }

    pub(crate) fn add_obstacle(&mut self, obstacle: (Vec3, RigidBody)) {
        self.obstacles.push(obstacle);
    }

    /// Whether this player has an anchor within `distance_m` of a shared position.
    pub(crate) fn is_in_reach(&self, position: Vec3, distance_m: f32) -> bool {
        let mut own = self.anchors.iter().filter(|it| it.delay_s.is_none());
        own.any(|it| it.position.distance(position) < distance_m)
    }

    /// Whether another player has an anchor within `distance_m` of a shared position.
    pub(crate) fn has_rival(&self, position: Vec3, distance_m: f32) -> bool {
        let mut others = self.anchors.iter().filter(|it| it.delay_s.is_some());
        others.any(|it| it.position.distance(position) < distance_m)
    }

    pub(crate) const fn allows_flights(&self) -> bool {
        self.fast_bodies <= FAST_BODIES_MAX && !self.anchors.is_empty()
    }

    pub(super) fn roots_of(&self, player: PlayerId) -> impl Iterator<Item = &Gd<Node>> {
        let all = self.anchors.iter().zip(&self.roots);
        all.filter(move |(it, _)| it.player == player)
            .map(|(_, root)| root)
    }

    pub(super) const fn around<'a>(&'a self, body: &'a RigidBody) -> impl Airspace + 'a {
        Around(self, body)
    }
}

struct Around<'a>(&'a Surroundings, &'a RigidBody);

impl Airspace for Around<'_> {
    fn anchors(&self) -> &[Anchor] {
        &self.0.anchors
    }

    fn is_blocked(&self, from: Vec3, to: Vec3) -> bool {
        from.distance(to) > SWEEP_MIN_M && self.1.would_collide(from, to)
    }

    fn meets_body(&self, course: Course, seconds: f32) -> bool {
        self.0.obstacles.iter().any(|&(position, ref other)| {
            let at_s = course.seconds_to(position);
            (0.0..seconds).contains(&at_s)
                && course.after(at_s).position.distance(position) < OBSTACLE_M
                && self.1.can_collide_with(other)
        })
    }
}
