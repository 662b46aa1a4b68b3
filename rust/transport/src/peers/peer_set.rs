//! The peers that this server should be connected to.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
};

use synced_protocol::{id::ServerId, limits::MAX_SERVERS, link::CloseCode, peer::PeerAddress};
use tokio::{sync::watch, task::JoinSet};

use super::{
    config::PeerEndpointConfig,
    reconnect::{PeerManager, Reconnector},
};
use crate::{address::host_port::HostPort, connection::members::MemberAddresses};

/// The logic's peer list, and the attempts to connect to these peers.
#[derive(Debug)]
pub(super) struct PeerSet {
    me: ServerId,
    config: Arc<PeerEndpointConfig>,
    wanted: BTreeMap<ServerId, WantedPeer>,
    /// Publishes the peers' ids to the acceptor.
    known: watch::Sender<BTreeSet<ServerId>>,
    members: Arc<MemberAddresses>,
}

#[derive(Debug)]
struct WantedPeer {
    address: String,
    /// `None` if the peer opens the connection.
    reconnector: Option<Reconnector>,
    _lookup: JoinSet<()>,
}

impl PeerSet {
    pub(super) fn new(
        me: ServerId,
        config: Arc<PeerEndpointConfig>,
        members: Arc<MemberAddresses>,
    ) -> Self {
        Self {
            me,
            config,
            wanted: BTreeMap::new(),
            known: watch::Sender::new(BTreeSet::new()),
            members,
        }
    }

    /// Subscribes to the ids of the peers.
    pub(super) fn known(&self) -> watch::Receiver<BTreeSet<ServerId>> {
        self.known.subscribe()
    }

    pub(super) fn reconnectors(&mut self) -> impl Iterator<Item = (ServerId, &mut Reconnector)> {
        self.wanted
            .iter_mut()
            .filter_map(|(server, wanted)| Some((*server, wanted.reconnector.as_mut()?)))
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
            let address = peers.get(server).map(|peer| &peer.address);
            if address.is_none() {
                manager.close(*server, CloseCode::Done);
                self.members.remove(*server);
            }
            let is_kept = address == Some(&wanted.address);
            if !is_kept && let Some(reconnector) = &mut wanted.reconnector {
                reconnector.end_round(manager);
            }
            is_kept
        });
        for (server, peer) in peers {
            self.wanted.entry(server).or_insert_with(|| WantedPeer {
                address: peer.address.clone(),
                _lookup: list_addresses(peer.clone(), self.members.clone()),
                reconnector: (self.me < server)
                    .then(|| Reconnector::new(self.config.clone(), peer)),
            });
        }
        self.known
            .send_replace(self.wanted.keys().copied().collect());
    }
}

/// A peer whose name does not resolve becomes exempt once it has presented its certificate.
fn list_addresses(peer: PeerAddress, members: Arc<MemberAddresses>) -> JoinSet<()> {
    let mut lookup = JoinSet::new();
    lookup.spawn(async move {
        if let Ok(host) = peer.address.parse::<HostPort>()
            && let Ok(addresses) = host.resolve().await
        {
            members.set_listed(peer.server, addresses.iter().map(SocketAddr::ip).collect());
        }
    });
    lookup
}
