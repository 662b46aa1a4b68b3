//! Keeps repeated reparenting from delaying all other events.
//!
//! The engine's cost grows with the subtree, including the nodes that the server cannot see. So a
//! node that keeps moving while the apply step is behind goes straight to its latest parent.

use std::collections::HashMap;

use synced_protocol::{id::NodeId, limits::MAX_NODES};

/// How often a node is moved step by step before the apply step has to catch up.
const MOVES_MAX: u32 = 3;

/// The moves of each node since the apply step last ended within its budget.
#[derive(Debug, Default)]
pub(crate) struct ReparentLimit(HashMap<NodeId, u32>);

impl ReparentLimit {
    /// Counts a move. Returns whether the engine makes it now.
    pub(super) fn allows(&mut self, node: NodeId) -> bool {
        // A hostile server could name new nodes without end.
        if self.0.len() >= MAX_NODES {
            self.0.clear();
        }
        let moves = self.0.entry(node).or_default();
        *moves = moves.saturating_add(1);
        *moves <= MOVES_MAX
    }

    pub(super) fn caught_up(&mut self) {
        self.0.clear();
    }
}
