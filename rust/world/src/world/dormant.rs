//! Saves and restores the dormant values, which only servers have.

use synced_protocol::replica::DormantNode;

use super::{ReplicaMismatch, World};
use crate::node::Node;

impl World {
    /// The nodes that have [dormant values](Node::dormant), ordered by id.
    pub fn dormant_nodes(&self) -> impl Iterator<Item = &Node> {
        self.tree.dormant_nodes()
    }

    /// Returns a copy of all dormant values.
    #[must_use]
    pub fn dormant(&self) -> Vec<DormantNode> {
        let copy = |node: &Node| DormantNode {
            node: node.id(),
            values: node.dormant().to_vec(),
        };
        self.dormant_nodes().map(copy).collect()
    }

    /// Replaces the dormant values of these nodes.
    ///
    /// # Errors
    /// Returns [`ReplicaMismatch::Dormant`] if a node is missing, or would exceed a limit.
    pub fn restore_dormant(
        &mut self,
        nodes: impl IntoIterator<Item = DormantNode>,
    ) -> Result<(), ReplicaMismatch> {
        self.tree.set_waives_quotas(true);
        let savepoint = self.tree.savepoint();
        let restored = nodes
            .into_iter()
            .try_for_each(|DormantNode { node, values }| {
                let set = self.tree.set_dormant(node, values);
                set.map_err(|_| ReplicaMismatch::Dormant(node))
            });
        match restored {
            Ok(()) => self.tree.commit(),
            Err(_) => self.tree.roll_back(savepoint),
        }
        self.tree.set_waives_quotas(false);
        restored
    }

    /// Clears all dormant values, which a patch does not correct.
    pub(super) fn forget_dormant(&mut self) {
        let emptied = |node: &Node| DormantNode {
            node: node.id(),
            values: Vec::new(),
        };
        // The nodes exist, and become smaller.
        _ = self.restore_dormant(Vec::from_iter(self.dormant_nodes().map(emptied)));
    }
}
