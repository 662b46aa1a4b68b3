//! The gateway: owns the client connections, limits their input and queues their output.
//!
//! Each room has its own [`Clients`] with its own quotas, and so does the lobby, where every
//! connection begins. They share one [`PlayerPort`]. A [`Gateway`] joins the two for one event.
//!
//! This file opens and closes connections, [`inbound`] reads from them, and [`outbound`] writes.
//! [`charges`] enters what they cost in the [`ledger`].
//!
//! The number of frames needs no rate limit of its own. Proposals, subscriptions and leader queries
//! each have a limit, and every other frame ends the handshake or the connection.

pub(crate) mod admission;
pub(crate) mod attempts;
pub(crate) mod backlog;
mod charges;
pub(crate) mod connection;
mod connection_limits;
mod connection_table;
mod counters;
pub(crate) mod event;
mod inbound;
pub(crate) mod ledger;
mod network_hash;
pub(crate) mod outbound;
mod outbox;
mod overload;
mod pacing;
mod packet_loss;
pub(crate) mod port;
pub(crate) mod subscriptions;

use std::{collections::VecDeque, mem, net::SocketAddr};

use synced_protocol::{
    id::{GroupId, PlayerId},
    link::{CloseCode, CloseReason, ConnectionId, PathStats},
    message::{Leader, NetworkHash, Refusal, ServerMessage},
    player_report::REPORT_TIMEOUT,
    time::Micros,
    versions::Release,
    view::Observers,
};

use self::{
    connection::Connection, connection_table::ConnectionTable, event::ConnectionState,
    ledger::price, pacing::ProposalPacer, port::PlayerPort,
};
use crate::{
    stats::BudgetStats,
    timers::{Timers, earliest},
};

/// The connections of one room, or of the lobby.
#[derive(Debug)]
pub(crate) struct Clients {
    connections: ConnectionTable,
    /// The number of connections that [are players](ConnectionState::is_player).
    players: usize,
    /// Counts the changes to the set of joined connections.
    joined_changes: u64,
    /// Connections that were detached from their player, with their former state.
    released: VecDeque<(ConnectionId, ConnectionState)>,
    timers: Timers<Timer>,
    pacer: ProposalPacer,
    /// Whether watching clients need a leader update.
    has_leader_update: bool,
}

/// The access of a room or the lobby to its clients.
#[derive(Debug)]
pub(crate) struct Gateway<'a> {
    port: &'a mut PlayerPort,
    clients: &'a mut Clients,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Handshake(ConnectionId),
    Departed(ConnectionId),
    Backlog(ConnectionId),
    LeaderUpdate(ConnectionId),
    HelloRetry(ConnectionId),
    Pace(GroupId, NetworkHash),
}

impl Clients {
    pub(crate) fn new() -> Self {
        Self {
            connections: ConnectionTable::default(),
            players: 0,
            joined_changes: 0,
            released: VecDeque::new(),
            timers: Timers::new(),
            pacer: ProposalPacer::default(),
            has_leader_update: false,
        }
    }

    pub(crate) fn connection_count(&self) -> usize {
        self.connections.len()
    }

    pub(crate) const fn player_count(&self) -> usize {
        self.players
    }

    /// See [`Gateway::joined_changes`].
    pub(crate) const fn joined_changes(&self) -> u64 {
        self.joined_changes
    }

    pub(crate) fn joined(&self) -> impl Iterator<Item = (PlayerId, ConnectionId, SocketAddr)> {
        self.connections
            .iter()
            .filter_map(|(id, client)| match client.state() {
                ConnectionState::Joined(player) => Some((player, id, client.remote())),
                _ => None,
            })
    }

    pub(crate) fn add_budget_stats(&self, now: Micros, stats: &mut BudgetStats) {
        for client in self
            .connections
            .values()
            .filter(|client| client.state().is_player())
        {
            client
                .sender
                .budget()
                .with_load_limit(stats.overload_limit)
                .add_stats(now, stats);
        }
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        earliest([self.timers.deadline(), self.connections.deadline()])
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
        self.clients.connections.get(&id).map(Connection::state)
    }

    pub(crate) fn set_state(&mut self, id: ConnectionId, state: ConnectionState) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            self.clients.players += usize::from(state.is_player());
            self.clients.players -= usize::from(client.state().is_player());
            self.clients.joined_changes +=
                u64::from(state.is_joined() || client.state().is_joined());
            client.set_state(state);
        }
    }

    /// Treats a client like one on localhost, whose network has no quotas.
    pub(crate) fn exempt_from_network_quotas(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.exempt_from_network_quotas();
        }
    }

    pub(crate) fn address(&self, id: ConnectionId) -> Option<(SocketAddr, NetworkHash)> {
        let client = self.clients.connections.get(&id)?;
        Some((client.remote(), client.network()))
    }

    pub(crate) fn path(&self, id: ConnectionId) -> Option<PathStats> {
        self.clients.connections.get(&id)?.path()
    }

    /// Returns the release that a client claims to have.
    pub(crate) fn release_of(&self, id: ConnectionId) -> Option<Release> {
        self.clients.connections.get(&id)?.release()
    }

    pub(crate) fn on_path(&mut self, id: ConnectionId, stats: PathStats) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.on_path(stats);
        }
    }

    pub(crate) fn connections(
        &self,
    ) -> impl ExactSizeIterator<Item = (ConnectionId, ConnectionState)> {
        self.clients
            .connections
            .iter()
            .map(|(id, client)| (id, client.state()))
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
            .is_some_and(Connection::has_world)
    }

    /// Returns the positions from which a client claims to look.
    pub(crate) fn observers(&self, id: ConnectionId) -> Observers {
        self.clients
            .connections
            .get(&id)
            .map(Connection::observers)
            .unwrap_or_default()
    }
}

// Opening and closing connections.
impl Gateway<'_> {
    pub(crate) fn on_connected(&mut self, now: Micros, id: ConnectionId, remote: SocketAddr) {
        tracing::debug!(connection = id.0, %remote, "connected");
        self.port.counters.count_connection();
        let client = self.port.new_connection(now, remote);
        self.port
            .ledger
            .charge(now, client.network(), price::CONNECTION);
        self.adopt(id, client, None);
    }

    /// Removes a connection that has no player, so that a room or the lobby can adopt it.
    pub(crate) fn take(&mut self, id: ConnectionId) -> Option<Connection> {
        self.port.route(id, None);
        let client = self.clients.connections.remove(&id)?;
        self.clients.joined_changes += u64::from(client.state().is_joined());
        self.clients.players -= usize::from(client.state().is_player());
        Some(client)
    }

    /// Adds a connection to these clients, which belong to `room` or to the lobby.
    pub(crate) fn adopt(&mut self, id: ConnectionId, client: Connection, room: Option<GroupId>) {
        if client.state() == ConnectionState::AwaitingHello {
            self.clients
                .timers
                .set(client.handshake_until(), Timer::Handshake(id));
        }
        self.port.route(id, room);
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
            self.port.outbox.close(connection, code);
        }
    }

    pub(crate) fn close_all(&mut self) {
        let code = CloseCode::ServerStopping;
        for (connection, _) in mem::take(&mut self.clients.connections).iter() {
            self.port.route(connection, None);
            self.port.outbox.close(connection, code);
        }
        self.clients.players = 0;
        self.clients.joined_changes += 1;
    }

    /// Sends a client the reason for its refusal and closes the connection. `detail` is only
    /// logged.
    pub(crate) fn refuse(&mut self, now: Micros, id: ConnectionId, refusal: Refusal, detail: &str) {
        self.send_refusal(now, id, refusal, detail);
        self.close(id, CloseCode::Refused);
    }

    /// Refuses a player whom another has kicked. The connection still takes reports, so that a
    /// kick cannot overtake one that is on its way.
    pub(crate) fn expel(
        &mut self,
        now: Micros,
        id: ConnectionId,
        player: PlayerId,
        refusal: Refusal,
    ) {
        tracing::info!(connection = id.0, player = player.0, "player kicked");
        self.release(id);
        self.send_refusal(now, id, refusal, "");
        self.keep_for_reports(now, id, player);
    }

    /// Lets a connection without a session report as `player`, for as long as a report can take.
    pub(crate) fn keep_for_reports(&mut self, now: Micros, id: ConnectionId, player: PlayerId) {
        self.set_state(id, ConnectionState::Departed(player));
        self.clients
            .timers
            .set(now + REPORT_TIMEOUT, Timer::Departed(id));
    }

    fn send_refusal(&mut self, now: Micros, id: ConnectionId, refusal: Refusal, detail: &str) {
        if let Some((remote, _)) = self.address(id) {
            self.port.log_refusal(now, id, remote, &refusal, detail);
        }
        self.send_message(id, &ServerMessage::Refused(refusal));
    }

    /// Detaches a connection from its player, but keeps the connection open.
    fn release(&mut self, id: ConnectionId) {
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.backlog.clear();
            client.sender.clear();
            self.clients.released.push_back((id, client.state()));
            self.clients.pacer.release(id);
        }
    }

    /// Detaches a client from its player and redirects the client.
    pub(crate) fn redirect_player(&mut self, now: Micros, id: ConnectionId, update: Leader) {
        self.release(id);
        self.redirect(id, update);
        if let Some(client) = self.clients.connections.get_mut(&id) {
            client.on_redirected(now);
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
