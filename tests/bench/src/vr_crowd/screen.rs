//! Shows the other players' trackers as the addon does.

use std::{collections::BTreeMap, sync::Arc};

use synced_client::{
    event::SessionEvent,
    playout::{DelaySlew, PREDICTION_MAX, PoseSmoother, Trajectory, predicted_time},
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
};

use super::{
    errors::{ShownFrame, ShownPose},
    people::{Person, TRACKERS},
};

/// The playout delay of a player whose stream has not been measured yet.
const INITIAL_DELAY: Micros = Micros::from_millis(50);
/// A player's first playout delay is adopted at once if it exceeds the initial one by this much.
const FIRST_SLEW_MAX: Micros = Micros::from_millis(60);
/// Every frame is shown, but so few are kept that they have about this many people per frame.
const KEPT_PEOPLE: usize = 32;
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
    frame_count: usize,
}

#[derive(Clone, Default)]
struct ShownTracker {
    owner: Option<PlayerId>,
    trajectory: Trajectory,
    newest: Micros,
    smoother: PoseSmoother,
}

impl Screen {
    pub(super) fn new(people: usize) -> Self {
        Self {
            numbers: BTreeMap::new(),
            trackers: vec![ShownTracker::default(); people * TRACKERS],
            delays: BTreeMap::new(),
            frame_count: 0,
        }
    }

    /// Applies an event at session time `now`.
    pub(super) fn apply(&mut self, event: &SessionEvent, now: Micros) {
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
                    let tracker = &mut self.trackers[*number];
                    tracker.trajectory.insert(*frame);
                    tracker.newest = tracker.newest.max(frame.sampled_at);
                }
            }
            SessionEvent::PlayoutDelay { player, delay } => {
                let delay = delay.trackers;
                let is_distant = delay >= INITIAL_DELAY + FIRST_SLEW_MAX;
                let first = DelaySlew::new(if is_distant { delay } else { INITIAL_DELAY });
                self.delays.entry(*player).or_insert(first).aim(now, delay);
            }
            _ => {}
        }
    }

    /// Shows one frame to `people[viewer]` at session time `now`, and returns it if it is kept.
    pub(super) fn show(
        &mut self,
        people: &Arc<[Person]>,
        viewer: usize,
        now: Micros,
    ) -> Option<ShownFrame> {
        self.frame_count += 1;
        let is_kept = self
            .frame_count
            .is_multiple_of(people.len().div_ceil(KEPT_PEOPLE));
        let mut frame = ShownFrame {
            people: people.clone(),
            viewer,
            at: now,
            poses: Vec::new(),
            missing: 0,
        };
        let trackers = self.trackers.iter_mut().enumerate();
        for (number, shown) in trackers.filter(|(number, _)| number / TRACKERS != viewer) {
            let slew = shown.owner.and_then(|owner| self.delays.get(&owner));
            let shown_at = slew.map_or(now - INITIAL_DELAY, |slew| slew.shown_at(now));
            let predicted_at = predicted_time(shown_at, now, PREDICTION_MAX);
            match shown
                .smoother
                .predict(&shown.trajectory, shown_at, predicted_at)
            {
                // A stream that has run dry grows older, whatever its playout delay is.
                Some(pose) if is_kept => frame.poses.push(ShownPose {
                    person: number / TRACKERS,
                    tracker: number % TRACKERS,
                    position: pose.position,
                    age: now.since(predicted_at.min(shown.newest + PREDICTION_MAX)),
                    unpredicted_age: now.since(shown_at.min(shown.newest)),
                }),
                Some(_) => {}
                None => frame.missing += 1,
            }
        }
        is_kept.then_some(frame)
    }
}
