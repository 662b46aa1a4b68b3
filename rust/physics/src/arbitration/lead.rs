//! Turns a projectile toward the place at which its moving target will be.
//!
//! A thrower aims at a late picture of the target, and the target's copy of the projectile is late
//! too. The thrower's game adds the way that a steady runner makes in both delays, once, at the
//! launch. The course is an ordinary one from then on, which the target can leave as it would
//! offline.

use glam::Vec3;
use synced_protocol::{contact::ColliderKind, time::Micros};

use super::{
    Arbiter, detection,
    track::{Favored, Track},
};
use crate::{
    engine::ObjectId,
    flight::Course,
    thresholds::{AIM_M, HORIZON_S, LAG_MAX_S, LEAD_MAX_RAD},
};

impl Arbiter {
    /// Returns the change of a body's velocity in m/s, or `None` while the players' motion is
    /// unknown. The copy on this `course` is already behind the present by its `lag`.
    /// `is_hidden` tells whether a wall in the layers of a mask hides a position from the body.
    pub(crate) fn lead(
        &self,
        body: ObjectId,
        course: Course,
        lag: Micros,
        is_hidden: impl Fn(u32, Vec3) -> bool,
    ) -> Option<Vec3> {
        let striker = self
            .tracks
            .get(body)
            .filter(|track| track.spec.favors == Some(Favored::Defender))?;
        let targets = self.tracks.present(self.now).filter(|target| {
            target.latest().kind == ColliderKind::Body
                && target.latest().player != striker.latest().player
                && detection::strikes(striker, target, Track::latest)
        });
        let mut best = (f32::INFINITY, Vec3::ZERO);
        for target in targets {
            let (state, velocity) = (target.latest(), target.steady_velocity()?);
            let [delay_s, lag_s] =
                [self.now.since(state.at), lag].map(|time| time.as_secs_f64() as f32);
            let aimed = state.pose.position - velocity * lag_s;
            let relative = Course {
                position: course.position - aimed,
                velocity: course.velocity - velocity,
                ..course
            };
            let seconds = relative.seconds_to_nearest(Vec3::ZERO);
            let miss_m = relative.after(seconds).position.length();
            let way = velocity * (2.0 * delay_s).min(LAG_MAX_S);
            // A throw that would hit without the turn gets it too, or the target would be wider.
            let reach_m =
                target.spec.shape.reach_m() + striker.spec.shape.reach_m() + AIM_M + way.length();
            if (0.0..HORIZON_S).contains(&seconds)
                && miss_m < reach_m.min(best.0)
                && !is_hidden(striker.latest().mask, state.pose.position)
            {
                let turn = way.reject_from(course.velocity) / seconds.max(1e-3);
                best = (
                    miss_m,
                    turn.clamp_length_max(LEAD_MAX_RAD * course.velocity.length()),
                );
            }
        }
        Some(best.1)
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use synced_protocol::{
        id::{NodeId, PlayerId},
        mutation::ParentRef,
    };

    use super::*;
    use crate::arbitration::{ColliderSpec, ColliderState, Convex, Shape, shape::at_point};

    const RUN: Vec3 = Vec3::new(0.0, 0.0, 3.0);
    const RADIUS_M: f32 = 0.2;
    const FLIGHT_S: f32 = 0.5;
    const RANGE_M: f32 = 25.0;

    /// The thrower's game, which shows a runner at the origin with a delay.
    fn facing_a_runner(delay: Micros) -> Arbiter {
        let mut arbiter = Arbiter::default();
        for ago_ms in (0..=30).rev().map(|tick| tick * 10) {
            arbiter.now = Micros::from_millis(5_000 - ago_ms);
            for (number, kind, radius_m) in [
                (1, ColliderKind::Free, 0.0),
                (2, ColliderKind::Body, RADIUS_M),
            ] {
                let player = PlayerId(number);
                let spec = ColliderSpec {
                    name: ParentRef::at(NodeId::spawned(player, 1)),
                    object: ObjectId(number.into()),
                    shape: Shape::new(vec![Convex::sphere(radius_m)]),
                    is_area: false,
                    favors: (number == 1).then_some(Favored::Defender),
                    stick_mask: 0,
                };
                let state = ColliderState {
                    kind,
                    player,
                    cause: player,
                    at: arbiter.now.since(delay),
                    pose: at_point(-RUN * ago_ms as f32 / 1e3),
                    layer: 1,
                    mask: 1,
                };
                arbiter.observe(arbiter.now, &Rc::new(spec), state);
            }
        }
        arbiter
    }

    #[test]
    fn the_same_aims_hit_a_runner_on_a_slow_connection_as_on_a_fast_one() {
        for delay_ms in [0, 50, 90, 170] {
            let arbiter = facing_a_runner(Micros::from_millis(delay_ms));
            let hits = |error_cm: &i16| {
                let position = Vec3::NEG_X * RANGE_M;
                let aim = RUN * FLIGHT_S + Vec3::Z * (f32::from(*error_cm) / 100.0);
                let mut course = Course {
                    position,
                    velocity: (aim - position) / FLIGHT_S,
                    acceleration: Vec3::ZERO,
                };
                course.velocity += arbiter
                    .lead(ObjectId(1), course, Micros::ZERO, |_, _| false)
                    .unwrap();
                // The runner is ahead of its picture by one delay, and gets the body after another.
                course.position -= RUN * 2.0 * delay_ms as f32 / 1e3;
                course.velocity -= RUN;
                course
                    .after(course.seconds_to(Vec3::ZERO))
                    .position
                    .length()
                    < RADIUS_M
            };
            let hitting = Vec::from_iter((-297..300).step_by(6).filter(hits));
            assert_eq!(hitting, [-15, -9, -3, 3, 9, 15], "at {delay_ms} ms");
        }
    }
}
