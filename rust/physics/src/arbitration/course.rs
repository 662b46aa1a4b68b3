//! Tells a player who flees steadily from one who evades a stroke.
//!
//! A game stands still during a long frame, and then leaps by a part of the lost time. Neither is
//! the player's choice, so a course leaves both out. Only the runner's own game has its long frames
//! as gaps in the track. In any other game, they look like a halt.

use glam::Vec3;
use synced_protocol::{
    contact::{ColliderKind, ContactClaim},
    id::PlayerId,
    time::Micros,
};

use super::track::{Track, Tracks};
use crate::thresholds::{
    DODGE_TIME, RUN_HALF_SHARE, RUN_TIME, SAME_FRAME, SLOW_M_S, SWERVE_M, SWERVE_S,
};

/// The steady run of a player at whom another one strikes.
#[derive(Debug)]
pub(super) struct Run<'a> {
    track: &'a Track,
    course: Course,
    /// The time of the runner that the attacker has seen.
    struck_at: Micros,
    /// In m/s.
    velocity: Vec3,
}

/// A track without its long frames. It has at least one point.
#[derive(Debug)]
struct Course(Vec<Point>);

#[derive(Debug, Clone, Copy)]
struct Point {
    /// The time in the track.
    at: Micros,
    /// The time and the way since the start of the track, without the long frames.
    played: Micros,
    way: Vec3,
}

impl<'a> Run<'a> {
    /// Returns `None` unless the claim is a stroke at a player who runs steadily.
    pub(super) fn of(tracks: &'a Tracks, claim: &ContactClaim) -> Option<Self> {
        let ContactClaim {
            striker, target, ..
        } = claim;
        let is_stroke = (striker.kind, target.kind) == (ColliderKind::Held, ColliderKind::Body)
            && striker.player != PlayerId::SERVER;
        let track = tracks.find(&target.collider).filter(|_| is_stroke)?;
        let course = Course::of(track);
        let played = course.played_at(target.at);
        // Long frames may have left little of the track.
        let span = Some(played.min(RUN_TIME)).filter(|span| span.0 >= RUN_TIME.0 / 3)?;
        let [start, middle, end] =
            [span, Micros(span.0 / 2), Micros::ZERO].map(|ago| course.way_at(played.since(ago)));
        let way = end - start;
        let velocity = way / span.as_secs_f64() as f32;
        let is_even = |half: &Vec3| half.dot(way) > RUN_HALF_SHARE * way.length_squared();
        (velocity.length() > SLOW_M_S && [middle - start, end - middle].iter().all(is_even))
            .then_some(Self {
                track,
                course,
                struck_at: target.at,
                velocity,
            })
    }

    /// Whether the runner has kept its course until `seen_at`, when its screen showed the stroke.
    /// It was then only ahead of the attacker's picture, and has not evaded anything. Returns
    /// `None` while the track is too short to tell.
    pub(super) fn lasts_until(&self, seen_at: Micros) -> Option<bool> {
        if self.has_turned_by(seen_at) {
            return Some(false);
        }
        let from = self.course.played_at(self.struck_at);
        let to = self.course.played_at(seen_at).max(from + DODGE_TIME);
        let expected = self.way_in(to.since(from));
        let way = self.course.way_at(to) - self.course.way_at(from);
        (to <= self.course.last().played).then(|| way.distance(expected) < self.slack_m(expected))
    }

    /// Whether the runner has gone aside or back by `seen_at`. No long frame looks like that.
    pub(super) fn has_turned_by(&self, seen_at: Micros) -> bool {
        let to = seen_at.max(self.struck_at + DODGE_TIME);
        let way = self.track.pose_at(to).position - self.track.pose_at(self.struck_at).position;
        let ahead = self.velocity.normalize();
        way.distance(ahead * way.dot(ahead).max(0.0))
            >= self.slack_m(self.way_in(to.since(self.struck_at)))
    }

    fn way_in(&self, span: Micros) -> Vec3 {
        self.velocity * span.as_secs_f64() as f32
    }

    fn slack_m(&self, unseen_way: Vec3) -> f32 {
        (SWERVE_M + SWERVE_S * self.velocity.length()).min(unseen_way.length() / 2.0)
    }
}

impl Course {
    fn of(track: &Track) -> Self {
        let steps = || track.steps().map(|(_, from, to)| (from, to));
        let spans = steps().map(|(from, to)| to.at.since(from.at));
        let mut frames: Vec<_> = spans.filter(|span| *span > SAME_FRAME).collect();
        frames.sort_unstable();
        let usual = frames.get(frames.len() * 3 / 4).copied();
        // A headset that halves its rate has no long frames.
        let long = Micros(2 * usual.unwrap_or_default().0) + SAME_FRAME;
        let mut point = Point {
            at: steps().next().map_or(Micros::ZERO, |(from, _)| from.at),
            played: Micros::ZERO,
            way: Vec3::ZERO,
        };
        let (mut points, mut resumes_at) = (vec![point], Micros::ZERO);
        for (from, to) in steps() {
            let span = to.at.since(from.at);
            if span > long {
                // An avatar follows its player a frame late, and so does the leap.
                resumes_at = to.at + long;
            } else if from.at >= resumes_at {
                point.played = point.played + span;
                point.way += to.pose.position - from.pose.position;
            }
            point.at = point.at.max(to.at);
            points.push(point);
        }
        Self(points)
    }

    fn last(&self) -> Point {
        self.0[self.0.len() - 1]
    }

    fn played_at(&self, at: Micros) -> Micros {
        let (from, to) = self.around(|point| point.at < at);
        (from.played + at.since(from.at)).min(to.played)
    }

    fn way_at(&self, played: Micros) -> Vec3 {
        let (from, to) = self.around(|point| point.played < played);
        let share =
            played.since(from.played).0 as f32 / to.played.since(from.played).0.max(1) as f32;
        from.way.lerp(to.way, share.min(1.0))
    }

    /// The last point that `is_before` a time, and the next one. Both are alike beyond the ends.
    fn around(&self, is_before: impl Fn(&Point) -> bool) -> (Point, Point) {
        let next = self.0.partition_point(is_before);
        let to = self.0.get(next).copied().unwrap_or(self.last());
        (self.0[next.saturating_sub(1)], to)
    }
}
