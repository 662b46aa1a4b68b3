//! Visits the scene's synced nodes over many frames.

use std::vec;

use synced_protocol::id::NodeId;

use crate::state::SessionState;

/// The nodes that were in the scene when the sweep began, and have not been visited.
#[derive(Debug, Default)]
pub(crate) struct Sweep(vec::IntoIter<NodeId>);

impl Sweep {
    /// Begins a sweep over at most `count` nodes.
    pub(crate) fn new(state: &SessionState, count: usize) -> Self {
        let ids = state.scene.iter().map(|(id, _)| id).take(count);
        Self(Vec::from_iter(ids).into_iter())
    }

    pub(crate) fn next_node(&mut self) -> Option<NodeId> {
        self.0.next()
    }

    pub(super) fn is_done(&self) -> bool {
        self.0.len() == 0
    }
}
