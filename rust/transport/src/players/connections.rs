//! The connections between players and their server, on either side.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES},
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output, Target},
};
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinError, JoinSet},
    time,
};

use super::role::EndpointRole;
use crate::{
    clock,
    connection::{
        group::ConnectionGroup,
        handle::ConnectionHandle,
        task::{self, ConnectionEvent, ConnectionTask, EstablishedConnection, EventSenders},
    },
    limits,
    stats::TransportStats,
};

/// The connections of one endpoint, on a client or a server.
#[derive(Debug)]
pub(crate) struct PlayerConnections {
    role: EndpointRole,
    handles: BTreeMap<ConnectionId, ConnectionHandle>,
    /// Connections that the logic asked for and that are not established yet.
    attempts: BTreeMap<ConnectionId, AbortHandle>,
    last_id: u64,
    senders: EventSenders,
    events: mpsc::Receiver<ConnectionEvent>,
    datagrams: mpsc::Receiver<(ConnectionId, Bytes)>,
    connection_tasks: JoinSet<()>,
    /// Tasks that establish connections: the attempts of a client, or a server's accept loop.
    setup_tasks: JoinSet<()>,
    stats: Arc<TransportStats>,
}

/// An event that the driver handles.
#[derive(Debug)]
pub(crate) enum PlayerIoEvent {
    Datagram(ConnectionId, Bytes),
    Connection(ConnectionEvent),
    TaskEnded(Result<(), JoinError>),
}

impl PlayerConnections {
    /// Must be called within a runtime.
    pub(crate) fn new(role: EndpointRole, stats: Arc<TransportStats>) -> Self {
        let (event_sender, events) = mpsc::channel(limits::CONNECTION_EVENTS_MAX);
        let (datagram_sender, datagrams) = mpsc::channel(limits::DATAGRAMS_MAX);
        let mut setup_tasks = JoinSet::new();
        role.start_accepting(&event_sender, &mut setup_tasks, &stats);
        Self {
            role,
            handles: BTreeMap::new(),
            attempts: BTreeMap::new(),
            last_id: 0,
            senders: EventSenders {
                events: event_sender,
                datagrams: datagram_sender,
            },
            events,
            datagrams,
            connection_tasks: JoinSet::new(),
            setup_tasks,
            stats,
        }
    }

    /// The endpoint's counters.
    pub(crate) fn stats(&self) -> Arc<TransportStats> {
        self.stats.clone()
    }

    /// Whether the logic has not closed the connection yet.
    fn is_open(&self, connection: ConnectionId) -> bool {
        let handle = self.handles.get(&connection);
        handle.is_some_and(ConnectionHandle::is_open)
    }

    fn on_datagram(&self, logic: &mut impl Logic, connection: ConnectionId, bytes: Bytes) {
        if self.is_open(connection) {
            logic.handle(clock::now(), Event::Datagram { connection, bytes });
        }
    }

    fn on_connection_event(&mut self, logic: &mut impl Logic, event: ConnectionEvent) {
        match event {
            ConnectionEvent::Established(attempt, established) => {
                self.on_established(logic, attempt, established)
            }
            ConnectionEvent::ConnectFailed(connection, reason) => {
                self.on_connect_failed(logic, connection, reason)
            }
            ConnectionEvent::Frame(connection, bytes) => {
                if self.is_open(connection) {
                    logic.handle(clock::now(), Event::Frame { connection, bytes });
                }
            }
            ConnectionEvent::Closed(connection, reason) => {
                self.on_closed(logic, connection, reason)
            }
        }
    }

    fn on_established(
        &mut self,
        logic: &mut impl Logic,
        attempt: Option<ConnectionId>,
        established: EstablishedConnection,
    ) {
        if attempt.is_some_and(|attempt| self.attempts.remove(&attempt).is_none()) {
            // It was established while the logic closed it.
            return task::close(&established.connection, self.role.close_code());
        }
        let id = attempt.unwrap_or_else(|| self.next_id());
        let remote = task::remote(&established.connection);
        let handle = ConnectionHandle::new(established.connection.clone());
        let task = ConnectionTask {
            id,
            connection: established.connection,
            queue: handle.queue(),
            senders: self.senders.clone(),
            stats: self.stats.clone(),
        };
        self.connection_tasks
            .spawn(task.run(established.endpoint, established.slot));
        self.handles.insert(id, handle);
        self.stats.set_connections(self.handles.len());
        tracing::debug!(connection = id.0, %remote, "connected");
        let connected = Event::Connected {
            connection: id,
            remote,
        };
        logic.handle(clock::now(), connected);
    }

    fn on_connect_failed(
        &mut self,
        logic: &mut impl Logic,
        connection: ConnectionId,
        reason: CloseReason,
    ) {
        if self.attempts.remove(&connection).is_some() {
            tracing::debug!(connection = connection.0, %reason, "not connected");
            logic.handle(clock::now(), Event::Closed { connection, reason });
        }
    }

    fn on_closed(&mut self, logic: &mut impl Logic, connection: ConnectionId, reason: CloseReason) {
        tracing::debug!(connection = connection.0, %reason, "closed");
        if self.handles.remove(&connection).is_some() {
            self.stats.set_connections(self.handles.len());
            logic.handle(clock::now(), Event::Closed { connection, reason });
        }
    }

    fn next_id(&mut self) -> ConnectionId {
        self.last_id += 1;
        ConnectionId(self.last_id)
    }

    fn perform(&mut self, logic: &mut impl Logic, output: Output) {
        match output {
            Output::Connect { connection, to } => self.connect(connection, to),
            Output::Frame { connection, bytes } => self.send_frame(connection, bytes),
            Output::Datagram { connection, bytes } => self.send_datagram(connection, bytes),
            Output::Close { connection, code } => self.close(logic, connection, code),
        }
    }

    fn connect(&mut self, connection: ConnectionId, to: Target) {
        if self.handles.contains_key(&connection) || self.attempts.contains_key(&connection) {
            return tracing::error!("the logic gave the name {connection} twice");
        }
        let (events, setup_tasks) = (&self.senders.events, &mut self.setup_tasks);
        let attempt = self.role.connect(connection, to, events, setup_tasks);
        self.attempts
            .extend(attempt.map(|attempt| (connection, attempt)));
    }

    fn close(&mut self, logic: &mut impl Logic, connection: ConnectionId, code: CloseCode) {
        if let Some(handle) = self.handles.get(&connection) {
            handle.close(code);
        } else if let Some(attempt) = self.attempts.get(&connection) {
            attempt.abort();
            self.on_connect_failed(logic, connection, CloseReason::ByUs(code));
        }
    }

    fn send_frame(&self, connection: ConnectionId, frame: Bytes) {
        let Some(handle) = self.handles.get(&connection) else {
            return;
        };
        let bytes = frame.len();
        if !(1..=MAX_FRAME_BYTES).contains(&bytes) {
            tracing::error!(
                bytes,
                "the logic sent {connection} a frame of a size that none may have"
            );
            handle.close_now(CloseCode::Malformed);
        } else if handle.send_frame(frame).is_err() {
            tracing::info!("{connection} is cut off: more is waiting for the peer than may");
            handle.close_now(CloseCode::TooSlow);
        }
    }

    fn send_datagram(&self, connection: ConnectionId, datagram: Bytes) {
        let Some(handle) = self.handles.get(&connection) else {
            return;
        };
        let bytes = datagram.len();
        if bytes > MAX_DATAGRAM_BYTES {
            tracing::error!(
                bytes,
                "the logic sent {connection} a datagram larger than any may be"
            );
            self.stats.count_dropped_datagram();
        } else if handle.send_datagram(datagram).is_err() {
            self.stats.count_dropped_datagram();
        }
    }

    async fn wait_until_all_closed(&mut self, logic: &mut impl Logic) {
        let close_code = self.role.close_code();
        while !self.handles.is_empty() {
            tokio::select! {
                biased;
                Some(_) = self.datagrams.recv() => {}
                Some(event) = self.events.recv() => match event {
                    ConnectionEvent::Closed(connection, reason) => self.on_closed(logic, connection, reason),
                    ConnectionEvent::Established(_, established) => task::close(&established.connection, close_code),
                    ConnectionEvent::Frame(..) | ConnectionEvent::ConnectFailed(..) => {}
                },
            }
        }
    }
}

impl<L: Logic + Send> ConnectionGroup<L> for PlayerConnections {
    type Event = PlayerIoEvent;

    async fn next_event(&mut self) -> PlayerIoEvent {
        tokio::select! {
            biased;
            Some((connection, bytes)) = self.datagrams.recv() => PlayerIoEvent::Datagram(connection, bytes),
            Some(event) = self.events.recv() => PlayerIoEvent::Connection(event),
            Some(ended) = self.connection_tasks.join_next() => PlayerIoEvent::TaskEnded(ended),
            Some(ended) = self.setup_tasks.join_next() => PlayerIoEvent::TaskEnded(ended),
            else => std::future::pending().await,
        }
    }

    fn handle_event(&mut self, logic: &mut L, event: PlayerIoEvent) {
        match event {
            PlayerIoEvent::Datagram(connection, bytes) => {
                self.on_datagram(logic, connection, bytes)
            }
            PlayerIoEvent::Connection(event) => self.on_connection_event(logic, event),
            PlayerIoEvent::TaskEnded(ended) => log_panic(ended),
        }
    }

    fn handle_pending(&mut self, logic: &mut L) {
        for _ in 0..limits::DATAGRAMS_MAX {
            let Ok((connection, bytes)) = self.datagrams.try_recv() else {
                break;
            };
            self.on_datagram(logic, connection, bytes);
        }
        for _ in 0..limits::CONNECTION_EVENTS_MAX {
            let Ok(event) = self.events.try_recv() else {
                break;
            };
            self.on_connection_event(logic, event);
        }
    }

    fn perform_outputs(&mut self, logic: &mut L) -> usize {
        for done in 0..limits::OUTPUTS_MAX {
            let Some(output) = logic.poll_output() else {
                return done;
            };
            self.perform(logic, output);
        }
        limits::OUTPUTS_MAX
    }

    fn begin_shutdown(&mut self, logic: &mut L) {
        let close_code = self.role.close_code();
        self.role.stop_accepting(&mut self.setup_tasks);
        for connection in self.attempts.keys().copied().collect::<Vec<_>>() {
            self.close(logic, connection, close_code);
        }
        for handle in self.handles.values() {
            handle.close(close_code);
        }
    }

    async fn finish_shutdown(&mut self, logic: &mut L) {
        let timeout = limits::CLOSE_FLUSH_TIMEOUT + limits::DRAIN_TIMEOUT;
        let _ = time::timeout(timeout, self.wait_until_all_closed(logic)).await;
        let close_code = self.role.close_code();
        for connection in self.handles.keys().copied().collect::<Vec<_>>() {
            self.on_closed(logic, connection, CloseReason::ByUs(close_code));
        }
        self.role.close_endpoint().await;
        let _ = time::timeout(limits::DRAIN_TIMEOUT, async {
            while self.connection_tasks.join_next().await.is_some() {}
        })
        .await;
    }
}

/// Aborted tasks end as intended.
pub(crate) fn log_panic(ended: Result<(), JoinError>) {
    if let Err(error) = ended
        && !error.is_cancelled()
    {
        tracing::error!("a task of the transport ended in an unforeseen way: {error}");
    }
}
