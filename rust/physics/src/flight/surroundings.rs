//! What flying bodies need to know about the scene in one physics tick.

use glam::Vec3;
use synced_protocol::{id::PlayerId, value::BodyState};

use super::{
    approach::{Anchor, Course},
    filter::Airspace,
    obstacles::DormantObstacles,
};
use crate::{
    engine::{EngineBody, ObjectId},
    thresholds::{FAST_BODIES_MAX, LONG_REACH_M, NEGLIGIBLE_M, OBSTACLE_M},
};

#[derive(Debug, Default)]
pub(crate) struct Surroundings {
    anchors: Vec<Anchor>,
    /// The active bodies that are slow or at rest.
    obstacles: Vec<(Vec3, ObjectId)>,
    dormant: DormantObstacles,
    fast_bodies: usize,
}

impl Surroundings {
    /// Forgets everything but the dormant bodies.
    pub(crate) fn clear(&mut self) {
        self.anchors.clear();
        self.obstacles.clear();
        self.fast_bodies = 0;
    }

    pub(crate) fn add_anchor(&mut self, anchor: Anchor) {
        self.anchors.push(anchor);
    }

    pub(crate) fn add_obstacle(&mut self, position: Vec3, body: ObjectId) {
        self.obstacles.push((position, body));
    }

    pub(crate) const fn dormant(&mut self) -> &mut DormantObstacles {
        &mut self.dormant
    }

    pub(crate) const fn add_fast_body(&mut self) {
        self.fast_bodies += 1;
    }

    /// Whether this player has an anchor within `distance_m` of a position.
    pub(crate) fn is_in_reach(&self, position: Vec3, distance_m: f32) -> bool {
        self.near(position, distance_m)
            .any(|anchor| anchor.delay_s.is_none())
    }

    /// Whether another player could touch a body at a position.
    pub(crate) fn has_rival(&self, position: Vec3) -> bool {
        self.near(position, LONG_REACH_M)
            .any(|anchor| anchor.delay_s.is_some())
    }

    /// Whether a certain player could touch a body at a position.
    pub(crate) fn is_near_player(&self, player: PlayerId, position: Vec3) -> bool {
        self.near(position, LONG_REACH_M)
            .any(|anchor| anchor.player == player)
    }

    /// Whether any player keeps up with a body, and may thus be carrying or pushing it.
    pub(crate) fn has_escort(&self, state: &BodyState) -> bool {
        self.anchors.iter().any(|anchor| anchor.escorts(state))
    }

    /// The lasting velocity of a player, in m/s.
    pub(crate) fn drift_of(&self, player: PlayerId) -> Vec3 {
        self.anchors
            .iter()
            .find(|anchor| anchor.player == player)
            .map_or(Vec3::ZERO, |anchor| anchor.drift)
    }

    pub(crate) const fn allows_flights(&self) -> bool {
        self.fast_bodies <= FAST_BODIES_MAX && !self.anchors.is_empty()
    }

    pub(crate) fn objects_of(&self, player: PlayerId) -> impl Iterator<Item = ObjectId> {
        let anchors = self
            .anchors
            .iter()
            .filter(move |anchor| anchor.player == player);
        anchors.map(|anchor| anchor.object)
    }

    pub(crate) fn around<'a>(&'a self, body: &'a dyn EngineBody) -> Around<'a> {
        Around(self, body)
    }

    fn near(&self, position: Vec3, distance_m: f32) -> impl Iterator<Item = &Anchor> {
        self.anchors
            .iter()
            .filter(move |anchor| anchor.position.distance(position) < distance_m)
    }
}

/// The surroundings of one body.
pub(crate) struct Around<'a>(&'a Surroundings, &'a dyn EngineBody);

impl Airspace for Around<'_> {
    fn anchors(&self) -> &[Anchor] {
        &self.0.anchors
    }

    fn is_blocked(&self, from: Vec3, to: Vec3) -> bool {
        from.distance(to) > NEGLIGIBLE_M && self.1.would_collide(from, to)
    }

    fn meets_body(&self, course: Course, seconds: f32) -> bool {
        let active = self.0.obstacles.iter().copied();
        let mut obstacles = active.chain(self.0.dormant.along(course, seconds));
        obstacles.any(|(position, other)| {
            let at_s = course.seconds_to(position);
            (0.0..seconds).contains(&at_s)
                && course.after(at_s).position.distance(position) < OBSTACLE_M
                && other != self.1.id()
                && self.1.can_collide_with(other)
        })
    }
}
