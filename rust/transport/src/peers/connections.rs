//! The driver's part for a server of a cluster: connections with the other servers, operators' requests, and the disk.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    id::ServerId,
    limits::{MAX_DATAGRAM_BYTES, MAX_PEER_FRAME_BYTES},
    link::CloseCode,
    peer::{PeerAddress, PeerEvent, PeerLogic, PeerOutput},
    store::StoreWrite,
};
use tokio::{
    sync::mpsc,
    task::{JoinError, JoinSet},
    time,
};

use super::{
    connection::{
        EstablishedPeer, PeerConnectionEvent, PeerConnectionTask, PeerEventSenders, PeerPayload,
    },
    connection_handle::PeerConnectionHandle,
    operator_requests::{self, PendingRequests},
    peer_set::PeerSet,
};
use crate::{
    clock,
    connection::{accept::Acceptor, group::ConnectionGroup, send_queue::SendQueueFull, task},
    disk::{Disk, DiskReport, DiskWriter},
    limits,
    players::connections::log_panic,
    stats::TransportStats,
};

/// The connections with the other servers, and the disk.
#[derive(Debug)]
pub(crate) struct PeerConnections<D> {
    pub(crate) peers: PeerSet,
    pub(crate) acceptor: Acceptor,
    pub(crate) handles: BTreeMap<ServerId, PeerConnectionHandle>,
    pub(crate) last_serial: u64,
    pub(crate) disk: DiskWriter<D>,
    pub(crate) requests: PendingRequests,
    pub(crate) senders: PeerEventSenders,
    pub(crate) events: mpsc::Receiver<PeerConnectionEvent>,
    pub(crate) datagrams: mpsc::Receiver<PeerPayload>,
    pub(crate) bulk: mpsc::Receiver<PeerPayload>,
    pub(crate) tasks: JoinSet<()>,
    pub(crate) stats: Arc<TransportStats>,
}

/// An event that the driver handles.
#[derive(Debug)]
pub(crate) enum PeerIoEvent {
    Connection(PeerConnectionEvent),
    Datagram(PeerPayload),
    Bulk(PeerPayload),
    Disk(DiskReport),
    TaskEnded(Result<(), JoinError>),
}

impl<L: PeerLogic + Send, D: Disk + Send> ConnectionGroup<L> for PeerConnections<D> {
    type Event = PeerIoEvent;

    async fn next_event(&mut self) -> PeerIoEvent {
        tokio::select! {
            biased;
            Some(datagram) = self.datagrams.recv() => PeerIoEvent::Datagram(datagram),
            Some(report) = self.disk.next_report() => PeerIoEvent::Disk(report),
            Some(event) = self.events.recv() => PeerIoEvent::Connection(event),
            Some(frame) = self.bulk.recv() => PeerIoEvent::Bulk(frame),
            Some(ended) = self.tasks.join_next() => PeerIoEvent::TaskEnded(ended),
            else => std::future::pending().await,
        }
    }

    fn handle_event(&mut self, logic: &mut L, event: PeerIoEvent) {
        match event {
            PeerIoEvent::Connection(event) => self.on_connection_event(logic, event),
            PeerIoEvent::Datagram(datagram) => self.on_datagram(logic, datagram),
            PeerIoEvent::Bulk(frame) => self.on_bulk(logic, frame),
            PeerIoEvent::Disk(report) => self.on_report(logic, report),
            PeerIoEvent::TaskEnded(ended) => log_panic(ended),
        }
    }

    fn handle_pending(&mut self, logic: &mut L) {
        for _ in 0..limits::DATAGRAMS_MAX {
            let Ok(datagram) = self.datagrams.try_recv() else {
                break;
            };
            self.on_datagram(logic, datagram);
        }
        while let Some(report) = self.disk.try_report() {
            self.on_report(logic, report);
        }
        for _ in 0..limits::CONNECTION_EVENTS_MAX {
            let Ok(event) = self.events.try_recv() else {
                break;
            };
            self.on_connection_event(logic, event);
        }
        self.handle_pending_bulk(logic);
    }

    fn perform_outputs(&mut self, logic: &mut L) -> usize {
        for done in 0..limits::OUTPUTS_MAX {
            let Some(output) = logic.poll_peer_output() else {
                return done;
            };
            self.perform(logic, output);
        }
        limits::OUTPUTS_MAX
    }

    fn begin_shutdown(&mut self, _: &mut L) {
        self.acceptor.stop_accepting();
        self.peers.clear();
        for handle in self.handles.values() {
            handle.close(CloseCode::ServerStopping);
        }
    }

    async fn finish_shutdown(&mut self, logic: &mut L) {
        let timeout = limits::PEER_FLUSH_TIMEOUT + limits::DRAIN_TIMEOUT;
        let _ = time::timeout(timeout, self.wait_until_all_closed(logic)).await;
        self.disk.end();
        let endpoint = self.acceptor.endpoint();
        task::close_endpoint(endpoint, CloseCode::ServerStopping);
        let _ = time::timeout(limits::DRAIN_TIMEOUT, endpoint.wait_idle()).await;
    }
}

impl<D: Disk + Send> PeerConnections<D> {
    fn on_connection_event<L: PeerLogic>(&mut self, logic: &mut L, event: PeerConnectionEvent) {
        match event {
            PeerConnectionEvent::Up(established) => self.on_up(logic, established),
            PeerConnectionEvent::Frame(server, serial, bytes) if self.is_open(server, serial) => {
                logic.handle_peer(clock::now(), PeerEvent::Frame { server, bytes });
            }
            PeerConnectionEvent::Frame(..) => {}
            PeerConnectionEvent::Down(server, serial, why) => {
                // Bulk frames have a channel of their own; those that are there came before the end.
                self.handle_pending_bulk(logic);
                self.on_down(logic, server, serial, &why);
            }
            PeerConnectionEvent::Operator(connection, slot) => {
                let events = self.senders.events.clone();
                self.tasks
                    .spawn(operator_requests::serve(connection, slot, events));
            }
            PeerConnectionEvent::Request(bytes, answer_to) => {
                let request = self.requests.insert(answer_to);
                logic.handle_peer(clock::now(), PeerEvent::Request { request, bytes });
            }
        }
    }

    fn on_up<L: PeerLogic>(&mut self, logic: &mut L, established: EstablishedPeer) {
        let (server, connection) = (established.server, established.connection);
        if !self.peers.contains(server) {
            // It was established while the logic removed the server.
            return task::close(&connection, CloseCode::Done);
        }
        if let Some(previous) = self.handles.get(&server) {
            previous.close_now(CloseCode::Superseded);
            let serial = previous.serial;
            self.on_down(logic, server, serial, "another connection took its place");
        }
        self.last_serial += 1;
        let handle = PeerConnectionHandle::new(self.last_serial, connection.clone());
        tracing::info!(remote = %task::remote(&connection), "connected with {server}");
        let task = PeerConnectionTask {
            server,
            serial: handle.serial,
            connection,
            queues: handle.queues(),
            senders: self.senders.clone(),
            stats: self.stats.clone(),
        };
        self.tasks
            .spawn(task.run(established.streams, established.slot));
        self.handles.insert(server, handle);
        self.stats.set_connections(self.handles.len());
        logic.handle_peer(clock::now(), PeerEvent::Up { server });
    }

    fn on_down<L: PeerLogic>(&mut self, logic: &mut L, server: ServerId, serial: u64, why: &str) {
        if !self.is_open(server, serial) {
            return;
        }
        tracing::info!("the connection with {server} ended: {why}");
        self.handles.remove(&server);
        self.stats.set_connections(self.handles.len());
        logic.handle_peer(clock::now(), PeerEvent::Down { server });
    }

    fn on_datagram<L: PeerLogic>(&self, logic: &mut L, (server, serial, bytes): PeerPayload) {
        if self.is_open(server, serial) {
            logic.handle_peer(clock::now(), PeerEvent::Datagram { server, bytes });
        }
    }

    fn on_bulk<L: PeerLogic>(&self, logic: &mut L, (server, serial, bytes): PeerPayload) {
        if self.is_open(server, serial) {
            logic.handle_peer(clock::now(), PeerEvent::Bulk { server, bytes });
        }
    }

    fn handle_pending_bulk<L: PeerLogic>(&mut self, logic: &mut L) {
        for _ in 0..limits::PEER_BULK_FRAMES_MAX {
            let Ok(frame) = self.bulk.try_recv() else {
                break;
            };
            self.on_bulk(logic, frame);
        }
    }

    fn on_report<L: PeerLogic>(&mut self, logic: &mut L, report: DiskReport) {
        if let Some(event) = self.disk.event_for(report) {
            logic.handle_peer(clock::now(), event);
        }
    }

    /// Whether this is still the current connection with the server.
    fn is_open(&self, server: ServerId, serial: u64) -> bool {
        let handle = self.handles.get(&server);
        handle.is_some_and(|handle| handle.serial == serial)
    }

    fn perform<L: PeerLogic>(&mut self, logic: &mut L, output: PeerOutput) {
        match output {
            PeerOutput::Connect { peers } => self.connect(peers),
            PeerOutput::Frame { server, bytes } => {
                self.send(server, bytes, PeerConnectionHandle::send_frame)
            }
            PeerOutput::Bulk { server, bytes } => {
                self.send(server, bytes, PeerConnectionHandle::send_bulk)
            }
            PeerOutput::Datagram { server, bytes } => self.send_datagram(server, bytes),
            PeerOutput::Respond { request, bytes } => self.requests.respond(request, bytes),
            PeerOutput::Store(write) => self.write(logic, write),
        }
    }

    fn connect(&mut self, peers: Vec<PeerAddress>) {
        for server in self.peers.replace(peers, &mut self.tasks) {
            if let Some(handle) = self.handles.get(&server) {
                handle.close(CloseCode::Done);
            }
        }
    }

    fn send(
        &self,
        server: ServerId,
        frame: Bytes,
        send: impl FnOnce(&PeerConnectionHandle, Bytes) -> Result<(), SendQueueFull>,
    ) {
        let Some(handle) = self.handles.get(&server) else {
            return;
        };
        let bytes = frame.len();
        if !(1..=MAX_PEER_FRAME_BYTES).contains(&bytes) {
            tracing::error!(
                bytes,
                "the logic sent {server} a frame of a size that none may have"
            );
        } else if send(handle, frame).is_err() {
            tracing::warn!("{server} is cut off: more is waiting for it than may");
            handle.close_now(CloseCode::TooSlow);
        }
    }

    fn send_datagram(&self, server: ServerId, datagram: Bytes) {
        let Some(handle) = self.handles.get(&server) else {
            return;
        };
        let bytes = datagram.len();
        if bytes > MAX_DATAGRAM_BYTES {
            tracing::error!(
                bytes,
                "the logic sent {server} a datagram larger than any may be"
            );
            self.stats.count_dropped_datagram();
        } else if handle.send_datagram(datagram).is_err() {
            self.stats.count_dropped_datagram();
        }
    }

    fn write<L: PeerLogic>(&mut self, logic: &mut L, write: StoreWrite) {
        if let Some(event) = self.disk.write(write) {
            logic.handle_peer(clock::now(), event);
        }
    }

    async fn wait_until_all_closed<L: PeerLogic>(&mut self, logic: &mut L) {
        while !self.handles.is_empty() {
            tokio::select! {
                biased;
                Some(_) = self.datagrams.recv() => {}
                Some(_) = self.bulk.recv() => {}
                Some(event) = self.events.recv() => match event {
                    PeerConnectionEvent::Down(server, serial, why) => self.on_down(logic, server, serial, &why),
                    PeerConnectionEvent::Up(established) => task::close(&established.connection, CloseCode::ServerStopping),
                    PeerConnectionEvent::Frame(..) | PeerConnectionEvent::Operator(..) | PeerConnectionEvent::Request(..) => {}
                },
            }
        }
    }
}
