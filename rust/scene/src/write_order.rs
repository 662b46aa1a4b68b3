//! Places a script's writes among its operations, such as calls and spawns.
//!
//! Operations are held back until the frame's one scan for writes. A write that it finds may have
//! preceded any of them, so it is sent as early as its node allows: an operation reads the nodes
//! that it acts on, and their later writes follow it.

use std::collections::BTreeSet;

use synced_client::Span;
use synced_protocol::{id::NodeId, value::Value};

use crate::{node_map::NodeMap, values::referred_nodes};

/// What is known about the order of the writes in one frame.
#[derive(Debug, Default)]
pub struct WriteOrder {
    /// The first span in which a node can have got a write that is not proposed yet.
    spans: NodeMap<Span>,
    /// The span in which a node was bound. No earlier write can refer to it.
    bound: NodeMap<Span>,
    /// The nodes whose properties the session is currently setting, innermost last.
    applying: Vec<NodeId>,
    /// The nodes whose change scripts have reported since the last operation.
    reported: Vec<NodeId>,
    /// The nodes that scripts have teleported since the last operation.
    teleported: BTreeSet<NodeId>,
    /// The nodes whose jump was proposed in this frame because a descendant was written.
    jumped: BTreeSet<NodeId>,
}

impl WriteOrder {
    /// Records that no write to the node that is still to be found has preceded `span`.
    pub fn follows(&mut self, node: NodeId, span: Span) {
        self.spans.insert(node, span);
    }

    /// Records that a node was bound while operations were held back.
    pub fn bound(&mut self, node: NodeId, span: Span) {
        self.follows(node, span);
        self.bound.insert(node, span);
    }

    /// The span at whose end the write of a value is sent.
    pub fn span_of(&self, node: NodeId, value: &Value) -> Span {
        let mut span = self.spans.get(&node).copied().unwrap_or_default();
        if !self.bound.is_empty() {
            referred_nodes(value, &mut |other| {
                span = span.max(self.bound.get(&other).copied().unwrap_or_default());
            });
        }
        span
    }

    /// Records that no operation is held back any more.
    pub fn forget_spans(&mut self) {
        self.spans.clear();
        self.bound.clear();
    }

    /// Records that a script has reported a change of the node.
    pub fn reported(&mut self, node: NodeId) {
        if self.reported.last() != Some(&node) {
            self.reported.push(node);
        }
    }

    /// Returns the nodes whose writes were reported since the last call.
    pub fn take_reported(&mut self) -> Vec<NodeId> {
        std::mem::take(&mut self.reported)
    }

    /// Records that a script has teleported the node.
    pub fn teleported(&mut self, node: NodeId) {
        self.teleported.insert(node);
    }

    /// Returns the nodes that scripts have teleported since the last call.
    pub fn take_teleported(&mut self) -> BTreeSet<NodeId> {
        std::mem::take(&mut self.teleported)
    }

    /// Returns whether this is the first time in this frame that the node's jump is proposed.
    pub fn is_first_jump(&mut self, node: NodeId) -> bool {
        self.jumped.insert(node)
    }

    /// Forgets this frame's writes, teleports and jumps.
    pub fn end_frame(&mut self) {
        self.reported.clear();
        self.teleported.clear();
        self.jumped.clear();
    }

    /// Marks the start of applying a node's properties. Until [`Self::end_applying`], values that
    /// differ from the session's do not count as local writes.
    pub fn begin_applying(&mut self, node: NodeId) {
        self.applying.push(node);
    }

    /// Ends the innermost [`Self::begin_applying`].
    pub fn end_applying(&mut self) {
        self.applying.pop();
    }

    /// Whether the addon itself is writing to the node.
    pub fn is_applying(&self, node: NodeId) -> bool {
        self.applying.contains(&node)
    }
}
