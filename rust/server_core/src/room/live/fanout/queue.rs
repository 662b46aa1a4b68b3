//! The records that wait for one receiver's next bundle, and their accumulating priorities.

use std::cmp::Reverse;

use bytes::Bytes;
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Level,
    limits::MAX_DATAGRAM_BYTES,
    live::{BundleWriter, Group},
    time::{Micros, Now},
};

/// A record that has waited this long is replaced by the next one of its tracker.
const STALE: Micros = Micros::from_millis(40);
/// The same for a record with a button change or a jump.
const STALE_EVENT: Micros = Micros::from_secs(1);
/// The usual share of a record in the header of its group.
const HEADER_BYTES: usize = 2;
/// Few records are smaller than this.
const RECORD_BYTES_MIN: usize = 12;
/// The finer levels were planned within the budget, so they overtake the coarsest one.
const PLANNED_WEIGHT: f32 = 16.0;

/// A record of one tracker.
#[derive(Debug, Clone)]
pub(super) struct QueuedRecord {
    pub(super) group: Group,
    node: NodeId,
    record: Bytes,
    queued_at: Micros,
    stale_at: Micros,
    /// The local time since which the receiver has lacked news of the tracker.
    since: Micros,
    distance_m: f32,
}

impl QueuedRecord {
    pub(super) fn new(now: Micros, group: Group, node: NodeId, record: Bytes) -> Self {
        Self {
            group,
            node,
            record,
            queued_at: now,
            stale_at: now + STALE,
            since: now,
            distance_m: 1.0,
        }
    }

    /// Creates a record with an event, which stays worth sending for longer.
    pub(super) fn with_event(now: Micros, group: Group, node: NodeId, record: Bytes) -> Self {
        Self {
            stale_at: now + STALE_EVENT,
            ..Self::new(now, group, node, record)
        }
    }

    /// The visible error grows with the wait and falls with the distance, so every record
    /// eventually comes first.
    fn priority(&self, now: Micros) -> u64 {
        let weight = if self.group.level < Level::COARSEST {
            PLANNED_WEIGHT
        } else {
            1.0
        };
        ((now.since(self.since) + Level::HALF_RATE.interval()).0 as f32 * weight / self.distance_m)
            as u64
    }
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    updates: Vec<QueuedRecord>,
    notices: Vec<(PlayerId, Level)>,
    /// The records that a flush tries to send, and the priorities of all; kept to reuse the
    /// allocations.
    urgent: Vec<QueuedRecord>,
    priorities: Vec<Reverse<u64>>,
}

impl Queue {
    pub(super) const fn is_empty(&self) -> bool {
        self.updates.is_empty() && self.notices.is_empty()
    }

    /// The approximate size of the bundles that the records need.
    pub(super) fn bytes(&self) -> usize {
        let sizes = self
            .updates
            .iter()
            .map(|update| update.record.len() + HEADER_BYTES);
        BundleWriter::HEADER_BYTES + sizes.sum::<usize>()
    }

    pub(super) fn push(&mut self, updates: &[QueuedRecord], distance_m: f32) {
        // Beyond the range of the coarsest level, a greater distance would starve a tracker.
        let distance_m = distance_m.clamp(0.5, 64.0);
        self.updates
            .extend(updates.iter().map(|update| QueuedRecord {
                distance_m,
                ..update.clone()
            }));
    }

    /// Announces a coarser level in the next bundle.
    pub(super) fn notify(&mut self, player: PlayerId, level: Level) {
        self.notices.push((player, level));
    }

    /// Drops the records of nodes that the receiver may not or does not want to see.
    pub(super) fn retain(&mut self, is_shown: impl Fn(NodeId) -> bool) {
        self.updates.retain(|update| is_shown(update.node));
    }

    /// Passes bundles of at most `allowance` bytes in total to `send`. The other records wait.
    pub(super) fn flush(
        &mut self,
        now: Now,
        mut allowance: usize,
        writer: &mut BundleWriter,
        mut send: impl FnMut(&[u8]),
    ) {
        if self.bytes() > allowance {
            self.take_urgent(now.local, allowance / RECORD_BYTES_MIN);
        } else {
            std::mem::swap(&mut self.updates, &mut self.urgent);
        }
        let mut updates = self.urgent.iter().peekable();
        let mut notices = self.notices.drain(..).peekable();
        loop {
            let bytes_max = allowance.min(MAX_DATAGRAM_BYTES);
            writer.begin(now.session);
            while updates
                .next_if(|update| {
                    writer.add(
                        update.group,
                        &update.record,
                        now.local.since(update.queued_at),
                        bytes_max,
                    )
                })
                .is_some()
            {}
            let notice = |(player, level)| Group {
                player,
                level,
                time: now.session,
            };
            while notices
                .next_if(|it| writer.add(notice(*it), &[], Micros::ZERO, bytes_max))
                .is_some()
            {}
            let Some(bundle) = writer.bytes() else { break };
            allowance -= bundle.len();
            send(bundle);
        }
        let sent = self.urgent.len() - updates.len();
        self.updates.extend(self.urgent.drain(..).skip(sent));
    }

    /// Replaces stale records, and takes about `count` of the most urgent ones, in order.
    ///
    /// The others stay sorted by node, so that the next call only merges the new ones. Sorting them
    /// all for each bundle would cost most when the server is overloaded.
    fn take_urgent(&mut self, now: Micros, count: usize) {
        self.updates
            .sort_by_key(|update| (update.node, update.group.time));
        self.updates.dedup_by(|newer, older| {
            let is_replaced = newer.node == older.node && older.stale_at <= now;
            if is_replaced {
                newer.since = older.since;
                std::mem::swap(newer, older);
            }
            is_replaced
        });
        self.priorities.clear();
        self.priorities.extend(
            self.updates
                .iter()
                .map(|update| Reverse(update.priority(now))),
        );
        let Reverse(least) = if count < self.priorities.len() {
            *self.priorities.select_nth_unstable(count).1
        } else {
            Reverse(0)
        };
        self.urgent.extend(
            self.updates
                .extract_if(.., |update| update.priority(now) >= least),
        );
        self.urgent.sort_unstable_by_key(|update| {
            (
                Reverse(update.priority(now)),
                update.group.player,
                update.group.time,
            )
        });
    }
}
