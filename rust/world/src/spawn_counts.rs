//! Counts the scenes of each spawner by who has spawned them, regardless of who owns them now.
//! Declared nodes are counted in the same way.

use std::collections::{BTreeMap, btree_map::Entry};

use synced_protocol::{
    id::{NodeId, PlayerId},
    message::NetworkHash,
    mutation::Origin,
};

use crate::node::Node;

/// Whom a scene is counted for. Each scene counts for a player and a site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Account {
    Player(PlayerId),
    Site(NetworkHash),
    /// The site that has declared a node, which has [`NodeId::ROOT`] in place of a spawner.
    Declarer(NetworkHash),
}

impl Account {
    pub(crate) const fn both(player: PlayerId, network: NetworkHash) -> [Self; 2] {
        [Self::Player(player), Self::Site(network.site())]
    }
}

/// The number of existing scenes by spawner and account. A spawner inside a spawned scene has one
/// count for all instances, or each instance would multiply its limit.
#[derive(Debug, Default, Clone)]
pub(crate) struct SpawnCounts(BTreeMap<(NodeId, Account), usize>);

impl SpawnCounts {
    pub(crate) fn of<'a>(nodes: impl Iterator<Item = &'a Node>) -> Self {
        let mut counts = Self::default();
        nodes.for_each(|node| counts.add(node));
        counts
    }

    pub(crate) fn get(&self, spawner: NodeId, account: Account) -> usize {
        self.0.get(&(spawner, account)).copied().unwrap_or(0)
    }

    pub(crate) fn add(&mut self, node: &Node) {
        for key in keys(node).into_iter().flatten() {
            *self.0.entry(key).or_default() += 1;
        }
    }

    pub(crate) fn remove(&mut self, node: &Node) {
        for key in keys(node).into_iter().flatten() {
            match self.0.entry(key) {
                Entry::Occupied(count) if *count.get() == 1 => _ = count.remove(),
                entry => _ = entry.and_modify(|count| *count -= 1),
            }
        }
    }
}

fn keys(node: &Node) -> [Option<(NodeId, Account)>; 2] {
    match (node.origin(), node.id().spawner()) {
        (Origin::Scene { spawner, .. }, Some(player)) => {
            Account::both(player, node.creator()).map(|account| Some((spawner.spawner, account)))
        }
        (Origin::Authored, _) => [
            Some((NodeId::ROOT, Account::Declarer(node.creator().site()))),
            None,
        ],
        _ => [None; 2],
    }
}
