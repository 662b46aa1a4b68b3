//! Bounds the work of keeping a script's writes in order with its other operations.

use std::collections::{BTreeSet, VecDeque};

use synced_protocol::id::NodeId;

/// The most property reads in one frame for complete searches. A loop that spawns thousands of
/// nodes would otherwise take quadratic time.
const READS_PER_FRAME_MAX: usize = 65_536;
/// Skipping this many properties costs about as much as reading one.
const SKIPS_PER_READ: usize = 16;
/// The number of recently changed nodes that are still searched beyond that.
const RECENT_NODES_MAX: usize = 32;

/// The searches for written properties within one frame.
#[derive(Debug, Default)]
pub(crate) struct WriteOrder {
    reads: usize,
    /// The nodes that scripts have written or spawned in this frame, the newest first.
    recent: VecDeque<NodeId>,
    /// The nodes whose properties the session is setting at this moment, the innermost last.
    applying: Vec<NodeId>,
    /// The nodes that scripts have teleported since the last search.
    teleported: BTreeSet<NodeId>,
    /// The nodes whose jump was proposed in this frame because a descendant was written.
    jumped: BTreeSet<NodeId>,
}

impl WriteOrder {
    /// The nodes to search, or `None` while the frame's budget allows a search of all nodes.
    pub(crate) fn limited_to(&self) -> Option<impl Iterator<Item = NodeId>> {
        (self.reads >= READS_PER_FRAME_MAX).then(|| self.recent.iter().copied())
    }

    /// A search has read this many properties of a list of this length.
    pub(crate) const fn searched(&mut self, reads: usize, listed: usize) {
        self.reads += reads + listed / SKIPS_PER_READ;
    }

    /// A script has written, spawned or addressed the node.
    pub(crate) fn touched(&mut self, node: NodeId) {
        self.recent.retain(|other| *other != node);
        self.recent.truncate(RECENT_NODES_MAX - 1);
        self.recent.push_front(node);
    }

    /// A script has teleported the node.
    pub(crate) fn teleported(&mut self, node: NodeId) {
        self.teleported.insert(node);
    }

    pub(crate) fn take_teleported(&mut self) -> BTreeSet<NodeId> {
        std::mem::take(&mut self.teleported)
    }

    /// Returns whether this is the first time in this frame that the node's jump is proposed.
    pub(crate) fn is_first_jump(&mut self, node: NodeId) -> bool {
        self.jumped.insert(node)
    }

    pub(crate) fn end_frame(&mut self) {
        self.teleported.clear();
        self.jumped.clear();
        self.reads = 0;
        self.recent.clear();
    }

    /// The session begins to set a node's properties. Until [`Self::end_applying`], values that
    /// differ from the session's are not local writes.
    pub(crate) fn begin_applying(&mut self, node: NodeId) {
        self.applying.push(node);
    }

    pub(crate) fn end_applying(&mut self) {
        self.applying.pop();
    }

    pub(crate) fn is_applying(&self, node: NodeId) -> bool {
        self.applying.contains(&node)
    }
}
