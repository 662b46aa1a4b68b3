//! The updates that wait for one receiver's next bundle, and their accumulating priorities.

use std::{cmp::Reverse, mem, sync::Arc};

use synced_protocol::{
    id::{NodeId, PlayerId},
    input::Lod,
    limits::MAX_DATAGRAM_BYTES,
    live::{BundleWriter, Group},
    time::{Micros, Now},
};

use super::update::Update;

/// The usual size of the header of a group.
const HEADER_BYTES: usize = 6;
/// Few updates are smaller than this.
const UPDATE_BYTES_MIN: usize = 16;
/// The finer LODs were planned within the budget, so they overtake the coarsest one.
const PLANNED_WEIGHT: f32 = 64.0;
/// The number of waiting updates of one sender, whose trackers may differ in each.
const SENDER_UPDATES_MAX: usize = 128;

/// Has all that sorting needs, so that a long queue is sorted without reading its updates.
#[derive(Debug)]
struct QueuedUpdate {
    update: Arc<Update>,
    player: PlayerId,
    /// The local time since which the receiver has lacked news of the sender.
    since: Micros,
    lod: Lod,
    weight: f32,
    size: u32,
    /// The number of records that earlier bundles have taken.
    written: u32,
}

impl QueuedUpdate {
    /// The visible error grows with the time since the previous update and falls with the
    /// distance. Near senders need not wait at all, and every update eventually comes first.
    fn priority(&self, now: Micros) -> u64 {
        ((now.since(self.since) + self.lod.max(Lod::HALF_RATE).interval()).0 as f32 * self.weight)
            as u64
    }

    /// Passes the remaining records to `write` until it refuses one. Returns whether none is left.
    fn write(&mut self, mut write: impl FnMut(&Update, NodeId, &[u8]) -> bool) -> bool {
        while let Some((node, record)) = self.update.record(self.written as usize) {
            if !write(&self.update, node, record) {
                return false;
            }
            self.written += 1;
        }
        true
    }
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    updates: Vec<QueuedUpdate>,
    notices: Vec<(PlayerId, Lod)>,
    /// The updates that a flush tries to send, and the priorities of all; kept to reuse the
    /// allocations.
    urgent: Vec<QueuedUpdate>,
    priorities: Vec<Reverse<u64>>,
}

impl Queue {
    pub(super) const fn is_empty(&self) -> bool {
        self.updates.is_empty() && self.notices.is_empty()
    }

    pub(super) fn push(&mut self, update: &Arc<Update>, distance_m: f32) {
        let Group { player, lod, .. } = update.group();
        let weight = if lod < Lod::COARSEST {
            PLANNED_WEIGHT
        } else {
            1.0
        };
        self.updates.push(QueuedUpdate {
            update: update.clone(),
            player,
            since: update.encoded_at(),
            lod,
            // Beyond the range of the coarsest LOD, a greater distance would starve a tracker.
            weight: weight / distance_m.clamp(0.5, 64.0),
            size: (update.size() + HEADER_BYTES) as u32,
            written: 0,
        });
    }

    /// Announces a coarser LOD in the next bundle.
    pub(super) fn notify(&mut self, player: PlayerId, lod: Lod) {
        self.notices.push((player, lod));
    }

    /// Passes bundles of at most `allowance` bytes in total to `send`. The other records wait.
    /// Those of nodes that the receiver may not or does not want to see are dropped.
    pub(super) fn flush(
        &mut self,
        now: Now,
        mut allowance: usize,
        is_shown: impl Fn(NodeId) -> bool,
        writer: &mut BundleWriter,
        mut send: impl FnMut(&[u8]),
    ) {
        let size: usize = self
            .updates
            .iter()
            .map(|waiting| waiting.size as usize)
            .sum();
        if BundleWriter::HEADER_BYTES + size > allowance {
            self.take_urgent(now.local, allowance / UPDATE_BYTES_MIN);
        } else {
            mem::swap(&mut self.updates, &mut self.urgent);
        }
        let (mut sent, mut notices) = (0, self.notices.drain(..).peekable());
        loop {
            let bytes_max = allowance.min(MAX_DATAGRAM_BYTES);
            writer.begin(now.session);
            let mut write = |update: &Update, node, record: &[u8]| {
                let waited = now.local.since(update.encoded_at());
                !is_shown(node) || writer.add(update.group(), record, waited, bytes_max)
            };
            while self
                .urgent
                .get_mut(sent)
                .is_some_and(|waiting| waiting.write(&mut write))
            {
                sent += 1;
            }
            let notice = |(player, lod)| Group {
                player,
                lod,
                time: now.session,
            };
            while notices
                .next_if(|next| writer.add(notice(*next), &[], Micros::ZERO, bytes_max))
                .is_some()
            {}
            let Some(bundle) = writer.bytes() else { break };
            allowance -= bundle.len();
            send(bundle);
        }
        self.updates.extend(self.urgent.drain(..).skip(sent));
    }

    /// Replaces stale updates, and takes about `count` of the most urgent ones, in order.
    ///
    /// The others stay sorted by sender, so that the next call only merges the new ones. Sorting
    /// them all for each bundle would cost most when the server is overloaded.
    fn take_urgent(&mut self, now: Micros, count: usize) {
        self.updates
            .sort_by_key(|waiting| (waiting.player, waiting.since));
        let mut kept = 1;
        self.updates.dedup_by(|newer, older| {
            kept = if newer.player == older.player {
                kept + 1
            } else {
                1
            };
            // The last trackers of a sender would starve if a half-written update were replaced.
            let is_replaced = kept > SENDER_UPDATES_MAX
                || (kept > 1
                    && older.written == 0
                    && older.update.is_replaced_by(&newer.update, now));
            if is_replaced {
                (newer.since, kept) = (older.since, kept - 1);
                mem::swap(newer, older);
            }
            is_replaced
        });
        self.priorities.clear();
        self.priorities.extend(
            self.updates
                .iter()
                .map(|waiting| Reverse(waiting.priority(now))),
        );
        let Reverse(least) = if count < self.priorities.len() {
            *self.priorities.select_nth_unstable(count).1
        } else {
            Reverse(0)
        };
        self.urgent.extend(
            self.updates
                .extract_if(.., |waiting| waiting.priority(now) >= least),
        );
        self.urgent.sort_unstable_by_key(|waiting| {
            (
                Reverse(waiting.priority(now)),
                waiting.player,
                waiting.since,
            )
        });
    }
}
