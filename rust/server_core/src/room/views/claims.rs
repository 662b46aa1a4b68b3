//! The units that a player claims to have in its cache.
//!
//! A claim is compared only with nodes that are about to be sent anyway. The answer therefore tells
//! a player nothing that the nodes themselves would not.

use std::collections::BTreeMap;

use synced_protocol::{
    cache::Claim, id::NodeId, limits::MAX_CLAIMED_NODES, update::ViewChange, view::Sight,
};
use synced_world::Node;

#[derive(Debug, Default)]
pub(super) struct Claims {
    /// Each claim with the key of its checksums.
    units: BTreeMap<NodeId, (u64, Claim)>,
    cost: usize,
}

impl Claims {
    /// Replaces the claim for a unit. A claim beyond the limit only withdraws the earlier one.
    pub(super) fn add(&mut self, key: u64, claim: Claim) {
        self.remove(claim.unit);
        if !claim.nodes.is_empty() && self.cost + claim.cost() <= MAX_CLAIMED_NODES {
            self.cost += claim.cost();
            self.units.insert(claim.unit, (key, claim));
        }
    }

    pub(super) fn remove(&mut self, unit: NodeId) -> Option<(u64, Claim)> {
        self.units
            .remove(&unit)
            .inspect(|(_, claim)| self.cost -= claim.cost())
    }

    /// Returns the changes with which the visible nodes of a unit enter, and uses up its claim.
    /// Adds the number of checksums and values that it has examined to `work`.
    pub(super) fn enter(
        &mut self,
        unit: NodeId,
        nodes: &[(&Node, Sight)],
        work: &mut usize,
    ) -> Vec<ViewChange> {
        let whole =
            |&(node, sight): &(&Node, Sight)| ViewChange::Enter(Box::new(node.entry_for(sight)));
        let Some((
            key,
            Claim {
                copy,
                nodes: claimed,
                ..
            },
        )) = self.remove(unit)
        else {
            return nodes.iter().map(whole).collect();
        };
        *work += claimed.len();
        let indexes: BTreeMap<_, u32> = claimed.into_iter().zip(0..).collect();
        let mut changes = Vec::new();
        for seen @ (node, sight) in nodes {
            *work += node.properties().len();
            match (
                indexes.get(&node.checksum_for(*sight, key)),
                changes.last_mut(),
            ) {
                (Some(index), Some(ViewChange::Recall { first, count, .. }))
                    if *first + *count == *index =>
                {
                    *count += 1
                }
                (Some(&first), _) => changes.push(ViewChange::Recall {
                    copy,
                    first,
                    count: 1,
                }),
                (None, _) => changes.push(whole(seen)),
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claims_beyond_the_limit_are_dropped_until_others_are_withdrawn() {
        let claim = |unit, nodes| Claim {
            unit: NodeId(unit),
            copy: 0,
            nodes: vec![[0; 8]; nodes],
        };
        let mut claims = Claims::default();
        (0..100).for_each(|unit| claims.add(0, claim(unit, 1_000)));
        assert_eq!((claims.units.len(), claims.cost), (16, 16 * 1_008));
        claims.add(0, claim(3, 0));
        claims.add(0, claim(99, 1_000));
        assert!(claims.remove(NodeId(99)).is_some() && claims.remove(NodeId(3)).is_none());
    }
}
