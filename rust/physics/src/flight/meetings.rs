//! Gives two flying bodies of different players one time before they collide.
//!
//! The player who has launched a body later may have aimed it, and leads: its engine decides the
//! collision. In the other games, both bodies reach their places when that result arrives.

use std::collections::BTreeMap;

use glam::Vec3;
use synced_protocol::{
    id::{NodeId, PlayerId},
    services::Meeting,
    time::Micros,
};

use super::approach::Course;
use crate::{
    engine::ObjectId,
    thresholds::{
        FAST_BODIES_MAX, MEETING_HORIZON_S, MEETING_INTERVAL, MEETING_M, MEETING_M_S,
        MEETINGS_PER_PLAYER_MAX, REWIND_MAX,
    },
};

/// A fast body in one tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Projectile {
    pub(crate) id: NodeId,
    pub(crate) object: ObjectId,
    pub(crate) player: PlayerId,
    pub(crate) course: Course,
    /// How far this copy is behind the present.
    pub(crate) lag: Micros,
}

/// One body's part in a meeting.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Appointment {
    pub(crate) leader: PlayerId,
    pub(crate) partner: ObjectId,
    pub(crate) place: Vec3,
    /// The leader's session time at which the body is there.
    pub(crate) at: Micros,
}

#[derive(Debug)]
struct Entry {
    leader: PlayerId,
    meeting: Meeting,
    /// The two bodies, once this game has found them on the announced courses.
    objects: Option<[ObjectId; 2]>,
}

#[derive(Debug, Default)]
pub(crate) struct Meetings {
    /// The mover of each fast body, and the session time at which it has launched the body.
    launches: BTreeMap<NodeId, (PlayerId, Micros)>,
    entries: Vec<Entry>,
    /// When the meetings that this player leads are next computed again.
    renew_at: Micros,
}

impl Meetings {
    /// Records a meeting, or its correction.
    pub(crate) fn announce(&mut self, leader: PlayerId, meeting: Meeting) {
        let [one, other] = meeting.places.map(Vec3::from);
        let is_same =
            |entry: &&mut Entry| entry.leader == leader && entry.meeting.bodies == meeting.bodies;
        if !(0.0..=MEETING_M).contains(&one.distance(other)) {
            return;
        }
        if let Some(entry) = self.entries.iter_mut().find(is_same) {
            entry.meeting = meeting;
        } else if self
            .entries
            .iter()
            .filter(|entry| entry.leader == leader)
            .count()
            < MEETINGS_PER_PLAYER_MAX
        {
            self.entries.push(Entry {
                leader,
                meeting,
                objects: None,
            });
        }
    }

    /// Returns the meetings that this player has to announce, each with the other body's player.
    pub(crate) fn plan(
        &mut self,
        me: PlayerId,
        now: Micros,
        bodies: &[Projectile],
        mut can_collide: impl FnMut(NodeId, ObjectId) -> bool,
    ) -> Vec<(PlayerId, Meeting)> {
        let bodies = if bodies.len() > FAST_BODIES_MAX {
            &[]
        } else {
            bodies
        };
        self.entries
            .retain(|entry| now < entry.meeting.at + REWIND_MAX);
        self.launches.retain(|id, (player, _)| {
            bodies
                .iter()
                .any(|body| (body.id, body.player) == (*id, *player))
        });
        for body in bodies {
            self.launches
                .entry(body.id)
                .or_insert((body.player, now.since(body.lag)));
        }
        let renews = now >= self.renew_at;
        if renews {
            self.renew_at = now + MEETING_INTERVAL;
        }
        let mut planned = Vec::new();
        for own in bodies.iter().filter(|body| body.player == me) {
            if self
                .of(own.id)
                .is_some_and(|known| known.leader != me || !renews)
            {
                continue;
            }
            let found = bodies
                .iter()
                .filter(|other| other.player != me)
                .filter_map(|other| Some((other, self.foresee(own, other, now)?)));
            if let Some((other, meeting)) = found
                .filter(|(other, _)| can_collide(own.id, other.object))
                .min_by_key(|(_, meeting)| meeting.at)
            {
                self.announce(me, meeting);
                planned.push((other.player, meeting));
            }
        }
        self.find_objects(bodies);
        planned
    }

    /// Looks for the bodies of each meeting on their announced courses.
    fn find_objects(&mut self, bodies: &[Projectile]) {
        for Entry {
            leader,
            meeting,
            objects,
        } in self
            .entries
            .iter_mut()
            .filter(|entry| entry.objects.is_none())
        {
            let find = |index: usize| {
                bodies.iter().find(|body| {
                    body.id == meeting.bodies[index]
                        && (body.player == *leader) == (index == 0)
                        && body
                            .course
                            .seconds_to_reach(meeting.places[index].into())
                            .is_some()
                })
            };
            *objects = find(0)
                .zip(find(1))
                .map(|(one, other)| [one.object, other.object]);
        }
    }

    pub(crate) fn of(&self, id: NodeId) -> Option<Appointment> {
        let found = self.entries.iter().filter_map(|entry| {
            Some((
                entry,
                entry.objects?,
                entry.meeting.bodies.iter().position(|body| *body == id)?,
            ))
        });
        let (entry, objects, index) =
            found.max_by_key(|(entry, ..)| (entry.meeting.launched_at, entry.leader))?;
        Some(Appointment {
            leader: entry.leader,
            partner: objects[1 - index],
            place: entry.meeting.places[index].into(),
            at: entry.meeting.at,
        })
    }

    fn foresee(&self, own: &Projectile, other: &Projectile, now: Micros) -> Option<Meeting> {
        let [launched_at, other_at] = [own, other].map(|body| self.launches[&body.id].1);
        if other_at > launched_at + other.lag {
            return None;
        }
        // A player aims at a body as its screen shows it. Two blind throws meet in session time.
        let is_aimed = launched_at > other_at + other.lag;
        let lags_s = [own, other].map(|body| {
            if is_aimed {
                0.0
            } else {
                body.lag.as_secs_f64() as f32
            }
        });
        let [one, two] = [own.course.after(lags_s[0]), other.course.after(lags_s[1])];
        let relative = Course {
            position: one.position - two.position,
            velocity: one.velocity - two.velocity,
            acceleration: one.acceleration - two.acceleration,
        };
        let seconds = relative.seconds_to_reach(Vec3::ZERO)?;
        let is_ahead =
            relative.velocity.length() > MEETING_M_S && (0.0..MEETING_HORIZON_S).contains(&seconds);
        is_ahead.then(|| Meeting {
            bodies: [own.id, other.id],
            places: [one, two].map(|course| course.after(seconds).position.into()),
            at: now + Micros(((seconds + lags_s[0].max(lags_s[1])) * 1e6) as u64),
            launched_at,
        })
    }
}
