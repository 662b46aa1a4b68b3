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
use tokio::{sync::Notify, time};

use crate::{
    limits::TUNNEL_UNUSED_TIMEOUT,
    stats::TransportStats,
    tunnel::{
        inbox::Inbox,
        outbox::Outbox,
        pump::{self, TunnelEnd, WebSocket},
    },
};

const ALIAS_PREFIX: u128 = 0x0100 << 112;

pub(super) const fn is_alias(address: SocketAddr) -> bool {
    matches!(address.ip(), IpAddr::V6(ip) if ip.to_bits() >> 64 == ALIAS_PREFIX >> 64)
}

/// The tunnels of one endpoint.
#[derive(Debug)]
pub(crate) struct Tunnels {
    /// By alias.
    open: Mutex<HashMap<IpAddr, Arc<Tunnel>>>,
    /// Starts at random, so that no UDP packet can forge an alias. Aliases are never reused.
    next_alias: AtomicU64,
    inbox: Inbox,
    stats: Arc<TransportStats>,
}

#[derive(Debug)]
struct Tunnel {
    client: IpAddr,
    outbox: Outbox,
    used: Notify,
}

/// Removes an alias, also if its tunnel is displaced.
struct Registration<'a>(&'a Tunnels, IpAddr);

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        let Self(tunnels, alias) = self;
        tunnels.open().remove(alias);
        tunnels.stats.set_tunnels(tunnels.open().len());
    }
}

impl Tunnels {
    pub(crate) fn new(stats: Arc<TransportStats>) -> Arc<Self> {
        Arc::new(Self {
            open: Mutex::default(),
            next_alias: AtomicU64::new(RandomState::new().hash_one(0)),
            inbox: Inbox::new(),
            stats,
        })
    }

    /// Returns the client behind an address that quinn reports.
    pub(crate) fn client(&self, remote: SocketAddr) -> IpAddr {
        if !is_alias(remote) {
            return remote.ip();
        }
        let open = self.open();
        open.get(&remote.ip())
            .map_or(remote.ip(), |tunnel| tunnel.client)
    }

    /// Keeps the tunnel of an established connection open, if `remote` is one. Packets alone prove
    /// nothing, because QUIC answers even those of a stranger.
    pub(crate) fn keep_open(&self, remote: SocketAddr) {
        if let Some(tunnel) = self.open().get(&remote.ip()) {
            tunnel.used.notify_one();
        }
    }

    /// Carries the packets of `client` until the tunnel ends. If the connection moves to UDP, quinn
    /// sends from `local`. `on_used` follows each [`keep_open`](Self::keep_open).
    pub(super) async fn serve(
        &self,
        socket: WebSocket,
        client: SocketAddr,
        local: Option<IpAddr>,
        on_used: impl Fn(),
    ) -> TunnelEnd {
        let number = self.next_alias.fetch_add(1, Relaxed);
        let alias = Ipv6Addr::from_bits(ALIAS_PREFIX | u128::from(number)).into();
        let tunnel = Arc::new(Tunnel {
            client: client.ip(),
            outbox: Outbox::default(),
            used: Notify::new(),
        });
        self.open().insert(alias, tunnel.clone());
        self.stats.set_tunnels(self.open().len());
        let _registration = Registration(self, alias);
        let inbox = self.inbox.sender((alias, client.port()).into(), local);
        let unused = async {
            while time::timeout(TUNNEL_UNUSED_TIMEOUT, tunnel.used.notified())
                .await
                .is_ok()
            {
                on_used();
            }
        };
        tokio::select! {
            biased;
            () = unused => TunnelEnd::Unused,
            end = pump::run(socket, &tunnel.outbox, inbox) => end,
        }
    }

    /// Sends to an alias. Packets for a closed tunnel are lost.
    pub(super) fn send(&self, transmit: &Transmit<'_>) {
        if let Some(tunnel) = self.open().get(&transmit.destination.ip()) {
            tunnel.outbox.push(transmit);
        }
    }

    pub(super) const fn inbox(&self) -> &Inbox {
        &self.inbox
    }

    fn open(&self) -> MutexGuard<'_, HashMap<IpAddr, Arc<Tunnel>>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::{SinkExt as _, StreamExt as _};
    use tokio_websockets::{ClientBuilder, Message, ServerBuilder};

    use super::*;
    use crate::{socket::udp::transmit, tunnel::stream::MeteredStream};

    #[tokio::test(start_paused = true)]
    async fn a_tunnel_with_traffic_but_without_a_connection_is_closed() {
        const STEP: Duration = Duration::from_secs(1);
        let (near, far) = tokio::io::duplex(1 << 20);
        let near = ServerBuilder::new().serve(MeteredStream::new(Box::new(near)));
        let mut far = ClientBuilder::new().take_over(far);
        let tunnels = Tunnels::new(Arc::default());
        let (used_for, start) = (3 * TUNNEL_UNUSED_TIMEOUT, time::Instant::now());
        let traffic = async {
            while start.elapsed() < 2 * used_for {
                let alias = SocketAddr::new(*tunnels.open().keys().next().unwrap(), 1);
                if start.elapsed() <= used_for {
                    tunnels.keep_open(alias);
                }
                tunnels.send(&transmit(alias, b"x"));
                far.send(Message::binary("x")).await.unwrap();
                while time::timeout(STEP, far.next()).await.is_ok() {}
            }
        };
        let end = tokio::select! {
            biased;
            end = tunnels.serve(near, ([192, 0, 2, 1], 1).into(), None, || ()) => end,
            () = traffic => panic!("the tunnel is still open"),
        };
        assert!(matches!(end, TunnelEnd::Unused), "{end}");
        assert!(start.elapsed() > used_for);
    }
}
