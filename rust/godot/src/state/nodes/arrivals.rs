//! The nodes that have entered the view, and wait for the stream that tells where they are.

use std::collections::BTreeMap;

use synced_protocol::{id::NodeId, time::Micros};

use crate::engine::placement::Undetected;

/// The physics ticks for which a node waits for its stream, before it counts as resting.
const SILENT_TICKS: u32 = 20;
/// The longest wait in physics ticks, whatever time the stream claims to be from.
const TICKS_MAX: u32 = 120;
/// The physics ticks from the playout of a pose until the engine has moved the colliders there.
const MOVING_TICKS: u32 = 3;

#[derive(Debug)]
struct Arrival {
    colliders: Undetected,
    /// The session time of the first streamed value.
    first: Option<Micros>,
    ticks_left: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Arrivals(BTreeMap<NodeId, Arrival>);

impl Arrivals {
    /// A snapshot brings the streams with it, so its nodes do not wait for one.
    pub(crate) fn add(&mut self, id: NodeId, colliders: Undetected, is_in_snapshot: bool) {
        let arrival = Arrival {
            colliders,
            first: None,
            ticks_left: if is_in_snapshot { 0 } else { SILENT_TICKS },
        };
        self.0.insert(id, arrival);
    }

    /// Records a streamed value. Returns whether the node has been waiting for it.
    pub(crate) fn streamed(&mut self, id: NodeId, stamp: Micros) -> bool {
        let waiting = self.0.get_mut(&id).filter(|it| it.first.is_none());
        let Some(arrival) = waiting else { return false };
        (arrival.first, arrival.ticks_left) = (Some(stamp), TICKS_MAX);
        true
    }

    /// Counts a tick. `shown_at` returns a node's playout time, if another player still moves it.
    pub(crate) fn tick(&mut self, shown_at: impl Fn(NodeId) -> Option<Micros>) {
        let placed = self.0.extract_if(.., |id, arrival| {
            let Some(shown_at) = shown_at(*id).filter(|_| arrival.ticks_left > 0) else {
                return true;
            };
            arrival.ticks_left -= 1;
            if arrival.first.is_some_and(|first| first <= shown_at) {
                arrival.ticks_left = arrival.ticks_left.min(MOVING_TICKS);
            }
            false
        });
        placed.for_each(|(_, arrival)| arrival.colliders.end());
    }

    pub(crate) fn release(&mut self, id: NodeId) {
        if let Some(arrival) = self.0.remove(&id) {
            arrival.colliders.end();
        }
    }

    pub(crate) fn release_all(&mut self) {
        self.tick(|_| None);
    }
}
