//! Bounds the work of keeping a script's writes in order with its other operations.

use std::collections::{BTreeSet, VecDeque};

use synced_protocol::id::NodeId;

/// The maximum number of property reads per frame for full scans. Without it, a loop that spawns
/// thousands of nodes would take quadratic time.
const READS_PER_FRAME_MAX: usize = 65_536;
/// Skipping this many properties costs about as much as reading one.
const SKIPS_PER_READ: usize = 16;
/// The number of recently changed nodes that are still scanned once the read budget is used up.
const RECENT_NODES_MAX: usize = 32;

/// The state of the scans for written properties within one frame.
#[derive(Debug, Default)]
pub(crate) struct WriteOrder {
    reads: usize,
    /// The nodes that scripts have written or spawned in this frame, newest first.
    recent: VecDeque<NodeId>,
    /// The nodes whose properties the session is currently setting, innermost last.
    applying: Vec<NodeId>,
    /// The nodes that scripts have teleported since the last scan.
    teleported: BTreeSet<NodeId>,
    /// The nodes whose jump was proposed in this frame because a descendant was written.
    jumped: BTreeSet<NodeId>,
}

impl WriteOrder {
    /// The nodes to scan, or `None` while the frame's budget allows a full scan.
    pub(crate) fn limited_to(&self) -> Option<impl Iterator<Item = NodeId>> {
        (self.reads >= READS_PER_FRAME_MAX).then(|| self.recent.iter().copied())
    }

    /// Charges the budget for a scan that read `reads` out of `listed` properties.
    pub(crate) const fn searched(&mut self, reads: usize, listed: usize) {
        self.reads += reads + listed / SKIPS_PER_READ;
    }

    /// Records that a script has written, spawned or operated on the node.
    pub(crate) fn touched(&mut self, node: NodeId) {
        self.recent.retain(|other| *other != node);
        self.recent.truncate(RECENT_NODES_MAX - 1);
        self.recent.push_front(node);
    }

    /// Records that a script has teleported the node.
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

    /// Marks the start of applying a node's properties. Until [`Self::end_applying`], values that
    /// differ from the session's do not count as local writes.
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
