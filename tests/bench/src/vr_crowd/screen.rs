//! Shows the other players' trackers as the addon does, and compares them with the true motion.

use std::collections::BTreeMap;

use synced_client::{
    event::SessionEvent,
    playout::{DelaySlew, PoseSmoother, Trajectory},
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    errors::{PoseError, PoseErrors},
    people::{HEAD, Person, TRACKERS},
};

/// The playout delay of a player whose stream has not been measured yet.
const INITIAL_DELAY: Micros = Micros::from_millis(50);
/// The name of a tracker's node is this, followed by its number in the room.
const NAME: &str = "Tracker";

pub(super) fn node_name(person: usize, tracker: usize) -> String {
    format!("{NAME}{}", person * TRACKERS + tracker)
}

pub(super) struct Screen {
    /// The number of each tracker's node.
    numbers: BTreeMap<NodeId, usize>,
    trackers: Vec<ShownTracker>,
    delays: BTreeMap<PlayerId, DelaySlew>,
}

#[derive(Clone, Default)]
struct ShownTracker {
    owner: Option<PlayerId>,
    trajectory: Trajectory,
    smoother: PoseSmoother,
}

impl Screen {
    pub(super) fn new(people: usize) -> Self {
        Self {
            numbers: BTreeMap::new(),
            trackers: vec![ShownTracker::default(); people * TRACKERS],
            delays: BTreeMap::new(),
        }
    }

    /// Applies an event at session time `now`. Before the measurement, a delay takes effect at
    /// once, which shortens the warm-up.
    pub(super) fn apply(&mut self, event: &SessionEvent, now: Micros, is_measuring: bool) {
        match event {
            SessionEvent::Spawned(spawned) => {
                let spawn = &spawned.spawn;
                if let Some(Ok(number)) = spawn.name.strip_prefix(NAME).map(str::parse::<usize>) {
                    self.numbers.insert(spawn.node, number);
                    self.trackers[number].owner = Some(spawn.owner);
                }
            }
            SessionEvent::Input { node, frame } => {
                if let Some(number) = self.numbers.get(node) {
                    self.trackers[*number].trajectory.insert(*frame);
                }
            }
            SessionEvent::PlayoutDelay { player, delay } => {
                let slew = self
                    .delays
                    .entry(*player)
                    .or_insert(DelaySlew::new(INITIAL_DELAY));
                if is_measuring {
                    slew.aim(now, *delay);
                } else {
                    slew.jump(*delay);
                }
            }
            _ => {}
        }
    }

    /// Shows one frame to `people[viewer]` at session time `now`.
    pub(super) fn show(
        &mut self,
        people: &[Person],
        viewer: usize,
        now: Micros,
        errors: &mut PoseErrors,
    ) {
        let eye = people[viewer].true_at(HEAD, now).position;
        let others = (0..people.len()).filter(|person| *person != viewer);
        let distances = others.clone().map(|person| {
            (
                people[person].true_at(HEAD, now).position.distance(eye),
                person,
            )
        });
        let nearest = distances
            .min_by(|a, b| a.0.total_cmp(&b.0))
            .map(|(_, person)| person);
        for (person, tracker) in others.flat_map(|person| (0..TRACKERS).map(move |it| (person, it)))
        {
            let shown = &mut self.trackers[person * TRACKERS + tracker];
            let slew = shown.owner.and_then(|owner| self.delays.get(&owner));
            let at = slew.map_or(now - INITIAL_DELAY, |slew| slew.shown_at(now));
            let error = shown.smoother.show(&shown.trajectory, at).map(|pose| {
                let truth = people[person].true_at(tracker, at);
                PoseError {
                    distance_m: truth.position.distance(eye),
                    position_m: truth.position.distance(pose.position.as_dvec3()),
                    angle_rad: truth
                        .orientation
                        .angle_between(pose.orientation.as_dquat().normalize()),
                    delay: now.since(at),
                }
            });
            errors.record(error, nearest == Some(person) && tracker != HEAD);
        }
    }
}
