//! Records the course of each ball on each screen, and derives how far a copy may have to jump.
//!
//! Two copies that were in one place are at most as far apart as both have come since. A jump is
//! therefore bounded by the speeds of the copies, times the age of the last news that they share.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::game::Shown;

/// Copies that are closer are in one place. A fast ball takes steps of twice this length.
const SAME_PLACE_M: f32 = 0.1;
/// A player may take a ball over with a copy that is this old: a round trip, the playout delay, and
/// the longest frame that does not count as a stall. An older copy must not move the others.
const CLAIM_AGE_MAX: Micros = Micros::from_millis(500);
/// A copy may be this far ahead of the state that it has received.
const EXTRAPOLATION_MAX: Micros = Micros::from_millis(100);
/// A game that has been frozen for this long has lost its balls to the others.
const FROZEN_TIME: Micros = Micros::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Courses(BTreeMap<NodeId, BTreeMap<PlayerId, Course>>);

/// What one screen has shown of one ball.
#[derive(Debug, Default)]
struct Course {
    points: Vec<Point>,
    /// The mover on this screen, and the last time at which that was its own player.
    mover: PlayerId,
    moved_at: Option<Micros>,
    /// How old the copy's news was when its player last took the ball over.
    claimed_with: Micros,
    has_left: bool,
    news: News,
}

#[derive(Debug, Clone, Copy)]
struct Point {
    at: Micros,
    position: Vec3,
    /// The length of the course up to here, without its jumps, and that of the jumps.
    way_m: f32,
    jumped_m: f32,
}

/// How well a screen is informed about a ball.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct News {
    /// The latest time at which the ball's movers were in a place that the copy has shown.
    pub(super) shared_at: Micros,
    /// The time of the copy's last jump.
    pub(super) corrected_at: Micros,
}

impl Courses {
    /// Adds one tick of a player's screen, after its jump has been checked.
    pub(super) fn record(&mut self, player: PlayerId, ball: &Shown, now: Micros) {
        let courses = self.0.entry(ball.id).or_default();
        let mut own = courses.remove(&player).unwrap_or_else(|| {
            // A new copy begins at the confirmed pose, which the ball may have left long ago.
            let visits = courses.values();
            let visits = visits.filter_map(|other| other.visit(ball.confirmed, Micros::ZERO));
            let mut course = Course::default();
            course.news.shared_at = visits.min().unwrap_or_default();
            course.points.push(Point {
                at: now,
                position: ball.position - ball.jump,
                way_m: 0.0,
                jumped_m: 0.0,
            });
            course
        });
        let mover = ball.mover.player(player);
        if mover == player && own.mover != player {
            own.claimed_with = own.news.shared_at.max(now.since(CLAIM_AGE_MAX));
            for other in courses.values_mut() {
                other.news.shared_at = other.news.shared_at.min(own.claimed_with);
            }
        } else if let Some(next) = courses.get(&mover).filter(|_| mover != own.mover) {
            // Meanwhile this copy may have followed a rival who has lost.
            let known_at = next.claimed_with.max(now.since(CLAIM_AGE_MAX));
            own.news.shared_at = own.news.shared_at.min(known_at);
        }
        own.mover = mover;
        own.moved_at = (mover == player).then_some(now).or(own.moved_at);
        own.push(ball, now);
        if let Some(at) = own.last_agreement(player, courses, now) {
            own.news.shared_at = at;
        }
        courses.insert(player, own);
    }

    /// Records that a player's copies no longer count.
    pub(super) fn leave(&mut self, player: PlayerId) {
        let courses = self.0.values_mut();
        for course in courses.filter_map(|courses| courses.get_mut(&player)) {
            course.has_left = true;
        }
    }

    pub(super) fn news(&self, player: PlayerId, ball: NodeId) -> News {
        let course = self.0.get(&ball).and_then(|courses| courses.get(&player));
        course.map(|course| course.news).unwrap_or_default()
    }

    /// How far a player's copy may be from the state that it receives, in meters: the ways of that
    /// copy and the fastest mover's since their last shared news, and the way in that state's age.
    pub(super) fn drift_max_m(&self, player: PlayerId, ball: &Shown) -> f32 {
        let since = self.news(player, ball.id).shared_at;
        let (mut own_m, mut other_m) = (0.0, 0.0_f32);
        for (screen, course) in self.0.get(&ball.id).into_iter().flatten() {
            let [way_m, jumped_m] = course.covered_m(since);
            // The others follow a mover's jump. That of any other copy must not excuse the next.
            let has_moved = course.moved_at >= Some(since);
            let way_m = if has_moved { way_m + jumped_m } else { way_m };
            if *screen == player {
                own_m = way_m;
            } else if has_moved {
                other_m = other_m.max(way_m);
            }
        }
        let age_s = ball.delay.max(EXTRAPOLATION_MAX).as_secs_f64() as f32;
        own_m + other_m + ball.velocity.length() * age_s
    }
}

impl Course {
    fn push(&mut self, ball: &Shown, now: Micros) {
        if ball.jump.length() > SAME_PLACE_M {
            self.news.corrected_at = now;
        }
        let (way_m, jumped_m) = self.points.last().map_or((0.0, 0.0), |last| {
            let step_m = last.position.distance(ball.position - ball.jump);
            (last.way_m + step_m, last.jumped_m + ball.jump.length())
        });
        self.points.push(Point {
            at: now,
            position: ball.position,
            way_m,
            jumped_m,
        });
    }

    /// The latest time at which all copies that count were where this one of a `player` is now.
    fn last_agreement(
        &self,
        player: PlayerId,
        others: &BTreeMap<PlayerId, Self>,
        now: Micros,
    ) -> Option<Micros> {
        let position = self.points.last()?.position;
        let present = || {
            others
                .iter()
                .filter(|(_, other)| !other.has_left && other.shown_at() + FROZEN_TIME > now)
        };
        let has_mover = present().any(|(screen, other)| other.mover == *screen);
        if self.mover == player && !has_mover {
            // A game that returns still takes itself for the mover.
            let newest = present().max_by_key(|(_, other)| other.shown_at());
            return newest
                .is_none_or(|(_, other)| other.mover == player)
                .then_some(now);
        }
        // Without a mover, any copy may become the one that counts.
        let visits = present()
            .filter(|(screen, other)| other.mover == **screen || !has_mover)
            .chain(others.get_key_value(&self.mover))
            .map(|(_, other)| other.visit(position, self.news.shared_at));
        visits.min().unwrap_or(Some(now))
    }

    fn shown_at(&self) -> Micros {
        self.points.last().map_or(Micros::ZERO, |point| point.at)
    }

    /// The last time at which the copy was at a position, unless that is before `since`.
    fn visit(&self, position: Vec3, since: Micros) -> Option<Micros> {
        let newest_first = self.points.iter().rev();
        newest_first
            .take_while(|point| point.at >= since)
            .find(|point| point.position.distance(position) < SAME_PLACE_M)
            .map(|point| point.at)
    }

    /// The lengths of the way and of the jumps `since` some time.
    fn covered_m(&self, since: Micros) -> [f32; 2] {
        // All ticks of a burst have the same time.
        let first = self.points.partition_point(|point| point.at < since);
        let ends = self.points.get(first.saturating_sub(1));
        ends.zip(self.points.last()).map_or([0.0; 2], |(from, to)| {
            [to.way_m - from.way_m, to.jumped_m - from.jumped_m]
        })
    }
}
