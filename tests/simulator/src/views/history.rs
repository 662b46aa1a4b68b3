//! Every state of the whole world, and every call.

use std::{collections::BTreeMap, ops::Bound};

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    mutation::Receivers,
};
use synced_world::World;

/// The results of the committed log.
#[derive(Debug, Default)]
pub struct History {
    worlds: BTreeMap<LogIndex, World>,
    calls: BTreeMap<LogIndex, Vec<CommittedCall>>,
    /// The player of each entry that is a transaction.
    authors: BTreeMap<LogIndex, PlayerId>,
}

/// The call that ends a committed transaction.
#[derive(Debug, Clone, Copy)]
pub struct CommittedCall {
    /// The transaction's operation.
    pub op: u64,
    /// The node.
    pub node: NodeId,
    /// The player who made the call.
    pub caller: PlayerId,
    /// The players who run the method, if they see the node.
    pub receivers: Receivers,
}

impl History {
    /// Records the world after an entry, the player who has proposed that, and the entry's calls.
    pub fn record(&mut self, world: &World, author: Option<PlayerId>, calls: Vec<CommittedCall>) {
        let index = world.log_index();
        self.authors.extend(author.map(|author| (index, author)));
        self.worlds.insert(index, world.clone());
        self.calls.insert(index, calls);
    }

    /// Returns the world at an index, or `None` before the first entry.
    #[must_use]
    pub fn world_at(&self, index: LogIndex) -> Option<&World> {
        self.worlds
            .range(..=index)
            .next_back()
            .map(|(_, world)| world)
    }

    /// Returns the world at an index and all later ones, each with the player whose transaction has
    /// led to it.
    pub fn worlds_since(
        &self,
        index: LogIndex,
    ) -> impl Iterator<Item = (&World, Option<PlayerId>)> {
        let later = self.worlds.range(index.next()..);
        let later = later.map(|(index, world)| (world, self.authors.get(index).copied()));
        let first = self.world_at(index).map(|world| (world, None));
        first.into_iter().chain(later)
    }

    /// Returns the calls after an index in log order, each with the world after its entry.
    pub fn calls_after(
        &self,
        index: LogIndex,
    ) -> impl Iterator<Item = (LogIndex, CommittedCall, &World)> {
        let calls = self.calls.range((Bound::Excluded(index), Bound::Unbounded));
        calls.flat_map(|(index, calls)| {
            calls
                .iter()
                .map(|call| (*index, *call, &self.worlds[index]))
        })
    }
}
