//! Lets a state machine obtain its state by other means than Raft's snapshots.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    id::{GroupId, LogIndex, ServerId},
    store::LogSnapshot,
};

use super::Consensus;
use crate::group::Group;

impl Consensus {
    /// Makes a running group report [`SnapshotOffered`](crate::RaftEvent::SnapshotOffered) instead
    /// of downloading snapshots at once. The driver must answer each of these events.
    pub fn report_offers(&mut self, group: GroupId) {
        self.groups.update(group, Group::report_offers);
    }

    /// Answers the offer of a leader's snapshot at an index. `parts` must hold the same state as
    /// that snapshot, and are installed in its place. With `None`, the snapshot is downloaded. Does
    /// nothing if the offer was answered or replaced.
    pub fn answer_offer(
        &mut self,
        group: GroupId,
        offer: (ServerId, LogIndex),
        parts: Option<Vec<Bytes>>,
    ) {
        self.with_group(group, |group, io| group.answer_offer(io, offer, parts));
    }

    /// Returns the snapshot that this leader is offering to a follower, if any.
    #[must_use]
    pub fn offered_snapshot(&self, group: GroupId, to: ServerId) -> Option<&Arc<LogSnapshot>> {
        self.groups.get(group)?.offered_snapshot(to)
    }

    /// Whether the log reaches `index`, and [`Consensus::entries_after`] it omits no entry.
    #[must_use]
    pub fn has_entries_after(&self, group: GroupId, index: LogIndex) -> bool {
        self.groups
            .get(group)
            .is_some_and(|group| group.has_entries_after(index))
    }

    /// Declares the state machine's state wrong. The replica then hands over any leadership, sends
    /// no snapshot and cannot be unloaded. It still votes and stores entries.
    pub fn distrust_state(&mut self, group: GroupId) {
        self.with_group(group, Group::distrust_state);
    }

    /// Ends [`Consensus::distrust_state`], and requests a snapshot that replaces the stored one
    /// even at the same index. No snapshot is sent until then.
    pub fn trust_state(&mut self, group: GroupId) {
        self.with_group(group, Group::trust_state);
    }
}
