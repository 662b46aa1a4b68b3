//! Which player has written the latest versions of properties.

use std::collections::{BTreeMap, VecDeque};

use synced_protocol::{
    id::{LogIndex, PlayerId},
    limits::MAX_PROPOSALS_IN_FLIGHT,
    message::Change,
    mutation::Mutation,
};

/// The log entries with each player's latest writes, as many as can be undecided in its game.
///
/// Every server keeps them, so that a new leader does not take a player's own write for another's.
#[derive(Debug, Default)]
pub(in crate::room) struct RecentWriters(BTreeMap<PlayerId, VecDeque<LogIndex>>);

impl RecentWriters {
    /// Whether an entry holds a write of this player.
    pub(in crate::room) fn has_written(&self, player: PlayerId, index: LogIndex) -> bool {
        let entries = self.0.get(&player);
        entries.is_some_and(|entries| entries.binary_search(&index).is_ok())
    }

    /// Records an entry when it is appended, and again when it is committed.
    pub(super) fn record(&mut self, index: LogIndex, change: &Change) {
        match change {
            Change::Transaction {
                player,
                transaction,
                ..
            } if *player != PlayerId::SERVER && transaction.steps.iter().any(sets_versions) => {
                let entries = self.0.entry(*player).or_default();
                if entries.back().is_none_or(|last| *last < index) {
                    if entries.len() == MAX_PROPOSALS_IN_FLIGHT {
                        entries.pop_front();
                    }
                    entries.push_back(index);
                }
            }
            // The player's next game has seen nothing yet.
            Change::PlayerLeft { player } => _ = self.0.remove(player),
            Change::PlayerReturned { player, .. } => _ = self.0.remove(&player.player),
            _ => {}
        }
    }

    /// Forgets the entries that another leader may replace.
    pub(super) fn truncate_after(&mut self, committed: LogIndex) {
        for entries in self.0.values_mut() {
            entries.truncate(entries.partition_point(|index| *index <= committed));
        }
    }
}

const fn sets_versions(step: &Mutation) -> bool {
    matches!(step, Mutation::SetProperties { .. } | Mutation::Spawn(_))
}
