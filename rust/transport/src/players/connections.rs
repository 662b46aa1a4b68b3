//! Connects a [`Logic`] to the player connections of a client or a server.

use std::{
    collections::BTreeMap,
    mem,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use quinn::{ConnectionError, Endpoint};
use synced_protocol::{
    internal_error,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Measurement, Output, Target},
};
use tokio::task::AbortHandle;

use super::{acceptor::PlayerAcceptor, connect::Connector};
use crate::{
    clock,
    connection::{
        event::{ConnectionEnd, ConnectionEvent, EstablishedConnection},
        group::ConnectionGroup,
        handle::Stream,
        manager::ConnectionManager,
        policy::{ConnectionPolicy, PLAYER_POLICY},
        quic,
    },
    http::handover::HttpSender,
    sanitize::sanitize,
    stats::TransportStats,
    tunnel::server::registry::Tunnels,
};

/// A client's connection attempt has failed.
#[derive(Debug)]
pub(crate) struct ConnectFailed(ConnectionId, CloseReason);

/// The player connections of one endpoint.
#[derive(Debug)]
pub(crate) struct PlayerConnections {
    manager: ConnectionManager<ConnectionId, ConnectFailed>,
    /// `None` on a server.
    connector: Option<Arc<Connector>>,
    /// Connections that the logic has requested and that are not established yet.
    attempts: BTreeMap<ConnectionId, AbortHandle>,
    /// For each connection of a client that can fall back to TCP, whether it has.
    tunneled: BTreeMap<ConnectionId, Arc<AtomicBool>>,
    /// The tunnels of a server with a TCP port.
    tunnels: Option<Arc<Tunnels>>,
}

impl PlayerConnections {
    pub(crate) fn client(connector: Connector, stats: Arc<TransportStats>) -> Self {
        Self {
            manager: ConnectionManager::new(&PLAYER_POLICY, CloseCode::Done, stats),
            connector: Some(Arc::new(connector)),
            tunnels: None,
            tunneled: BTreeMap::new(),
            attempts: BTreeMap::new(),
        }
    }

    /// Starts to accept connections. Must be called within a runtime.
    pub(crate) fn server(
        endpoint: Endpoint,
        tunnels: Option<Arc<Tunnels>>,
        http: Option<HttpSender>,
        policy: &'static ConnectionPolicy,
        connections_max: usize,
        shutdown_code: CloseCode,
        stats: Arc<TransportStats>,
    ) -> Self {
        let mut manager = ConnectionManager::new(policy, shutdown_code, stats.clone());
        let acceptor = PlayerAcceptor::new(manager.sender(), stats, http);
        let accept = move |incoming, slot| acceptor.clone().accept(incoming, slot);
        let known = tunnels.clone();
        let client_of = move |remote: SocketAddr| match &known {
            Some(tunnels) => tunnels.client(remote),
            None => remote.ip(),
        };
        manager.listen(endpoint, connections_max, client_of, accept);
        Self {
            manager,
            connector: None,
            tunnels,
            tunneled: BTreeMap::new(),
            attempts: BTreeMap::new(),
        }
    }

    pub(crate) const fn is_server(&self) -> bool {
        self.connector.is_none()
    }

    pub(crate) fn stats(&self) -> Arc<TransportStats> {
        self.manager.stats()
    }

    fn on_established(
        &mut self,
        connection: ConnectionId,
        established: EstablishedConnection,
    ) -> Option<Event> {
        if self.connector.is_some() && self.attempts.remove(&connection).is_none() {
            // The logic cancelled the attempt while it was completing.
            quic::close(&established.connection, CloseCode::Done);
            return None;
        }
        let mut remote = established.connection.remote_address();
        if let Some(slot) = &established.slot {
            // The address of a tunnel is not that of its client.
            remote.set_ip(slot.client());
        }
        let remote = quic::canonical(remote);
        if let Some(is_tunneled) = &established.is_tunneled {
            self.tunneled.insert(connection, is_tunneled.clone());
            if self.tunneled.len() == 1 {
                self.report_transport(connection);
            }
        }
        tracing::debug!(connection = connection.0, %remote, "connected");
        self.manager.insert(connection, established);
        Some(Event::Connected { connection, remote })
    }

    /// Publishes the transport of the connection that a client plays on. Its standby connections
    /// carry no datagrams.
    fn report_transport(&self, connection: ConnectionId) {
        if !self.is_server() {
            let flag = self.tunneled.get(&connection);
            self.stats()
                .set_tunneled(flag.is_some_and(|flag| flag.load(Relaxed)));
        }
    }

    fn connect(&mut self, connection: ConnectionId, to: Target) {
        if self.manager.contains(connection) || self.attempts.contains_key(&connection) {
            return internal_error!("cannot connect: the id of {connection} is already in use");
        }
        let Some(connector) = self.connector.clone() else {
            return internal_error!("cannot connect: only a client can open connections");
        };
        let events = self.manager.sender();
        let attempt = self.manager.spawn(async move {
            let event = match connector.connect(to).await {
                Ok(established) => ConnectionEvent::Established(connection, Box::new(established)),
                Err(reason) => ConnectionEvent::Custom(ConnectFailed(connection, reason)),
            };
            let _ = events.send(event).await;
        });
        self.attempts.insert(connection, attempt);
    }

    fn close(&mut self, logic: &mut impl Logic, connection: ConnectionId, code: CloseCode) {
        self.manager.close(connection, code);
        if let Some(attempt) = self.attempts.remove(&connection) {
            attempt.abort();
            logic.handle(clock::now(), closed(connection, CloseReason::ByUs(code)));
        }
    }
}

impl<L: Logic + Send> ConnectionGroup<L> for PlayerConnections {
    type Event = ConnectionEvent<ConnectionId, ConnectFailed>;

    async fn next_event(&mut self) -> Option<Self::Event> {
        self.manager.next().await
    }

    fn handle_event(&mut self, logic: &mut L, event: Self::Event) {
        let event = match event {
            ConnectionEvent::Established(id, established) => self.on_established(id, *established),
            ConnectionEvent::Datagram(key, bytes) => Some(Event::Datagram {
                connection: key.id,
                bytes,
            }),
            ConnectionEvent::Frame(key, bytes) | ConnectionEvent::Bulk(key, bytes) => {
                Some(Event::Frame {
                    connection: key.id,
                    bytes,
                })
            }
            ConnectionEvent::Bandwidth(key, limit) => {
                Some(Event::Measured(Measurement::Bandwidth {
                    connection: key.id,
                    limit,
                }))
            }
            ConnectionEvent::Path(key, stats) => {
                if let Some((tunnels, remote)) =
                    self.tunnels.as_ref().zip(self.manager.remote(key.id))
                {
                    tunnels.keep_open(remote);
                }
                let connection = key.id;
                Some(Event::Measured(Measurement::Path { connection, stats }))
            }
            ConnectionEvent::Unsent(key, bytes) => {
                let connection = key.id;
                Some(Event::Measured(Measurement::Unsent { connection, bytes }))
            }
            ConnectionEvent::Closed(key, end) => {
                self.tunneled.remove(&key.id);
                Some(closed(key.id, close_reason(end)))
            }
            ConnectionEvent::Custom(ConnectFailed(id, reason)) => {
                self.attempts.remove(&id).map(|_| closed(id, reason))
            }
        };
        if let Some(event) = event {
            logic.handle(clock::now(), event);
        }
    }

    fn handle_pending(&mut self, logic: &mut L) {
        let mut budget = self.manager.budget();
        while let Some(event) = self.manager.try_next(&mut budget) {
            self.handle_event(logic, event);
        }
    }

    fn perform_output(&mut self, logic: &mut L) -> Option<()> {
        match logic.poll_output()? {
            Output::Connect { connection, to } => self.connect(connection, to),
            Output::Frame { connection, bytes } => {
                self.manager.send_frame(connection, Stream::Ordered, bytes);
            }
            Output::Datagram { connection, bytes } => {
                self.report_transport(connection);
                self.manager.send_datagram(connection, bytes);
            }
            Output::Close { connection, code } => self.close(logic, connection, code),
        }
        Some(())
    }

    fn begin_shutdown(&mut self, logic: &mut L) {
        for (id, attempt) in mem::take(&mut self.attempts) {
            attempt.abort();
            logic.handle(clock::now(), closed(id, CloseReason::ByUs(CloseCode::Done)));
        }
        self.manager.begin_shutdown();
    }

    async fn finish_shutdown(&mut self, logic: &mut L) {
        let on_closed = |id, end| logic.handle(clock::now(), closed(id, close_reason(end)));
        self.manager.wait_until_closed(on_closed).await;
        self.manager.close_endpoint().await;
    }
}

fn closed(connection: ConnectionId, reason: CloseReason) -> Event {
    tracing::debug!(connection = connection.0, %reason, "closed");
    Event::Closed { connection, reason }
}

fn close_reason(end: ConnectionEnd) -> CloseReason {
    match end {
        ConnectionEnd::Local(code) => CloseReason::ByUs(code),
        ConnectionEnd::Violation(text) => CloseReason::Broken(text),
        ConnectionEnd::Lost(ConnectionError::ApplicationClosed(close)) => {
            let code = u32::try_from(close.error_code.into_inner()).unwrap_or(u32::MAX);
            CloseReason::ByPeer(CloseCode::from_code(code))
        }
        ConnectionEnd::Lost(ConnectionError::TimedOut) => CloseReason::TimedOut,
        ConnectionEnd::Lost(ConnectionError::Reset) => CloseReason::Unreachable(
            "the connection was reset, probably after a restart".to_owned(),
        ),
        ConnectionEnd::Lost(error) => CloseReason::Broken(sanitize(error)),
    }
}
