//! The handshake: hello, refusal or welcome, and resuming after a lost connection.

use bytes::Bytes;
use synced_protocol::{
    control::{self, FirstFrame, PROTOCOL_VERSION},
    id::{ClientSeq, LogIndex, PlayerId},
    limits::{MAX_GAME_BYTES, MAX_NAME_BYTES},
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, Hello, Leader, Refusal, Resume, ServerMessage, Welcome},
    mutation::Rejection,
    replica::LeaderRequest,
    time::Micros,
};

use synced_world::Player;

use crate::{
    admission::Grant,
    config::SKIPPED_REJECTIONS_MAX,
    connection::ConnectionState,
    resume_buffer::ResumeMessage,
    server::Server,
    sessions::{JoinRequest, Session},
    tokens,
};

/// The cursor of a client that has no world.
const NO_WORLD: LogIndex = LogIndex(u64::MAX);

/// A player of the session who says hello again, and the last entry that the client has.
#[derive(Debug, Clone, Copy)]
struct ReturningPlayer {
    player: PlayerId,
    cursor: LogIndex,
}

impl Server {
    pub(crate) fn on_first_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: &[u8],
    ) -> Result<(), CloseCode> {
        let first = control::decode_first(frame).map_err(|_| CloseCode::Malformed)?;
        match first {
            FirstFrame::SameVersion(ClientMessage::Hello(hello)) => self.on_hello(now, id, hello),
            FirstFrame::SameVersion(ClientMessage::Watch) => {
                self.watch(now, id);
                Ok(())
            }
            FirstFrame::SameVersion(_) => Err(CloseCode::Malformed),
            FirstFrame::OtherVersion(client) => {
                let server = PROTOCOL_VERSION;
                self.refuse(now, id, Refusal::ProtocolVersion { server, client })
            }
        }
    }

    pub(crate) fn on_hello(
        &mut self,
        now: Micros,
        id: ConnectionId,
        hello: Hello,
    ) -> Result<(), CloseCode> {
        if let Some(refusal) = self.find_refusal(&hello) {
            return self.refuse(now, id, refusal);
        }
        if !self.serves(now) {
            self.redirect(now, id);
            return Ok(());
        }
        let returning = self.find_returning_player(&hello)?;
        let player = returning.map(|returning| returning.player);
        let Some(grant) = self.admit(now, id, &hello, player)? else {
            return Ok(());
        };
        if let Some(refusal) = self.find_ban(now, id, &grant, player) {
            return self.refuse(now, id, refusal);
        }
        let mark = tokens::mark(hello.key);
        if !self.sessions.is_joining(mark) && !self.sent_elsewhere.has(now, mark) {
            let needs_world = returning.is_some_and(|it| it.cursor == NO_WORLD);
            let server = if needs_world && !self.is_leader {
                // Others may have been told of more than this server has, but not of more than the leader has.
                self.log.leader().leader
            } else {
                self.log.emptier_server(now, self.served())
            };
            if let Some(server) = server {
                self.sent_elsewhere.add(now, mark);
                self.send_elsewhere(now, id, server);
                return Ok(());
            }
        }
        match returning {
            Some(ReturningPlayer { player, cursor }) => self.resume(now, id, player, cursor),
            None => match self.find_later_player(&hello) {
                Some(ReturningPlayer { player, cursor }) => {
                    self.wait_for_log(now, id, player, cursor);
                    Ok(())
                }
                None => self.join(now, id, hello, grant),
            },
        }
    }

    /// A player of whom this server has not heard yet, since the client has seen more of the log.
    fn find_later_player(&self, hello: &Hello) -> Option<ReturningPlayer> {
        let Resume { token, cursor } = hello.resume?;
        let player = self.sessions.read_token(token)?.player;
        let is_ahead = self.is_client_ahead(cursor);
        is_ahead.then_some(ReturningPlayer { player, cursor })
    }

    /// Welcomes a player whose join was committed, unless the connection is lost.
    pub(crate) fn welcome_joined(&mut self, now: Micros, player: PlayerId, request: &JoinRequest) {
        if let Some(id) = request.connection {
            self.log_subject(id, player, &request.subject);
            self.sessions.attach(player, id);
            // The client may have asked several servers.
            self.attached(now, player);
            self.welcome(now, id, player, NO_WORLD);
        } else if request.is_leaving {
            self.sessions.leave(player);
            self.ask_leader(now, LeaderRequest::Leave { player });
        } else {
            self.ask_leader(
                now,
                LeaderRequest::Detached {
                    player,
                    ago: Micros::ZERO,
                },
            );
        }
    }

    /// Starts over for a client that took a leader update for the answer to its hello and has sent another one. Its backlog is
    /// rebuilt.
    pub(crate) fn on_repeated_hello(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        hello: Hello,
    ) -> Result<(), CloseCode> {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.backlog.clear();
        }
        self.release(now, id, ConnectionState::Joined(player));
        self.on_hello(now, id, hello)
    }

    /// The player that a hello belongs to, unless it is a new player. A client that was not welcomed yet has no token, and is recognized by
    /// its join key.
    ///
    /// # Errors
    /// For a token or key that is worthless, since the player is known to have a newer token.
    fn find_returning_player(
        &mut self,
        hello: &Hello,
    ) -> Result<Option<ReturningPlayer>, CloseCode> {
        let resume = hello.resume;
        let token = resume.and_then(|resume| self.sessions.find_by_token(resume.token));
        let cursor = resume.map_or(NO_WORLD, |resume| resume.cursor);
        let (player, number, cursor) = match token {
            Some(token) => (token.player, token.number, cursor),
            None => match self.sessions.find_by_mark(tokens::mark(hello.key)) {
                Some(player) => (player, 0, NO_WORLD),
                None => return Ok(None),
            },
        };
        let token_used = self.sessions.get(player).map_or(0, Session::token_used);
        let known = self.world.player(player);
        // Only who was welcomed can propose.
        let has_token = known.is_some_and(|known| known.last_seq() > ClientSeq::default());
        if number < token_used.max(has_token.into()) {
            return Err(CloseCode::Superseded);
        }
        self.sessions.use_token(player, number);
        Ok(Some(ReturningPlayer { player, cursor }))
    }

    /// Tells the leader that the player is connected to this server, and which resume token it has.
    fn attached(&mut self, now: Micros, player: PlayerId) {
        let token_used = self.sessions.get(player).map_or(0, Session::token_used);
        self.ask_leader(now, LeaderRequest::Attached { player, token_used });
    }

    /// Everybody needs the same version of the same game. See also [`Self::admit`] and [`Self::join`].
    fn find_refusal(&self, hello: &Hello) -> Option<Refusal> {
        let Hello {
            game, player_name, ..
        } = hello;
        let game_bytes = game.name.len().max(game.version.len());
        if player_name.len() > MAX_NAME_BYTES || game_bytes > MAX_GAME_BYTES {
            return Some(Refusal::NameTooLong);
        }
        (*game != self.config.game).then(|| Refusal::Game {
            server: self.config.game.clone(),
            client: game.clone(),
        })
    }

    pub(crate) fn refuse(
        &mut self,
        now: Micros,
        id: ConnectionId,
        refusal: Refusal,
    ) -> Result<(), CloseCode> {
        self.refuse_because(now, id, refusal, "")
    }

    /// The log tells the detail, too.
    pub(crate) fn refuse_because(
        &mut self,
        now: Micros,
        id: ConnectionId,
        refusal: Refusal,
        detail: &str,
    ) -> Result<(), CloseCode> {
        if let Some(connection) = self.connections.get(&id)
            && let remote = connection.remote
            && let Some(suppressed) = self.refusal_log.may_log(now, remote.ip(), &refusal)
        {
            tracing::info!(connection = id.0, %remote, suppressed, detail, "refused: {refusal}");
        }
        self.send_message(now, id, &ServerMessage::Refused(refusal));
        Err(CloseCode::Refused)
    }

    /// Asks the leader to add the player, unless the session is full.
    fn join(
        &mut self,
        now: Micros,
        id: ConnectionId,
        hello: Hello,
        grant: Grant,
    ) -> Result<(), CloseCode> {
        let players_max = self.config.players_max;
        let mark = tokens::mark(hello.key);
        match self.sessions.cancel_join(mark) {
            Some(before) => {
                if let Some(before) = before.connection.filter(|before| *before != id) {
                    self.disconnect(now, before, CloseCode::Superseded);
                }
            }
            None if self.sessions.count() >= players_max as usize => {
                return self.refuse(now, id, Refusal::Full { players_max });
            }
            None => {}
        }
        let token = hello.resume.map(|resume| resume.token);
        let client = self.connections.get(&id);
        let network = client.map(|client| client.network);
        let request = JoinRequest {
            name: grant.name.unwrap_or(hello.player_name),
            hosts: token.is_some() && token == self.config.host_token,
            subject: grant.subject,
            roles: grant.roles,
            admission: grant.admission,
            network: network.unwrap_or_default(),
            connection: Some(id),
            is_leaving: false,
        };
        let ask = request.for_leader(mark);
        self.set_state(id, ConnectionState::AwaitingJoin(mark));
        self.sessions.begin_join(mark, request);
        self.ask_leader(now, ask);
        Ok(())
    }

    pub(crate) fn resume(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        cursor: LogIndex,
    ) -> Result<(), CloseCode> {
        if self.is_client_ahead(cursor) {
            self.wait_for_log(now, id, player, cursor);
            return Ok(());
        }
        if !self.sessions.may_resume(now, player) {
            return Err(CloseCode::Flooding);
        }
        if let Some(before) = self.sessions.attach(player, id) {
            self.disconnect(now, before, CloseCode::Superseded);
        }
        tracing::info!(connection = id.0, player = player.0, "comes back");
        let decided = self.world.player(player).map(Player::last_seq);
        if let Some(session) = self.sessions.get_mut(player) {
            session.undecided.restart(decided.unwrap_or_default());
        }
        self.attached(now, player);
        self.welcome(now, id, player, cursor);
        Ok(())
    }

    /// Sends the welcome and all that was missed; from then on the client receives every commit. A client that needs the whole
    /// world waits for a snapshot first.
    fn welcome(&mut self, now: Micros, id: ConnectionId, player: PlayerId, cursor: LogIndex) {
        let Some(missed) = self.missed_frames(player, cursor) else {
            self.set_state(id, ConnectionState::Joining(player));
            self.join_snapshots.add(id);
            return;
        };
        if self.send_welcome(now, id, player, true) {
            self.metrics.counters.players_resumed += 1;
            self.send_missed_frames(now, id, missed);
        }
    }

    /// Queues what a client has missed.
    fn send_missed_frames(&mut self, now: Micros, id: ConnectionId, missed: Vec<Bytes>) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        let queued = missed
            .into_iter()
            .try_for_each(|frame| connection.backlog.push_missed(frame));
        match queued {
            Ok(()) => self.send_backlog(now, id),
            Err(_) => self.disconnect(now, id, CloseCode::TooSlow),
        }
    }

    /// Returns false if the player is no longer in the world; the connection is closed then.
    pub(crate) fn send_welcome(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        resumed: bool,
    ) -> bool {
        let Some(welcome) = self.welcome_message(now, player, resumed) else {
            self.disconnect(now, id, CloseCode::Done);
            return false;
        };
        self.set_state(id, ConnectionState::Joined(player));
        self.send_message(now, id, &ServerMessage::Welcome(welcome));
        true
    }

    /// The frames after the cursor, or `None` if a snapshot is needed.
    fn missed_frames(&self, player: PlayerId, cursor: LogIndex) -> Option<Vec<Bytes>> {
        if cursor > self.world.log_index() {
            return None;
        }
        let missed = self.resume_buffer.after(cursor, player)?;
        let newest = self.world.player(player)?.last_seq();
        let oldest = ClientSeq(newest.0.saturating_sub(SKIPPED_REJECTIONS_MAX));
        let mut frames = Vec::new();
        for message in missed {
            match message {
                ResumeMessage::Frame(frame) => frames.push(frame.clone()),
                ResumeMessage::SkippedProposals { first, last } => {
                    frames.extend(self.skipped_rejections(oldest.max(*first), *last));
                }
            }
        }
        Some(frames)
    }

    /// Rebuilds the rejections that a server sent without an entry in the log. Their real reason is not kept.
    fn skipped_rejections(&self, first: ClientSeq, last: ClientSeq) -> impl Iterator<Item = Bytes> {
        let log_index = self.world.log_index();
        let rejected = move |seq| ServerMessage::Rejected {
            seq: ClientSeq(seq),
            log_index,
            reason: Rejection::TooMany,
        };
        (first.0..=last.0).filter_map(move |seq| control::encode(&rejected(seq)).ok())
    }

    /// Whether a client has seen commits that this server of a cluster does not have. A client without a world has seen none,
    /// and a server alone has them all: there the cursor is wrong.
    fn is_client_ahead(&self, cursor: LogIndex) -> bool {
        self.log.is_of_cluster() && cursor != NO_WORLD && cursor > self.world.log_index()
    }

    fn welcome_message(&mut self, now: Micros, player: PlayerId, resumed: bool) -> Option<Welcome> {
        let token = self.sessions.next_token(player)?;
        let known = self.world.player(player)?;
        Some(Welcome {
            player,
            incarnation: self.sessions.incarnation(player),
            token,
            session_time: self.session_time(now),
            log_index: self.world.log_index(),
            resumed,
            last_seq: known.last_seq(),
            last_spawn_counter: known.last_spawn_counter(),
            global_data_update_interval: self.config.global_data_update_interval,
            leader: Leader {
                serves: true,
                ..self.log.leader()
            },
        })
    }

    pub(crate) fn set_state(&mut self, id: ConnectionId, state: ConnectionState) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.state = state;
            connection.has_watched |= state == ConnectionState::Watching;
        }
    }
}
