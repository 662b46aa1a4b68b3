//! Hot standby connections to other servers. They report when the current server may have failed,
//! and allow a failover without a new handshake.

use bytes::Bytes;
use synced_protocol::{
    control::{FirstFrame, encode},
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Output, Target},
    message::{ClientMessage, Leader, ServerMessage, Welcome},
    time::Micros,
};

use super::{Phase, Session};
use crate::{
    cluster_view::{LeaderUpdate, is_referral},
    event::SessionEvent,
    limits::{DISCOVERY_CONNECTIONS_MAX, STANDBY_CONNECTIONS_MAX},
    stats::KnownServersStats,
};

impl Session {
    /// Closes connections that have timed out or are not needed, and opens missing standby
    /// connections.
    pub(super) fn maintain_connections(&mut self) {
        while let Some(connection) = self.connections.expired(self.now) {
            self.connection_failed(connection);
            self.abort_connection(connection, CloseCode::HandshakeTimeout);
        }
        while let Some(connection) = self.unneeded() {
            self.close(connection, CloseCode::Done);
        }
        while let Some((server, address)) = self.next_standby() {
            self.open(Some(server), Target::At(address));
        }
    }

    /// Returns the time at which to retry the next failed server.
    pub(super) fn standby_deadline(&self) -> Option<Micros> {
        let has_room = self.standby_connections().count() < self.standby_max();
        let unconnected_servers = self.unconnected_servers().filter(|_| has_room);
        unconnected_servers
            .map(|server| self.standby_backoff.until(server))
            .min()
            .map(|at| at.max(self.standby_paused_until()))
    }

    /// A session without any standby connection does not wait, because it would not notice the next
    /// failure.
    fn standby_paused_until(&self) -> Micros {
        let first = self.standby_connections().next();
        first.map_or(Micros::ZERO, |_| self.standby_backoff.paused_until())
    }

    pub(super) fn open(&mut self, server: Option<ServerId>, to: Target) -> ConnectionId {
        // For a standalone server, the driver's own timeout applies.
        let deadline = self.now + self.config.handshake_timeout;
        let deadline = self.cluster.has_several_servers().then_some(deadline);
        let connection = self.connections.open(server, deadline);
        self.outputs.push_back(Output::Connect { connection, to });
        connection
    }

    /// Subscribes to cluster status changes on a standby connection.
    pub(super) fn send_watch(&mut self, connection: ConnectionId) {
        let watch = ClientMessage::Watch {
            room: self.room.code(),
        };
        if let Ok(frame) = encode(&watch) {
            self.send_frame(connection, frame);
        }
    }

    /// Records which server a connection leads to. If there are now two connections to that server,
    /// one is closed.
    pub(super) fn identify(&mut self, connection: ConnectionId, server: ServerId) {
        let is_in_cluster = self.cluster.has(server);
        let before = self
            .connections
            .to(server)
            .filter(|before| *before != connection);
        let Some(entry) = self.connections.get_mut(connection) else {
            return;
        };
        entry.deadline = None;
        entry.server = Some(server);
        self.standby_backoff.reached(server);
        let Some(before) = before.filter(|_| is_in_cluster) else {
            return;
        };
        let unneeded = if self.is_current(before) {
            connection
        } else {
            before
        };
        self.close(unneeded, CloseCode::Done);
    }

    /// Handles a frame from a standby connection.
    pub(super) fn handle_standby_frame(&mut self, connection: ConnectionId, bytes: &Bytes) {
        match self.connections.decode(connection, bytes) {
            Ok(FirstFrame::Compatible(ServerMessage::Leader(message))) => {
                let led_before = self.cluster.leader();
                let update = self.learn_leader(connection, &message);
                if self.is_served() {
                    self.check_server(led_before, &message);
                } else if is_referral(&message) && matches!(self.phase, Phase::Waiting { .. }) {
                    self.discovery.prefer(message.go_to);
                    self.follow();
                } else if message.serves
                    || (update == LeaderUpdate::Changed && self.cluster.leader().is_some())
                {
                    self.follow();
                }
            }
            Ok(FirstFrame::Compatible(ServerMessage::Welcome(welcome)))
                if self.connections.welcomed(connection) =>
            {
                self.welcomed_by_earlier_hello(connection, welcome);
            }
            Ok(FirstFrame::Incompatible(_) | FirstFrame::Compatible(ServerMessage::Refused(_))) => {
                self.connection_failed(connection);
                self.close(connection, CloseCode::Done);
            }
            Ok(FirstFrame::Compatible(_)) | Err(_) => {
                self.connection_failed(connection);
                self.close(connection, CloseCode::Malformed);
            }
        }
    }

    /// Checks whether the current server may have failed, because it lost leadership or another
    /// server cannot reach it.
    fn check_server(&mut self, led_before: Option<ServerId>, message: &Leader) {
        let own = self
            .connection()
            .and_then(|connection| self.server_of(connection));
        let led = own.is_some() && own == led_before && own != self.cluster.leader();
        let mut servers = message.servers.iter();
        let is_down = servers.any(|entry| Some(entry.server) == own && !entry.is_up);
        if led || is_down {
            self.suspect_server();
        }
    }

    /// Gives up a connection whose server has probably crashed, if another one is up. The notice
    /// may be false, so it never ends a session's last connection.
    pub(super) fn port_closed(&mut self, connection: ConnectionId) {
        let has_other =
            (self.connections.iter()).any(|(other, entry)| other != connection && entry.is_up);
        if !has_other || !self.is_up(connection) || self.is_leaving() {
            return;
        }
        if self.is_current(connection) && self.is_served() {
            self.abandon_server();
        } else {
            self.connection_failed(connection);
            self.abort_connection(connection, CloseCode::HandshakeTimeout);
        }
    }

    pub(super) fn server_stats(&self) -> KnownServersStats {
        let server = self.reported_server;
        let watched = self
            .standby_connections()
            .filter(|connection| self.is_up(*connection));
        KnownServersStats {
            server: server.map_or(0, |server| server.id.0.into()),
            term: server.map_or(0, |server| server.term.0),
            known: self.cluster.servers().len() as u64,
            watched: watched.count() as u64,
        }
    }

    pub(super) fn connection_failed(&mut self, connection: ConnectionId) {
        let server = self.server_of(connection);
        if let Some(server) = server.filter(|server| self.cluster.has(*server)) {
            self.standby_backoff.failed(self.now, server);
        }
    }

    pub(super) fn emit_servers(&mut self) {
        if let Some(servers) = self.cluster.poll_servers() {
            self.standby_backoff
                .retain(|server| self.cluster.has(server));
            self.emit(SessionEvent::Servers(servers));
        }
    }

    pub(super) fn server_of(&self, connection: ConnectionId) -> Option<ServerId> {
        self.connections.get(connection)?.server
    }

    pub(super) fn is_up(&self, connection: ConnectionId) -> bool {
        self.connections
            .get(connection)
            .is_some_and(|entry| entry.is_up)
    }

    fn abort_connection(&mut self, connection: ConnectionId, code: CloseCode) {
        let is_current = self.is_current(connection);
        self.close(connection, code);
        if is_current {
            self.discovery.stayed_silent();
            self.lost(CloseReason::ByUs(code));
        }
    }

    /// Handles a late welcome on a connection that was tried earlier. The session switches to that
    /// connection, and closes the connection it is currently trying.
    fn welcomed_by_earlier_hello(&mut self, connection: ConnectionId, welcome: Welcome) {
        if self.is_served() {
            self.close(connection, CloseCode::Done);
            return;
        }
        if let Phase::HelloSent { connection, .. } = self.phase {
            self.close(connection, CloseCode::Done);
        }
        let deadline = self.now + self.config.handshake_timeout;
        self.phase = Phase::HelloSent {
            connection,
            deadline,
        };
        self.welcomed(connection, welcome);
    }

    /// Returns a connection that can be closed. More connections are kept during server discovery,
    /// because those servers may soon accept players.
    fn unneeded(&self) -> Option<ConnectionId> {
        if self.is_served() {
            self.removed_from_cluster()
                .or_else(|| self.least_likely_to_lead(0))
        } else {
            self.least_likely_to_lead(DISCOVERY_CONNECTIONS_MAX)
        }
    }

    /// A connection to a server that was removed from the cluster.
    fn removed_from_cluster(&self) -> Option<ConnectionId> {
        let is_stray = |server| !self.cluster.has(server);
        self.standby_connections()
            .find(|connection| self.server_of(*connection).is_some_and(is_stray))
    }

    /// If there are too many connections, returns the connection to the server that is least likely
    /// to become leader.
    fn least_likely_to_lead(&self, asked: usize) -> Option<ConnectionId> {
        if self.standby_connections().count() <= self.standby_max() + asked {
            return None;
        }
        let leader = self.cluster.leader();
        self.standby_connections().max_by_key(|connection| {
            let server = self.server_of(*connection);
            let leads = server.is_some() && server == leader;
            (!leads, self.cluster.rank(server), *connection)
        })
    }

    fn next_standby(&self) -> Option<(ServerId, String)> {
        if self.is_ended()
            || self.standby_connections().count() >= self.standby_max()
            || self.now < self.standby_paused_until()
        {
            return None;
        }
        let server = self.reachable_servers().next()?;
        Some((server, self.cluster.address(server)?.to_owned()))
    }

    /// Returns the unconnected servers that have not failed recently.
    pub(super) fn reachable_servers(&self) -> impl Iterator<Item = ServerId> {
        self.unconnected_servers()
            .filter(|server| self.standby_backoff.until(*server) <= self.now)
    }

    /// Servers without a connection.
    fn unconnected_servers(&self) -> impl Iterator<Item = ServerId> {
        let servers = self.cluster.servers().iter().map(|entry| entry.server);
        servers.filter(|server| self.connections.to(*server).is_none())
    }

    fn standby_connections(&self) -> impl Iterator<Item = ConnectionId> {
        let current = self.connection();
        let connections = self.connections.iter().map(|(connection, _)| connection);
        connections.filter(move |connection| Some(*connection) != current)
    }

    fn standby_max(&self) -> usize {
        // Until the first welcome, a room may not exist on its other servers, or may be replaced.
        if !self.room.is_default() && self.identity.is_none() {
            return 0;
        }
        let wanted = self.config.standby_connections;
        wanted.min(STANDBY_CONNECTIONS_MAX)
    }
}
