//! Places a script's writes among its operations, such as calls and spawns.
//!
//! Operations are held back until the frame's one scan for writes. A write that it finds may have
//! preceded any of them, so it is sent as early as its node allows: an operation reads the nodes
//! that it acts on, and their later writes follow it.

use std::collections::BTreeSet;

use synced_client::Span;
use synced_protocol::{id::NodeId, value::Value};

use crate::{engine::variant, state::nodes::node_map::NodeMap};

/// What is known about the order of the writes in one frame.
#[derive(Debug, Default)]
pub(crate) struct WriteOrder {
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
    pub(crate) fn follows(&mut self, node: NodeId, span: Span) {
        self.spans.insert(node, span);
    }

    /// Records that a node was bound while operations were held back.
    pub(crate) fn bound(&mut self, node: NodeId, span: Span) {
        self.follows(node, span);
        self.bound.insert(node, span);
    }

    /// The span at whose end the write of a value is sent.
    pub(crate) fn span_of(&self, node: NodeId, value: &Value) -> Span {
        let mut span = self.spans.get(&node).copied().unwrap_or_default();
        if !self.bound.is_empty() {
            variant::referred_nodes(value, &mut |other| {
                span = span.max(self.bound.get(&other).copied().unwrap_or_default());
            });
        }
        span
    }

    /// Records that no operation is held back any more.
    pub(crate) fn forget_spans(&mut self) {
        self.spans.clear();
        self.bound.clear();
    }

    /// Records that a script has reported a change of the node.
    pub(crate) fn reported(&mut self, node: NodeId) {
        if self.reported.last() != Some(&node) {
            self.reported.push(node);
        }
    }

    pub(crate) fn take_reported(&mut self) -> Vec<NodeId> {
        std::mem::take(&mut self.reported)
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
        self.reported.clear();
        self.teleported.clear();
        self.jumped.clear();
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
