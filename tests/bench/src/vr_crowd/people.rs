//! The true motion of the people in a room, as a function of session time.

use std::f64::consts::TAU;

use glam::{DQuat, DVec3};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};
use synced_testbed::{
    Purpose, Random,
    motion::{Clip, HEAD_HOME, HandState, LEFT_HOME, Motion, RIGHT_HOME},
};

/// The trackers of a person: the head, then both hands.
pub(super) const TRACKERS: usize = 3;
pub(super) const HEAD: usize = 0;
/// The time after which a head's motion repeats, in seconds.
const LOOP_S: f64 = 60.0;
/// One in this many people walks in a circle through the others.
const WALKER_ONE_IN: usize = 5;
const WALK_M_S: f64 = 1.0;
const WALK_RADIUS_M_MAX: f64 = 4.0;
/// Those who stand shift their weight, on a small and slow circle.
const STAND_M_S: f64 = 0.02;
const STAND_RADIUS_M: f64 = 0.03;
/// The amplitude and the angular frequency of a walker's vertical movement.
const BOB_M: f64 = 0.02;
const BOB_RAD_S: f64 = 1.8 * TAU;

/// A person in a square around the origin.
#[derive(Debug)]
pub(super) struct Person {
    /// The session time at which the motion begins.
    epoch: Micros,
    center: DVec3,
    radius_m: f64,
    angle_rad: f64,
    walks: bool,
    trackers: [Motion; TRACKERS],
}

impl Person {
    /// Spreads `count` people evenly over a square. Each `seed` gives different people.
    pub(super) fn crowd(
        count: usize,
        side_m: f64,
        epoch: Micros,
        hands: &Clip,
        seed: u64,
    ) -> Vec<Self> {
        let mut random = Random::new(seed, Purpose::Players);
        let columns = (count as f64).sqrt().ceil() as usize;
        let person = |index: usize| {
            let walks = index % WALKER_ONE_IN == WALKER_ONE_IN - 1;
            let radius_m = if walks {
                WALK_RADIUS_M_MAX.min(side_m / 3.0)
            } else {
                STAND_RADIUS_M
            };
            let reach_m = side_m / 2.0 - radius_m;
            let [x, z] = [index % columns, index / columns].map(|cell| {
                let share = (cell as f64 + 0.3 + 0.4 * random.unit()) / columns as f64;
                ((share - 0.5) * side_m).clamp(-reach_m, reach_m)
            });
            let [left, right] = [LEFT_HOME, RIGHT_HOME].map(|home| {
                let from = random.unit() * hands.period();
                Motion::playing(hands.clone(), home, from, hands.period())
            });
            Self {
                epoch,
                center: DVec3::new(x, 0.0, z),
                radius_m,
                angle_rad: random.unit() * TAU,
                walks,
                trackers: [
                    Motion::rest(HEAD_HOME, 3.0 * random.unit(), random.next_u64())
                        .then(Motion::sway(HEAD_HOME, LOOP_S)),
                    left,
                    right,
                ],
            }
        };
        (0..count).map(person).collect()
    }

    /// Returns the position of the head before the motion begins.
    pub(super) fn home(&self) -> DVec3 {
        self.at(HEAD, self.epoch).position
    }

    /// Returns the exact state of a tracker, in global space.
    pub(super) fn at(&self, tracker: usize, at: Micros) -> HandState {
        let (motion, seconds) = (&self.trackers[tracker], at.since(self.epoch).as_secs_f64());
        carried(&self.body(seconds), &motion.at(seconds % motion.length()))
    }

    /// Returns the states of all trackers, in global space.
    pub(super) fn all_at(&self, at: Micros) -> [HandState; TRACKERS] {
        let seconds = at.since(self.epoch).as_secs_f64();
        let body = self.body(seconds);
        self.trackers
            .each_ref()
            .map(|motion| carried(&body, &motion.at(seconds % motion.length())))
    }

    fn body(&self, seconds: f64) -> HandState {
        let rate = if self.walks { WALK_M_S } else { STAND_M_S } / self.radius_m;
        let turn = DQuat::from_rotation_y(self.angle_rad + rate * seconds);
        let arm = turn * DVec3::X * self.radius_m;
        let mut body = HandState {
            position: self.center + arm,
            orientation: DQuat::from_rotation_y(self.angle_rad),
            linear_velocity: (DVec3::Y * rate).cross(arm),
            angular_velocity: DVec3::ZERO,
        };
        if self.walks {
            let (sine, cosine) = (BOB_RAD_S * seconds + self.angle_rad).sin_cos();
            body.position.y += BOB_M * sine;
            body.linear_velocity.y += BOB_M * BOB_RAD_S * cosine;
            (body.orientation, body.angular_velocity) = (turn, DVec3::Y * rate);
        }
        body
    }
}

pub(super) const fn node_of(player: PlayerId, tracker: usize) -> NodeId {
    NodeId::spawned(player, tracker as u32 + 1)
}

/// Converts a tracker's state from the space of a moving body to global space.
fn carried(body: &HandState, tracker: &HandState) -> HandState {
    let arm = body.orientation * tracker.position;
    HandState {
        position: body.position + arm,
        orientation: body.orientation * tracker.orientation,
        linear_velocity: body.linear_velocity
            + body.angular_velocity.cross(arm)
            + body.orientation * tracker.linear_velocity,
        angular_velocity: body.angular_velocity + body.orientation * tracker.angular_velocity,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn velocities_match_the_positions_of_people_who_stand_and_walk() {
        let still = Clip::of_takes(vec![vec![(DVec3::ZERO, DQuat::IDENTITY); 2]]).unwrap();
        for person in Person::crowd(WALKER_ONE_IN, 5.0, Micros::ZERO, &still, 1) {
            for (step, tracker) in (1..400).zip((0..TRACKERS).cycle()) {
                let [before, now, after] =
                    [0, 10, 20].map(|us| person.at(tracker, Micros(step * 170_003 + us)));
                let velocity = (after.position - before.position) / 20e-6;
                assert!(
                    velocity.distance(now.linear_velocity) < 0.01,
                    "{step}: {now:?}"
                );
            }
        }
    }
}
