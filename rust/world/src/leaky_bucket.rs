//! Leaky buckets that limit the rate at which transactions touch nodes.
//!
//! The buckets use log timestamps, so all replicas reach the same decision. A client starts with
//! empty buckets because snapshots omit the levels. It is therefore more permissive, and accepts
//! every entry that the servers applied.

use synced_protocol::{
    limits::{
        GRANTED_TOUCHED_NODES, MAX_TOUCHED_NODES, SHARED_TOUCHED_NODES,
        SHARED_TOUCHED_NODES_PER_SECOND, TOUCHED_NODES_PER_SECOND,
    },
    time::Micros,
};

/// A leaky bucket, represented by the time at which it will be empty. Each player has a bucket.
/// Usage beyond a player's guaranteed amount also fills a shared bucket.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct TouchBucket {
    empty_at: Micros,
}

impl TouchBucket {
    pub(crate) const fn new(empty_at: Micros) -> Self {
        Self { empty_at }
    }

    pub(crate) const fn empty_at(self) -> Micros {
        self.empty_at
    }

    /// Returns the number of nodes that the player's next transaction may touch.
    pub(crate) fn available(self, now: Micros, shared: Self) -> usize {
        if self.empty_at.max(shared.empty_at) <= now {
            return MAX_TOUCHED_NODES;
        }
        let own = self.level(now, TOUCHED_NODES_PER_SECOND);
        let shared = shared.level(now, SHARED_TOUCHED_NODES_PER_SECOND);
        let granted = GRANTED_TOUCHED_NODES.saturating_sub(own);
        let available = granted + SHARED_TOUCHED_NODES.saturating_sub(shared);
        available.min(MAX_TOUCHED_NODES.saturating_sub(own))
    }

    /// Adds the nodes that a transaction touched, whether it was applied or rejected.
    pub(crate) fn fill(&mut self, now: Micros, nodes: usize, shared: &mut Self) {
        if nodes == 0 {
            return;
        }
        let own = self.level(now, TOUCHED_NODES_PER_SECOND);
        let beyond = (own + nodes).saturating_sub(GRANTED_TOUCHED_NODES.max(own));
        self.add(now, nodes, TOUCHED_NODES_PER_SECOND);
        shared.add(now, beyond, SHARED_TOUCHED_NODES_PER_SECOND);
    }

    const fn level(self, now: Micros, per_second: u64) -> usize {
        (self.empty_at.since(now).0.saturating_mul(per_second) / 1_000_000) as usize
    }

    fn add(&mut self, now: Micros, nodes: usize, per_second: u64) {
        let span = Micros(nodes as u64 * 1_000_000 / per_second);
        self.empty_at = self.empty_at.max(now) + span;
    }
}
