//! The nodes that have entered the view, and wait for the stream that tells where they are.

use std::collections::BTreeMap;

use godot::prelude::*;
use synced_protocol::{id::NodeId, time::Micros};

use crate::engine::placement::Undetected;

/// The physics ticks for which a node waits for its stream, before it counts as resting.
const SILENT_TICKS: u32 = 20;
/// The longest wait in physics ticks, whatever time the stream claims to be from.
const TICKS_MAX: u32 = 120;
/// The physics ticks from the playout of a pose until the engine has moved the colliders there.
const MOVING_TICKS: u32 = 3;
/// How long a node counts as moving after a streamed value.
const MOVING_TIME: Micros = Micros::from_millis(500);

/// When a node's stream is expected.
#[derive(Debug, Clone, Copy)]
pub(crate) enum StreamDue {
    /// With the snapshot, if the node moves.
    AtJoin,
    /// Soon, if the node moves.
    IfMoving,
    /// A tracker has no resting pose.
    Always,
}

#[derive(Debug)]
struct Arrival {
    colliders: Vec<Gd<Node>>,
    /// The session time of the first streamed value.
    first: Option<Micros>,
    ticks_left: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Arrivals {
    waiting: BTreeMap<NodeId, Arrival>,
    undetected: Undetected,
    /// The local time of the last streamed value of each node that the local scene lacks.
    missed: BTreeMap<NodeId, Micros>,
}

impl Arrivals {
    pub(crate) fn add(
        &mut self,
        id: NodeId,
        root: &Gd<Node>,
        due: StreamDue,
        with_platforms: bool,
    ) {
        self.release(id);
        let arrival = Arrival {
            colliders: self.undetected.begin(root, with_platforms),
            first: None,
            ticks_left: match due {
                StreamDue::AtJoin => 0,
                StreamDue::IfMoving => SILENT_TICKS,
                StreamDue::Always => TICKS_MAX,
            },
        };
        if !arrival.colliders.is_empty() {
            self.waiting.insert(id, arrival);
        }
    }

    /// Records a streamed value for a node of the session that the local scene lacks.
    pub(crate) fn missed(&mut self, id: NodeId, now: Micros) {
        self.missed.insert(id, now);
    }

    /// Whether the node was moving just before the local scene got it.
    pub(crate) fn was_moving(&self, id: NodeId, now: Micros) -> bool {
        self.missed
            .get(&id)
            .is_some_and(|at| now.since(*at) < MOVING_TIME)
    }

    /// Records a streamed value.
    pub(crate) fn streamed(&mut self, id: NodeId, stamp: Micros) {
        let waiting = self.waiting.get_mut(&id);
        if let Some(arrival) = waiting.filter(|arrival| arrival.first.is_none()) {
            (arrival.first, arrival.ticks_left) = (Some(stamp), TICKS_MAX);
        }
    }

    /// Counts a tick. `shown_at` returns a node's playout time, if another player still moves it.
    pub(crate) fn tick(&mut self, shown_at: impl Fn(NodeId) -> Option<Micros>) {
        let placed = self.waiting.extract_if(.., |id, arrival| {
            let Some(shown_at) = shown_at(*id).filter(|_| arrival.ticks_left > 0) else {
                return true;
            };
            arrival.ticks_left -= 1;
            if arrival.first.is_some_and(|first| first <= shown_at) {
                arrival.ticks_left = arrival.ticks_left.min(MOVING_TICKS);
            }
            false
        });
        placed.for_each(|(_, arrival)| self.undetected.end(&arrival.colliders));
    }

    pub(crate) fn release(&mut self, id: NodeId) {
        self.missed.remove(&id);
        if let Some(arrival) = self.waiting.remove(&id) {
            self.undetected.end(&arrival.colliders);
        }
    }

    pub(crate) fn release_all(&mut self) {
        self.missed.clear();
        self.tick(|_| None);
    }
}
