//! What the players of each network address have put into the world.

use std::collections::BTreeMap;

use synced_protocol::{message::NetworkHash, network::is_fair_share};

/// So many nodes a network may always have, and so many bytes; more only if it leaves as much to all others.
const NODES_MIN: usize = 1_024;
const BYTES_MIN: usize = 1024 * 1024;
const MEMORY_BYTES_MIN: usize = 4 * 1024 * 1024;

/// Nodes, with tombstones, and their bytes, encoded and in memory.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Amount {
    pub(crate) nodes: usize,
    pub(crate) bytes: usize,
    pub(crate) memory_bytes: usize,
}

/// The part of the world that each network has spawned, whoever owns it by now. What the host has spawned is in none.
/// The networks of one [site](NetworkHash::site) have one share.
#[derive(Debug, Default, Clone)]
pub(crate) struct Shares {
    by_network: BTreeMap<NetworkHash, Amount>,
    /// What was there before the changes since the last savepoint.
    undo: Vec<(NetworkHash, Amount)>,
}

impl Shares {
    /// Replaces an amount of `before` by one of `now`.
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

    /// Whether a network has no more than its share, when so much of the world is free.
    pub(crate) fn is_fair(&self, network: NetworkHash, left: Amount) -> bool {
        let own = self
            .by_network
            .get(&network.site())
            .copied()
            .unwrap_or_default();
        is_fair_share(own.nodes, left.nodes, NODES_MIN)
            && is_fair_share(own.bytes, left.bytes, BYTES_MIN)
            && is_fair_share(own.memory_bytes, left.memory_bytes, MEMORY_BYTES_MIN)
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
