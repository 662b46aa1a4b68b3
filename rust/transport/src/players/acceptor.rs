//! Completes the handshakes of players.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use quinn::{Connection, Incoming};
use synced_protocol::link::ConnectionId;
use tokio::{sync::mpsc, time};

use crate::{
    connection::{
        event::{ConnectionEvent, EstablishedConnection},
        quic,
        slots::ConnectionSlot,
    },
    http::handover::{self, HttpSender},
    limits,
    sanitize::sanitize,
    stats::TransportStats,
};

/// Accepts any client that supports datagrams, and numbers the connections from 1. Hands over the
/// connections for HTTP/3.
#[derive(Debug)]
pub(super) struct PlayerAcceptor<C> {
    events: mpsc::Sender<ConnectionEvent<ConnectionId, C>>,
    stats: Arc<TransportStats>,
    http: Option<HttpSender>,
    next_id: AtomicU64,
}

impl<C> PlayerAcceptor<C> {
    pub(super) fn new(
        events: mpsc::Sender<ConnectionEvent<ConnectionId, C>>,
        stats: Arc<TransportStats>,
        http: Option<HttpSender>,
    ) -> Arc<Self> {
        let next_id = AtomicU64::new(1);
        Arc::new(Self {
            events,
            stats,
            http,
            next_id,
        })
    }

    pub(super) async fn accept(self: Arc<Self>, incoming: Incoming, slot: ConnectionSlot) {
        let remote = incoming.remote_address();
        let connection = match handshake(incoming).await {
            Ok(connection) => connection,
            Err(why) => {
                self.stats.count_refused();
                return tracing::debug!(%remote, "refused: {why}");
            }
        };
        if let Some(http) = self
            .http
            .as_ref()
            .filter(|_| handover::is_http(&connection))
        {
            return handover::hand_over(http, connection, slot.client(), None);
        }
        let established = Box::new(EstablishedConnection {
            connection,
            streams: None,
            endpoint: None,
            slot: Some(slot),
            is_tunneled: None,
        });
        let id = ConnectionId(self.next_id.fetch_add(1, Relaxed));
        let _ = self
            .events
            .send(ConnectionEvent::Established(id, established))
            .await;
    }
}

async fn handshake(incoming: Incoming) -> Result<Connection, String> {
    let handshake = time::timeout(limits::HANDSHAKE_TIMEOUT, incoming).await;
    let connection = handshake
        .map_err(|_| "handshake timed out")?
        .map_err(sanitize)?;
    if !handover::is_http(&connection) {
        quic::require_datagrams(&connection).map_err(|reason| reason.to_string())?;
    }
    Ok(connection)
}
