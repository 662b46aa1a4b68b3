//! The connection to the server: hello, close, and reconnection.

use bytes::Bytes;
use synced_protocol::{
    control::encode,
    id::LogIndex,
    link::{CloseCode, CloseReason, ConnectionId, Output},
    message::{ClientMessage, Hello, Refusal, Resume},
    room::RoomRefusal,
    versions::Release,
};
use synced_world::World;

use super::{Phase, Session};
use crate::{
    backoff::NextAttempt,
    config::DeviceKeySource,
    event::{EndReason, SessionEvent},
};

/// A cursor beyond any log, which makes the server send a full snapshot.
const NO_CURSOR: LogIndex = LogIndex(u64::MAX);

impl Session {
    pub(super) fn connected(&mut self, connection: ConnectionId) {
        let Some(entry) = self.connections.get_mut(connection) else {
            self.close(connection, CloseCode::Done);
            return;
        };
        entry.is_up = true;
        if self.is_current(connection) {
            self.send_hello(connection);
        } else {
            self.send_watch(connection);
        }
    }

    /// Sends the hello over a connection that is up.
    pub(super) fn send_hello(&mut self, connection: ConnectionId) {
        let hello = ClientMessage::Hello(self.hello());
        let Ok(frame) = encode(&hello) else {
            self.close(connection, CloseCode::Done);
            self.refused(Refusal::NameTooLong);
            return;
        };
        if let Some(entry) = self.connections.get_mut(connection) {
            entry.pending_hellos = entry.pending_hellos.saturating_add(1);
            entry.deadline = None;
        }
        self.upstream.limit_rate(self.now, None);
        self.messenger.limit_rate(self.now, None);
        let deadline = self.now + self.answer_timeout();
        self.phase = Phase::HelloSent {
            connection,
            deadline,
        };
        self.send_frame(connection, frame);
    }

    /// Handles a connection that was closed or could not be established.
    pub(super) fn closed(&mut self, connection: ConnectionId, reason: CloseReason) {
        self.connection_failed(connection);
        self.connections.remove(self.now, connection);
        if self.is_current(connection) {
            self.lost(reason);
        }
    }

    pub(super) fn is_current(&self, connection: ConnectionId) -> bool {
        self.connection() == Some(connection)
    }

    pub(super) fn handshake_timed_out(&mut self) {
        self.discovery.stayed_silent();
        self.drop_connection(CloseCode::HandshakeTimeout);
    }

    /// Handles a protocol violation by the server, after which the replica cannot be trusted.
    pub(super) fn protocol_error(&mut self) {
        self.is_replica_invalid = true;
        self.drop_connection(CloseCode::Malformed);
    }

    /// Ends the session, and notifies the server so that it does not wait for a reconnection.
    /// Nothing is sent if the connection is not established.
    pub(super) fn give_up(&mut self, code: CloseCode, reason: EndReason) {
        if let Some(connection) = self.connection()
            && !matches!(self.phase, Phase::Connecting { .. })
        {
            self.send_message(connection, &ClientMessage::Leave);
        }
        self.close_and_end(code, reason);
    }

    pub(super) fn refused(&mut self, refusal: Refusal) {
        let refusal = self.room.explain(refusal);
        if !self.has_joined() && self.room.start_over(&refusal) {
            self.ask_for_another_room();
            return;
        }
        let reason = match refusal {
            // Another server, or a later attempt, can still find the player's room.
            Refusal::Room(RoomRefusal::Unavailable | RoomRefusal::TooManyAttempts)
                if self.is_playing() =>
            {
                return self.drop_connection(CloseCode::Done);
            }
            // A player who is still in the session needs no token, so this player must have been
            // removed.
            Refusal::Token(_) if self.has_joined() => EndReason::Expired,
            Refusal::Expired => EndReason::Expired,
            refusal => EndReason::Refused(refusal),
        };
        self.close_and_end(CloseCode::Done, reason);
    }

    pub(super) const fn is_leaving(&self) -> bool {
        self.proposals.is_lingering()
            || self.messenger.is_lingering()
            || self.suspension.leaves_at().is_some()
    }

    /// Sends pending proposals and messages, then leaves the session.
    pub(super) fn leave(&mut self) {
        if self.wakes_to_leave() {
            return;
        }
        if let Phase::Up { connection } = self.phase {
            self.send_proposals(connection);
            self.send_player_reports(connection);
            self.send_chunks(connection);
            if self.proposals.linger(self.now) || self.messenger.linger(self.now) {
                return;
            }
        }
        self.give_up(CloseCode::Done, EndReason::Left);
    }

    fn close_and_end(&mut self, code: CloseCode, reason: EndReason) {
        if let Some(connection) = self.connection() {
            self.close(connection, code);
        }
        self.end(reason);
    }

    pub(super) fn end(&mut self, reason: EndReason) {
        if matches!(self.phase, Phase::Ended) {
            return;
        }
        self.phase = Phase::Ended;
        self.player_reports.abandon();
        self.save_room();
        self.send_world_copy();
        self.close_all_but(None);
        self.emit_stats();
        self.emit(SessionEvent::Ended(reason));
    }

    pub(super) fn send_frame(&mut self, connection: ConnectionId, bytes: Bytes) {
        let Ok(bytes) = self.connections.outgoing(connection, bytes) else {
            return;
        };
        self.meter.counters.frames_sent += 1;
        self.meter.counters.frame_bytes_sent += bytes.len() as u64;
        self.outputs.push_back(Output::Frame { connection, bytes });
    }

    pub(super) fn close(&mut self, connection: ConnectionId, code: CloseCode) {
        if self.connections.close(self.now, connection) {
            self.outputs.push_back(Output::Close { connection, code });
        }
    }

    pub(super) fn close_all_but(&mut self, kept: Option<ConnectionId>) {
        let open: Vec<_> = self
            .connections
            .iter()
            .map(|(connection, _)| connection)
            .filter(|connection| Some(*connection) != kept)
            .collect();
        for connection in open {
            self.close(connection, CloseCode::Done);
        }
    }

    /// Asks `source` for the device key of each hello, instead of sending the configured one.
    pub fn identify_by(&mut self, source: Box<dyn DeviceKeySource>) {
        self.device_key = Some(source);
    }

    pub(super) fn connection(&self) -> Option<ConnectionId> {
        match &self.phase {
            Phase::Connecting { connection, .. }
            | Phase::HelloSent { connection, .. }
            | Phase::Up { connection } => Some(*connection),
            Phase::Joining(joining) => Some(joining.connection),
            Phase::Waiting { .. } | Phase::Asleep | Phase::Ended => None,
        }
    }

    fn hello(&mut self) -> Hello {
        let has_world = self.has_world();
        let trusted = self.replica.as_ref().filter(|_| !self.is_replica_invalid);
        let cursor = trusted.map_or(NO_CURSOR, World::log_index);
        Hello {
            game: self.config.game.clone(),
            player_name: self.config.player_name.clone(),
            key: self.key,
            observers: self.observers.current(),
            has_world,
            release: Release::OURS,
            resume: self
                .identity
                .map(|identity| identity.token)
                .or(self.config.host_token)
                .map(|token| Resume { token, cursor }),
            token: self.config.token.clone(),
            device: self
                .device_key
                .as_ref()
                .map_or(self.config.device, |source| source.key()),
            seen: self.seen(),
            room: self.room.request(),
        }
    }

    pub(super) fn drop_connection(&mut self, code: CloseCode) {
        if let Some(connection) = self.connection() {
            self.close(connection, code);
            self.lost(CloseReason::ByUs(code));
        }
    }

    /// Handles a lost connection or a failed attempt.
    pub(super) fn lost(&mut self, reason: CloseReason) {
        if let Some(server) = self.reported_server.filter(|_| self.is_served()) {
            self.cluster.lost(server.id);
            let seed = u128::from_le_bytes(self.key.0) as u64;
            self.standby_backoff.pause(self.now, seed);
        }
        // In a cluster, a refusal by one server is not final.
        let mut is_final = self.is_served() || !self.cluster.has_several_servers();
        // A client that may have superseded itself tries once more. If another client has replaced
        // it, its token is outdated, and the attempt displaces nobody.
        if reason == CloseReason::ByPeer(CloseCode::Superseded) {
            let is_repeated = self.connections.is_superseded();
            let may_be_own = self.connections.superseded(self.now);
            is_final = if self.is_served() {
                !may_be_own
            } else {
                is_final || is_repeated
            };
        }
        if is_final && !is_retryable(&reason) {
            self.end(EndReason::Closed(reason));
        } else if self.cluster.has_several_servers() {
            self.continue_discovery(reason);
        } else {
            self.retry(reason);
        }
    }

    pub(super) fn retry(&mut self, reason: CloseReason) {
        match self.schedule_attempt(&reason) {
            Some(next) => self.phase = Phase::Waiting { until: next.at },
            None => self.end(EndReason::Closed(reason)),
        }
    }

    /// Schedules the next attempt and reports it to the game. Returns `None` if the retry policy
    /// allows no more attempts.
    pub(super) fn schedule_attempt(&mut self, reason: &CloseReason) -> Option<NextAttempt> {
        self.limit_wait_for_host();
        let policy = self.config.retry;
        let allowed = if self.is_playing() {
            policy.reconnect
        } else {
            // A cached world that no patch fits must not make the join fail.
            policy.first_connect || (!self.repairs.accepts_patch() && self.offered.take().is_some())
        };
        let next = allowed
            .then(|| self.backoff.next_attempt(self.now))
            .flatten()?;
        self.emit(SessionEvent::Reconnecting {
            attempt: next.attempt,
            reason: reason.clone(),
        });
        Some(next)
    }

    /// Whether giving up would interrupt a game in progress.
    fn is_playing(&self) -> bool {
        self.has_joined() || self.config.retry.is_changing_room
    }

    /// Whether the join has been reported to the game.
    #[must_use]
    pub fn has_joined(&self) -> bool {
        self.identity.is_some_and(|identity| identity.joined)
    }

    /// Whether the server has welcomed this player on the current connection.
    pub(super) const fn is_served(&self) -> bool {
        matches!(self.phase, Phase::Joining(_) | Phase::Up { .. })
    }

    pub(super) const fn is_ended(&self) -> bool {
        matches!(self.phase, Phase::Ended)
    }

    /// Sends a message that always fits into a frame.
    pub(super) fn send_message(&mut self, connection: ConnectionId, message: &ClientMessage) {
        if let Ok(frame) = encode(message) {
            self.send_frame(connection, frame);
        }
    }
}

/// Whether another attempt could succeed. Refusals, orderly closes and untrusted certificates are
/// final. A superseded client does not retry either, because it would disconnect the client that
/// replaced it.
fn is_retryable(reason: &CloseReason) -> bool {
    !matches!(
        reason,
        CloseReason::Untrusted(_)
            | CloseReason::ByPeer(
                CloseCode::Refused | CloseCode::Done | CloseCode::Superseded | CloseCode::HostLeft
            )
    )
}
