//! Tracks the nodes whose live values a client has unsubscribed from.

use std::collections::BTreeSet;

use synced_protocol::{id::NodeId, limits::MAX_UNSUBSCRIBED_NODES};

/// The nodes whose live blocks are not relayed to one client.
#[derive(Debug, Default)]
pub(crate) struct UnsubscribedNodes(BTreeSet<NodeId>);

impl UnsubscribedNodes {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.0.contains(&node)
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    /// Once the limit is reached, further nodes stay subscribed, which wastes only this client's
    /// bandwidth.
    pub(super) fn insert(&mut self, node: NodeId) {
        if self.0.len() < MAX_UNSUBSCRIBED_NODES {
            self.0.insert(node);
        }
    }
}
