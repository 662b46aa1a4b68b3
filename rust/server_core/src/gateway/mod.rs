//! The gateway: owns the client connections, limits their input and queues their output.
//!
//! Each room has its own [`Clients`] with its own quotas, and so does the lobby, where every
//! connection begins. They share one [`PlayerPort`]. A [`Gateway`] joins the two for one event.
//!
//! The number of frames needs no rate limit of its own. Proposals, subscriptions and leader queries
//! each have a limit, and every other frame ends the handshake or the connection.

pub(crate) mod admission;
pub(crate) mod attempts;
mod backlog;
pub(crate) mod bans;
pub(crate) mod budget;
pub(crate) mod event;
mod messages;
mod network_limits;
mod overload;
mod pacing;
mod packet_loss;
mod relay_batch;
pub(crate) mod subscriptions;

use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    net::{IpAddr, SocketAddr},
};

use bytes::Bytes;
use synced_protocol::{
    control::{self, FirstFrame, PROTOCOL_VERSION},
    edit::WrittenValues,
    id::{ClientSeq, GroupId, NodeId, PlayerId},
    link::{CloseCode, CloseReason, ConnectionId, Output, PathStats},
    live::{Datagram, Loss, Pong, encode_pong},
    log_throttle::LogThrottle,
    message::{ClientMessage, Hello, JoinKeyHash, Leader, NetworkHash, Refusal, ServerMessage},
    messaging::{self, Packet},
    mutation::Transaction,
    rate_limit::TokenBucket,
    room::RoomCode,
    time::Micros,
    view::Observers,
};

use self::{
    admission::Admission,
    attempts::Attempts,
    backlog::Backlog,
    bans::BanList,
    budget::{Budget, DATAGRAM_OVERHEAD_BYTES, LiveClass},
    event::{ClientDatagram, ClientEvent, ConnectionState, Proposal},
    messages::MessageCredit,
    network_limits::{NetworkLimits, QuotaVerdict},
    overload::Overload,
    pacing::{Paced, ProposalPacer, WaitingProposal},
    packet_loss::UplinkLossMeter,
    relay_batch::RelayBatch,
    subscriptions::UnsubscribedNodes,
};
use crate::{
    config::{
        BACKLOG_TURN_INTERVAL, CLAIM_BYTES, CLAIM_FRAME_BYTES, LEADER_QUERIES, LOSS_REPORT_AGE_MAX,
        LOSS_WINDOW, Limits, MEMORY_PER_CHANGE_BYTE, NETWORK_CHANGES, NETWORK_MESSAGES,
        NETWORK_PACE, NETWORK_STREAMS, NETWORK_STREAMS_DATAGRAM_BYTES_MIN, REDIRECT_DELAY_MAX,
        REFUSALS_LOGGED_MAX, SKETCH_FRAME_BYTES_MIN, STEP_BYTES_MIN, ServerConfig, TOKEN_RETRY,
    },
    rate_limit::{RateLimiter, RateVerdict},
    secret::Secret,
    stats::{BudgetStats, Disconnects, SentTraffic, ServerStats},
    timers::{Timers, earliest},
};

/// The state that all client connections of a server share.
#[derive(Debug)]
pub(crate) struct PlayerPort {
    limits: Limits,
    handshake_timeout: Micros,
    secret: Secret,
    /// The room of each connection that has left the lobby.
    routes: BTreeMap<ConnectionId, GroupId>,
    outbox: Outbox,
    overload: Overload,
    admission: Admission,
    attempts: Attempts,
    /// The quotas of each network in all rooms together.
    change_quotas: NetworkLimits,
    stream_quotas: NetworkLimits,
    message_quotas: NetworkLimits,
    bans: BanList,
    refusal_log: LogThrottle<(IpAddr, Refusal)>,
    counters: Counters,
    is_stopping: bool,
}

/// The connections of one room, or of the lobby.
#[derive(Debug)]
pub(crate) struct Clients {
    connections: BTreeMap<ConnectionId, Connection>,
    /// The number of connections that [are players](ConnectionState::is_player).
    players: usize,
    /// Counts the changes to the set of joined connections.
    joined_changes: u64,
    /// Connections that were detached from their player, with their former state.
    released: VecDeque<(ConnectionId, ConnectionState)>,
    timers: Timers<Timer>,
    change_quotas: NetworkLimits,
    stream_quotas: NetworkLimits,
    message_quotas: NetworkLimits,
    pacer: ProposalPacer,
    relay_batch: RelayBatch,
    /// Whether watching clients need a leader update.
    has_leader_update: bool,
}

/// The access of a room or the lobby to its clients.
#[derive(Debug)]
pub(crate) struct Gateway<'a> {
    port: &'a mut PlayerPort,
    clients: &'a mut Clients,
}

/// The state of one client connection.
#[derive(Debug)]
pub(crate) struct Connection {
    /// The time by which the client must have sent its first frame, and been answered.
    handshake_until: Micros,
    remote: SocketAddr,
    network: NetworkHash,
    state: ConnectionState,
    /// Whether the client has been a watcher. Such a client may mistake a leader update for the
    /// response to its hello, so it is allowed to repeat the hello.
    has_watched: bool,
    /// When the client lost its player to a redirect, unless it has sent a hello since.
    released_at: Option<Micros>,
    /// Only the first frame to a client has a preface.
    has_sent_first_frame: bool,
    /// `None` until the client has joined, so that a stranger cannot make the server keep values.
    written: Option<WrittenValues>,
    bytes: TokenBucket,
    proposals: RateLimiter,
    subscriptions: TokenBucket,
    leader_queries: TokenBucket,
    datagrams: RateLimiter,
    messages: TokenBucket,
    message_credit: MessageCredit,
    unsubscribed: UnsubscribedNodes,
    observers: Observers,
    /// Whether the client can apply a patch instead of its next snapshot.
    has_world: bool,
    uplink_loss: UplinkLossMeter,
    /// Datagrams of values have sequence numbers of their own.
    values_loss: UplinkLossMeter,
    /// The downlink loss that the client reported last, and the local time of the report.
    loss_report: Option<(Loss, Micros)>,
    /// Until this time, the client may count datagrams that were omitted as lost.
    loss_invalid_until: Micros,
    /// `None` until the driver has measured it.
    path: Option<PathStats>,
    backlog: Backlog,
    budget: Budget,
    /// The datagrams to send with the next relay batch.
    batched: Vec<Bytes>,
}

/// What has become of a relayed datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relayed {
    Sent,
    /// The client gets none of its nodes.
    Filtered,
    OverBudget,
}

/// The outputs that wait for the driver.
#[derive(Debug, Default)]
struct Outbox {
    /// Frames and pongs, which overtake live data.
    urgent: VecDeque<Output>,
    /// Live data, and closes, which must be the last output of their connection.
    outputs: VecDeque<Output>,
    sent: SentTraffic,
    /// The time of the last turn that was reserved for a client with a backlog.
    last_turn: Micros,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Handshake(ConnectionId),
    Backlog(ConnectionId),
    LeaderUpdate(ConnectionId),
    TokenRetry(ConnectionId),
    Pace(NetworkHash),
}

#[derive(Debug, Default)]
struct Counters {
    connections: u64,
    redirects: u64,
    frames: u64,
    frame_bytes: u64,
    datagrams: u64,
    datagram_bytes: u64,
    datagrams_throttled: u64,
    disconnects: Disconnects,
}

impl PlayerPort {
    pub(crate) fn new(config: &ServerConfig, secret: Secret) -> Self {
        Self {
            limits: config.limits,
            handshake_timeout: config.handshake_timeout,
            secret: secret.inverted(),
            routes: BTreeMap::new(),
            outbox: Outbox::default(),
            overload: Overload::default(),
            admission: Admission::default(),
            attempts: Attempts::default(),
            change_quotas: NetworkLimits::for_all_rooms(NETWORK_CHANGES),
            stream_quotas: NetworkLimits::for_all_rooms(NETWORK_STREAMS),
            message_quotas: NetworkLimits::for_all_rooms(NETWORK_MESSAGES),
            bans: BanList::default(),
            refusal_log: LogThrottle::new(REFUSALS_LOGGED_MAX),
            counters: Counters::default(),
            is_stopping: false,
        }
    }

    pub(crate) const fn admission(&self) -> &Admission {
        &self.admission
    }

    pub(crate) const fn admission_mut(&mut self) -> &mut Admission {
        &mut self.admission
    }

    pub(crate) const fn attempts_mut(&mut self) -> &mut Attempts {
        &mut self.attempts
    }

    pub(crate) const fn bans(&self) -> &BanList {
        &self.bans
    }

    pub(crate) const fn bans_mut(&mut self) -> &mut BanList {
        &mut self.bans
    }

    /// Returns the hash of an address's network. Only servers with the same secret can compute it.
    pub(crate) fn network_hash(&self, address: IpAddr) -> NetworkHash {
        network_limits::network_hash(self.secret, address)
    }

    /// Returns the hash under which a room's password is stored, or `None` for an empty password.
    pub(crate) fn password_hash(&self, password: &str) -> Option<[u8; 32]> {
        (!password.is_empty()).then(|| self.secret.hash("password", password.as_bytes()))
    }

    /// Returns the code for the room that a request creates. Only servers can predict it.
    pub(crate) fn room_code(&self, request: JoinKeyHash) -> RoomCode {
        let [b0, b1, b2, b3, ..] = self.secret.hash("code", &request.0);
        u32::from_le_bytes([b0, b1, b2, b3]).into()
    }

    /// Returns the room of a connection, or `None` if it is in the lobby or closed.
    pub(crate) fn room_of(&self, id: ConnectionId) -> Option<GroupId> {
        self.routes.get(&id).copied()
    }

    /// Returns the number of connections in all rooms.
    pub(crate) fn connection_count(&self) -> usize {
        self.routes.len()
    }

    pub(crate) const fn begin_stop(&mut self) {
        self.is_stopping = true;
    }

    pub(crate) const fn is_stopping(&self) -> bool {
        self.is_stopping
    }

    pub(crate) fn poll_output(&mut self) -> Option<Output> {
        let outbox = &mut self.outbox;
        outbox
            .urgent
            .pop_front()
            .or_else(|| outbox.outputs.pop_front())
    }

    pub(crate) fn on_load(&mut self, busy_percent: u8) {
        self.overload.on_load(busy_percent);
    }

    /// Queues live data, and charges it to its receiver's budget and to the server's load.
    fn send_live(
        &mut self,
        now: Micros,
        (id, budget): (ConnectionId, &mut Budget),
        class: LiveClass,
        bytes: Bytes,
    ) {
        *budget = budget.with_load_limit(self.overload.ceiling());
        budget.charge_datagram(now, class, bytes.len());
        self.overload.on_sent(bytes.len(), budget.live_usage());
        self.outbox.datagram(id, bytes);
    }

    /// Returns the statistics of the budgets, to which the rooms add their players.
    pub(crate) fn budget_stats(&self) -> BudgetStats {
        let (player_bandwidth, overload_limit) =
            (self.limits.player_bandwidth, self.overload.ceiling());
        BudgetStats {
            player_bandwidth,
            lowest: player_bandwidth.min(overload_limit.unwrap_or(u32::MAX)),
            busy_percent: self.overload.busy_percent(),
            overload_limit,
            ..BudgetStats::default()
        }
    }

    pub(crate) fn add_stats(&self, stats: &mut ServerStats) {
        let (own, all) = (&self.counters, &mut stats.counters);
        all.connections += own.connections;
        all.redirects += own.redirects;
        all.frames_received += own.frames;
        all.frame_bytes_received += own.frame_bytes;
        all.datagrams_received += own.datagrams;
        all.datagram_bytes_received += own.datagram_bytes;
        all.datagrams_throttled += own.datagrams_throttled;
        stats.cut_offs = own.disconnects;
        stats.sent = self.outbox.sent;
    }
}

impl Clients {
    pub(crate) fn new() -> Self {
        Self {
            connections: BTreeMap::new(),
            players: 0,
            joined_changes: 0,
            released: VecDeque::new(),
            timers: Timers::new(),
            change_quotas: NetworkLimits::new(NETWORK_CHANGES),
            stream_quotas: NetworkLimits::new(NETWORK_STREAMS),
            message_quotas: NetworkLimits::new(NETWORK_MESSAGES),
            pacer: ProposalPacer::new(),
            relay_batch: RelayBatch::default(),
            has_leader_update: false,
        }
    }

    pub(crate) fn connection_count(&self) -> usize {
        self.connections.len()
    }

    pub(crate) const fn player_count(&self) -> usize {
        self.players
    }

    pub(crate) fn add_budget_stats(&self, now: Micros, stats: &mut BudgetStats) {
        for client in self
            .connections
            .values()
            .filter(|client| client.state.is_player())
        {
            client
                .budget
                .with_load_limit(stats.overload_limit)
                .add_stats(now, stats);
        }
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([self.timers.deadline(), self.relay_batch.flush_at()])
    }
}

// State.
impl<'a> Gateway<'a> {
    pub(crate) const fn new(port: &'a mut PlayerPort, clients: &'a mut Clients) -> Self {
        Self { port, clients }
    }

    pub(crate) const fn port(&self) -> &PlayerPort {
        self.port
    }

    pub(crate) const fn port_mut(&mut self) -> &mut PlayerPort {
        self.port
    }

    pub(crate) fn state(&self, id: ConnectionId) -> Option<ConnectionState> {
        self.clients.connections.get(&id).map(|client| client.state)
    }

    pub(crate) fn set_state(&mut self, id: ConnectionId, state: ConnectionState) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            self.clients.players += usize::from(state.is_player());
            self.clients.players -= usize::from(client.state.is_player());
            self.clients.joined_changes += u64::from(state.is_joined() || client.state.is_joined());
            client.state = state;
            client.has_watched |= state == ConnectionState::Watching;
            if state.is_joined() {
                client.written.get_or_insert_default();
            }
        }
    }

    /// Treats a client like one on localhost, whose network has no quotas.
    pub(crate) fn exempt_from_network_quotas(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.network = NetworkHash::UNKNOWN;
        }
    }

    pub(crate) fn address(&self, id: ConnectionId) -> Option<(SocketAddr, NetworkHash)> {
        let client = self.clients.connections.get(&id)?;
        Some((client.remote, client.network))
    }

    pub(crate) fn path(&self, id: ConnectionId) -> Option<PathStats> {
        self.clients.connections.get(&id)?.path
    }

    pub(crate) fn on_path(&mut self, id: ConnectionId, stats: PathStats) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.path = Some(stats);
        }
    }

    pub(crate) fn connections(
        &self,
    ) -> impl ExactSizeIterator<Item = (ConnectionId, ConnectionState)> {
        self.clients
            .connections
            .iter()
            .map(|(id, client)| (*id, client.state))
    }

    pub(crate) const fn player_count(&self) -> usize {
        self.clients.players
    }

    /// Returns a number that changes whenever a connection joins or ceases to be joined.
    pub(crate) const fn joined_changes(&self) -> u64 {
        self.clients.joined_changes
    }

    /// Whether a client has a world that a patch can start from.
    pub(crate) fn has_world(&self, id: ConnectionId) -> bool {
        self.clients
            .connections
            .get(&id)
            .is_some_and(|client| client.has_world)
    }

    /// Returns the positions from which a client claims to look.
    pub(crate) fn observers(&self, id: ConnectionId) -> Observers {
        self.clients
            .connections
            .get(&id)
            .map(|client| client.observers)
            .unwrap_or_default()
    }
}

// Opening and closing connections.
impl Gateway<'_> {
    pub(crate) fn on_connected(&mut self, now: Micros, id: ConnectionId, remote: SocketAddr) {
        tracing::debug!(connection = id.0, %remote, "connected");
        self.port.counters.connections += 1;
        let client = Connection::new(now, remote, self.port);
        self.adopt(id, client, None);
    }

    /// Removes a connection that has no player, so that a room or the lobby can adopt it.
    pub(crate) fn take(&mut self, id: ConnectionId) -> Option<Connection> {
        self.port.routes.remove(&id);
        let client = self.clients.connections.remove(&id)?;
        self.clients.joined_changes += u64::from(client.state.is_joined());
        self.clients.players -= usize::from(client.state.is_player());
        Some(client)
    }

    /// Adds a connection to these clients, which belong to `room` or to the lobby.
    pub(crate) fn adopt(&mut self, id: ConnectionId, client: Connection, room: Option<GroupId>) {
        if client.state == ConnectionState::AwaitingHello {
            self.clients
                .timers
                .set(client.handshake_until, Timer::Handshake(id));
        }
        self.port.routes.extend(room.map(|room| (id, room)));
        self.clients.connections.insert(id, client);
    }

    pub(crate) fn on_closed(&mut self, id: ConnectionId, reason: &CloseReason) {
        if self.remove(id) {
            tracing::info!(connection = id.0, "connection lost: {reason}");
            if let CloseReason::ByUs(code) = reason {
                self.port.counters.count_disconnect(*code);
            }
        }
    }

    /// Closes a connection. Its player may reconnect.
    pub(crate) fn close(&mut self, connection: ConnectionId, code: CloseCode) {
        if self.remove(connection) {
            tracing::info!(connection = connection.0, "connection closed: {code}");
            self.port.counters.count_disconnect(code);
            self.port
                .outbox
                .outputs
                .push_back(Output::Close { connection, code });
        }
    }

    pub(crate) fn close_all(&mut self) {
        let code = CloseCode::ServerStopping;
        for connection in mem::take(&mut self.clients.connections).into_keys() {
            self.port.routes.remove(&connection);
            self.port
                .outbox
                .outputs
                .push_back(Output::Close { connection, code });
        }
        self.clients.players = 0;
        self.clients.joined_changes += 1;
    }

    /// Sends a client the reason for its refusal and closes the connection. `detail` is only
    /// logged.
    pub(crate) fn refuse(&mut self, now: Micros, id: ConnectionId, refusal: Refusal, detail: &str) {
        if let Some((remote, _)) = self.address(id)
            && let Some(suppressed) = self
                .port
                .refusal_log
                .check(now, (remote.ip(), refusal.clone()))
        {
            tracing::info!(connection = id.0, %remote, suppressed, detail, "refused: {refusal}");
        }
        self.send_message(id, &ServerMessage::Refused(refusal));
        self.close(id, CloseCode::Refused);
    }

    /// Detaches a connection from its player, but keeps the connection open.
    fn release(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.clear();
            self.clients.released.push_back((id, client.state));
            self.clients.pacer.release(id);
        }
    }

    /// Detaches a client from its player and redirects the client.
    pub(crate) fn redirect_player(&mut self, now: Micros, id: ConnectionId, update: Leader) {
        self.release(id);
        self.redirect(id, update);
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.released_at = Some(now);
        }
    }

    /// Returns the next connection that was closed or released, with its former state.
    pub(crate) fn poll_released(&mut self) -> Option<(ConnectionId, ConnectionState)> {
        self.clients.released.pop_front()
    }

    fn remove(&mut self, id: ConnectionId) -> bool {
        self.release(id);
        self.take(id).is_some()
    }
}

// Input.
impl Gateway<'_> {
    /// Decodes a frame and applies the rate limits. A violation closes the connection.
    pub(crate) fn on_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: Bytes,
    ) -> Option<ClientEvent> {
        let event = self.read_frame(now, id, frame).unwrap_or_else(|code| {
            self.close(id, code);
            None
        });
        if let (Some(ClientEvent::Hello(_, hello)), Some(client)) =
            (&event, self.clients.connections.get_mut(&id))
        {
            (client.observers, client.has_world) = (hello.observers, hello.has_world);
            client.released_at = None;
        }
        event
    }

    fn read_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: Bytes,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        use ConnectionState::{AwaitingHello, Joined, Watching};

        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Ok(None);
        };
        self.port.counters.frames += 1;
        self.port.counters.frame_bytes += frame.len() as u64;
        charge(&mut client.bytes, now, frame.len())?;
        if client.state == AwaitingHello {
            return self.read_first_frame(now, id, &frame);
        }
        let (message, frame) = client.decode(now, frame)?;
        match (client.state, message) {
            (Joined(player), ClientMessage::Propose { seq, transaction }) => {
                self.limit_proposal(now, id, (player, seq), transaction, frame)
            }
            (Joined(player), ClientMessage::Away(is_away)) => {
                charge(&mut client.leader_queries, now, 1)?;
                Ok(Some(ClientEvent::Away(player, is_away)))
            }
            (Joined(_), ClientMessage::Observe(observers)) => {
                charge(&mut client.subscriptions, now, 1)?;
                client.observers = observers;
                Ok(Some(ClientEvent::Observed(id)))
            }
            (Joined(player), ClientMessage::Voice(settings)) if settings.is_valid() => {
                charge(&mut client.subscriptions, now, 1)?;
                Ok(Some(ClientEvent::Voice(id, player, settings)))
            }
            (Joined(_), ClientMessage::Interest { node, wanted }) => {
                charge(&mut client.subscriptions, now, 1)?;
                let is_resumed = wanted && client.unsubscribed.contains(node);
                client.unsubscribed.set(node, !wanted);
                Ok(is_resumed.then_some(ClientEvent::Subscribed(id, node)))
            }
            (Joined(_), ClientMessage::Cached { key, claims }) => {
                charge(
                    &mut client.bytes,
                    now,
                    CLAIM_FRAME_BYTES + CLAIM_BYTES * claims.len(),
                )?;
                Ok(Some(ClientEvent::Cached(id, key, claims)))
            }
            (Joined(_), ClientMessage::Sketch(cells)) => {
                charge(
                    &mut client.bytes,
                    now,
                    SKETCH_FRAME_BYTES_MIN.saturating_sub(frame.len()),
                )?;
                Ok(Some(ClientEvent::Sketch(id, cells)))
            }
            (
                Joined(_),
                ClientMessage::Repair {
                    occasion,
                    has_world,
                },
            ) => {
                charge(&mut client.leader_queries, now, 1)?;
                client.has_world = has_world;
                Ok(Some(ClientEvent::Repair(id, occasion)))
            }
            (Watching, ClientMessage::Watch { room }) => {
                charge(&mut client.leader_queries, now, 1)?;
                Ok(Some(ClientEvent::Watch(id, room)))
            }
            (Watching, ClientMessage::Leave) => Err(CloseCode::Done),
            // The client has just been redirected. It will resend these messages on its next
            // connection.
            (
                Watching,
                ClientMessage::Propose { .. }
                | ClientMessage::Interest { .. }
                | ClientMessage::Away(_)
                | ClientMessage::Observe(_)
                | ClientMessage::Voice(_)
                | ClientMessage::Cached { .. }
                | ClientMessage::Sketch(_)
                | ClientMessage::Repair { .. },
            ) => Ok(None),
            (_, ClientMessage::Leave) => Ok(Some(ClientEvent::Leave(id))),
            (state, ClientMessage::Hello(hello)) if client.has_watched => {
                charge(&mut client.leader_queries, now, 1)?;
                if state.is_joined() {
                    // The client has missed its welcome, so the handshake starts over.
                    self.release(id);
                } else if state != Watching {
                    return Ok(None);
                }
                Ok(Some(ClientEvent::Hello(id, Box::new(hello))))
            }
            _ => Err(CloseCode::Malformed),
        }
    }

    fn read_first_frame(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frame: &[u8],
    ) -> Result<Option<ClientEvent>, CloseCode> {
        match control::decode_first(frame).map_err(|_| CloseCode::Malformed)? {
            FirstFrame::SameVersion(ClientMessage::Hello(hello)) => {
                Ok(Some(ClientEvent::Hello(id, Box::new(hello))))
            }
            FirstFrame::SameVersion(ClientMessage::Watch { room }) => {
                self.set_state(id, ConnectionState::Watching);
                Ok(Some(ClientEvent::Watch(id, room)))
            }
            FirstFrame::SameVersion(ClientMessage::ListRooms(query)) => {
                Ok(Some(ClientEvent::ListRooms(id, Box::new(query))))
            }
            FirstFrame::SameVersion(_) => Err(CloseCode::Malformed),
            FirstFrame::OtherVersion(client) => {
                let server = PROTOCOL_VERSION;
                self.refuse(now, id, Refusal::ProtocolVersion { server, client }, "");
                Ok(None)
            }
        }
    }

    /// Applies the limits of the connection and of its network. Returns `None` if the proposal has
    /// to wait for the pacer.
    fn limit_proposal(
        &mut self,
        now: Micros,
        connection: ConnectionId,
        (player, seq): (PlayerId, ClientSeq),
        transaction: Transaction,
        frame: Bytes,
    ) -> Result<Option<ClientEvent>, CloseCode> {
        let Some(client) = self.clients.connections.get_mut(&connection) else {
            return Ok(None);
        };
        let cost = frame.len().max(STEP_BYTES_MIN * transaction.steps.len());
        let cost = cost.max(transaction.memory_bytes() / MEMORY_PER_CHANGE_BYTE);
        let rate = client.proposals.check(now);
        let quota = self.clients.change_quotas.take_with(
            &mut self.port.change_quotas,
            now,
            client.network,
            cost,
        );
        if quota == (QuotaVerdict::Exceeded { should_log: true }) {
            let (player, address) = (player.0, client.remote.ip());
            tracing::warn!(player, %address, "this address exceeds its quota of changes; further proposals are rejected");
        }
        if rate == RateVerdict::Flooding {
            return Err(CloseCode::Flooding);
        }
        let is_allowed = rate == RateVerdict::Allowed && quota == QuotaVerdict::Taken;
        let (site, cost) = (client.network.site(), cost.min(NETWORK_PACE.burst as usize));
        let content = if is_allowed && self.clients.pacer.try_pass(now, site, cost) {
            Some((transaction, frame))
        } else {
            let frame = is_allowed.then_some(frame);
            let waiting = WaitingProposal {
                connection,
                player,
                seq,
                cost,
                frame,
            };
            match self.clients.pacer.enqueue(now, site, waiting) {
                Paced::Rejected => None,
                Paced::Waits(due) => {
                    self.clients.timers.set(due, Timer::Pace(site));
                    return Ok(None);
                }
                Paced::Flooding => return Err(CloseCode::Flooding),
            }
        };
        Ok(Some(ClientEvent::Proposal(Proposal {
            connection,
            player,
            seq,
            content,
        })))
    }

    /// Decodes a datagram's header and applies the rate limits. A violation closes the connection.
    pub(crate) fn on_datagram<'a>(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &'a [u8],
    ) -> Option<ClientDatagram<'a>> {
        self.read_datagram(now, id, bytes).unwrap_or_else(|code| {
            self.close(id, code);
            None
        })
    }

    fn read_datagram<'a>(
        &mut self,
        now: Micros,
        id: ConnectionId,
        bytes: &'a [u8],
    ) -> Result<Option<ClientDatagram<'a>>, CloseCode> {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Ok(None);
        };
        self.port.counters.datagrams += 1;
        self.port.counters.datagram_bytes += bytes.len() as u64;
        let datagram = Datagram::decode(bytes).map_err(|_| CloseCode::Malformed)?;
        if let (Datagram::Messages(packets), ConnectionState::Joined(player)) =
            (&datagram, client.state)
        {
            if packets.sender != player {
                return Err(CloseCode::Malformed);
            }
            // Messages beyond their own quota count against the other limits, which end a flood.
            if client.messages.has(now, 1) {
                return Ok(Some(ClientDatagram::Messages(*packets)));
            }
        }
        charge(&mut client.bytes, now, bytes.len())?;
        match client.datagrams.check(now) {
            RateVerdict::Allowed => {}
            RateVerdict::Flooding => return Err(CloseCode::Flooding),
            RateVerdict::Throttled => {
                self.port.counters.datagrams_throttled += 1;
                return Ok(None);
            }
        }
        let datagram = match datagram {
            Datagram::Ping { sent_at, down_loss } => {
                // Only a client that considers itself served pings. Its redirect is stuck behind
                // other frames while its grace period runs out, but a close overtakes them.
                if client
                    .released_at
                    .is_some_and(|at| now.since(at) > REDIRECT_DELAY_MAX)
                {
                    return Err(CloseCode::TooSlow);
                }
                client.loss_report = Some((down_loss, now));
                return Ok(Some(ClientDatagram::Ping { sent_at }));
            }
            Datagram::Messages(_) => {
                self.port.counters.datagrams_throttled += 1;
                return Ok(None);
            }
            datagram @ (Datagram::Up(_)
            | Datagram::Positions(_)
            | Datagram::Speech(_)
            | Datagram::Values(_)
            | Datagram::Check(_)
            | Datagram::Ack(_)) => datagram,
            _ => return Err(CloseCode::Malformed),
        };
        let ConnectionState::Joined(player) = client.state else {
            return Ok(None);
        };
        let accepted = match datagram {
            Datagram::Up(live) => {
                client.uplink_loss.on_arrival(now, live.sequence);
                ClientDatagram::Live { player, live }
            }
            Datagram::Values(values) => {
                client.values_loss.on_arrival(now, values.sequence);
                ClientDatagram::Values(player, values)
            }
            // Acknowledgements and answers are caused by the values of others, so they use no
            // quota.
            Datagram::Check(check) if check.is_answer() => {
                return Ok(Some(ClientDatagram::Check(player, check)));
            }
            Datagram::Ack(ack) => return Ok(Some(ClientDatagram::Ack(ack))),
            Datagram::Check(check) => ClientDatagram::Check(player, check),
            Datagram::Speech(speech) => ClientDatagram::Speech(speech),
            Datagram::Positions(report) if report.player == player => {
                ClientDatagram::Positions(report)
            }
            _ => return Ok(None),
        };
        let cost = bytes.len().max(NETWORK_STREAMS_DATAGRAM_BYTES_MIN);
        if let QuotaVerdict::Exceeded { should_log } = self.clients.stream_quotas.take_with(
            &mut self.port.stream_quotas,
            now,
            client.network,
            cost,
        ) {
            self.port.counters.datagrams_throttled += 1;
            if should_log {
                let (player, address) = (player.0, client.remote.ip());
                tracing::warn!(player, %address, "this address exceeds its quota of live data; further datagrams are dropped");
            }
            return Ok(None);
        }
        Ok(Some(accepted))
    }

    /// Charges a client's network for the existing nodes that its proposal has sent to others.
    pub(crate) fn charge_revealed(&mut self, now: Micros, id: ConnectionId, bytes: usize) {
        if let Some((_, network)) = self.address(id).filter(|_| bytes > 0) {
            self.clients.change_quotas.overdraw(now, network, bytes);
            self.port.change_quotas.overdraw(now, network, bytes);
        }
    }

    /// Retries a hello after [`TOKEN_RETRY`], because its token could not be verified yet.
    pub(crate) fn retry_hello(&mut self, now: Micros, id: ConnectionId, hello: Hello) {
        self.port.admission.defer(id, hello);
        self.clients
            .timers
            .set(now + TOKEN_RETRY, Timer::TokenRetry(id));
    }

    /// Runs due timers until one of them yields an event for the room.
    pub(crate) fn poll_timers(&mut self, now: Micros) -> Option<ClientEvent> {
        loop {
            match self.clients.timers.pop_due(now)? {
                Timer::Handshake(id) => {
                    if self.state(id) == Some(ConnectionState::AwaitingHello) {
                        self.close(id, CloseCode::HandshakeTimeout);
                    }
                }
                Timer::Backlog(id) => self.send_backlog(now, id),
                Timer::LeaderUpdate(id) => return Some(ClientEvent::LeaderQuery(id)),
                Timer::TokenRetry(id) => {
                    if let Some(hello) = self.port.admission.take_deferred(id)
                        && self.state(id).is_some_and(|state| !state.is_player())
                    {
                        return Some(ClientEvent::Hello(id, Box::new(hello)));
                    }
                }
                Timer::Pace(site) => {
                    let due = self.clients.pacer.pop_due(now, site);
                    if let Some(at) = self.clients.pacer.next_at(now, site) {
                        self.clients.timers.set(at, Timer::Pace(site));
                    }
                    if let Some(proposal) = due {
                        return Some(ClientEvent::Proposal(proposal));
                    }
                }
            }
        }
    }
}

// Output on the confirmed lane.
impl Gateway<'_> {
    /// Sends a frame to one client, behind its backlog.
    pub(crate) fn send(&mut self, id: ConnectionId, frame: Bytes) {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return;
        };
        if client.backlog.is_empty() {
            client.budget.charge_frame(frame.len());
            self.port.outbox.frame(id, frame);
        } else if client.backlog.push(frame).is_err() {
            self.close(id, CloseCode::TooSlow);
        }
    }

    /// Sends the frames of an update to a joined client. A large update is paced like a snapshot.
    pub(crate) fn send_update(&mut self, now: Micros, id: ConnectionId, frames: &[Bytes]) {
        if !self.state(id).is_some_and(ConnectionState::is_joined) {
            return;
        }
        if frames.len() > 1 && !self.awaits_snapshot(id) {
            return self.send_paced(now, id, frames.iter().cloned(), false);
        }
        frames.iter().for_each(|frame| self.send(id, frame.clone()));
    }

    /// Whether frames are waiting to be sent to a client.
    pub(crate) fn has_backlog(&self, id: ConnectionId) -> bool {
        self.clients
            .connections
            .get(&id)
            .is_some_and(|client| !client.backlog.is_empty())
    }

    /// Sends a frame to all joined clients.
    pub(crate) fn broadcast(&mut self, frame: &Bytes) {
        let mut overflowed = Vec::new();
        for (&id, client) in &mut self.clients.connections {
            if !client.state.is_joined() {
                continue;
            }
            if client.backlog.is_empty() {
                client.budget.charge_frame(frame.len());
                self.port.outbox.frame(id, frame.clone());
            } else if client.backlog.push(frame.clone()).is_err() {
                overflowed.push(id);
            }
        }
        for id in overflowed {
            self.close(id, CloseCode::TooSlow);
        }
    }

    /// Encodes and sends a message that is not part of the log.
    pub(crate) fn send_message(&mut self, id: ConnectionId, message: &ServerMessage) {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return;
        };
        let frame = if mem::replace(&mut client.has_sent_first_frame, true) {
            control::encode(message)
        } else {
            control::encode_first(message)
        };
        if let Ok(frame) = frame {
            self.send(id, frame);
        }
    }

    /// Holds back published frames for a client until its snapshot is complete.
    pub(crate) fn begin_snapshot(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.begin_snapshot();
        }
    }

    pub(crate) fn awaits_snapshot(&self, id: ConnectionId) -> bool {
        self.clients
            .connections
            .get(&id)
            .is_some_and(|client| client.backlog.awaits_snapshot())
    }

    /// Queues missed frames or snapshot parts, which are sent at a limited rate.
    pub(crate) fn send_paced(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frames: impl IntoIterator<Item = Bytes>,
        is_last: bool,
    ) {
        let Some(Connection { backlog, .. }) = self.clients.connections.get_mut(&id) else {
            return;
        };
        if frames
            .into_iter()
            .any(|frame| backlog.push_missed(frame).is_err())
        {
            return self.close(id, CloseCode::TooSlow);
        }
        if is_last {
            backlog.end_snapshot();
        }
        self.send_backlog(now, id);
    }

    /// Sends the frames of a backlog that are due. Clients take turns, so that many simultaneous
    /// joins do not delay other players.
    fn send_backlog(&mut self, now: Micros, id: ConnectionId) {
        let Some(Connection {
            backlog, budget, ..
        }) = self.clients.connections.get_mut(&id)
        else {
            return;
        };
        for frame in backlog.take_due(now) {
            budget.charge_frame(frame.len());
            self.port.outbox.frame(id, frame);
        }
        if let Some(at) = backlog.schedule_turn(now, || self.port.outbox.next_turn(now)) {
            self.clients.timers.set(at, Timer::Backlog(id));
        }
    }

    pub(crate) fn clear_backlog(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.clear();
        }
    }

    /// Turns a client into a watcher, and sends it a leader update that names the server to connect
    /// to.
    pub(crate) fn redirect(&mut self, id: ConnectionId, update: Leader) {
        self.port.counters.redirects += 1;
        self.set_state(id, ConnectionState::Watching);
        self.send_leader_update(id, update);
    }

    /// Sends a leader update to a client if it is watching.
    pub(crate) fn send_leader_update(&mut self, id: ConnectionId, update: Leader) {
        if self.state(id) == Some(ConnectionState::Watching) {
            self.send_message(id, &ServerMessage::Leader(update));
        }
    }

    pub(crate) fn schedule_leader_update(&mut self, at: Micros, id: ConnectionId) {
        self.clients.timers.set(at, Timer::LeaderUpdate(id));
    }

    /// Marks the last leader update of all watching clients as outdated.
    pub(crate) const fn invalidate_leader(&mut self) {
        self.clients.has_leader_update = true;
    }

    pub(crate) const fn has_leader_update(&self) -> bool {
        self.clients.has_leader_update
    }

    pub(crate) fn update_watchers(&mut self, update: &Leader) {
        self.clients.has_leader_update = false;
        let watchers = self
            .connections()
            .filter(|(_, state)| *state == ConnectionState::Watching);
        for (id, _) in watchers.collect::<Vec<_>>() {
            self.send_leader_update(id, update.clone());
        }
    }
}

// Output on the live lane.
impl Gateway<'_> {
    /// Answers a ping. `remote_loss` is the highest loss that players of other servers reported.
    pub(crate) fn pong(
        &mut self,
        now: Micros,
        id: ConnectionId,
        ping_sent_at: Micros,
        session_time: Micros,
        remote_loss: Loss,
    ) {
        let Some(client) = self.clients.connections.get(&id) else {
            return;
        };
        let pong = Pong {
            ping_sent_at,
            received_at: session_time,
            sent_at: session_time,
            up_loss: client
                .uplink_loss
                .loss(now)
                .max(client.values_loss.loss(now)),
            peers_loss: self.highest_loss(now, Some(id)).max(remote_loss),
        };
        self.port
            .outbox
            .pong(id, Bytes::copy_from_slice(&encode_pong(&pong)));
    }

    /// Returns the highest downlink loss that a player of this server reported recently.
    pub(crate) fn highest_loss(&self, now: Micros, except: Option<ConnectionId>) -> Loss {
        let others = self
            .clients
            .connections
            .iter()
            .filter(|(id, _)| Some(**id) != except);
        let reports = others.filter_map(|(_, client)| client.recent_loss(now));
        reports.max().unwrap_or(Loss::NONE)
    }

    /// Relays a datagram with trackers to a joined client, either at once or with the current
    /// batch. `filter` removes the nodes that the client must not get. `is_after_gap` is true if
    /// earlier datagrams of the sender were omitted. Call [`Self::end_relay`] after the last
    /// client.
    pub(crate) fn relay(
        &mut self,
        now: Micros,
        id: ConnectionId,
        is_after_gap: bool,
        filter: impl FnOnce(&UnsubscribedNodes) -> Option<Bytes>,
    ) -> Relayed {
        let Some(client) = self.clients.connections.get_mut(&id) else {
            return Relayed::Filtered;
        };
        let Some(datagram) = filter(&client.unsubscribed) else {
            return Relayed::Filtered;
        };
        let budget = client.budget.with_load_limit(self.port.overload.ceiling());
        if datagram.len() > budget.allowance(now, LiveClass::Trackers) {
            return Relayed::OverBudget;
        }
        if is_after_gap {
            client.loss_invalid_until = now + LOSS_WINDOW + LOSS_REPORT_AGE_MAX;
        }
        if self.clients.relay_batch.is_idle(now) {
            self.port
                .send_live(now, (id, &mut client.budget), LiveClass::Trackers, datagram);
        } else {
            client.batched.push(datagram);
        }
        Relayed::Sent
    }

    /// Completes the relaying of a datagram of `bytes` bytes.
    pub(crate) fn end_relay(&mut self, now: Micros, bytes: usize) {
        if self.clients.relay_batch.is_idle(now) {
            self.clients
                .relay_batch
                .restart(now, self.clients.connections.len());
        } else {
            self.clients.relay_batch.add(bytes);
            self.flush_relay_batch(now);
        }
    }

    /// Sends the current batch if it is due. Sending client by client keeps each connection in the
    /// processor's cache.
    pub(crate) fn flush_relay_batch(&mut self, now: Micros) {
        if self
            .clients
            .relay_batch
            .flush_at()
            .is_none_or(|at| now < at)
        {
            return;
        }
        for (&id, client) in &mut self.clients.connections {
            for datagram in client.batched.drain(..) {
                self.port
                    .send_live(now, (id, &mut client.budget), LiveClass::Trackers, datagram);
            }
        }
        self.clients
            .relay_batch
            .restart(now, self.clients.connections.len());
    }

    /// Returns the nodes that a client has unsubscribed from, or `None` unless it has joined.
    pub(crate) fn unsubscribed(&self, id: ConnectionId) -> Option<&UnsubscribedNodes> {
        let client = self.clients.connections.get(&id)?;
        client.state.is_joined().then_some(&client.unsubscribed)
    }

    /// Removes a despawned node from all subscriptions.
    pub(crate) fn forget_node(&mut self, node: NodeId) {
        for client in self.clients.connections.values_mut() {
            client.unsubscribed.set(node, false);
        }
    }
}

// Messages and voice.
impl Gateway<'_> {
    /// Charges a client for a packet in a room with `players` players. Returns `false` if the
    /// client or its network has no quota left.
    pub(crate) fn admit_packet(
        &mut self,
        now: Micros,
        id: ConnectionId,
        packet: &Packet<'_>,
        players: usize,
        is_host: bool,
    ) -> bool {
        let Some(client) = self
            .clients
            .connections
            .get_mut(&id)
            .filter(|client| client.messages.has(now, 1))
        else {
            return false;
        };
        let cost =
            |is_host| messaging::cost(packet.chunks.len(), packet.to.receivers(players), is_host);
        client.messages.overdraw(now, cost(is_host));
        let bytes = cost(false).min(NETWORK_MESSAGES.burst as usize);
        let verdict = self.clients.message_quotas.take_with(
            &mut self.port.message_quotas,
            now,
            client.network,
            bytes,
        );
        if verdict == (QuotaVerdict::Exceeded { should_log: true }) {
            tracing::warn!(address = %client.remote.ip(), "this address exceeds its quota of messages; further ones are delayed or dropped");
        }
        self.port.counters.datagrams_throttled += u64::from(verdict != QuotaVerdict::Taken);
        verdict == QuotaVerdict::Taken
    }

    /// Sends a joined client a packet from another player, unless that exceeds its budget.
    pub(crate) fn forward(
        &mut self,
        now: Micros,
        id: ConnectionId,
        (sender, is_host): (PlayerId, bool),
        datagram: &Bytes,
    ) {
        if let Some(client) = self.clients.connections.get_mut(&id)
            && client.state.is_joined()
            && client.message_credit.take(
                now,
                client.budget.rate_for_messages(),
                (sender, is_host),
                datagram.len(),
            )
        {
            client.budget.charge_message(now, datagram.len());
            self.port.outbox.datagram(id, datagram.clone());
        }
    }

    /// Returns the bytes per second that a client's link has for voice.
    pub(crate) fn voice_rate(&self, id: ConnectionId) -> f32 {
        let client = self.clients.connections.get(&id);
        client.map_or(0.0, |client| client.budget.rate_for_messages())
    }

    /// Sends a joined client frames of speech, which share a packet. They are charged like
    /// messages, but need no credit: their number is bounded, and no flood may displace them.
    pub(crate) fn send_voice(
        &mut self,
        now: Micros,
        id: ConnectionId,
        frames: impl ExactSizeIterator<Item = Bytes>,
    ) {
        if frames.len() > 0
            && let Some(client) = self.clients.connections.get_mut(&id)
            && client.state.is_joined()
        {
            let mut bytes = 0;
            for frame in frames {
                bytes += frame.len() + DATAGRAM_OVERHEAD_BYTES;
                self.port.outbox.datagram(id, frame);
            }
            client.budget.charge_message(now, bytes);
        }
    }
}

// The budget for live data.
impl Gateway<'_> {
    /// Returns the bytes per second, with all headers, that a class of live data can plan with.
    pub(crate) fn live_rate(&self, now: Micros, id: ConnectionId, class: LiveClass) -> u32 {
        self.budget(id)
            .map_or(0, |budget| budget.live_rate(now, class))
    }

    /// Returns the bytes of datagrams that a class may send now. Headers are already deducted.
    pub(crate) fn live_allowance(&self, now: Micros, id: ConnectionId, class: LiveClass) -> usize {
        self.budget(id)
            .map_or(0, |budget| budget.allowance(now, class))
    }

    /// Sends a datagram and charges it. What exceeds the allowance is deducted from later ones.
    pub(crate) fn send_live(
        &mut self,
        now: Micros,
        id: ConnectionId,
        class: LiveClass,
        bytes: Bytes,
    ) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            self.port
                .send_live(now, (id, &mut client.budget), class, bytes);
        }
    }

    /// Applies the limit of congestion control, in bytes per second.
    pub(crate) fn on_bandwidth(&mut self, now: Micros, id: ConnectionId, limit: Option<u32>) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.budget.set_link_limit(now, limit);
        }
    }

    fn budget(&self, id: ConnectionId) -> Option<Budget> {
        let client = self.clients.connections.get(&id)?;
        Some(client.budget.with_load_limit(self.port.overload.ceiling()))
    }
}

fn charge(bucket: &mut TokenBucket, now: Micros, cost: usize) -> Result<(), CloseCode> {
    bucket
        .take(now, cost)
        .then_some(())
        .ok_or(CloseCode::Flooding)
}

impl Connection {
    fn new(now: Micros, remote: SocketAddr, port: &PlayerPort) -> Self {
        let limits = &port.limits;
        Self {
            handshake_until: now + port.handshake_timeout,
            remote,
            network: port.network_hash(remote.ip()),
            state: ConnectionState::AwaitingHello,
            has_watched: false,
            released_at: None,
            has_sent_first_frame: false,
            written: None,
            bytes: TokenBucket::new(limits.bytes, now),
            proposals: RateLimiter::new(limits.proposals, now),
            subscriptions: TokenBucket::new(limits.interests, now),
            leader_queries: TokenBucket::new(LEADER_QUERIES, now),
            datagrams: RateLimiter::new(limits.datagrams, now),
            messages: TokenBucket::new(messaging::QUOTA.multiplied_by(2), now),
            message_credit: MessageCredit::default(),
            unsubscribed: UnsubscribedNodes::default(),
            observers: Observers::default(),
            has_world: false,
            uplink_loss: UplinkLossMeter::new(),
            values_loss: UplinkLossMeter::new(),
            loss_report: None,
            loss_invalid_until: Micros::ZERO,
            path: None,
            backlog: Backlog::new(limits, now),
            budget: Budget::new(limits.player_bandwidth, now),
            batched: Vec::new(),
        }
    }

    /// Decodes a frame. A proposal with edits is returned with its whole values and their frame,
    /// so that it counts against every limit as if it had been sent whole.
    fn decode(&mut self, now: Micros, frame: Bytes) -> Result<(ClientMessage, Bytes), CloseCode> {
        let message = control::decode(&frame).map_err(|_| CloseCode::Malformed)?;
        let Some(written) = &mut self.written else {
            return Ok((message, frame));
        };
        let has_edits = matches!(message, ClientMessage::ProposeEdits { .. });
        let message = written.restore(message).map_err(|_| CloseCode::Malformed)?;
        if !has_edits {
            return Ok((message, frame));
        }
        let whole = control::encode(&message).map_err(|_| CloseCode::Malformed)?;
        charge(
            &mut self.bytes,
            now,
            whole.len().saturating_sub(frame.len()),
        )?;
        Ok((message, whole))
    }

    /// Returns the client's recent loss report. The report is ignored after datagrams were
    /// omitted, because the client may count the resulting gaps as losses.
    fn recent_loss(&self, now: Micros) -> Option<Loss> {
        let (loss, at) = self.loss_report?;
        let is_valid = self.state.is_joined()
            && self.unsubscribed.is_empty()
            && now >= self.loss_invalid_until
            && now.since(at) <= LOSS_REPORT_AGE_MAX;
        is_valid.then_some(loss)
    }
}

impl Outbox {
    fn frame(&mut self, connection: ConnectionId, bytes: Bytes) {
        self.sent.frames += 1;
        self.sent.frame_bytes += bytes.len() as u64;
        self.urgent.push_back(Output::Frame { connection, bytes });
    }

    fn datagram(&mut self, connection: ConnectionId, bytes: Bytes) {
        self.count_datagram(&bytes);
        self.outputs
            .push_back(Output::Datagram { connection, bytes });
    }

    fn pong(&mut self, connection: ConnectionId, bytes: Bytes) {
        self.count_datagram(&bytes);
        self.urgent
            .push_back(Output::Datagram { connection, bytes });
    }

    fn count_datagram(&mut self, bytes: &[u8]) {
        self.sent.datagrams += 1;
        self.sent.datagram_bytes += bytes.len() as u64;
    }

    /// Reserves the next free turn for sending part of a backlog.
    fn next_turn(&mut self, now: Micros) -> Micros {
        self.last_turn = self.last_turn.max(now) + BACKLOG_TURN_INTERVAL;
        self.last_turn
    }
}

impl Counters {
    const fn count_disconnect(&mut self, code: CloseCode) {
        let all = &mut self.disconnects;
        match code {
            CloseCode::Refused => all.refused += 1,
            CloseCode::Malformed => all.malformed += 1,
            CloseCode::Flooding => all.flooding += 1,
            CloseCode::TooSlow => all.too_slow += 1,
            CloseCode::HandshakeTimeout => all.handshake_timeout += 1,
            CloseCode::Superseded => all.superseded += 1,
            CloseCode::Done
            | CloseCode::ServerStopping
            | CloseCode::HostLeft
            | CloseCode::Other(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::message::Game;

    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const ID: ConnectionId = ConnectionId(1);
    const JOINED: ConnectionState = ConnectionState::Joined(PlayerId(1));

    fn with_client(state: ConnectionState) -> (PlayerPort, Clients) {
        let game = Game {
            name: "test".to_owned(),
            version: "1".to_owned(),
        };
        let (mut port, mut clients) = (
            PlayerPort::new(&ServerConfig::new(game), Secret::new([1; 32])),
            Clients::new(),
        );
        let mut gateway = Gateway::new(&mut port, &mut clients);
        gateway.on_connected(NOW, ID, ([192, 0, 2, 1], 4000).into());
        gateway.set_state(ID, state);
        (port, clients)
    }

    #[test]
    fn a_malformed_frame_closes_and_releases_the_connection_once() {
        let (mut port, mut clients) = with_client(JOINED);
        let mut gateway = Gateway::new(&mut port, &mut clients);
        for _ in 0..2 {
            assert!(
                gateway
                    .on_frame(NOW, ID, Bytes::from_static(&[0xff]))
                    .is_none()
            );
        }
        let closed = gateway.port_mut().poll_output();
        assert!(matches!(
            closed,
            Some(Output::Close {
                code: CloseCode::Malformed,
                ..
            })
        ));
        assert_eq!(
            [gateway.poll_released(), gateway.poll_released()],
            [Some((ID, JOINED)), None]
        );
    }

    #[test]
    fn only_joined_clients_can_propose() {
        let (seq, transaction) = (ClientSeq(1), Transaction::default());
        let frame = control::encode(&ClientMessage::Propose { seq, transaction }).unwrap();
        for (state, is_passed_on, stays_open) in [
            (JOINED, true, true),
            (ConnectionState::Watching, false, true),
            (ConnectionState::Joining(PlayerId(1)), false, false),
        ] {
            let (mut port, mut clients) = with_client(state);
            let mut gateway = Gateway::new(&mut port, &mut clients);
            let event = gateway.on_frame(NOW, ID, frame.clone());
            assert_eq!(
                (event.is_some(), gateway.state(ID).is_some()),
                (is_passed_on, stays_open)
            );
        }
    }
}
