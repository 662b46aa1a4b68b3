//! A queue of decoded changes that counts their memory.

use std::collections::VecDeque;

use synced_protocol::message::Change;

use crate::config::APPEND_QUEUE_MEMORY_BYTES_MAX;

/// Changes that wait for the log, in their order.
#[derive(Debug, Default)]
pub(crate) struct ChangeQueue {
    changes: VecDeque<Change>,
    memory_bytes: usize,
}

impl ChangeQueue {
    pub(crate) fn len(&self) -> usize {
        self.changes.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Whether the queued transactions have reached the memory limit.
    pub(crate) const fn is_memory_full(&self) -> bool {
        self.memory_bytes >= APPEND_QUEUE_MEMORY_BYTES_MAX
    }

    pub(crate) fn push_back(&mut self, change: Change) {
        self.memory_bytes += memory_bytes(&change);
        self.changes.push_back(change);
    }

    pub(crate) fn push_front(&mut self, change: Change) {
        self.memory_bytes += memory_bytes(&change);
        self.changes.push_front(change);
    }

    pub(crate) fn pop_front(&mut self) -> Option<Change> {
        let change = self.changes.pop_front()?;
        self.memory_bytes -= memory_bytes(&change);
        Some(change)
    }

    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }
}

/// Returns the memory charged for a change. Only transactions count: other changes are small, or
/// hold live values, which have their own limit.
fn memory_bytes(change: &Change) -> usize {
    match change {
        Change::Transaction { transaction, .. } => transaction.memory_bytes(),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        id::{ClientSeq, NodeId, PlayerId, PropertyId},
        mutation::Mutation,
        value::Value,
    };

    use super::*;

    #[test]
    fn a_few_transactions_with_short_encodings_can_reach_the_memory_limit() {
        let set = Mutation::SetProperties {
            node: NodeId(1),
            properties: vec![(PropertyId(0), Value::NodePath("/".repeat(3_000)))],
        };
        let mut queue = ChangeQueue::default();
        while !queue.is_memory_full() {
            assert!(queue.len() < 150);
            queue.push_back(Change::Transaction {
                player: PlayerId(1),
                seq: ClientSeq(1),
                transaction: set.clone().into(),
            });
        }
        let first = queue.pop_front().unwrap();
        assert!(!queue.is_memory_full());
        queue.push_front(first);
        assert!(queue.is_memory_full());
    }
}
