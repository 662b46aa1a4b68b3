//! Players without an engine: the addon's own client and transport, driven by a test.
//!
//! | Module | Role |
//! |---|---|
//! | [`spawn`] | the nodes that bots spawn |
//! | [`numbers`] | the numbers that a bot sees, and counters, whose order every bot checks |
//! | [`static_world`] | a world of a given size |
//! | [`teller`] | a bot that makes transactions between rooms |
//! | [`file_limit`] | allows a process enough sockets for its bots |

pub mod file_limit;
mod link;
pub mod numbers;
mod proposals;
mod seen;
pub mod spawn;
pub mod static_world;
pub mod teller;

use std::{
    fmt, thread,
    time::{Duration, Instant},
};

use synced_client::{
    NetworkSession, OutgoingMessage, SessionChannel, SessionConfig,
    event::{EndReason, SessionEvent},
};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    message::Game,
    mutation::Transaction,
    value::Value,
};
use synced_transport::{
    ClientEndpointConfig, ClientThread, ServerAddress, TransportCounters, clock,
};

use crate::{Failure, Outcome};
use link::Link;
use numbers::Numbers;
pub use proposals::{Confirmation, Proposals, Tolerance};
pub use seen::Seen;

const JOIN_TIME_MAX: Duration = Duration::from_secs(30);
/// The timeout of every other wait. It allows for an election on a busy machine.
const WAIT_TIME_MAX: Duration = Duration::from_secs(120);
const POLL: Duration = Duration::from_micros(200);

/// A player that checks every event that it reads. It leaves the session when it is dropped.
///
/// A bot keeps no history. Its memory depends only on its world and its unanswered proposals.
pub struct Bot {
    name: String,
    link: Link,
    started_at: Instant,
    seen: Seen,
    proposals: Proposals,
    numbers: Numbers,
    last_node_counter: u32,
}

/// Parses the URL of a server or a cluster.
///
/// # Errors
/// Fails if the URL is invalid.
pub fn address(url: &str) -> Outcome<ServerAddress> {
    url.parse()
        .map_err(|error| Failure::new(format_args!("{url}: {error}")))
}

impl Bot {
    /// The default settings of a player of this game and version.
    #[must_use]
    pub fn config(game: &str, version: &str, name: &str) -> SessionConfig {
        let game = Game {
            name: game.to_owned(),
            version: version.to_owned(),
        };
        SessionConfig::new(game, name)
    }

    /// Connects on a new network thread, as a game does, and waits until the bot has joined.
    ///
    /// # Errors
    /// Fails if the URL is invalid or the bot cannot join.
    pub fn join(url: &str, config: SessionConfig) -> Outcome<Self> {
        Self::start(&address(url)?, config)?.joined()
    }

    /// Starts joining on a new network thread.
    ///
    /// # Errors
    /// Fails if the socket or the thread cannot be created.
    pub fn start(server: &ServerAddress, config: SessionConfig) -> Outcome<Self> {
        Self::start_with(ClientEndpointConfig::new(server.clone()), None, config)
    }

    /// Starts joining on a network thread that many bots share.
    ///
    /// # Errors
    /// Fails if the socket cannot be created.
    pub fn start_in(
        thread: &ClientThread,
        server: &ServerAddress,
        config: SessionConfig,
    ) -> Outcome<Self> {
        let endpoint = ClientEndpointConfig::new(server.clone());
        Self::start_with(endpoint, Some(thread), config)
    }

    /// Starts joining with any settings of the transport. Without `thread`, the bot gets its own.
    ///
    /// # Errors
    /// Fails if the socket or the thread cannot be created.
    pub fn start_with(
        endpoint: ClientEndpointConfig,
        thread: Option<&ClientThread>,
        config: SessionConfig,
    ) -> Outcome<Self> {
        let name = config.player_name.clone();
        let link = Link::open(endpoint, thread, config);
        Ok(Self {
            link: link.map_err(|error| Failure::new(format_args!("{name}: {error}")))?,
            name,
            started_at: Instant::now(),
            seen: Seen::default(),
            proposals: Proposals::default(),
            numbers: Numbers::default(),
            last_node_counter: 0,
        })
    }

    /// Sets the answers that the bot accepts besides confirmations.
    #[must_use]
    pub const fn tolerating(mut self, tolerance: Tolerance) -> Self {
        self.proposals.tolerate(tolerance);
        self
    }

    /// Waits until the bot has joined.
    ///
    /// # Errors
    /// Fails like [`poll_join`](Self::poll_join).
    pub fn joined(mut self) -> Outcome<Self> {
        self.wait_for_join(drop)?;
        Ok(self)
    }

    /// Waits until the bot has joined. `on_event` receives the events that describe the world.
    ///
    /// # Errors
    /// Fails like [`poll_join`](Self::poll_join).
    pub fn wait_for_join(&mut self, mut on_event: impl FnMut(SessionEvent)) -> Outcome {
        while self.poll_join(&mut on_event)?.is_none() {
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Like [`wait_for_join`](Self::wait_for_join), but returns `None` instead of waiting.
    ///
    /// # Errors
    /// Fails if the session ends first, or on a timeout that began with the bot's start.
    pub fn poll_join(
        &mut self,
        mut on_event: impl FnMut(SessionEvent),
    ) -> Outcome<Option<PlayerId>> {
        while self.seen.player.is_none() {
            match self.next_event()? {
                Some(event) => on_event(event),
                None if self.started_at.elapsed() > JOIN_TIME_MAX => {
                    return Err(self.timed_out("the join", JOIN_TIME_MAX));
                }
                None => break,
            }
        }
        Ok(self.seen.player)
    }

    /// The bot's id, which is the server's until it has joined.
    #[must_use]
    pub fn player(&self) -> PlayerId {
        self.seen.player.unwrap_or(PlayerId::SERVER)
    }

    /// A summary of the events that the bot has read.
    #[must_use]
    pub const fn seen(&self) -> &Seen {
        &self.seen
    }

    /// The state of the bot's proposals, as of the events that it has read.
    #[must_use]
    pub const fn proposals(&self) -> &Proposals {
        &self.proposals
    }

    /// The numbers in the bot's world, as of the events that it has read.
    #[must_use]
    pub const fn numbers(&self) -> &Numbers {
        &self.numbers
    }

    /// The traffic counters of the bot's socket.
    #[must_use]
    pub fn transport(&self) -> TransportCounters {
        self.link.counters()
    }

    /// The game's end of the session, for commands that the bot lacks. Proposals and events must
    /// pass through the bot.
    pub const fn channel(&mut self) -> &mut SessionChannel {
        self.link.channel()
    }

    /// Returns the id for the next node that the bot spawns. The counters begin at 1.
    pub fn new_node(&mut self) -> NodeId {
        self.last_node_counter += 1;
        NodeId::spawned(self.player(), self.last_node_counter)
    }

    /// Proposes a transaction, and sends it at once.
    pub fn propose(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        let seq = self.queue(transaction);
        self.flush();
        seq
    }

    /// Proposes a transaction, which leaves with the next [`flush`](Self::flush).
    pub fn queue(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        let transaction = transaction.into();
        let scope = proposals::Scope::of(&transaction);
        let seq = self.channel().propose(transaction);
        self.proposals.add(seq, scope, clock::now());
        seq
    }

    /// Sets a live value as of now. It leaves with the next [`flush`](Self::flush).
    pub fn set_live(&mut self, node: NodeId, property: PropertyId, value: Value) {
        self.channel().set_live(node, property, clock::now(), value);
    }

    /// Sends a message to other players at once.
    pub fn send_message(&mut self, message: OutgoingMessage) {
        self.channel().send_message(message);
        self.channel().send_now();
    }

    /// Ends a frame, and sends its writes.
    pub fn flush(&mut self) {
        self.channel().flush();
    }

    /// Checks and returns the next event that a game would get.
    ///
    /// # Errors
    /// Fails if the session ends although the bot has not left, if a proposal is answered twice,
    /// out of order or beyond the bot's [`Tolerance`], or if a [counter](numbers) is out of order.
    pub fn next_event(&mut self) -> Outcome<Option<SessionEvent>> {
        let Some(event) = self.channel().next_event() else {
            return Ok(None);
        };
        let checked = (self.seen.apply(&event))
            .and_then(|()| self.proposals.apply(&event))
            .and_then(|()| self.numbers.apply(&event));
        checked.map_err(|fault| self.failure(fault))?;
        Ok(Some(event))
    }

    /// Ends a frame, and reads all events that have arrived.
    ///
    /// # Errors
    /// Fails like [`next_event`](Self::next_event).
    pub fn run_frame(&mut self) -> Outcome {
        self.flush();
        while self.next_event()?.is_some() {}
        Ok(())
    }

    /// Runs frames until a condition holds. `what` names the awaited thing in the error.
    ///
    /// # Errors
    /// Fails on a timeout, or like [`next_event`](Self::next_event).
    pub fn wait_until(&mut self, what: &str, holds: impl Fn(&Self) -> bool) -> Outcome {
        self.retry(what, |bot| {
            bot.run_frame()?;
            Ok(holds(bot).then_some(()))
        })
    }

    /// Reads events until `find` returns a value.
    ///
    /// # Errors
    /// Fails like [`wait_until`](Self::wait_until).
    pub fn wait_for<T>(
        &mut self,
        what: &str,
        mut find: impl FnMut(SessionEvent) -> Option<T>,
    ) -> Outcome<T> {
        self.retry(what, |bot| {
            bot.flush();
            while let Some(event) = bot.next_event()? {
                if let Some(found) = find(event) {
                    return Ok(Some(found));
                }
            }
            Ok(None)
        })
    }

    /// Waits until every proposal is answered.
    ///
    /// # Errors
    /// Fails like [`wait_until`](Self::wait_until).
    pub fn settle(&mut self) -> Outcome {
        self.wait_until("an answer", |bot| bot.proposals.pending() == 0)
    }

    /// Proposes a transaction, and waits for its confirmation.
    ///
    /// # Errors
    /// Fails if it gets another answer, or like [`wait_until`](Self::wait_until).
    pub fn confirm(&mut self, transaction: impl Into<Transaction>) -> Outcome<Confirmation> {
        let seq = self.propose(transaction);
        self.settle()?;
        let confirmation = self.proposals.last_confirmation();
        (confirmation.filter(|last| last.seq == seq))
            .ok_or_else(|| self.failure(format_args!("{seq} was not confirmed")))
    }

    /// Waits until the session ends, which is no failure here.
    ///
    /// # Errors
    /// Fails on a timeout, or on any other fault that [`next_event`](Self::next_event) finds.
    pub fn wait_for_end(&mut self) -> Outcome<EndReason> {
        self.retry("the end of the session", |bot| match bot.run_frame() {
            Err(fault) if bot.seen.end.is_none() => Err(fault),
            _ => Ok(bot.seen.end.clone()),
        })
    }

    /// Leaves without waiting for the server, so that many bots can leave at once.
    pub fn begin_leave(&mut self) {
        self.link.begin_leave();
    }

    /// Leaves, waits for the server, and returns the session in its last state.
    ///
    /// # Errors
    /// Fails if the network thread panicked, or like [`wait_until`](Self::wait_until).
    pub fn leave(mut self) -> Outcome<NetworkSession> {
        self.begin_leave();
        self.wait_until("the network thread's exit", |bot| bot.link.is_finished())?;
        self.run_frame()?;
        let Self { name, link, .. } = self;
        link.into_session()
            .map_err(|error| Failure::new(format_args!("{name}: {error}")))
    }

    fn retry<T>(
        &mut self,
        what: &str,
        mut attempt: impl FnMut(&mut Self) -> Outcome<Option<T>>,
    ) -> Outcome<T> {
        let deadline = Instant::now() + WAIT_TIME_MAX;
        loop {
            match attempt(self)? {
                Some(found) => return Ok(found),
                None if Instant::now() > deadline => {
                    return Err(self.timed_out(what, WAIT_TIME_MAX));
                }
                None => thread::sleep(POLL),
            }
        }
    }

    fn timed_out(&self, what: &str, time: Duration) -> Failure {
        self.failure(format_args!("waited {} s for {what}", time.as_secs()))
    }

    fn failure(&self, fault: impl fmt::Display) -> Failure {
        Failure::new(format_args!("{}: {fault}", self.name))
    }
}
