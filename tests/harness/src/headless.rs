//! A player without the engine: the addon's client and transport, driven by a test.

use std::{
    thread,
    time::{Duration, Instant},
};

use synced_client::{NetworkSession, OutgoingMessage, SessionConfig, event::SessionEvent};
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, PropertyId},
    message::Game,
    mutation::Transaction,
    value::Value,
};
use synced_transport::{ClientThread, ServerAddress, clock};

use crate::{Failure, Outcome, client::HeadlessClient};

/// The polling interval.
const POLL: Duration = Duration::from_micros(200);

/// A client with its own network thread, as in a game. Dropping it leaves the session.
pub struct HeadlessPlayer {
    name: String,
    network: HeadlessClient,
    player: PlayerId,
}

impl HeadlessPlayer {
    /// Connects and waits until the player has joined.
    ///
    /// # Errors
    /// Fails if the URL is invalid or the player cannot join.
    pub fn join(url: &str, config: SessionConfig) -> Outcome<Self> {
        Self::join_with_events(url, config, drop)
    }

    /// Like [`join`](Self::join), but passes the events of the initial snapshot to `on_event`.
    ///
    /// # Errors
    /// See [`join`](Self::join).
    pub fn join_with_events(
        url: &str,
        config: SessionConfig,
        on_event: impl FnMut(SessionEvent),
    ) -> Outcome<Self> {
        Self::join_by(url, config, on_event, HeadlessClient::start)
    }

    /// Like [`join`](Self::join), on a network thread that many players share.
    ///
    /// # Errors
    /// See [`join`](Self::join).
    pub fn join_in(thread: &ClientThread, url: &str, config: SessionConfig) -> Outcome<Self> {
        let begin =
            |address: &ServerAddress, config| HeadlessClient::start_in(thread, address, config);
        Self::join_by(url, config, drop, begin)
    }

    fn join_by(
        url: &str,
        config: SessionConfig,
        on_event: impl FnMut(SessionEvent),
        begin: impl FnOnce(&ServerAddress, SessionConfig) -> Outcome<HeadlessClient>,
    ) -> Outcome<Self> {
        let name = config.player_name.clone();
        let address = url
            .parse()
            .map_err(|error| Failure::new(format!("{url}: {error}")))?;
        let mut network = begin(&address, config)?;
        let player = network.join(on_event)?;
        Ok(Self {
            name,
            network,
            player,
        })
    }

    /// Returns a default configuration for [`join`](Self::join).
    #[must_use]
    pub fn config(game: &str, version: &str, name: &str) -> SessionConfig {
        let game = Game {
            name: game.to_owned(),
            version: version.to_owned(),
        };
        SessionConfig::new(game, name)
    }

    /// The player's id.
    #[must_use]
    pub const fn player(&self) -> PlayerId {
        self.player
    }

    /// Proposes a transaction, and flushes at once.
    pub fn propose(&mut self, transaction: impl Into<Transaction>) -> ClientSeq {
        let seq = self.network.propose(transaction);
        self.network.flush();
        seq
    }

    /// Sets a live value of a property that this player owns. It is sent with the next
    /// [`flush`](Self::flush).
    pub fn set_live(&mut self, node: NodeId, property: PropertyId, value: Value) {
        self.network.set_live(node, property, clock::now(), value);
    }

    /// Passes all changes to the network thread, as at the end of a frame.
    pub fn flush(&mut self) {
        self.network.flush();
    }

    /// Sends a message to other players at once.
    pub fn send_message(&mut self, message: OutgoingMessage) {
        self.network.send_message(message);
    }

    /// The next event of the session.
    pub fn next_event(&mut self) -> Option<SessionEvent> {
        self.network.next_event()
    }

    /// Reads events until `find` returns a value. Earlier events are dropped.
    ///
    /// # Errors
    /// Fails on timeout or if the session ends first.
    pub fn wait_for<T>(
        &mut self,
        what: &str,
        time_max: Duration,
        mut find: impl FnMut(SessionEvent) -> Option<T>,
    ) -> Outcome<T> {
        let deadline = Instant::now() + time_max;
        loop {
            match self.next_event() {
                Some(SessionEvent::Ended(reason)) => {
                    let text = format!("{}: ended ({reason:?}) before {what}", self.name);
                    return Err(Failure::new(text));
                }
                Some(event) => {
                    if let Some(found) = find(event) {
                        return Ok(found);
                    }
                }
                None if Instant::now() > deadline => {
                    return Err(Failure::new(format!(
                        "{}: not after {} s: {what}",
                        self.name,
                        time_max.as_secs()
                    )));
                }
                None => thread::sleep(POLL),
            }
        }
    }

    /// Leaves the session and returns its final state.
    ///
    /// # Errors
    /// Fails on timeout or if the network thread panicked.
    pub fn leave(self) -> Outcome<NetworkSession> {
        self.network.leave()
    }
}
