//! A set of nodes that are visited in turn.

use std::{collections::BTreeSet, ops::Bound};

use synced_protocol::id::NodeId;

/// Nodes that are polled a few at a time.
#[derive(Debug, Default)]
pub struct Turns {
    nodes: BTreeSet<NodeId>,
    last: NodeId,
}

impl Turns {
    /// Lets a node take part.
    pub fn insert(&mut self, id: NodeId) {
        self.nodes.insert(id);
    }

    /// Ends a node's turns.
    pub fn remove(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    /// Replaces `batch` with at most `count` different nodes, continuing after the last batch.
    pub fn next(&mut self, count: usize, batch: &mut Vec<NodeId>) {
        let later = self
            .nodes
            .range((Bound::Excluded(self.last), Bound::Unbounded));
        batch.clear();
        batch.extend(later.chain(self.nodes.range(..=self.last)).take(count));
        self.last = batch.last().copied().unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_gets_its_turn_and_no_batch_repeats_one() {
        let (mut turns, mut batch) = (Turns::default(), Vec::new());
        (1..=3).for_each(|id| turns.insert(NodeId(id)));
        let batches = [2, 2, 9].map(|count| {
            turns.next(count, &mut batch);
            batch.iter().map(|id| id.0).collect::<Vec<_>>()
        });
        assert_eq!(batches, [vec![1, 2], vec![3, 1], vec![2, 3, 1]]);
    }
}
