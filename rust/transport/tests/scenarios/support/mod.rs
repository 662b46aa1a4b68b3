//! Real endpoints with a scripted logic.
#![allow(dead_code, reason = "each test binary uses only some helpers")]

pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod peer;
pub(crate) mod raw;
#[path = "../../../src/testing.rs"]
pub(crate) mod testing;

use std::{
    collections::VecDeque,
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    time::Duration,
};

use bytes::Bytes;
use synced_harness::relay::Relay;
use synced_protocol::{
    link::{CloseCode, CloseReason, ConnectionId, Event, Logic, Output, Target},
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ClientThread, DriverHandle, NetworkConditions,
    ServerAddress, ServerEndpoint, ServerEndpointConfig, ServerIdentity, TransportError, Waker,
};

/// A test fails if it waits longer than this.
pub(crate) const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns a logic's immediate reply to an event.
pub(crate) type Reply<E, O> = fn(&E) -> Option<O>;

/// An event that the logic of a cluster server has received.
#[derive(Debug)]
pub(crate) enum ServerEvent {
    Player(Event),
    Peer(PeerEvent),
}

impl From<Event> for ServerEvent {
    fn from(event: Event) -> Self {
        Self::Player(event)
    }
}

/// A logic that forwards its events to the test, and takes its outputs from a [`Script`].
pub(crate) struct ScriptedLogic<E> {
    events: mpsc::Sender<E>,
    script: Arc<Mutex<Script>>,
}

#[derive(Default)]
struct Script {
    outputs: VecDeque<Output>,
    peer_outputs: VecDeque<PeerOutput>,
    reply: Option<Reply<Event, Output>>,
    peer_reply: Option<Reply<PeerEvent, PeerOutput>>,
    finished: bool,
}

impl PeerLogic for ScriptedLogic<ServerEvent> {
    fn handle_peer(&mut self, _: Micros, event: PeerEvent) {
        let mut script = self.script.lock().unwrap();
        let output = script.peer_reply.and_then(|reply| reply(&event));
        script.peer_outputs.extend(output);
        let _ = self.events.send(ServerEvent::Peer(event));
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        self.script.lock().unwrap().peer_outputs.pop_front()
    }
}

impl<E: From<Event>> Logic for ScriptedLogic<E> {
    fn handle(&mut self, _: Micros, event: Event) {
        let mut script = self.script.lock().unwrap();
        let output = script.reply.and_then(|reply| reply(&event));
        script.outputs.extend(output);
        if !matches!(event, Event::Woken | Event::Measured(_)) {
            let _ = self.events.send(event.into());
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        self.script.lock().unwrap().outputs.pop_front()
    }

    fn poll_deadline(&self) -> Option<Micros> {
        None
    }

    fn is_finished(&self) -> bool {
        self.script.lock().unwrap().finished
    }
}

/// A running endpoint that the test controls.
pub(crate) struct ScriptedEndpoint<E = Event> {
    pub(crate) handle: DriverHandle<ScriptedLogic<E>>,
    events: mpsc::Receiver<E>,
    script: Arc<Mutex<Script>>,
    waker: Waker,
    attempts: AtomicU64,
}

impl<E> ScriptedEndpoint<E> {
    fn new(
        script: Script,
        spawn: impl FnOnce(
            ScriptedLogic<E>,
            Waker,
        ) -> Result<DriverHandle<ScriptedLogic<E>>, TransportError>,
    ) -> Self {
        let (sender, events) = mpsc::channel();
        let (script, waker) = (Arc::new(Mutex::new(script)), Waker::new());
        let logic = ScriptedLogic {
            events: sender,
            script: script.clone(),
        };
        Self {
            handle: spawn(logic, waker.clone()).unwrap(),
            events,
            script,
            waker,
            attempts: AtomicU64::new(0),
        }
    }

    pub(crate) fn outputs(&self, output: Output) {
        self.script.lock().unwrap().outputs.push_back(output);
        self.waker.wake();
    }

    /// Waits until the driver has taken all outputs, so that they precede any later event.
    pub(crate) fn await_outputs(&self) {
        while !self.script.lock().unwrap().outputs.is_empty() {
            std::thread::yield_now();
        }
    }

    pub(crate) fn next(&self) -> E {
        let event = self.events.recv_timeout(TEST_TIMEOUT);
        event.expect("timed out waiting for an event")
    }

    pub(crate) fn events_so_far(&self) -> Vec<E> {
        self.events.try_iter().collect()
    }

    pub(crate) fn join(self) -> Vec<E> {
        self.handle.join().unwrap();
        self.events.iter().collect()
    }
}

impl ScriptedEndpoint {
    pub(crate) fn server(config: ServerEndpointConfig) -> (Self, SocketAddr) {
        Self::replying_server(config, None)
    }

    /// Starts a server that echoes every frame and datagram.
    pub(crate) fn echo_server(config: ServerEndpointConfig) -> (Self, SocketAddr) {
        Self::replying_server(config, Some(echo))
    }

    fn replying_server(
        config: ServerEndpointConfig,
        reply: Option<Reply<Event, Output>>,
    ) -> (Self, SocketAddr) {
        let endpoint = ServerEndpoint::bind(config).unwrap();
        let address = endpoint.local_addr();
        let script = Script {
            reply,
            ..Script::default()
        };
        (
            Self::new(script, |logic, waker| endpoint.spawn(logic, waker)),
            address,
        )
    }

    /// Starts a client and connects it.
    pub(crate) fn client(config: ClientEndpointConfig) -> Self {
        let client = Self::idle_client(config);
        client.connects();
        client
    }

    pub(crate) fn idle_client(config: ClientEndpointConfig) -> Self {
        let endpoint = ClientEndpoint::new(config).unwrap();
        Self::new(Script::default(), |logic, waker| {
            endpoint.spawn(logic, waker)
        })
    }

    /// Like [`client`](Self::client), in a shared thread.
    pub(crate) fn client_in(thread: &ClientThread, config: ClientEndpointConfig) -> Self {
        let endpoint = ClientEndpoint::new(config).unwrap();
        let client = Self::new(Script::default(), |logic, waker| {
            endpoint.spawn_in(thread, logic, waker)
        });
        client.connects();
        client
    }

    /// Connects to one of the configured servers.
    pub(crate) fn connects(&self) -> ConnectionId {
        self.connects_to(Target::Configured)
    }

    pub(crate) fn connects_to(&self, to: Target) -> ConnectionId {
        let connection = ConnectionId(self.attempts.fetch_add(1, Ordering::Relaxed));
        self.outputs(Output::Connect { connection, to });
        connection
    }

    pub(crate) fn sends(&self, connection: ConnectionId, bytes: impl Into<Bytes>) {
        self.outputs(Output::Frame {
            connection,
            bytes: bytes.into(),
        });
    }

    pub(crate) fn sends_datagram(&self, connection: ConnectionId, bytes: impl Into<Bytes>) {
        self.outputs(Output::Datagram {
            connection,
            bytes: bytes.into(),
        });
    }

    pub(crate) fn closes(&self, connection: ConnectionId, code: CloseCode) {
        self.outputs(Output::Close { connection, code });
    }

    pub(crate) fn finishes(&self) {
        self.script.lock().unwrap().finished = true;
        self.waker.wake();
    }

    pub(crate) fn connected(&self) -> ConnectionId {
        match self.next() {
            Event::Connected { connection, .. } => connection,
            other => panic!("expected a connection, saw {other:?}"),
        }
    }

    pub(crate) fn frame(&self) -> (ConnectionId, Bytes) {
        match self.next() {
            Event::Frame { connection, bytes } => (connection, bytes),
            other => panic!("expected a frame, saw {other:?}"),
        }
    }

    pub(crate) fn datagram(&self) -> Bytes {
        match self.next() {
            Event::Datagram { bytes, .. } => bytes,
            other => panic!("expected a datagram, saw {other:?}"),
        }
    }

    pub(crate) fn closed(&self) -> (ConnectionId, CloseReason) {
        match self.next() {
            Event::Closed { connection, reason } => (connection, reason),
            other => panic!("expected a close, saw {other:?}"),
        }
    }

    pub(crate) fn closed_reason(&self) -> CloseReason {
        self.closed().1
    }
}

fn echo(event: &Event) -> Option<Output> {
    match event {
        Event::Frame { connection, bytes } => Some(Output::Frame {
            connection: *connection,
            bytes: bytes.clone(),
        }),
        Event::Datagram { connection, bytes } => Some(Output::Datagram {
            connection: *connection,
            bytes: bytes.clone(),
        }),
        _ => None,
    }
}

pub(crate) fn loopback() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

pub(crate) fn server_config() -> ServerEndpointConfig {
    ServerEndpointConfig::new(loopback(), ServerIdentity::self_signed().unwrap())
}

pub(crate) fn client_config(server: SocketAddr) -> ClientEndpointConfig {
    ClientEndpointConfig::new(server.to_string().parse::<ServerAddress>().unwrap())
}

/// A server and a client that are connected.
pub(crate) struct ConnectedPair {
    pub(crate) server: ScriptedEndpoint,
    pub(crate) client: ScriptedEndpoint,
    pub(crate) address: SocketAddr,
    /// The server's id of the connection.
    pub(crate) at_server: ConnectionId,
    /// The client's id of the connection.
    pub(crate) at_client: ConnectionId,
}

impl ConnectedPair {
    pub(crate) fn new() -> Self {
        let (server, address) = ScriptedEndpoint::server(server_config());
        let client = ScriptedEndpoint::client(client_config(address));
        let at_client = client.connected();
        // The server sees a stream only when its first data arrives.
        client.sends(at_client, "hello");
        let at_server = server.connected();
        assert_eq!(server.frame(), (at_server, Bytes::from("hello")));
        Self {
            server,
            client,
            address,
            at_server,
            at_client,
        }
    }
}

/// A frame that starts with `number`, and whose length depends on it.
pub(crate) fn numbered(number: u32) -> Bytes {
    let length = 4 + (number as usize * 7919) % 300;
    let mut frame = vec![0; length];
    frame[..4].copy_from_slice(&number.to_le_bytes());
    frame.into()
}

/// Starts a relay to `server` that loses and delays nothing at first.
pub(crate) fn relay_to(server: SocketAddr) -> Relay {
    Relay::start(server, NetworkConditions::default(), 1).unwrap()
}
