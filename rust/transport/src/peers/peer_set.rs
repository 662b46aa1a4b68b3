//! The peers that this server should be connected to.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
};

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, link::CloseCode, peer::PeerAddress};
use tokio::{sync::watch, task::AbortHandle};

use super::{connect::ConnectContext, reconnect::Reconnector};
use crate::connection::manager::ConnectionManager;

type PeerManager = ConnectionManager<ServerId, Infallible>;

/// The logic's peer list, and the tasks that connect to these peers.
#[derive(Debug)]
pub(super) struct PeerSet {
    me: ServerId,
    context: ConnectContext,
    wanted: BTreeMap<ServerId, WantedPeer>,
    /// Publishes the peers' ids to the acceptor.
    known: watch::Sender<BTreeSet<ServerId>>,
}

#[derive(Debug)]
struct WantedPeer {
    address: String,
    /// The task that connects to the peer. `None` if the peer opens the connection.
    reconnector: Option<AbortHandle>,
}

impl PeerSet {
    pub(super) fn new(me: ServerId, context: ConnectContext) -> Self {
        Self {
            me,
            context,
            wanted: BTreeMap::new(),
            known: watch::Sender::new(BTreeSet::new()),
        }
    }

    /// Subscribes to the ids of the peers.
    pub(super) fn known(&self) -> watch::Receiver<BTreeSet<ServerId>> {
        self.known.subscribe()
    }

    pub(super) fn contains(&self, server: ServerId) -> bool {
        self.wanted.contains_key(&server)
    }

    /// Replaces the peers, and closes the connections of removed peers. If the address of a peer
    /// has changed, a new connection is opened. An entry for this server itself is ignored.
    pub(super) fn replace(&mut self, peers: Vec<PeerAddress>, manager: &mut PeerManager) {
        if peers.len() > MAX_SERVERS {
            tracing::error!(
                "{} peers exceed the limit of {MAX_SERVERS} servers",
                peers.len()
            );
        }
        let others = peers.into_iter().filter(|peer| peer.server != self.me);
        let peers: BTreeMap<_, _> = others
            .take(MAX_SERVERS)
            .map(|peer| (peer.server, peer))
            .collect();
        self.wanted.retain(|server, wanted| {
            let Some(peer) = peers.get(server) else {
                manager.close(*server, CloseCode::Done);
                return false;
            };
            peer.address == wanted.address
        });
        for (server, peer) in peers {
            self.wanted.entry(server).or_insert_with(|| WantedPeer {
                address: peer.address.clone(),
                reconnector: (self.me < server)
                    .then(|| manager.spawn(Reconnector::new(self.context.clone(), peer).run())),
            });
        }
        self.known
            .send_replace(self.wanted.keys().copied().collect());
    }
}

impl Drop for WantedPeer {
    fn drop(&mut self) {
        self.reconnector.iter().for_each(AbortHandle::abort);
    }
}
