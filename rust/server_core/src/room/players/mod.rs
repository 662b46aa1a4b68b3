//! The players of a room as one server sees them: joining, resuming and leaving.

pub(super) mod access;
mod recent_redirects;
pub(super) mod resume_tokens;
mod sessions;

use std::collections::VecDeque;

use synced_protocol::{
    game_server,
    id::{LogIndex, PlayerId, ServerId},
    identity::{PlayerIdentity, is_seq_base, token_base},
    limits::MAX_NAME_BYTES,
    link::{CloseCode, ConnectionId},
    message::{
        Hello, JoinKeyHash, Leader, NetworkHash, Refusal, Resume, ResumeToken, ServerMessage,
        TokenFault, Welcome,
    },
    moderation::ClientMarks,
    presence::AwayReport,
    replica::LeaderRequest,
    room::{RoomInfo, RoomRefusal},
    scene_file::WorldFiles,
    time::Micros,
    versions::Release,
};
use synced_world::{Player, World};

use self::{
    recent_redirects::RecentRedirects,
    resume_tokens::hash_join_key,
    sessions::{Departure, JoinRequest, Sessions},
};
use super::{io::RoomIo, kicks, leader_link::LeaderLink, maintenance, start::Start, tally};
use crate::{
    bans::BanTarget,
    config::{CATCH_UP_MAX, RETRY_WHEN_BEHIND},
    directory::versions::check_carried,
    gateway::{
        Gateway,
        admission::{Grant, TokenVerdict},
        event::ConnectionState,
        ledger::price,
    },
    identity,
    secret::Secret,
    stats::ServerStats,
};

/// The cursor of a client that has no world.
const NO_WORLD: LogIndex = LogIndex(u64::MAX);
/// The number of players that are remembered after they leave, so that operators can name them.
const RECENT_PLAYERS_MAX: usize = 2_048;

/// A change in a player's state that other components of the room must handle.
#[derive(Debug)]
pub(super) enum PlayerEvent {
    /// This request must be sent to the leader.
    Request(LeaderRequest),
    /// The player is connected to this server, and needs the commits after `cursor`.
    Attached {
        connection: ConnectionId,
        player: PlayerId,
        token_used: u32,
        cursor: LogIndex,
    },
    /// The player has lost its connection, and may resume.
    Detached(PlayerId),
    /// The player leaves permanently.
    Leaving(PlayerId),
}

/// A known player who has sent another hello, with the last log index that the client has applied.
#[derive(Debug, Clone, Copy)]
struct Returning {
    player: PlayerId,
    cursor: LogIndex,
}

/// A client that has switched from another server, and is waiting for this server's log to reach
/// its cursor.
#[derive(Debug)]
struct WaitingClient {
    connection: ConnectionId,
    returning: Returning,
    until: Micros,
}

#[derive(Debug)]
pub(super) struct Players {
    sessions: Sessions,
    /// Ordered by deadline.
    waiting: VecDeque<WaitingClient>,
    redirects: RecentRedirects,
    /// The players who joined most recently, including those who have left.
    recent: VecDeque<(PlayerId, Player)>,
    /// What removed players are told if they try to resume, the latest last.
    removals: VecDeque<(PlayerId, Refusal)>,
    /// The game server, which the world no longer knows when its departure is handled.
    game_server: Option<PlayerId>,
    joined: u64,
    resumed: u64,
    left: u64,
}

// The handshake.
impl Players {
    pub(super) fn new(secret: Secret) -> Self {
        Self {
            sessions: Sessions::new(secret),
            waiting: VecDeque::new(),
            redirects: RecentRedirects::default(),
            recent: VecDeque::new(),
            removals: VecDeque::new(),
            game_server: None,
            joined: 0,
            resumed: 0,
            left: 0,
        }
    }

    /// Refuses, redirects, resumes or joins a client. This is the only way into a room, so that a
    /// resume, a return and a game server's ticket pass the checks of a join.
    pub(super) fn on_hello(
        &mut self,
        id: ConnectionId,
        hello: Hello,
        world: &World,
        link: &LeaderLink,
        io: &mut RoomIo<'_>,
    ) -> Option<PlayerEvent> {
        if let Err(refusal) = check_game(&hello, io) {
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        if !link.serves(io.now, io.cluster.group(), io.cluster) {
            link.redirect(id, io);
            return None;
        }
        let hosts = hello.resume.map(|resume| resume.token) == io.config.host_token;
        // The server outlasts its host by a frame, in which a guest would get the host role.
        let has_host = self.joined > 0 && world.is_hosted();
        if io.config.waits_for_host && !has_host && !hosts {
            io.gateway.retry_hello(io.now, id, hello);
            return None;
        }
        let hello = io.gateway.admit_hello(io.now, id, hello)?;
        let returning = self.find_returning(&hello, world);
        let returning = returning.map_err(|code| io.gateway.close(id, code)).ok()?;
        let known = returning.and_then(|returning| world.player(returning.player));
        let grant = self.admit(id, &hello, known, world, io)?;
        if let Some(server) = self.better_server(hash_join_key(hello.key), returning, io) {
            let update = Leader {
                go_to: Some(server),
                ..link.leader_update(io)
            };
            io.gateway.redirect(id, update);
            return None;
        }
        match returning.or_else(|| self.find_not_yet_applied(&hello, world, io)) {
            Some(returning) => self.resume(id, returning, world, io),
            None => self.join(id, hello, grant, world, io),
        }
    }

    /// Identifies a known player by its resume token or, before its first welcome, by its join key.
    ///
    /// # Errors
    /// Returns [`CloseCode::Superseded`] if the player is known to have a newer token.
    fn find_returning(
        &mut self,
        hello: &Hello,
        world: &World,
    ) -> Result<Option<Returning>, CloseCode> {
        let by_token = hello.resume.and_then(|Resume { token, cursor }| {
            let token = self.sessions.find_by_token(token)?;
            Some((token.player, token.number, cursor))
        });
        let by_key = || {
            let player = self.sessions.find_by_key(hash_join_key(hello.key))?;
            Some((
                player,
                token_base(self.sessions.token_used(player)),
                NO_WORLD,
            ))
        };
        let Some((player, number, cursor)) = by_token.or_else(by_key) else {
            return Ok(None);
        };
        // A player who has made a proposal must have received a welcome, and with it the first
        // token.
        let has_token = world
            .player(player)
            .is_some_and(|known| !is_seq_base(known.last_seq()));
        let token_used = self.sessions.token_used(player);
        if number < token_used.max(token_base(token_used) + u32::from(has_token)) {
            return Err(CloseCode::Superseded);
        }
        self.sessions.use_token(player, number);
        Ok(Some(Returning { player, cursor }))
    }

    /// Identifies a player whose join was applied on another server, but not yet here.
    fn find_not_yet_applied(
        &self,
        hello: &Hello,
        world: &World,
        io: &RoomIo<'_>,
    ) -> Option<Returning> {
        let Resume { token, cursor } = hello.resume?;
        let player = self.sessions.read_token(token)?.player;
        is_ahead(cursor, world, io).then_some(Returning { player, cursor })
    }

    /// Checks the signed token and the bans. A known player needs no token until its resume
    /// deadline. Returns `None` if the client was refused, or if its hello will be retried.
    fn admit(
        &self,
        id: ConnectionId,
        hello: &Hello,
        known: Option<&Player>,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<Grant> {
        let key = game_server_key_of(hello);
        if key.is_some() || known.and_then(Player::identity) == Some(PlayerIdentity::GAME_SERVER) {
            return self.admit_game_server(id, key, io);
        }
        // This precedes the token's check, so that a player who has missed its kick learns of it.
        let session = ClientMarks {
            key_hash: Some(hash_join_key(hello.key)),
            ..ClientMarks::default()
        };
        if let Some(refusal) = kicks::refusal(&known.map_or(session, Player::marks), world, io)
            .or_else(|| self.check_departure(hello, world).err())
        {
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        let grant = Self::verify_token(id, hello, known, io)?;
        let session_time = io.cluster.session_time(io.now);
        let admission = known.and_then(Player::admission);
        let account = grant
            .admission
            .or(admission)
            .map(|admission| admission.account);
        let (_, network) = io.gateway.address(id)?;
        let identity = identity::claimed(hello, &grant);
        let targets = BanTarget::all(account, network).chain(identity.map(BanTarget::Device));
        if let Some(ban) = io.directory.state().bans().find_any(session_time, targets) {
            let refusal = ban.refusal(session_time);
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        let newcomer = ClientMarks {
            identity,
            network,
            ..session
        };
        let hosts = hello
            .resume
            .is_some_and(|resume| Some(resume.token) == io.config.host_token);
        if known.is_none()
            && !hosts
            && let Some(refusal) = kicks::refusal(&newcomer, world, io)
        {
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        if known.is_none()
            && let Err(refusal) = access::check_hello(hello, &grant, network, io)
        {
            io.gateway.refuse(io.now, id, Refusal::Room(refusal), "");
            return None;
        }
        Some(grant)
    }

    fn admit_game_server(
        &self,
        id: ConnectionId,
        key: Option<ResumeToken>,
        io: &mut RoomIo<'_>,
    ) -> Option<Grant> {
        let detail = if key.is_some_and(|key| self.sessions.read_token(key).is_none()) {
            "the game server's ticket is not for this room, or is from before a restart"
        } else if io.game_server_mode().is_none() {
            "a game server tried to join, but the setting game_server is not set"
        } else {
            return Some(Grant::default());
        };
        io.gateway
            .refuse(io.now, id, Refusal::Token(TokenFault::Invalid), detail);
        None
    }

    /// Returns `None` if the client was refused, or if its hello will be retried.
    fn verify_token(
        id: ConnectionId,
        hello: &Hello,
        known: Option<&Player>,
        io: &mut RoomIo<'_>,
    ) -> Option<Grant> {
        let session_time = io.cluster.session_time(io.now);
        let admission = known.and_then(Player::admission);
        let expiry = if admission.is_some_and(|admission| session_time > admission.resumes_until) {
            Some("the time for resuming the session has passed")
        } else {
            // A server that requires no tokens ignores the reason.
            (known.is_some() && admission.is_none())
                .then_some("the player joined before the server required tokens")
        };
        if known.is_some() && expiry.is_none() {
            return Some(Grant::default());
        }
        if !access::is_invited(&hello.token.0, io.gateway.address(id)?.0.ip(), io) {
            let refusal = Refusal::Token(TokenFault::NotInvited);
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        match io
            .gateway
            .port_mut()
            .admission
            .verify(&hello.token.0, expiry)
        {
            TokenVerdict::Valid(grant) if grant.admission.is_none() => Some(*grant),
            TokenVerdict::Valid(grant)
                if let identity @ Some(_) = io.directory.identity_of(&grant.subject) =>
            {
                Some(Grant { identity, ..*grant })
            }
            TokenVerdict::Refused { fault, detail } => {
                io.gateway
                    .refuse(io.now, id, Refusal::Token(fault), &detail);
                None
            }
            TokenVerdict::Valid(_) | TokenVerdict::Undecided => {
                io.gateway.retry_hello(io.now, id, hello.clone());
                None
            }
        }
    }

    /// Checks that a client does not try to resume as a player who has left.
    fn check_departure(&self, hello: &Hello, world: &World) -> Result<(), Refusal> {
        let token = hello
            .resume
            .and_then(|resume| self.sessions.read_token(resume.token));
        let Some(player) = token.map(|token| token.player) else {
            return Ok(());
        };
        match self.removals.iter().find(|(id, _)| *id == player) {
            _ if player > world.last_player() || world.player(player).is_some() => Ok(()),
            Some((_, refusal)) => Err(refusal.clone()),
            None => Err(Refusal::Expired),
        }
    }

    /// Returns another server that should serve a client. A client is redirected only once.
    fn better_server(
        &mut self,
        key_hash: JoinKeyHash,
        returning: Option<Returning>,
        io: &mut RoomIo<'_>,
    ) -> Option<ServerId> {
        if self.sessions.is_joining(key_hash) || self.redirects.contains(io.now, key_hash) {
            return None;
        }
        let needs_world = returning.is_some_and(|returning| returning.cursor == NO_WORLD);
        let server = if needs_world && !io.cluster.is_leader() {
            // Only the leader is certain to have every commit that any player has seen.
            io.cluster.membership().leader()
        } else {
            io.cluster
                .reserve_better_server(io.now, io.gateway.player_count())
        };
        server.inspect(|_| self.redirects.add(io.now, key_hash))
    }

    /// Asks the leader to add a player, or to give the client the player who has its identity.
    fn join(
        &mut self,
        id: ConnectionId,
        hello: Hello,
        grant: Grant,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<PlayerEvent> {
        let (key_hash, players_max) = (hash_join_key(hello.key), io.players_max());
        let token = hello.resume.map(|resume| resume.token);
        let is_game_server = game_server_key_of(&hello).is_some();
        let hosts = is_game_server || token.is_some() && token == io.config.host_token;
        let (identity, network) = if is_game_server {
            (Some(PlayerIdentity::GAME_SERVER), NetworkHash::UNKNOWN)
        } else {
            (
                identity::of_client(&hello, &grant, hosts),
                io.gateway.address(id)?.1,
            )
        };
        let is_full = self.is_full(world, io);
        let returning = identity.and_then(|_| {
            world
                .players()
                .find(|(_, player)| player.identity() == identity)
        });
        if returning.is_some_and(|(player, _)| !self.sessions.may_return(io.now, player)) {
            io.gateway.close(id, CloseCode::Flooding);
            return None;
        }
        if let Some(previous) = self.sessions.cancel_join(key_hash) {
            if let Some(previous) = previous.connection.filter(|previous| *previous != id) {
                io.gateway.close(previous, CloseCode::Superseded);
            }
        } else if is_full && !is_game_server && returning.is_none() {
            io.gateway
                .refuse(io.now, id, Refusal::Full { players_max }, "");
            return None;
        } else if io.gateway.port().refuses_players()
            && returning.is_none()
            && !hosts
            // Load tests run on the server's own machine.
            && network != NetworkHash::UNKNOWN
            // A player who changes rooms has already left the previous one.
&& !is_expected(identity, world, io)
        {
            io.gateway.refuse(io.now, id, Refusal::Overloaded, "");
            return None;
        }
        if returning.is_none()
            && !hosts
            && let Err(resource) = tally::reserve_place(network, io)
        {
            let refusal = Refusal::Room(RoomRefusal::Exhausted(resource));
            io.gateway.refuse(io.now, id, refusal, "");
            return None;
        }
        // The join is charged in advance, or any number could begin before the first is committed.
        io.gateway
            .charge(io.now, id, price::scan(world.amount().nodes));
        let request = LeaderRequest::Join {
            name: grant.name.unwrap_or(hello.player_name),
            hosts,
            identity,
            roles: grant.roles,
            admission: grant.admission.map(|mut admission| {
                admission.resumes_until = io.cluster.session_time_of(admission.resumes_until);
                admission
            }),
            key_hash,
            network,
            seen: hello.seen,
        };
        Some(self.await_join(id, key_hash, request, grant.subject, io))
    }

    /// Whether the room is certain to have no place. Only the leader knows since when a player is
    /// absent.
    fn is_full(&self, world: &World, io: &RoomIo<'_>) -> bool {
        let absent = world.players().filter(|(_, player)| player.is_absent());
        let uncounted =
            usize::from(world.game_server().is_some()) + absent.filter(|_| io.is_public()).count();
        self.sessions.count().saturating_sub(uncounted) >= io.players_max() as usize
    }

    /// Keeps a request to join until it is committed, and returns the event that sends it.
    fn await_join(
        &mut self,
        id: ConnectionId,
        key_hash: JoinKeyHash,
        request: LeaderRequest,
        subject: String,
        io: &mut RoomIo<'_>,
    ) -> PlayerEvent {
        io.gateway
            .set_state(id, ConnectionState::AwaitingJoin(key_hash));
        let join = JoinRequest {
            request: request.clone(),
            subject,
            connection: Some(id),
            is_leaving: false,
        };
        self.sessions.begin_join(key_hash, join);
        PlayerEvent::Request(request)
    }

    /// Refuses a client because the leader has no free player slot for it.
    pub(super) fn refuse_join(
        &mut self,
        key_hash: JoinKeyHash,
        for_network: bool,
        io: &mut RoomIo<'_>,
    ) {
        if let Some(id) = self
            .sessions
            .cancel_join(key_hash)
            .and_then(|join| join.connection)
        {
            let players_max = io.players_max();
            let refusal = if for_network {
                Refusal::NetworkFull
            } else {
                Refusal::Full { players_max }
            };
            io.gateway.refuse(io.now, id, refusal, "");
        }
    }

    fn resume(
        &mut self,
        connection: ConnectionId,
        returning: Returning,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<PlayerEvent> {
        let Returning { player, cursor } = returning;
        if is_ahead(cursor, world, io) {
            io.gateway
                .set_state(connection, ConnectionState::Joining(player));
            self.waiting.push_back(WaitingClient {
                connection,
                returning,
                until: io.now + CATCH_UP_MAX,
            });
            return None;
        }
        if !self.sessions.may_resume(io.now, player) {
            io.gateway.close(connection, CloseCode::Flooding);
            return None;
        }
        if let Some(previous) = self.sessions.attach(player, connection) {
            io.gateway.close(previous, CloseCode::Superseded);
        }
        tracing::info!(
            connection = connection.0,
            player = player.0,
            "player reconnected"
        );
        let token_used = self.sessions.token_used(player);
        Some(PlayerEvent::Attached {
            connection,
            player,
            token_used,
            cursor,
        })
    }

    /// Resumes the next waiting client whose cursor the log has reached.
    pub(super) fn resume_next_waiting(
        &mut self,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Option<PlayerEvent> {
        loop {
            let index = self
                .waiting
                .iter()
                .position(|client| client.returning.cursor <= world.log_index())?;
            let WaitingClient {
                connection,
                returning,
                ..
            } = self.waiting.remove(index)?;
            if !matches!(
                io.gateway.state(connection),
                Some(ConnectionState::Joining(_))
            ) {
                continue;
            }
            if world.player(returning.player).is_none() {
                // The player has left meanwhile, and may join again.
                ask_to_retry(connection, io);
            } else if let Some(event) = self.resume(connection, returning, world, io) {
                return Some(event);
            }
        }
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.waiting.front().map(|client| client.until)
    }

    /// Redirects the clients that have waited too long for the log.
    pub(super) fn expire_waiting(&mut self, io: &mut RoomIo<'_>) {
        while let Some(client) = self.waiting.pop_front_if(|client| client.until <= io.now) {
            if let Some(ConnectionState::Joining(_)) = io.gateway.state(client.connection) {
                ask_to_retry(client.connection, io);
            }
        }
    }

    /// Sends the welcome, after which the client receives every commit. Closes the connection and
    /// returns `false` if the player is no longer in the world.
    pub(super) fn welcome(
        &mut self,
        id: ConnectionId,
        player: PlayerId,
        start: Start,
        (world, has_scene_rules): (&World, bool),
        io: &mut RoomIo<'_>,
    ) -> bool {
        let resumed = start == Start::Resume;
        let Some((token, known)) = self.sessions.next_token(player).zip(world.player(player))
        else {
            io.gateway.close(id, CloseCode::Done);
            return false;
        };
        let welcome = Welcome {
            release: Release::OURS,
            files: WorldFiles {
                levels: world.level_names().to_vec(),
                has_fixed_scenes: has_scene_rules || !io.cluster.format().includes(24),
                limits_spawns: has_scene_rules || world.is_hosted(),
            },
            player,
            incarnation: self.sessions.incarnation(player),
            token,
            session_time: io.cluster.session_time(io.now),
            log_index: world.log_index(),
            resumed,
            last_seq: known.last_seq(),
            last_between_rooms: world.intents().last_of(player).map(|(seq, _)| seq),
            has_all_in_range: world.acts_as_server(player),
            last_spawn_counter: known.last_spawn_counter(),
            global_data_update_interval: io.config.push.global_data_update_interval,
            epsilon: io.config.epsilon,
            is_absent: known.is_absent(),
            leader: Leader {
                serves: true,
                ..io.cluster.leader_update()
            },
            room: io.info().map(|info| {
                Box::new(RoomInfo {
                    players: world.player_count() as u32,
                    ..info.clone()
                })
            }),
        };
        self.resumed += u64::from(resumed);
        io.gateway.set_state(id, ConnectionState::Joined(player));
        if world.game_server() == Some(player) {
            // The game servers of many rooms share an address, and players decide how busy they
            // are.
            io.gateway.exempt_from_network_quotas(id);
        }
        io.gateway
            .send_message(id, &ServerMessage::Welcome(welcome));
        maintenance::tell(id, io);
        true
    }
}

// Connected players, and the commits that concern players.
impl Players {
    pub(super) fn connection_of(&self, player: PlayerId) -> Option<ConnectionId> {
        self.sessions.connection_of(player)
    }

    /// Records that a player has received its latest resume token, as proved by a proposal. Returns
    /// the token's number if the leader does not know it yet.
    pub(super) fn confirm_token(&mut self, player: PlayerId) -> Option<u32> {
        self.sessions.confirm_token(player)
    }

    /// Records whether a player is away, and returns the request that tells the leader.
    pub(super) fn set_away(&mut self, player: PlayerId, report: AwayReport) -> LeaderRequest {
        self.sessions.set_away(player, report);
        LeaderRequest::Away { player, report }
    }

    pub(super) fn on_silent(&mut self, player: PlayerId, connection: ConnectionId) {
        self.sessions.on_silent(player, connection);
    }

    /// Remembers why a player is removed, because an absent one learns that only on its return.
    pub(super) fn on_removed(&mut self, player: PlayerId, refusal: Refusal) {
        self.removals.retain(|(id, _)| *id != player);
        if self.removals.len() == RECENT_PLAYERS_MAX {
            self.removals.pop_front();
        }
        self.removals.push_back((player, refusal));
    }

    pub(super) fn detach_request(&self, now: Micros, player: PlayerId) -> LeaderRequest {
        self.sessions.detach_request(now, player)
    }

    pub(super) fn leave_request(&self, player: PlayerId) -> LeaderRequest {
        let token_used = self.sessions.token_used(player);
        LeaderRequest::Leave { player, token_used }
    }

    /// Handles a client that leaves permanently.
    pub(super) fn leave(
        &mut self,
        id: ConnectionId,
        state: ConnectionState,
    ) -> Option<PlayerEvent> {
        let player = self.abandon_join(id, state, Departure::Left)?;
        self.sessions
            .leave(player)
            .then_some(PlayerEvent::Leaving(player))
    }

    /// Handles a connection that was closed or released in `state`.
    pub(super) fn release(
        &mut self,
        now: Micros,
        id: ConnectionId,
        state: ConnectionState,
    ) -> Option<PlayerEvent> {
        let player = self.abandon_join(id, state, Departure::Disconnected)?;
        self.sessions
            .detach(now, player, id)
            .then_some(PlayerEvent::Detached(player))
    }

    /// Detaches a connection from its uncommitted join, if any. Returns the connection's player, if
    /// it has one.
    fn abandon_join(
        &mut self,
        id: ConnectionId,
        state: ConnectionState,
        departure: Departure,
    ) -> Option<PlayerId> {
        match state {
            ConnectionState::Joining(player) | ConnectionState::Joined(player) => {
                return Some(player);
            }
            ConnectionState::AwaitingJoin(key_hash) => {
                self.sessions.abandon_join(key_hash, id, departure)
            }
            ConnectionState::AwaitingHello
            | ConnectionState::Watching
            | ConnectionState::Departed(_) => {}
        }
        None
    }

    /// Returns the requests that tell a new leader about this server's players.
    pub(super) fn pending_requests(&self, now: Micros) -> Vec<LeaderRequest> {
        self.sessions.pending_requests(now)
    }

    /// Handles a committed join or return. Returns an event if the client joined through this
    /// server.
    pub(super) fn on_joined(
        &mut self,
        player: PlayerId,
        key_hash: JoinKeyHash,
        world: &World,
        gateway: &mut Gateway,
    ) -> Option<PlayerEvent> {
        let token_used = world.player(player)?.token_used();
        self.game_server = world.game_server();
        if token_used == 0 {
            self.joined += u64::from(self.game_server != Some(player));
        } else {
            self.resumed += 1;
            self.recent.retain(|(id, _)| *id != player);
            self.supersede(player, token_used, world, gateway);
        }
        if self.recent.len() == RECENT_PLAYERS_MAX {
            self.recent.pop_front();
        }
        self.recent
            .extend(world.player(player).map(|known| (player, known.clone())));
        let join = self.sessions.on_joined(player, key_hash, token_used)?;
        let Some(connection) = join.connection else {
            return Some(PlayerEvent::Request(if join.is_leaving {
                self.sessions.leave(player);
                self.leave_request(player)
            } else {
                LeaderRequest::Detached {
                    player,
                    ago: Micros::ZERO,
                    is_absent: false,
                }
            }));
        };
        if let Some((remote, _)) = gateway.address(connection) {
            let account = (!join.subject.is_empty()).then_some(join.subject.as_str());
            tracing::info!(
                connection = connection.0,
                player = player.0,
                %remote,
                account,
                "player connected to this server"
            );
        }
        self.sessions.attach(player, connection);
        let token_used = self.sessions.token_used(player);
        Some(PlayerEvent::Attached {
            connection,
            player,
            token_used,
            cursor: NO_WORLD,
        })
    }

    /// Closes the connections of the client that a returning player had before.
    fn supersede(&self, player: PlayerId, token_base: u32, world: &World, gateway: &mut Gateway) {
        let waiting = self.waiting.iter().filter(|client| {
            client.returning.player == player && client.returning.cursor < world.log_index()
        });
        // The new client may have resumed here before this server applied the return.
        let attached = self
            .connection_of(player)
            .filter(|_| self.sessions.token_used(player) < token_base);
        for connection in waiting.map(|client| client.connection).chain(attached) {
            gateway.close(connection, CloseCode::Superseded);
        }
    }

    /// Handles a committed departure. Returns the player's connection if it still has one.
    pub(super) fn on_left(
        &mut self,
        player: PlayerId,
        io: &mut RoomIo<'_>,
    ) -> Option<ConnectionId> {
        let connection = self.sessions.close(player);
        if self.game_server != Some(player) {
            self.left += 1;
            return connection;
        }
        // After a redirection, the game server would come back as a player.
        io.gateway
            .refuse(io.now, connection?, Refusal::Room(RoomRefusal::Closed), "");
        None
    }

    /// Whether the game server is connected to this server.
    pub(super) fn serves_game_server(&self) -> bool {
        self.game_server
            .is_some_and(|player| self.connection_of(player).is_some())
    }

    pub(super) fn on_token_used(&mut self, player: PlayerId, number: u32) {
        self.sessions.use_token(player, number);
    }

    /// Rebuilds the sessions from a restored world.
    pub(super) fn reset(&mut self, world: &World) {
        self.sessions.reset(world);
        self.game_server = world.game_server();
    }

    /// Returns the current players, and the players who left recently.
    pub(super) fn recent<'a>(
        &'a self,
        world: &'a World,
    ) -> impl Iterator<Item = (PlayerId, &'a Player)> {
        let former = self
            .recent
            .iter()
            .filter(|(id, _)| world.player(*id).is_none());
        world
            .players()
            .chain(former.map(|(id, player)| (*id, player)))
    }

    pub(super) const fn add_stats(&self, stats: &mut ServerStats) {
        stats.counters.players_joined += self.joined;
        stats.counters.players_resumed += self.resumed;
        stats.counters.players_left += self.left;
    }
}

/// Whether a transaction between rooms has reserved a seat for an identity.
fn is_expected(identity: Option<PlayerIdentity>, world: &World, io: &RoomIo<'_>) -> bool {
    world
        .intents()
        .expected_players(io.cluster.session_time(io.now))
        .any(|expected| Some(expected.identity) == identity)
}

/// Returns the key with which a client claims to be the game server. [`Players::admit`] checks it.
fn game_server_key_of(hello: &Hello) -> Option<ResumeToken> {
    hello
        .resume
        .map(|resume| resume.token)
        .filter(|token| game_server::is_key(*token))
}

/// All players need the room's version, and this server needs the rules of that version.
fn check_game(hello: &Hello, io: &RoomIo<'_>) -> Result<(), Refusal> {
    if hello.player_name.len() > MAX_NAME_BYTES {
        return Err(Refusal::NameTooLong);
    }
    check_carried(&hello.game, io.config)?;
    let game = io.game();
    if hello.game != *game {
        return Err(Refusal::Game {
            server: game.clone(),
            client: hello.game.clone(),
        });
    }
    Ok(())
}

/// Whether a client has seen commits that this server lacks. Always `false` on a standalone server,
/// which has all commits and answers such a cursor with a snapshot.
fn is_ahead(cursor: LogIndex, world: &World, io: &RoomIo<'_>) -> bool {
    io.cluster.membership().is_clustered() && cursor != NO_WORLD && cursor > world.log_index()
}

/// Asks a client whose cursor is ahead of this server's log to try another server, or to retry
/// later.
fn ask_to_retry(id: ConnectionId, io: &mut RoomIo<'_>) {
    let update = Leader {
        leader: None,
        ..io.cluster.leader_update()
    };
    io.gateway.redirect(id, update);
    io.gateway
        .schedule_leader_update(io.now + RETRY_WHEN_BEHIND, id);
}
