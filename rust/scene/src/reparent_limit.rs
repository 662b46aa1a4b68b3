//! Keeps repeated reparenting from delaying all other events.
//!
//! The cost of reparenting grows with the size of the subtree, which includes nodes that the server
//! does not know about. If a node is reparented repeatedly while events are backlogged, the
//! intermediate parents are skipped.

use std::collections::HashMap;

use synced_protocol::{id::NodeId, limits::MAX_NODES};

/// The number of reparents per node that are applied individually while events are backlogged.
const MOVES_MAX: u32 = 3;

/// Counts each node's moves since the apply step last finished within its budget.
#[derive(Debug, Default)]
pub struct ReparentLimit(HashMap<NodeId, u32>);

impl ReparentLimit {
    /// Counts a move. Returns whether to perform it now.
    pub fn allows(&mut self, node: NodeId) -> bool {
        // A hostile server could send an unlimited number of node ids.
        if self.0.len() >= MAX_NODES {
            self.0.clear();
        }
        let moves = self.0.entry(node).or_default();
        *moves = moves.saturating_add(1);
        *moves <= MOVES_MAX
    }

    /// Resets the counts, because the game has applied all events in time.
    pub fn caught_up(&mut self) {
        self.0.clear();
    }
}
