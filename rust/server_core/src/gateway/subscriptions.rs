//! Interest management: each player can opt out of the live values of single nodes.

use std::collections::BTreeSet;

use synced_protocol::{
    id::NodeId,
    limits::MAX_UNSUBSCRIBED_NODES,
    link::{CloseCode, ConnectionId},
    time::Micros,
};

use crate::server::Server;

/// The nodes whose live blocks are not relayed to one player.
#[derive(Debug, Default)]
pub(crate) struct UnwantedNodes(BTreeSet<NodeId>);

impl UnwantedNodes {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.0.contains(&node)
    }

    /// Nodes beyond the limit are still relayed: that costs this player bandwidth, and nobody else anything.
    fn insert(&mut self, node: NodeId) {
        if self.0.len() < MAX_UNSUBSCRIBED_NODES {
            self.0.insert(node);
        }
    }

    /// Relays the node again.
    pub(crate) fn remove(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

impl Server {
    pub(crate) fn on_interest(
        &mut self,
        now: Micros,
        id: ConnectionId,
        node: NodeId,
        wanted: bool,
    ) -> Result<(), CloseCode> {
        let Some(connection) = self.connections.get_mut(&id) else {
            return Ok(());
        };
        if !connection.limiters.interests.take(now, 1) {
            return Err(CloseCode::Flooding);
        }
        if wanted {
            connection.unwanted.remove(node);
        } else {
            connection.unwanted.insert(node);
        }
        Ok(())
    }
}
