//! Connects a [`PeerLogic`] to the other servers of its cluster, to operators and to the disk.

use std::{
    sync::Arc,
    task::{Context, Poll},
};

use quinn_proto::ConnectionHandle;
use synced_protocol::{
    id::ServerId,
    link::CloseCode,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};

use super::{
    acceptor::PeerAcceptor, config::PeerEndpointConfig, peer_set::PeerSet, reconnect::PeerManager,
    refusals, requests::Requests,
};
use crate::{
    clock,
    cluster::Subject,
    connection::{
        event::{ConnectionEnd, ConnectionEvent, HandshakeEvent, ServedEvent},
        group::{Activity, ConnectionGroup},
        http_endpoint::HttpHandler,
        listener::Listener,
        policy::PEER_POLICY,
        stream::Stream,
    },
    disk::{Disk, DiskWriter},
    error::TransportError,
    limits,
    stats::TransportStats,
};

/// A server's peer connections, operator requests and disk.
#[derive(Debug)]
pub(crate) struct PeerConnections<D> {
    manager: PeerManager,
    acceptor: Arc<PeerAcceptor>,
    peers: PeerSet,
    requests: Requests,
    disk: DiskWriter<D>,
    /// Whether the logic receives nothing but the ends of its connections.
    is_stopping: bool,
}

impl<D: Disk> PeerConnections<D> {
    /// Starts to accept connections. Must be called within a runtime.
    pub(crate) fn start(
        me: ServerId,
        config: PeerEndpointConfig,
        listener: Listener,
        stats: Arc<TransportStats>,
        requests: Requests,
        disk: D,
    ) -> Result<Self, TransportError> {
        let (cluster, http) = (config.credentials.cluster().clone(), config.http.clone());
        let peers = PeerSet::new(me, Arc::new(config), listener.members());
        let acceptor = PeerAcceptor::new(
            me,
            cluster,
            peers.known(),
            listener.members(),
            http,
            stats.clone(),
        );
        let mut manager = listener.start(
            &PEER_POLICY,
            limits::PEER_CONNECTIONS_MAX,
            None,
            None,
            acceptor.clone(),
            stats,
        )?;
        manager.watch_closed_ports();
        Ok(Self {
            manager,
            acceptor,
            peers,
            requests,
            disk: DiskWriter::new(disk),
            is_stopping: false,
        })
    }

    fn on_served(&mut self, logic: &mut impl PeerLogic, server: ServerId, event: ServedEvent) {
        let event = match event {
            ServedEvent::Closed(end) => {
                if let Some((_, reconnector)) =
                    self.peers.reconnectors().find(|(peer, _)| *peer == server)
                {
                    reconnector.on_closed(&end);
                }
                down(server, &end)
            }
            _ if self.is_stopping => return,
            ServedEvent::Datagram(bytes) => PeerEvent::Datagram { server, bytes },
            ServedEvent::Frame(bytes) => PeerEvent::Frame { server, bytes },
            ServedEvent::Bulk(bytes) => PeerEvent::Bulk { server, bytes },
            ServedEvent::PortClosed => PeerEvent::PortClosed { server },
            ServedEvent::Bandwidth(_) | ServedEvent::Path(_) | ServedEvent::Unsent(_) => return,
        };
        logic.handle_peer(clock::now(), event);
    }

    /// Returns the peer once its connection is ready.
    fn on_handshake(
        &mut self,
        handle: ConnectionHandle,
        event: HandshakeEvent,
    ) -> Option<ServerId> {
        let manager = &mut self.manager;
        let outgoing = self
            .peers
            .reconnectors()
            .find(|(_, reconnector)| reconnector.owns(handle));
        match (outgoing, event) {
            (Some((_, reconnector)), HandshakeEvent::Responded) => {
                reconnector.on_responded(handle, manager)
            }
            (Some(_), HandshakeEvent::Secured) => manager.open_streams(handle),
            (Some((server, reconnector)), HandshakeEvent::Opened) => {
                reconnector.on_connected(manager.remote(handle));
                return Some(server);
            }
            (Some((_, reconnector)), HandshakeEvent::Failed(failure)) => {
                reconnector.on_failed(handle, &failure.end, manager)
            }
            (None, HandshakeEvent::Failed(failure)) => self.acceptor.on_failed(&failure),
            // Each step is authorized, because the logic may remove a server between them.
            (None, step) => match (
                self.acceptor.admit(
                    manager.remote(handle)?,
                    &manager.certificates(handle),
                    false,
                ),
                step,
            ) {
                (Ok(Subject::Server(server)), HandshakeEvent::Opened) => return Some(server),
                (Ok(_), _) => manager.open_streams(handle),
                (Err(reason), _) => manager.abort_handshake(handle, CloseCode::Refused, reason),
            },
        }
        None
    }

    fn serve(&mut self, logic: &mut impl PeerLogic, handle: ConnectionHandle, server: ServerId) {
        if self.manager.abort(server, CloseCode::Superseded) {
            let end = ConnectionEnd::Local(CloseCode::Superseded);
            logic.handle_peer(clock::now(), down(server, &end));
        }
        let remote = self.manager.remote(handle).map(tracing::field::display);
        tracing::info!(remote, "connected with {server}");
        self.manager.serve(handle, server);
        logic.handle_peer(clock::now(), PeerEvent::Up { server });
    }
}

impl<L: PeerLogic, D: Disk> ConnectionGroup<L> for PeerConnections<D> {
    fn receive(&mut self, cx: &mut Context<'_>, now: Micros, logic: &mut L) {
        self.manager.receive(cx, now);
        if !self.is_stopping {
            self.disk.notify_pending(cx, logic);
        }
        while let Some(event) = self.manager.next_event() {
            match event {
                ConnectionEvent::Served(server, event) => self.on_served(logic, server, event),
                ConnectionEvent::Handshake(handle, event) => {
                    if let Some(server) = self.on_handshake(handle, event) {
                        self.serve(logic, handle, server);
                    }
                }
                ConnectionEvent::Rejected(failure) => self.acceptor.on_failed(&failure),
            }
        }
        for (_, reconnector) in self.peers.reconnectors() {
            reconnector.poll(cx, &mut self.manager);
        }
        // One request per turn, so that a burst of them cannot hold up players or peers.
        if !self.is_stopping
            && let Poll::Ready(Some(request)) = self.requests.poll_next(cx)
        {
            logic.handle_peer(clock::now(), request);
            cx.waker().wake_by_ref();
        }
    }

    fn perform_outputs(&mut self, logic: &mut L) -> bool {
        let (manager, mut has_any) = (&mut self.manager, false);
        loop {
            match logic.poll_peer_output() {
                Some(PeerOutput::Connect { peers }) => self.peers.replace(peers, manager),
                Some(PeerOutput::Frame { server, bytes }) => {
                    manager.send_frame(server, Stream::Ordered, bytes)
                }
                Some(PeerOutput::Bulk { server, bytes }) => {
                    manager.send_frame(server, Stream::Bulk, bytes)
                }
                Some(PeerOutput::Datagram { server, bytes }) => {
                    manager.send_datagram(server, bytes)
                }
                Some(PeerOutput::Respond { request, bytes }) => {
                    self.requests.respond(request, bytes)
                }
                Some(PeerOutput::Store(write)) => self.disk.queue(logic, write),
                // The writes of all rooms share their system calls, and their replies share frames.
                None if self.disk.flush(logic) => {}
                None => return has_any,
            }
            has_any = true;
        }
    }

    fn transmit(&mut self) -> Micros {
        let attempt_at = self
            .peers
            .reconnectors()
            .filter_map(|(_, reconnector)| reconnector.deadline())
            .min();
        self.manager
            .transmit()
            .min(clock::quic_deadline(attempt_at))
    }

    fn begin_shutdown(&mut self, _: &mut L) {
        self.is_stopping = true;
        self.manager.begin_shutdown(CloseCode::ServerStopping);
        self.peers.replace(Vec::new(), &mut self.manager);
    }

    fn finish_shutdown(&mut self) {
        self.disk.end();
        self.manager.close_http(CloseCode::ServerStopping);
    }

    fn activity(&self) -> Activity {
        self.manager.activity()
    }
}

fn down(server: ServerId, end: &ConnectionEnd) -> PeerEvent {
    let why = refusals::describe_end(end);
    tracing::info!("the connection with {server} ended: {why}");
    PeerEvent::Down { server }
}
