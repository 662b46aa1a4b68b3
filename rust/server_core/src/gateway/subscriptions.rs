//! A client can unsubscribe from the live values of single nodes.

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

    /// Nodes beyond the limit stay subscribed, which costs only this client bandwidth.
    pub(super) fn set(&mut self, node: NodeId, is_unsubscribed: bool) {
        if !is_unsubscribed {
            self.0.remove(&node);
        } else if self.0.len() < MAX_UNSUBSCRIBED_NODES {
            self.0.insert(node);
        }
    }
}
