//! Connects a client's [`Logic`] to its servers.

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll},
};

use synced_protocol::{
    internal_error,
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Measurement, Output, Target},
    time::Micros,
};
use tokio::{
    sync::oneshot,
    task::{AbortHandle, JoinSet},
};

use super::{
    connect::{Connector, EstablishedConnection},
    event,
    sleep::SleepDetector,
};
use crate::{
    carrier::socket::CarrierSocket,
    clock::{self, NEVER},
    connection::{
        event::ConnectionEvent,
        group::{Activity, ConnectionGroup},
        manager::ConnectionManager,
        stream::Stream,
    },
    tunnel::client::socket::FallbackSocket,
};

/// The connections of a client. A helper task establishes each one, and then hands it over.
#[derive(Debug)]
pub(crate) struct ClientConnections {
    connector: Arc<Connector>,
    attempts: BTreeMap<ConnectionId, AbortHandle>,
    tasks: JoinSet<(ConnectionId, Result<EstablishedConnection, CloseReason>)>,
    /// Whether a task was started since they were last polled.
    has_new_task: bool,
    sockets: ClientSockets,
    /// The events of the current turn.
    events: Vec<Event>,
}

/// A client's sockets. They are never locked while the logic runs, so that another thread can keep
/// their connections alive meanwhile.
#[derive(Debug, Clone, Default)]
pub(crate) struct ClientSockets {
    sockets: Arc<Mutex<Vec<ClientSocket>>>,
    sleep: Arc<Mutex<SleepDetector>>,
}

/// A socket with its only connection.
#[derive(Debug)]
struct ClientSocket {
    id: ConnectionId,
    manager: Box<ConnectionManager<ConnectionId>>,
    fallback: Option<Arc<FallbackSocket>>,
    carrier: Option<Arc<CarrierSocket>>,
    /// Keeps `fallback` on its path until the server has completed the handshake too.
    unconfirmed: Option<oneshot::Sender<()>>,
}

impl ClientSockets {
    /// Acknowledges packets and sends those that are due, without the logic.
    pub(crate) fn keep_alive(&self, cx: &Context<'_>) {
        drop(self.note_turn(clock::now()));
        for socket in self.lock().iter_mut() {
            socket.manager.keep_alive(cx);
        }
    }

    fn with(&self, id: ConnectionId, act: impl FnOnce(&mut ClientSocket)) {
        if let Some(socket) = self.lock().iter_mut().rfind(|socket| socket.id == id) {
            act(socket);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<ClientSocket>> {
        self.sockets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note_turn(&self, now: Micros) -> MutexGuard<'_, SleepDetector> {
        let unix_now = if clock::is_simulated() {
            now
        } else {
            clock::unix_now()
        };
        let mut sleep = self.sleep.lock().unwrap_or_else(PoisonError::into_inner);
        sleep.on_turn(now, unix_now);
        sleep
    }
}

impl ClientSocket {
    fn receive(&mut self, cx: &Context<'_>, now: Micros, events: &mut Vec<Event>) {
        self.manager.receive(cx, now);
        while let Some(event) = self.manager.next_event() {
            if let ConnectionEvent::Served(id, event) = event {
                events.push(event::served(id, event));
            }
        }
        if let Some(ip) = self.carrier.as_deref().and_then(CarrierSocket::take_lost)
            && let Some(id) = self.manager.abort_one_to(ip)
        {
            events.push(event::closed(id, event::carrier_lost()));
        }
        // quinn has no event for the confirmation of a handshake (RFC 9001 section 4.1.2).
        self.unconfirmed.take_if(|_| {
            self.manager
                .quic(self.id)
                .is_some_and(|quic| quic.stats().frame_rx.handshake_done > 0)
        });
    }

    /// Publishes the transport of the connection that a client plays on. Its standby connections
    /// carry no datagrams.
    fn report_transport(&self) {
        let is_tunneled = self
            .fallback
            .as_deref()
            .is_some_and(FallbackSocket::is_tunneled);
        self.manager.stats().set_tunneled(is_tunneled);
    }
}

impl ClientConnections {
    pub(crate) fn new(connector: Connector, sockets: ClientSockets) -> Self {
        Self {
            connector: Arc::new(connector),
            attempts: BTreeMap::new(),
            tasks: JoinSet::new(),
            has_new_task: false,
            sockets,
            events: Vec::new(),
        }
    }

    fn connect(&mut self, id: ConnectionId, to: Target) {
        if self.attempts.contains_key(&id)
            || self
                .sockets
                .lock()
                .iter()
                .any(|socket| socket.manager.contains(id))
        {
            return internal_error!("cannot connect: the id of {id} is already in use");
        }
        let connector = self.connector.clone();
        let attempt = self
            .tasks
            .spawn(async move { (id, connector.connect(to).await) });
        self.attempts.insert(id, attempt);
        self.has_new_task = true;
    }

    fn poll_attempts(&mut self, cx: &mut Context<'_>) {
        self.has_new_task = false;
        while !self.tasks.is_empty()
            && let Poll::Ready(Some(ended)) = self.tasks.poll_join_next(cx)
        {
            match ended {
                // The logic may have cancelled the attempt while it was completing.
                Ok((id, _)) if self.attempts.remove(&id).is_none() => {}
                Ok((id, Ok(established))) => self.serve(id, established),
                Ok((id, Err(reason))) => self.events.push(event::closed(id, reason)),
                Err(error) if error.is_cancelled() => {}
                Err(error) => internal_error!("a connection attempt failed: {error}"),
            }
        }
    }

    fn serve(&mut self, id: ConnectionId, established: EstablishedConnection) {
        let EstablishedConnection {
            mut manager,
            handle,
            remote,
            fallback,
            carrier,
        } = established;
        manager.serve(handle, id);
        manager.watch_closed_ports();
        let unconfirmed = fallback.as_deref().map(FallbackSocket::allow_migration);
        let (socket, mut sockets) = (
            ClientSocket {
                id,
                manager,
                fallback,
                carrier,
                unconfirmed,
            },
            self.sockets.lock(),
        );
        if !sockets.iter().any(|other| other.manager.contains(other.id)) {
            socket.report_transport();
        }
        sockets.push(socket);
        self.events.push(event::connected(id, remote));
    }

    fn close(&mut self, logic: &mut impl Logic, id: ConnectionId, code: CloseCode) {
        self.sockets
            .with(id, |socket| socket.manager.close(id, code));
        if let Some(attempt) = self.attempts.remove(&id) {
            attempt.abort();
            logic.handle(clock::now(), event::closed(id, CloseReason::ByUs(code)));
        }
    }
}

impl<L: Logic> ConnectionGroup<L> for ClientConnections {
    fn receive(&mut self, cx: &mut Context<'_>, now: Micros, logic: &mut L) {
        if self.sockets.note_turn(now).take() {
            self.events.push(Event::Measured(Measurement::Slept));
        }
        self.poll_attempts(cx);
        for socket in self.sockets.lock().iter_mut() {
            socket.receive(cx, now, &mut self.events);
        }
        for event in self.events.drain(..) {
            logic.handle(clock::now(), event);
        }
    }

    fn perform_outputs(&mut self, logic: &mut L) -> bool {
        let mut has_any = false;
        while let Some(output) = logic.poll_output() {
            has_any = true;
            match output {
                Output::Connect { connection, to } => self.connect(connection, to),
                Output::Frame { connection, bytes } => self.sockets.with(connection, |socket| {
                    socket
                        .manager
                        .send_frame(connection, Stream::Ordered, bytes)
                }),
                Output::Datagram { connection, bytes } => self.sockets.with(connection, |socket| {
                    socket.report_transport();
                    socket.manager.send_datagram(connection, bytes);
                }),
                Output::Close { connection, code } => self.close(logic, connection, code),
            }
        }
        has_any
    }

    fn transmit(&mut self) -> Micros {
        let mut next_turn = if self.has_new_task {
            Micros::ZERO
        } else {
            NEVER
        };
        self.sockets.lock().retain_mut(|socket| {
            next_turn = next_turn.min(socket.manager.transmit());
            socket.manager.activity() != Activity::Idle
        });
        next_turn
    }

    fn begin_shutdown(&mut self, logic: &mut L) {
        self.tasks.abort_all();
        for id in mem::take(&mut self.attempts).into_keys() {
            logic.handle(
                clock::now(),
                event::closed(id, CloseReason::ByUs(CloseCode::Done)),
            );
        }
        for socket in self.sockets.lock().iter_mut() {
            socket.manager.begin_shutdown(CloseCode::Done);
        }
    }

    fn activity(&self) -> Activity {
        let of_tasks = if self.tasks.is_empty() {
            Activity::Idle
        } else {
            Activity::Draining
        };
        self.sockets
            .lock()
            .iter()
            .map(|socket| socket.manager.activity())
            .fold(of_tasks, Activity::max)
    }
}

/// The sockets must close within their runtime, also if another thread still refers to them.
impl Drop for ClientConnections {
    fn drop(&mut self) {
        self.sockets.lock().clear();
    }
}
