//! Owns a socket and its connections, without a task, channel or lock for any of them.
//!
//! In each turn, the owner calls [`receive`](ConnectionManager::receive), takes all events, gives
//! its commands, and calls [`transmit`](ConnectionManager::transmit). This file has the commands,
//! [`inbound`] reads packets, and [`outbound`] writes them.

mod inbound;
mod outbound;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    fmt::Display,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use quinn::udp::RecvMeta;
use quinn_proto::{
    ClientConfig, ConnectError, ConnectionHandle, Endpoint, EndpointConfig, ServerConfig,
};
use rustls::pki_types::CertificateDer;
use synced_protocol::{limits::MAX_DATAGRAM_BYTES, link::CloseCode, time::Micros};

use super::{
    accept::Acceptor,
    closed_ports::ClosedPorts,
    event::{ConnectionEvent, ServedEvent},
    framed::{Events, FramedConnection},
    group::Activity,
    http_endpoint::HttpEndpoint,
    packet_limits::PacketLimits,
    policy::ConnectionPolicy,
    quic,
    stream::Stream,
    table::ConnectionTable,
};
use crate::{
    clock,
    socket::{batch::SendBatch, udp::Socket},
    stats::TransportStats,
    wake_flag::PollGate,
};

/// The connections of one socket. The owner decides which of them to serve, and under which id.
#[derive(Debug)]
pub(crate) struct ConnectionManager<I: Copy + Ord + Display> {
    policy: &'static ConnectionPolicy,
    socket: Arc<dyn Socket>,
    socket_gate: PollGate,
    closed_ports: Option<ClosedPorts<I>>,
    receive_buffer: (Vec<u8>, Vec<RecvMeta>),
    batch: SendBatch,
    endpoint: Endpoint,
    table: ConnectionTable<I>,
    served: BTreeMap<I, ConnectionHandle>,
    events: Events<I>,
    /// The earliest timeout in the table, and when the counters are due.
    timeout_at: Micros,
    sample_at: Micros,
    /// `None` unless the socket accepts connections.
    acceptor: Option<Acceptor<ConnectionHandle>>,
    packet_limits: PacketLimits,
    http: Option<HttpEndpoint>,
    /// The configuration for connections that arrive over a carrier, if there is one.
    carrier_config: Option<Arc<ServerConfig>>,
    stats: Arc<TransportStats>,
}

// Opening connections.
impl<I: Copy + Ord + Display> ConnectionManager<I> {
    pub(crate) fn new(
        policy: &'static ConnectionPolicy,
        socket: Arc<dyn Socket>,
        config: EndpointConfig,
        stats: Arc<TransportStats>,
    ) -> Self {
        Self {
            policy,
            socket,
            socket_gate: PollGate::new(),
            closed_ports: None,
            receive_buffer: Default::default(),
            batch: SendBatch::default(),
            endpoint: Endpoint::new(Arc::new(config), None, false, None),
            table: ConnectionTable::new(),
            served: BTreeMap::new(),
            events: VecDeque::new(),
            timeout_at: clock::NEVER,
            sample_at: Micros::ZERO,
            acceptor: None,
            packet_limits: PacketLimits::new(),
            http: None,
            carrier_config: None,
            stats,
        }
    }

    /// Starts to accept connections. Those for HTTP/3 are left to `http`.
    pub(super) fn listen(
        &mut self,
        config: ServerConfig,
        acceptor: Acceptor<ConnectionHandle>,
        http: Option<HttpEndpoint>,
    ) {
        self.endpoint.set_server_config(Some(Arc::new(config)));
        (self.acceptor, self.http) = (Some(acceptor), http);
    }

    pub(super) fn listen_on_carrier(&mut self, config: ServerConfig) {
        self.carrier_config = Some(Arc::new(config));
    }

    /// Reports [`ServedEvent::PortClosed`] from now on, where the system allows it.
    pub(crate) fn watch_closed_ports(&mut self) {
        self.closed_ports = self.socket.icmp_errors().map(ClosedPorts::new);
    }

    pub(crate) const fn stats(&self) -> &Arc<TransportStats> {
        &self.stats
    }

    /// Starts a handshake with the server called `name`, which fails after `timeout`.
    pub(crate) fn connect(
        &mut self,
        config: ClientConfig,
        mut address: SocketAddr,
        name: &str,
        timeout: Duration,
    ) -> Result<ConnectionHandle, ConnectError> {
        match (self.socket.local_addr(), address) {
            (Ok(SocketAddr::V6(_)), SocketAddr::V4(remote)) => {
                address.set_ip(remote.ip().to_ipv6_mapped().into())
            }
            (Ok(SocketAddr::V4(_)), SocketAddr::V6(_)) => {
                return Err(ConnectError::InvalidRemoteAddress(address));
            }
            _ => {}
        }
        let now = clock::quic_now();
        let (handle, quic) = self.endpoint.connect(now, config, address, name)?;
        self.table.insert(
            handle,
            FramedConnection::new(now, (handle, quic), self.policy, now + timeout, None, None),
        );
        Ok(handle)
    }

    /// Lets a handshake take `timeout` from now on.
    pub(crate) fn extend_handshake(&mut self, handle: ConnectionHandle, timeout: Duration) {
        if let Some(connection) = self.table.activate(handle) {
            connection.extend_handshake(clock::quic_now() + timeout);
        }
    }

    /// Returns the verified chain of a secured connection's remote side.
    pub(crate) fn certificates(&self, handle: ConnectionHandle) -> Vec<CertificateDer<'static>> {
        let connection = self.table.get(handle);
        quic::certificates(
            connection.and_then(|connection| connection.quic().crypto_session().peer_identity()),
        )
    }

    /// Returns the address of the remote side. For a tunnel, that is the client behind it.
    pub(crate) fn remote(&self, handle: ConnectionHandle) -> Option<SocketAddr> {
        let connection = self.table.get(handle)?;
        let path = connection.quic().remote_address();
        Some(quic::canonical(
            (connection.client().unwrap_or(path.ip()), path.port()).into(),
        ))
    }

    /// Opens the streams of a secured peer connection.
    pub(crate) fn open_streams(&mut self, handle: ConnectionHandle) {
        if let Some(connection) = self.table.activate(handle) {
            connection.open_streams(clock::quic_now());
        }
    }

    /// Reports a connection's further events under an id, which must not be in use.
    pub(crate) fn serve(&mut self, handle: ConnectionHandle, id: I) {
        if let Some(connection) = self.table.activate(handle) {
            connection.serve(id);
            self.served.insert(id, handle);
            self.stats.count_opened();
        }
    }
}

// Served connections.
impl<I: Copy + Ord + Display> ConnectionManager<I> {
    pub(crate) fn contains(&self, id: I) -> bool {
        self.served.contains_key(&id)
    }

    /// Returns the state of QUIC, such as the connection's current path.
    pub(crate) fn quic(&self, id: I) -> Option<&quinn_proto::Connection> {
        Some(self.table.get(*self.served.get(&id)?)?.quic())
    }

    pub(crate) fn next_event(&mut self) -> Option<ConnectionEvent<I>> {
        let event = self.events.pop_front()?;
        if let ConnectionEvent::Served(id, ServedEvent::Closed(_)) = event {
            self.release(id);
        }
        Some(event)
    }

    /// Queues a frame. Closes the connection if its send queue is full.
    pub(crate) fn send_frame(&mut self, id: I, stream: Stream, frame: Bytes) {
        let (policy, bytes) = (self.policy, frame.len());
        let Some(connection) = self.activate(id) else {
            return;
        };
        if !(1..=policy.frame_bytes_max).contains(&bytes) {
            tracing::error!(bytes, "cannot send a frame to {id}: invalid size");
            if policy.closes_on_invalid_frame {
                connection.close_now(clock::quic_now(), CloseCode::Malformed);
            }
        } else if !connection.send_frame(stream, frame) {
            let limit = policy.queue_bytes_max;
            let why = format!("send queue exceeded its limit of {limit} bytes");
            if policy.warns_on_full_queue {
                tracing::warn!("disconnecting {id}: {why}");
            } else {
                tracing::info!("disconnecting {id}: {why}");
            }
            connection.close_now(clock::quic_now(), CloseCode::TooSlow);
        }
    }

    /// Sends a datagram, unless the path is congested. If the send buffer is full, its oldest
    /// datagrams are dropped.
    pub(crate) fn send_datagram(&mut self, id: I, datagram: Bytes) {
        let Some(connection) = self.activate(id) else {
            return;
        };
        let bytes = datagram.len();
        if bytes > MAX_DATAGRAM_BYTES {
            tracing::error!(bytes, "cannot send a datagram to {id}: too large");
        } else if connection.send_datagram(datagram) {
            return;
        }
        self.stats.count_dropped_datagram();
    }

    fn activate(&mut self, id: I) -> Option<&mut FramedConnection<I>> {
        self.table.activate(*self.served.get(&id)?)
    }

    fn release(&mut self, id: I) -> Option<ConnectionHandle> {
        if let Some(ports) = &mut self.closed_ports {
            ports.forget(id);
        }
        self.served
            .remove(&id)
            .inspect(|_| self.stats.count_closed(1))
    }
}

// Closing connections.
impl<I: Copy + Ord + Display> ConnectionManager<I> {
    /// Closes a connection once its queued frames have been delivered. A `Closed` event follows.
    pub(crate) fn close(&mut self, id: I, code: CloseCode) {
        if let Some(connection) = self.activate(id) {
            connection.close(clock::quic_now(), code);
        }
        if !self.policy.receives_while_closing {
            self.events.retain(|event| match event {
                ConnectionEvent::Served(other, event) => {
                    *other != id || matches!(event, ServedEvent::Closed(_))
                }
                _ => true,
            });
        }
    }

    /// Closes a connection immediately and discards all of its events, including `Closed`. Returns
    /// whether the connection existed.
    pub(crate) fn abort(&mut self, id: I, code: CloseCode) -> bool {
        let Some(handle) = self.release(id) else {
            return false;
        };
        self.events
            .retain(|event| !matches!(event, ConnectionEvent::Served(other, _) if *other == id));
        self.abort_handshake(handle, code, code);
        true
    }

    /// [Aborts](Self::abort) a served connection whose path leads to `ip`, and returns its id.
    pub(crate) fn abort_one_to(&mut self, ip: IpAddr) -> Option<I> {
        let leads_there = |id: &I| {
            self.quic(*id)
                .is_some_and(|connection| connection.remote_address().ip() == ip)
        };
        let id = self.served.keys().copied().find(leads_there)?;
        self.abort(id, CloseCode::TooSlow).then_some(id)
    }

    /// Like [`abort`](Self::abort), for a connection without an id. `reason` is sent to its peer.
    pub(crate) fn abort_handshake(
        &mut self,
        handle: ConnectionHandle,
        code: CloseCode,
        reason: impl Display,
    ) {
        self.events.retain(|event| event.handle() != Some(handle));
        if let Some(connection) = self.table.activate(handle) {
            connection.abort(clock::quic_now(), code, reason.to_string());
        }
    }

    /// Stops accepting connections, and closes each connection once its frames are delivered.
    pub(crate) fn begin_shutdown(&mut self, code: CloseCode) {
        self.acceptor = None;
        for handle in self.table.handles() {
            match self.table.get(handle).and_then(FramedConnection::id) {
                Some(id) => self.close(id, code),
                None => self.abort_handshake(handle, code, code),
            }
        }
    }

    /// Closes the connections for HTTP/3.
    pub(crate) fn close_http(&self, code: CloseCode) {
        if let Some(http) = &self.http {
            http.close(code);
        }
    }

    pub(crate) fn activity(&self) -> Activity {
        if !self.served.is_empty() {
            Activity::Serving
        } else if self.endpoint.open_connections() > 0
            || self
                .http
                .as_ref()
                .is_some_and(HttpEndpoint::has_connections)
        {
            Activity::Draining
        } else {
            Activity::Idle
        }
    }
}

/// The remote side of an abandoned attempt need not wait for a timeout.
impl<I: Copy + Ord + Display> Drop for ConnectionManager<I> {
    fn drop(&mut self) {
        self.stats.count_closed(self.served.len());
        if self.acceptor.is_none() && !std::thread::panicking() {
            for handle in self.table.handles() {
                self.abort_handshake(handle, CloseCode::Done, "");
            }
            self.transmit();
        }
    }
}
