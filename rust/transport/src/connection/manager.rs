//! Owns the connections of one endpoint and their tasks.

use std::{
    collections::BTreeMap,
    fmt::Display,
    mem,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use bytes::Bytes;
use quinn::{Endpoint, Incoming, VarInt};
use synced_protocol::{internal_error, limits::MAX_DATAGRAM_BYTES, link::CloseCode};
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time,
};

use super::{
    accept::Acceptor,
    event::{ConnectionEnd, ConnectionEvent, ConnectionKey, EstablishedConnection},
    handle::{ConnectionHandle, Stream},
    policy::ConnectionPolicy,
    quic,
    slots::{ConnectionSlot, ConnectionSlots},
    task::{ConnectionTask, TaskContext},
};
use crate::{limits, stats::TransportStats};

/// The connections of one endpoint, by id. `C` is the type of [`ConnectionEvent::Custom`].
///
/// The owner decides which connections to open and accept, and passes the events to its logic.
#[derive(Debug)]
pub(crate) struct ConnectionManager<I, C> {
    context: Arc<TaskContext<I, C>>,
    /// Each handle is stored with the serial number of its [`ConnectionKey`].
    connections: BTreeMap<I, (u64, Arc<ConnectionHandle>)>,
    last_serial: u64,
    events: mpsc::Receiver<ConnectionEvent<I, C>>,
    datagrams: mpsc::Receiver<(ConnectionKey<I>, Bytes)>,
    bulk: mpsc::Receiver<(ConnectionKey<I>, Bytes)>,
    tasks: JoinSet<()>,
    listener: Option<(Endpoint, Arc<ConnectionSlots>)>,
    shutdown_code: CloseCode,
}

/// How many more events [`ConnectionManager::try_next`] may take from each channel, so that no
/// channel starves the others.
#[derive(Debug)]
pub(crate) struct EventBudget {
    datagrams: usize,
    events: usize,
    bulk: usize,
}

impl<I, C> ConnectionManager<I, C>
where
    I: Copy + Ord + Display + Send + Sync + 'static,
    C: Send + 'static,
{
    /// Connections that are open at shutdown are closed with `shutdown_code`.
    pub(crate) fn new(
        policy: &'static ConnectionPolicy,
        shutdown_code: CloseCode,
        stats: Arc<TransportStats>,
    ) -> Self {
        let (event_sender, events) = mpsc::channel(limits::CONNECTION_EVENTS_MAX);
        let (datagram_sender, datagrams) = mpsc::channel(limits::DATAGRAMS_MAX);
        let (bulk_sender, bulk) = mpsc::channel(limits::PEER_BULK_FRAMES_MAX);
        Self {
            context: Arc::new(TaskContext {
                policy,
                events: event_sender,
                datagrams: datagram_sender,
                bulk: bulk_sender,
                stats,
            }),
            connections: BTreeMap::new(),
            last_serial: 0,
            events,
            datagrams,
            bulk,
            tasks: JoinSet::new(),
            listener: None,
            shutdown_code,
        }
    }

    pub(crate) fn stats(&self) -> Arc<TransportStats> {
        self.context.stats.clone()
    }

    /// Returns a sender for the owner's tasks. Sending fails only after the driver has ended.
    pub(crate) fn sender(&self) -> mpsc::Sender<ConnectionEvent<I, C>> {
        self.context.events.clone()
    }

    /// Spawns a task that does not outlive the manager.
    pub(crate) fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
        self.tasks.spawn(task)
    }

    /// Runs `handshake` for each incoming connection that is within the limits. `client_of`
    /// returns the address that the limits apply to.
    pub(crate) fn listen<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        endpoint: Endpoint,
        connections_max: usize,
        client_of: impl Fn(SocketAddr) -> IpAddr + Send + 'static,
        handshake: impl Fn(Incoming, ConnectionSlot) -> F + Send + 'static,
    ) {
        let slots = ConnectionSlots::new(connections_max);
        let acceptor = Acceptor::new(self.context.policy, slots.clone(), self.stats());
        self.spawn(acceptor.run(endpoint.clone(), client_of, handshake));
        self.listener = Some((endpoint, slots));
    }

    pub(crate) fn contains(&self, id: I) -> bool {
        self.connections.contains_key(&id)
    }

    /// Returns the address that a connection uses now.
    pub(crate) fn remote(&self, id: I) -> Option<SocketAddr> {
        Some(self.handle(id)?.connection().remote_address())
    }

    /// Starts to serve a connection. The id must not be in use.
    pub(crate) fn insert(&mut self, id: I, established: EstablishedConnection) {
        self.last_serial += 1;
        let (serial, connection) = (self.last_serial, established.connection.clone());
        let queue_bytes_max = self.context.policy.queue_bytes_max;
        let handle = Arc::new(ConnectionHandle::new(connection, queue_bytes_max));
        let key = ConnectionKey { id, serial };
        let task = ConnectionTask::new(key, handle.clone(), self.context.clone());
        self.spawn(task.run(established));
        self.connections.insert(id, (serial, handle));
        self.context.stats.set_connections(self.connections.len());
    }

    /// Closes a connection once its queued frames have been delivered. A `Closed` event follows.
    pub(crate) fn close(&self, id: I, code: CloseCode) {
        if let Some(handle) = self.handle(id) {
            handle.close(code);
        }
    }

    /// Closes a connection immediately and discards all of its events, including `Closed`. Returns
    /// whether the connection existed.
    pub(crate) fn abort(&mut self, id: I, code: CloseCode) -> bool {
        let handle = self.remove(id);
        handle.inspect(|handle| handle.close_now(code)).is_some()
    }

    /// Queues a frame. Closes the connection if its send queue is full.
    pub(crate) fn send_frame(&self, id: I, stream: Stream, frame: Bytes) {
        let Some(handle) = self.handle(id) else {
            return;
        };
        let (policy, bytes) = (self.context.policy, frame.len());
        if !(1..=policy.frame_bytes_max).contains(&bytes) {
            tracing::error!(bytes, "cannot send a frame to {id}: invalid size");
            if policy.closes_on_invalid_frame {
                handle.close_now(CloseCode::Malformed);
            }
        } else if handle.queue(stream).push(frame).is_err() {
            let limit = policy.queue_bytes_max;
            let why = format!("send queue exceeded its limit of {limit} bytes");
            if policy.warns_on_full_queue {
                tracing::warn!("disconnecting {id}: {why}");
            } else {
                tracing::info!("disconnecting {id}: {why}");
            }
            handle.close_now(CloseCode::TooSlow);
        }
    }

    /// Sends a datagram, unless the path is congested. If the send buffer is full, its oldest
    /// datagrams are dropped.
    pub(crate) fn send_datagram(&self, id: I, datagram: Bytes) {
        let Some(handle) = self.handle(id) else {
            return;
        };
        let bytes = datagram.len();
        if bytes > MAX_DATAGRAM_BYTES {
            tracing::error!(bytes, "cannot send a datagram to {id}: too large");
            return self.context.stats.count_dropped_datagram();
        }
        let space = handle.connection().datagram_send_buffer_space();
        let queued = self
            .context
            .policy
            .datagram_send_buffer_bytes
            .saturating_sub(space);
        let is_admitted = handle
            .congestion()
            .as_ref()
            .is_none_or(|path| path.admit_datagram(bytes, queued));
        if !is_admitted || handle.connection().send_datagram(datagram).is_err() || space < bytes {
            self.context.stats.count_dropped_datagram();
        }
    }

    /// Waits for the next event. Returns `None` if the event need not be passed to the owner.
    /// Cancel-safe.
    pub(crate) async fn next(&mut self) -> Option<ConnectionEvent<I, C>> {
        let has_bulk = self.context.policy.has_bulk_stream;
        let event = tokio::select! {
            biased;
            Some((key, bytes)) = self.datagrams.recv() => ConnectionEvent::Datagram(key, bytes),
            Some(event) = self.events.recv() => event,
            Some((key, bytes)) = self.bulk.recv(), if has_bulk => ConnectionEvent::Bulk(key, bytes),
            Some(ended) = self.tasks.join_next() => {
                if let Err(error) = ended && !error.is_cancelled() {
                    internal_error!("a transport task failed: {error}");
                }
                return None;
            }
            else => std::future::pending().await,
        };
        self.filter(event)
    }

    /// Returns the budget for one iteration of the driver's event loop.
    pub(crate) fn budget(&self) -> EventBudget {
        let has_bulk = self.context.policy.has_bulk_stream;
        EventBudget {
            datagrams: limits::DATAGRAMS_MAX,
            events: limits::CONNECTION_EVENTS_MAX,
            bulk: usize::from(has_bulk) * limits::PEER_BULK_FRAMES_MAX,
        }
    }

    /// Returns an event that is already queued. Datagrams come first and bulk frames last.
    pub(crate) fn try_next(&mut self, budget: &mut EventBudget) -> Option<ConnectionEvent<I, C>> {
        loop {
            let event = take(&mut self.datagrams, &mut budget.datagrams)
                .map(|(key, bytes)| ConnectionEvent::Datagram(key, bytes))
                .or_else(|| take(&mut self.events, &mut budget.events))
                .or_else(|| {
                    let (key, bytes) = take(&mut self.bulk, &mut budget.bulk)?;
                    Some(ConnectionEvent::Bulk(key, bytes))
                })?;
            if let Some(event) = self.filter(event) {
                return Some(event);
            }
        }
    }

    /// Stops accepting connections, and closes each connection once its frames are delivered.
    pub(crate) fn begin_shutdown(&self) {
        if let Some((_, slots)) = &self.listener {
            slots.close();
        }
        for (_, handle) in self.connections.values() {
            handle.close(self.shutdown_code);
        }
    }

    /// Calls `on_closed` for each connection when it has closed, or when the timeout expires.
    pub(crate) async fn wait_until_closed(&mut self, mut on_closed: impl FnMut(I, ConnectionEnd)) {
        let code = self.shutdown_code;
        let timeout = self.context.policy.flush_timeout + limits::DRAIN_TIMEOUT;
        let closing = async {
            while !self.connections.is_empty() {
                match self.next().await {
                    Some(ConnectionEvent::Closed(key, end)) => on_closed(key.id, end),
                    Some(ConnectionEvent::Established(_, new)) => {
                        quic::close(&new.connection, code)
                    }
                    _ => {}
                }
            }
        };
        let _ = time::timeout(timeout, closing).await;
        for id in mem::take(&mut self.connections).into_keys() {
            on_closed(id, ConnectionEnd::Local(code));
        }
        self.context.stats.set_connections(0);
    }

    /// Closes the endpoint, and waits until its last packets are sent.
    pub(crate) async fn close_endpoint(&mut self) {
        if let Some((endpoint, _)) = &self.listener {
            let code = self.shutdown_code;
            endpoint.close(VarInt::from_u32(code.code()), code.to_string().as_bytes());
            let _ = time::timeout(limits::DRAIN_TIMEOUT, endpoint.wait_idle()).await;
        }
        // Unblocks tasks that wait for room in a channel.
        self.events.close();
        self.datagrams.close();
        self.bulk.close();
        let joining = async { while self.tasks.join_next().await.is_some() {} };
        let _ = time::timeout(limits::DRAIN_TIMEOUT, joining).await;
    }

    /// Discards events that the logic must not receive, and removes connections that have closed.
    fn filter(&mut self, event: ConnectionEvent<I, C>) -> Option<ConnectionEvent<I, C>> {
        use ConnectionEvent::{
            Bandwidth, Bulk, Closed, Custom, Datagram, Established, Frame, Path, Unsent,
        };
        match &event {
            Datagram(key, _)
            | Frame(key, _)
            | Bulk(key, _)
            | Bandwidth(key, _)
            | Path(key, _)
            | Unsent(key, _) => {
                let handle = self.current(*key)?;
                if !self.context.policy.receives_while_closing && handle.close_code().is_some() {
                    return None;
                }
            }
            Closed(key, _) => {
                self.current(*key)?;
                self.remove(key.id);
            }
            Established(..) | Custom(_) => {}
        }
        Some(event)
    }

    fn handle(&self, id: I) -> Option<&ConnectionHandle> {
        self.connections.get(&id).map(|(_, handle)| &**handle)
    }

    /// Returns `None` if the connection was removed or replaced.
    fn current(&self, key: ConnectionKey<I>) -> Option<&ConnectionHandle> {
        let (serial, handle) = self.connections.get(&key.id)?;
        (*serial == key.serial).then_some(handle)
    }

    fn remove(&mut self, id: I) -> Option<Arc<ConnectionHandle>> {
        let (_, handle) = self.connections.remove(&id)?;
        self.context.stats.set_connections(self.connections.len());
        Some(handle)
    }
}

/// Takes a queued item if the budget allows. If the channel is empty, its budget is set to zero, so
/// that it is not checked again.
fn take<T>(channel: &mut mpsc::Receiver<T>, budget: &mut usize) -> Option<T> {
    let left = budget.checked_sub(1)?;
    let item = channel.try_recv().ok();
    *budget = if item.is_some() { left } else { 0 };
    item
}
