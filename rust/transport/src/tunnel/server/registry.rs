//! A server's open tunnels.
//!
//! quinn tells paths apart by their address. A client's real address will not do, because its TCP
//! port may have the same number as a neighbor's UDP port. Each tunnel therefore has an *alias* in
//! the prefix 100::/64, which is never routed (RFC 6666).

use std::{
    collections::HashMap,
    hash::{BuildHasher, RandomState},
    net::{IpAddr, Ipv6Addr, SocketAddr},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use quinn::udp::Transmit;

use crate::{
    stats::TransportStats,
    tunnel::{
        inbox::Inbox,
        outbox::Outbox,
        pump::{self, TunnelEnd, WebSocket},
    },
};

const ALIAS_PREFIX: u128 = 0x0100 << 112;

/// The tunnels of one endpoint.
#[derive(Debug)]
pub(crate) struct Tunnels {
    /// The client and the outbox of each alias.
    open: Mutex<HashMap<IpAddr, (IpAddr, Arc<Outbox>)>>,
    /// Starts at random, so that no UDP packet can forge an alias. Aliases are never reused.
    next_alias: AtomicU64,
    inbox: Inbox,
    stats: Arc<TransportStats>,
}

impl Tunnels {
    pub(super) fn new(stats: Arc<TransportStats>) -> Arc<Self> {
        Arc::new(Self {
            open: Mutex::default(),
            next_alias: AtomicU64::new(RandomState::new().hash_one(0)),
            inbox: Inbox::new(),
            stats,
        })
    }

    /// Returns the client behind an address that quinn reports.
    pub(crate) fn client(&self, remote: SocketAddr) -> IpAddr {
        let open = self.open();
        open.get(&remote.ip()).map_or(remote.ip(), |(ip, _)| *ip)
    }

    /// Carries the packets of `client` until the tunnel ends. If the connection moves to UDP, quinn
    /// sends from `local`.
    pub(super) async fn serve(
        &self,
        socket: WebSocket,
        client: SocketAddr,
        local: Option<IpAddr>,
    ) -> TunnelEnd {
        let number = self.next_alias.fetch_add(1, Relaxed);
        let alias = Ipv6Addr::from_bits(ALIAS_PREFIX | u128::from(number)).into();
        let outbox = Arc::new(Outbox::default());
        self.open().insert(alias, (client.ip(), outbox.clone()));
        self.stats.set_tunnels(self.open().len());
        let inbox = self.inbox.sender((alias, client.port()).into(), local);
        let end = pump::run(socket, &outbox, inbox).await;
        self.open().remove(&alias);
        self.stats.set_tunnels(self.open().len());
        end
    }

    /// Returns `false` if the destination is not an alias. Packets for a closed tunnel are lost.
    pub(super) fn send(&self, transmit: &Transmit<'_>) -> bool {
        let to = transmit.destination.ip();
        let is_alias = matches!(to, IpAddr::V6(ip) if ip.to_bits() >> 64 == ALIAS_PREFIX >> 64);
        if is_alias && let Some((_, outbox)) = self.open().get(&to) {
            outbox.push(transmit);
        }
        is_alias
    }

    pub(super) const fn inbox(&self) -> &Inbox {
        &self.inbox
    }

    fn open(&self) -> MutexGuard<'_, HashMap<IpAddr, (IpAddr, Arc<Outbox>)>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
