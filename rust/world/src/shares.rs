//! Per-IP quotas on the nodes and bytes that players add to the world.

use std::collections::BTreeMap;

use synced_protocol::{
    message::NetworkHash,
    mutation::{Limit, Rejection},
    network::is_fair_share,
};

/// The number of nodes and bytes that a network is always allowed. Beyond that, a network may not
/// use more than remains free.
const NODES_MIN: usize = 1_024;
const BYTES_MIN: usize = 1024 * 1024;
const MEMORY_BYTES_MIN: usize = 4 * 1024 * 1024;

/// A number of nodes, including tombstones, with their encoded size and memory cost.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Amount {
    /// The number of nodes and tombstones.
    pub nodes: usize,
    /// An upper bound on the encoded size, in bytes.
    pub bytes: usize,
    /// The [memory](synced_protocol::memory) cost, in bytes.
    pub memory_bytes: usize,
}

impl Amount {
    pub(crate) const fn plus(self, other: Self) -> Self {
        Self {
            nodes: self.nodes + other.nodes,
            bytes: self.bytes + other.bytes,
            memory_bytes: self.memory_bytes + other.memory_bytes,
        }
    }

    pub(crate) fn min(self, other: Self) -> Self {
        Self {
            nodes: self.nodes.min(other.nodes),
            bytes: self.bytes.min(other.bytes),
            memory_bytes: self.memory_bytes.min(other.memory_bytes),
        }
    }

    /// Whether a network may use this much, given that `left` remains free in the world.
    pub(crate) fn is_fair_share(self, left: Self) -> bool {
        is_fair_share(self.nodes, left.nodes, NODES_MIN)
            && is_fair_share(self.bytes, left.bytes, BYTES_MIN)
            && is_fair_share(self.memory_bytes, left.memory_bytes, MEMORY_BYTES_MIN)
    }

    /// Checks that this free space is enough for `needed`.
    pub(crate) const fn check_covers(self, needed: Self) -> Result<(), Rejection> {
        if self.nodes < needed.nodes {
            Err(Rejection::TooLarge(Limit::Nodes))
        } else if self.bytes < needed.bytes || self.memory_bytes < needed.memory_bytes {
            Err(Rejection::TooLarge(Limit::WorldBytes))
        } else {
            Ok(())
        }
    }
}

/// The nodes and bytes that each network has spawned, regardless of who owns the nodes now. Nodes
/// spawned by the host are not counted. All networks of a [site](NetworkHash::site) share one
/// quota.
#[derive(Debug, Default, Clone)]
pub(crate) struct Shares {
    by_network: BTreeMap<NetworkHash, Amount>,
    /// The previous amounts, for rolling back to the last savepoint.
    undo: Vec<(NetworkHash, Amount)>,
}

impl Shares {
    /// Subtracts `before` from the network's usage and adds `now`.
    pub(crate) fn change(&mut self, network: NetworkHash, before: Amount, now: Amount) {
        if network == NetworkHash::default() {
            return;
        }
        let network = network.site();
        let own = self.by_network.entry(network).or_default();
        self.undo.push((network, *own));
        own.nodes = own.nodes + now.nodes - before.nodes;
        own.bytes = own.bytes + now.bytes - before.bytes;
        own.memory_bytes = own.memory_bytes + now.memory_bytes - before.memory_bytes;
        if *own == Amount::default() {
            self.by_network.remove(&network);
        }
    }

    pub(crate) fn of(&self, network: NetworkHash) -> Amount {
        self.by_network
            .get(&network.site())
            .copied()
            .unwrap_or_default()
    }

    pub(crate) fn commit(&mut self) {
        self.undo.clear();
    }

    pub(crate) fn roll_back(&mut self) {
        while let Some((network, before)) = self.undo.pop() {
            if before == Amount::default() {
                self.by_network.remove(&network);
            } else {
                self.by_network.insert(network, before);
            }
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NetworkHash, Amount)> + '_ {
        self.by_network
            .iter()
            .map(|(network, own)| (*network, *own))
    }
}
