//! The senders whom each receiver has blocked.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{id::PlayerId, link::ConnectionId};

#[derive(Debug, Default)]
pub(super) struct Blocks(BTreeMap<ConnectionId, BTreeSet<PlayerId>>);

impl Blocks {
    pub(super) fn contains(&self, receiver: ConnectionId, sender: PlayerId) -> bool {
        self.0
            .get(&receiver)
            .is_some_and(|blocked| blocked.contains(&sender))
    }

    /// Returns the senders whose block has begun or ended.
    pub(super) fn set(&mut self, receiver: ConnectionId, senders: &[PlayerId]) -> Vec<PlayerId> {
        let before = self.0.remove(&receiver).unwrap_or_default();
        let after: BTreeSet<_> = senders.iter().copied().collect();
        let changed = before.symmetric_difference(&after).copied().collect();
        if !after.is_empty() {
            self.0.insert(receiver, after);
        }
        changed
    }
}
