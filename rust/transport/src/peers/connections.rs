//! Connects a [`PeerLogic`] to the other servers of its cluster, to operators and to the disk.

use std::{convert::Infallible, sync::Arc};

use quinn::{ConnectionError, Endpoint};
use synced_protocol::{
    id::ServerId,
    link::CloseCode,
    peer::{PeerEvent, PeerLogic, PeerOutput},
};

use super::{
    acceptor::PeerAcceptor, config::PeerEndpointConfig, connect::ConnectContext,
    event::PeerConnectionEvent, peer_set::PeerSet, refusals, requests::Requests,
};
use crate::{
    clock,
    connection::{
        event::{ConnectionEnd, ConnectionEvent, EstablishedConnection},
        group::ConnectionGroup,
        handle::Stream,
        manager::ConnectionManager,
        policy::PEER_POLICY,
        quic,
    },
    disk::{Disk, DiskReport, DiskWriter},
    limits,
    stats::TransportStats,
};

/// A server's peer connections, operator requests and disk.
#[derive(Debug)]
pub(crate) struct PeerConnections<D> {
    manager: ConnectionManager<ServerId, Infallible>,
    peers: PeerSet,
    requests: Requests,
    disk: DiskWriter<D>,
}

#[derive(Debug)]
pub(crate) enum PeerIoEvent {
    Connection(PeerConnectionEvent),
    Disk(DiskReport),
    Request(PeerEvent),
}

impl<D: Disk> PeerConnections<D> {
    /// Starts to accept connections. Must be called within a runtime.
    pub(crate) fn start(
        me: ServerId,
        config: PeerEndpointConfig,
        endpoint: Endpoint,
        stats: Arc<TransportStats>,
        requests: Requests,
        disk: D,
    ) -> Self {
        let mut manager =
            ConnectionManager::new(&PEER_POLICY, CloseCode::ServerStopping, stats.clone());
        let (cluster, http) = (config.credentials.cluster().clone(), config.http.clone());
        let context = ConnectContext {
            endpoint: endpoint.clone(),
            config: Arc::new(config),
            events: manager.sender(),
        };
        let peers = PeerSet::new(me, context);
        let acceptor = PeerAcceptor::new(me, cluster, peers.known(), manager.sender(), http, stats);
        let accept = move |incoming, slot| acceptor.clone().accept(incoming, slot);
        manager.listen(
            endpoint,
            limits::PEER_CONNECTIONS_MAX,
            |remote| remote.ip(),
            accept,
        );
        Self {
            manager,
            peers,
            requests,
            disk: DiskWriter::new(disk),
        }
    }

    fn on_connection_event(&mut self, logic: &mut impl PeerLogic, event: PeerConnectionEvent) {
        let event = match event {
            ConnectionEvent::Established(server, established) => {
                return self.on_established(logic, server, *established);
            }
            ConnectionEvent::Datagram(key, bytes) => PeerEvent::Datagram {
                server: key.id,
                bytes,
            },
            ConnectionEvent::Frame(key, bytes) => PeerEvent::Frame {
                server: key.id,
                bytes,
            },
            ConnectionEvent::Bulk(key, bytes) => PeerEvent::Bulk {
                server: key.id,
                bytes,
            },
            ConnectionEvent::Bandwidth(..)
            | ConnectionEvent::Path(..)
            | ConnectionEvent::Unsent(..) => return,
            ConnectionEvent::Closed(key, end) => down(key.id, end),
            ConnectionEvent::Custom(never) => match never {},
        };
        logic.handle_peer(clock::now(), event);
    }

    fn on_established(
        &mut self,
        logic: &mut impl PeerLogic,
        server: ServerId,
        established: EstablishedConnection,
    ) {
        if !self.peers.contains(server) {
            // The logic removed the server during the handshake.
            return quic::close(&established.connection, CloseCode::Done);
        }
        if self.manager.abort(server, CloseCode::Superseded) {
            let end = ConnectionEnd::Local(CloseCode::Superseded);
            logic.handle_peer(clock::now(), down(server, end));
        }
        let remote = quic::canonical(established.connection.remote_address());
        tracing::info!(%remote, "connected with {server}");
        self.manager.insert(server, established);
        logic.handle_peer(clock::now(), PeerEvent::Up { server });
    }
}

impl<L: PeerLogic + Send, D: Disk + Send> ConnectionGroup<L> for PeerConnections<D> {
    type Event = PeerIoEvent;

    async fn next_event(&mut self) -> Option<PeerIoEvent> {
        tokio::select! {
            biased;
            Some(report) = self.disk.next_report() => Some(PeerIoEvent::Disk(report)),
            event = self.manager.next() => event.map(PeerIoEvent::Connection),
            // One request per iteration, so that a burst of them cannot hold up players or peers.
            Some(request) = self.requests.next() => Some(PeerIoEvent::Request(request)),
        }
    }

    fn handle_event(&mut self, logic: &mut L, event: PeerIoEvent) {
        match event {
            PeerIoEvent::Connection(event) => self.on_connection_event(logic, event),
            PeerIoEvent::Disk(report) => self.disk.notify(logic, report),
            PeerIoEvent::Request(request) => logic.handle_peer(clock::now(), request),
        }
    }

    fn handle_pending(&mut self, logic: &mut L) {
        self.disk.notify_pending(logic);
        let mut budget = self.manager.budget();
        while let Some(event) = self.manager.try_next(&mut budget) {
            self.on_connection_event(logic, event);
        }
    }

    fn perform_output(&mut self, logic: &mut L) -> Option<()> {
        let manager = &mut self.manager;
        let Some(output) = logic.poll_peer_output() else {
            // The writes of all rooms share their system calls, and their replies share frames.
            return self.disk.flush(logic);
        };
        match output {
            PeerOutput::Connect { peers } => self.peers.replace(peers, manager),
            PeerOutput::Frame { server, bytes } => {
                manager.send_frame(server, Stream::Ordered, bytes)
            }
            PeerOutput::Bulk { server, bytes } => manager.send_frame(server, Stream::Bulk, bytes),
            PeerOutput::Datagram { server, bytes } => manager.send_datagram(server, bytes),
            PeerOutput::Respond { request, bytes } => self.requests.respond(request, bytes),
            PeerOutput::Store(write) => self.disk.queue(logic, write),
        }
        Some(())
    }

    fn begin_shutdown(&mut self, _: &mut L) {
        self.manager.begin_shutdown();
        self.peers.replace(Vec::new(), &mut self.manager);
    }

    async fn finish_shutdown(&mut self, logic: &mut L) {
        let on_closed = |server, end| logic.handle_peer(clock::now(), down(server, end));
        self.manager.wait_until_closed(on_closed).await;
        self.disk.end();
        self.manager.close_endpoint().await;
    }
}

fn down(server: ServerId, end: ConnectionEnd) -> PeerEvent {
    let why = match end {
        ConnectionEnd::Local(code) => format!("closed locally: {code}"),
        ConnectionEnd::Violation(text) => format!("the peer {text}"),
        ConnectionEnd::Lost(ConnectionError::TimedOut) => "the connection timed out".to_owned(),
        ConnectionEnd::Lost(ConnectionError::Reset) => "the peer was restarted".to_owned(),
        ConnectionEnd::Lost(error) => refusals::describe(&error),
    };
    tracing::info!("the connection with {server} ended: {why}");
    PeerEvent::Down { server }
}
