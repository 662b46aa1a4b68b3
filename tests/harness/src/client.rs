//! A headless client: the addon's own client and transport, without an engine.

use std::{
    fmt,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use synced_client::{
    NetworkSession, OutgoingMessage, Session, SessionChannel, SessionConfig,
    event::{EndReason, SessionEvent},
    session_channel,
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    message::JoinKey,
    mutation::Transaction,
    time::Micros,
    value::Value,
};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ClientThread, ServerAddress, TransportCounters,
    TransportError, TransportStats, Waker, clock,
};

use crate::{Failure, Outcome};

/// Timeout for joining, and for leaving.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_micros(200);

type NetworkThread = synced_transport::DriverHandle<NetworkSession>;

/// A client with a separate network thread, as in a game. It leaves the session on drop.
pub struct HeadlessClient {
    name: String,
    channel: SessionChannel,
    network: NetworkThread,
    stats: Arc<TransportStats>,
    started_at: Instant,
    is_leaving: bool,
}

impl HeadlessClient {
    /// Starts joining on a new network thread. [`next_event`](Self::next_event) returns the events
    /// that a game would receive.
    ///
    /// # Errors
    /// Fails if the socket or the thread cannot be created.
    pub fn start(server: &ServerAddress, config: SessionConfig) -> Outcome<Self> {
        Self::start_by(server, config, ClientEndpoint::spawn)
    }

    /// Starts joining on a network thread shared with other clients.
    ///
    /// # Errors
    /// Fails if the socket cannot be created.
    pub fn start_in(
        thread: &ClientThread,
        server: &ServerAddress,
        config: SessionConfig,
    ) -> Outcome<Self> {
        let spawn =
            |endpoint: ClientEndpoint, session, waker| endpoint.spawn_in(thread, session, waker);
        Self::start_by(server, config, spawn)
    }

    fn start_by(
        server: &ServerAddress,
        config: SessionConfig,
        spawn: impl FnOnce(
            ClientEndpoint,
            NetworkSession,
            Waker,
        ) -> Result<NetworkThread, TransportError>,
    ) -> Outcome<Self> {
        let name = config.player_name.clone();
        let failed = |error: &dyn fmt::Display| Failure::new(format_args!("{name}: {error}"));
        let endpoint = ClientEndpoint::new(ClientEndpointConfig::new(server.clone()));
        let endpoint = endpoint.map_err(|error| failed(&error))?;
        let stats = endpoint.stats();
        let waker = Waker::new();
        let wake = waker.clone();
        let mut key = [0; 16];
        getrandom::fill(&mut key).map_err(|error| failed(&error))?;
        let session = Session::new(config, JoinKey(key), clock::unix_now().0);
        let (channel, session) = session_channel(session, move || wake.wake());
        let network = spawn(endpoint, session, waker).map_err(|error| failed(&error))?;
        Ok(Self {
            name,
            channel,
            network,
            stats,
            started_at: Instant::now(),
            is_leaving: false,
        })
    }

    /// Waits until the client has joined. `on_event` receives the earlier events, which describe
    /// the current world.
    ///
    /// # Errors
    /// Fails if the session ends first, or on a timeout.
    pub fn join(&mut self, mut on_event: impl FnMut(SessionEvent)) -> Outcome<PlayerId> {
        loop {
            if let Some(player) = self.poll_join(&mut on_event)? {
                return Ok(player);
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Like [`join`](Self::join), but returns `None` instead of waiting.
    ///
    /// # Errors
    /// Fails if the session ends first, or on a timeout measured from [`start`](Self::start).
    pub fn poll_join(
        &mut self,
        mut on_event: impl FnMut(SessionEvent),
    ) -> Outcome<Option<PlayerId>> {
        while let Some(event) = self.channel.next_event() {
            match event {
                SessionEvent::Joined(joined) => return Ok(Some(joined.player)),
                SessionEvent::Ended(reason) => return Err(self.ended(&reason)),
                event => on_event(event),
            }
        }
        if self.started_at.elapsed() > TIMEOUT {
            return Err(self.timed_out("has not joined"));
        }
        Ok(None)
    }

    /// The next event that a game would get, if there is one.
    pub fn next_event(&mut self) -> Option<SessionEvent> {
        self.channel.next_event()
    }

    /// Proposes a transaction, sent at the next [`flush`](Self::flush).
    pub fn propose(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        self.channel.propose(transaction)
    }

    /// Sets the live value of a property, sampled at local time `at` and sent at the next
    /// [`flush`](Self::flush).
    pub fn set_live(&mut self, node: NodeId, property: PropertyId, at: Micros, value: Value) {
        self.channel.set_live(node, property, at, value);
    }

    /// Ends a frame and sends its writes.
    pub fn flush(&mut self) {
        self.channel.flush();
    }

    /// Sends a message to other players at once.
    pub fn send_message(&mut self, message: OutgoingMessage) {
        self.channel.send_message(message);
        self.channel.send_now();
    }

    /// The game's end of the session, for all other commands.
    pub const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    /// Returns the traffic counters of the client's socket.
    #[must_use]
    pub fn transport(&self) -> TransportCounters {
        self.stats.counters()
    }

    /// The error for a session that ended.
    #[must_use]
    pub fn ended(&self, reason: &EndReason) -> Failure {
        Failure::new(format_args!("{}: the session ended: {reason:?}", self.name))
    }

    /// Leaves without waiting for the server.
    pub fn begin_leave(&mut self) {
        if !self.is_leaving {
            self.is_leaving = true;
            self.channel.leave();
            self.channel.flush();
        }
    }

    /// Leaves, waits for the server, and returns the session in its last state.
    ///
    /// # Errors
    /// Fails if the network thread panicked or does not exit in time.
    pub fn leave(mut self) -> Outcome<NetworkSession> {
        self.begin_leave();
        let deadline = Instant::now() + TIMEOUT;
        while !self.network.is_finished() {
            if Instant::now() > deadline {
                return Err(self.timed_out("has not left"));
            }
            while self.channel.next_event().is_some() {}
            // Sends commands that did not fit into the queue earlier.
            self.channel.flush();
            thread::sleep(POLL_INTERVAL);
        }
        let Self { name, network, .. } = self;
        network
            .join()
            .map_err(|error| Failure::new(format_args!("{name}: {error}")))
    }

    fn timed_out(&self, what: &str) -> Failure {
        Failure::new(format_args!(
            "{} {what} after {} s",
            self.name,
            TIMEOUT.as_secs()
        ))
    }
}
