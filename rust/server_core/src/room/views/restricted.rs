//! Keeps the digest of the nodes that not everyone sees, so that the digest of a view costs as much
//! as that view's own nodes, and not as much as the world.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{id::NodeId, view::Sight};
use synced_world::World;

use super::exposure::{Exposure, OPEN};

#[derive(Debug, Default)]
pub(super) struct RestrictedNodes {
    digests: BTreeMap<NodeId, u64>,
    sum: u64,
    outside_units: BTreeSet<NodeId>,
}

impl RestrictedNodes {
    /// Records the current state of a node.
    pub(super) fn update(&mut self, id: NodeId, exposure: &Exposure, world: &World) {
        let digest = world
            .node(id)
            .filter(|_| *exposure != OPEN)
            .map(|node| node.digest_for(Sight::Full));
        let before = match digest {
            Some(digest) => self.digests.insert(id, digest),
            None => self.digests.remove(&id),
        };
        self.sum = self
            .sum
            .wrapping_sub(before.unwrap_or(0))
            .wrapping_add(digest.unwrap_or(0));
        if digest.is_some() && exposure.unit.is_none() {
            self.outside_units.insert(id);
        } else {
            self.outside_units.remove(&id);
        }
    }

    /// Returns the digest of the world without these nodes.
    pub(super) const fn open_digest(&self, world: &World) -> u64 {
        world.digest().wrapping_sub(self.sum)
    }

    /// The nodes that only rules restrict.
    pub(super) fn outside_units(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.outside_units.iter().copied()
    }
}
