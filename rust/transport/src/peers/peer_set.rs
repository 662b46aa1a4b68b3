//! The servers that a server is to be connected with.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, peer::PeerAddress};
use tokio::{
    sync::watch,
    task::{AbortHandle, JoinSet},
};

use super::{connect::ConnectContext, reconnect::Reconnector};

/// The peers that the logic wants, and the tasks that connect to them.
#[derive(Debug)]
pub(crate) struct PeerSet {
    me: ServerId,
    context: ConnectContext,
    wanted: BTreeMap<ServerId, WantedPeer>,
    /// Their ids, for the acceptor.
    known: watch::Sender<BTreeSet<ServerId>>,
}

#[derive(Debug)]
struct WantedPeer {
    address: String,
    /// The task that connects to this peer, if this side is the one to connect.
    reconnector: Option<AbortHandle>,
}

impl PeerSet {
    pub(crate) fn new(me: ServerId, context: ConnectContext) -> Self {
        Self {
            me,
            context,
            wanted: BTreeMap::new(),
            known: watch::Sender::new(BTreeSet::new()),
        }
    }

    /// The ids of the current peers, and of later ones.
    pub(crate) fn known(&self) -> watch::Receiver<BTreeSet<ServerId>> {
        self.known.subscribe()
    }

    pub(crate) fn contains(&self, server: ServerId) -> bool {
        self.wanted.contains_key(&server)
    }

    /// Replaces the peers; this server itself is ignored. Tasks that connect are spawned in `tasks`. Returns the removed peers,
    /// whose connections are to be closed. For a peer whose address has changed a new connection is made.
    pub(crate) fn replace(
        &mut self,
        peers: Vec<PeerAddress>,
        tasks: &mut JoinSet<()>,
    ) -> Vec<ServerId> {
        let me = self.me;
        if peers.len() > MAX_SERVERS {
            tracing::error!(
                "the logic named {} servers; a cluster has at most {MAX_SERVERS}",
                peers.len()
            );
        }
        let others = peers.into_iter().filter(|peer| peer.server != me);
        let peers: BTreeMap<_, _> = others
            .take(MAX_SERVERS)
            .map(|peer| (peer.server, peer.address))
            .collect();
        let removed: Vec<_> = self
            .servers()
            .filter(|server| !peers.contains_key(server))
            .collect();
        for server in &removed {
            self.remove(*server);
        }
        for (server, address) in peers {
            if self
                .wanted
                .get(&server)
                .is_none_or(|wanted| wanted.address != address)
            {
                self.remove(server);
                self.add(PeerAddress { server, address }, tasks);
            }
        }
        self.known.send_replace(self.servers().collect());
        removed
    }

    /// Removes all peers.
    pub(crate) fn clear(&mut self) {
        for server in self.servers().collect::<Vec<_>>() {
            self.remove(server);
        }
        self.known.send_replace(BTreeSet::new());
    }

    fn servers(&self) -> impl Iterator<Item = ServerId> {
        self.wanted.keys().copied()
    }

    fn add(&mut self, peer: PeerAddress, tasks: &mut JoinSet<()>) {
        let (server, address) = (peer.server, peer.address.clone());
        let reconnects = self.me < server;
        let reconnector =
            reconnects.then(|| tasks.spawn(Reconnector::new(self.context.clone(), peer).run()));
        self.wanted.insert(
            server,
            WantedPeer {
                address,
                reconnector,
            },
        );
    }

    fn remove(&mut self, server: ServerId) {
        let reconnector = self
            .wanted
            .remove(&server)
            .and_then(|wanted| wanted.reconnector);
        reconnector.iter().for_each(AbortHandle::abort);
    }
}
