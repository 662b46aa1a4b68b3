//! Server discovery: tries the known servers until a server accepts this player.

use synced_protocol::{
    id::ServerId,
    link::{CloseCode, CloseReason, ConnectionId, Target},
    message::Leader,
    time::Micros,
};

use super::{Phase, Session};
use crate::{
    cluster_view::{LeaderUpdate, is_referral},
    event::EndReason,
    limits::{FAILOVER_GRACE, NAMED_SERVER_TIMEOUT, SUSPICION_MIN},
};

/// The error for when servers are reachable but none of them accepts players.
const NO_SERVER_AVAILABLE: &str = "no server in the cluster is accepting players";

/// A way to reach a server.
enum Route {
    /// An existing connection that is up or being established.
    Existing(ConnectionId),
    /// A new connection.
    New(Option<ServerId>, Target),
}

impl Session {
    /// Tries the next route to a server.
    pub(super) fn try_next_route(&mut self) {
        if self.has_discovery_timed_out() {
            self.abandon_discovery();
            return;
        }
        if let Some(server) = self.discovery.take_preferred()
            && let Some(route) = self.route_to(server)
        {
            self.take_route(route);
            self.expect_soon();
            return;
        }
        let routes = self.routes();
        let servers: Vec<_> = routes.iter().map(|route| self.server_at(route)).collect();
        let next = self.discovery.next_of(&servers);
        if let Some(route) = routes.into_iter().nth(next) {
            self.take_route(route);
        }
    }

    /// Shortens the timeout for a server that another server recommended. Such a server accepts the
    /// player promptly unless it is unreachable from this client.
    fn expect_soon(&mut self) {
        let latest = self.now + NAMED_SERVER_TIMEOUT;
        let connection = self.connection();
        if let Some(entry) = connection.and_then(|id| self.connections.get_mut(id)) {
            entry.serves = true;
            entry.deadline = entry.deadline.map(|deadline| deadline.min(latest));
        }
    }

    fn take_route(&mut self, route: Route) {
        match route {
            Route::Existing(connection) if self.is_up(connection) => self.send_hello(connection),
            Route::Existing(connection) => self.await_connection(connection),
            Route::New(server, target) => {
                let connection = self.open(server, target);
                let deadline = self.now + self.answer_timeout();
                if let Some(entry) = self.connections.get_mut(connection) {
                    entry.deadline = entry.deadline.map(|_| deadline);
                }
                self.await_connection(connection);
            }
        }
    }

    fn await_connection(&mut self, connection: ConnectionId) {
        let redial_at = self.redial_time();
        self.phase = Phase::Connecting {
            connection,
            redial_at,
        };
    }

    /// Returns the response timeout for the server being tried. During a game the timeout starts
    /// short, because the next server may respond immediately.
    pub(super) fn answer_timeout(&mut self) -> Micros {
        let timeout = self.config.handshake_timeout;
        if !self.has_joined() || !self.cluster.has_several_servers() {
            return timeout;
        }
        let round_trip = self.round_trip();
        timeout.min(self.discovery.answer_timeout() + round_trip + round_trip)
    }

    /// Returns the round-trip time to the current or most recent server, or zero if it is unknown.
    fn round_trip(&mut self) -> Micros {
        let clock = self.clock.as_mut();
        let round_trip = clock.and_then(|clock| clock.ping_now(self.now));
        round_trip.unwrap_or_default()
    }

    /// Handles a server's `Leader` message.
    pub(super) fn learn_leader(
        &mut self,
        connection: ConnectionId,
        message: &Leader,
    ) -> LeaderUpdate {
        let is_own_room = self.room.is(message.room);
        let update = if is_own_room && !is_referral(message) {
            self.cluster.learn(message)
        } else {
            // Terms of different rooms are unrelated, but any server is better than none.
            if is_own_room || !self.cluster.has_several_servers() {
                self.cluster.learn_referral(&message.servers);
            }
            LeaderUpdate::Unchanged
        };
        if let Some(entry) = self.connections.get_mut(connection) {
            entry.serves = message.serves;
        }
        self.identify(connection, message.from);
        self.emit_servers();
        update
    }

    /// Handles a redirect from the current server or from the server being tried.
    pub(super) fn redirected(&mut self, connection: ConnectionId, message: &Leader) {
        self.pin_room(connection, message.room);
        let update = self.learn_leader(connection, message);
        let sends_away = message.go_to.is_some();
        if message.serves && !sends_away && matches!(self.phase, Phase::HelloSent { .. }) {
            // The server sent this status before it received the hello. The response to the hello
            // will follow.
            return;
        }
        self.meter.counters.redirects += 1;
        self.discovery.answered();
        if !message.serves {
            self.discovery.not_serving(connection);
        }
        self.discovery.prefer(message.go_to);
        let reason = CloseReason::Unreachable(NO_SERVER_AVAILABLE.to_owned());
        // The redirecting server will accept the player if the other server does not respond.
        if sends_away || update == LeaderUpdate::Changed {
            self.discovery.start_over();
        }
        if message.leader.is_some() && update != LeaderUpdate::Stale {
            let until = self.now + self.discovery.failed(self.now, reason);
            self.phase = Phase::Waiting { until };
        } else {
            self.continue_discovery(reason);
        }
    }

    /// Switches to the best route after learning that another server may be available. Does nothing
    /// if that route is already being tried.
    pub(super) fn follow(&mut self) {
        if let Some(connection) = self.connection() {
            let current = self.connections.get(connection);
            let is_best = current.is_some_and(|entry| {
                entry.serves || entry.server.is_some() && entry.server == self.cluster.leader()
            });
            if is_best {
                return;
            }
            if !matches!(self.phase, Phase::Connecting { .. }) {
                self.close(connection, CloseCode::Done);
            }
            let reason = CloseReason::ByUs(CloseCode::Done);
            self.discovery.failed(self.now, reason);
        }
        self.restart_discovery(self.discovery.backoff_after_redirect());
    }

    /// Starts a short response timeout, because another server reports that the current server has
    /// failed or lost leadership.
    pub(super) fn suspect_server(&mut self) {
        if self.suspected_until.is_none() {
            let round_trip = self.round_trip();
            self.suspected_until = Some(self.now + round_trip + round_trip + SUSPICION_MIN);
        }
    }

    /// Records a message from the current server or from the server being tried.
    pub(super) fn received_from_server(&mut self) {
        self.suspected_until = None;
        if self.is_served() {
            self.last_received_at = self.now;
        }
    }

    /// Abandons an unresponsive server and continues the session on another server.
    pub(super) fn abandon_server(&mut self) {
        self.suspected_until = None;
        if self.is_served()
            && let Some(connection) = self.connection()
        {
            self.connection_failed(connection);
            self.close(connection, CloseCode::Done);
            self.lost(CloseReason::TimedOut);
        }
    }

    /// Handles a lost connection or a failed attempt when other servers are available.
    pub(super) fn continue_discovery(&mut self, reason: CloseReason) {
        let wait = self.discovery.failed(self.now, reason.clone());
        let search = self.discovery.search();
        if search.is_some_and(|search| search.is_reported) && !self.has_untried_route() {
            self.retry(reason);
        } else {
            let until = self.now + wait;
            self.phase = Phase::Waiting { until };
        }
    }

    /// Reports a lost connection to the game after [`FAILOVER_GRACE`].
    pub(super) fn report_loss(&mut self) {
        let is_due = self.report_loss_deadline().is_some_and(|at| at <= self.now);
        let Some(search) = self.discovery.search_mut().filter(|_| is_due) else {
            return;
        };
        search.is_reported = true;
        let reason = search.reason.clone();
        let Some(next) = self.schedule_attempt(&reason) else {
            self.abandon_discovery();
            return;
        };
        if !self.has_untried_route()
            && let Phase::Waiting { until } = &mut self.phase
        {
            *until = next.at;
        }
    }

    /// Whether an untried route remains, in which case the next attempt needs only a short delay.
    fn has_untried_route(&self) -> bool {
        let routes = self.routes();
        let mut servers = routes.iter().map(|route| self.server_at(route));
        servers.any(|server| !self.discovery.was_tried(server))
    }

    pub(super) fn report_loss_deadline(&self) -> Option<Micros> {
        let unreported = self
            .discovery
            .search()
            .filter(|search| !search.is_reported)?;
        Some(unreported.started_at + self.report_loss_after()?)
    }

    /// Returns the routes in order of preference: connected servers that accept players, the
    /// leader, the room's other connected servers, its remaining servers, connected servers that
    /// do not hold the room, and finally the configured addresses.
    fn routes(&self) -> Vec<Route> {
        let leader = self.cluster.leader();
        let connected = self.connections.iter();
        let mut connected: Vec<_> = connected
            .filter(|(_, entry)| entry.is_up && entry.server.is_some())
            .collect();
        connected.sort_by_key(|(id, entry)| {
            (
                self.discovery.was_last_asked(*id),
                // Except in the default room, the others would send a small group there.
                !self.room.is_default() && entry.server != leader,
                self.cluster.rank(entry.server),
            )
        });
        let (serving, others): (Vec<_>, Vec<_>) =
            connected.into_iter().partition(|(_, entry)| entry.serves);
        let is_serving = |server| {
            serving
                .iter()
                .any(|(_, entry)| entry.server == Some(server))
        };
        let to_leader = leader
            .filter(|leader| !is_serving(*leader))
            .and_then(|leader| self.route_to(leader));
        let others = others.iter().filter(|(_, entry)| entry.server != leader);
        let (others, outsiders): (Vec<_>, Vec<_>) = others
            .partition(|(_, entry)| entry.server.is_some_and(|server| self.cluster.has(server)));
        let existing = |(id, _): &(ConnectionId, _)| Route::Existing(*id);
        let mut routes: Vec<_> = serving.iter().map(existing).collect();
        routes.extend(to_leader);
        routes.extend(others.into_iter().map(existing));
        let unconnected = self.reachable_servers();
        let unconnected = unconnected.filter(|server| Some(*server) != leader);
        routes.extend(unconnected.filter_map(|server| self.route_to(server)));
        routes.extend(outsiders.into_iter().map(existing));
        routes.push(Route::New(None, Target::Configured));
        routes
    }

    /// The server that a route leads to, if that is known.
    fn server_at(&self, route: &Route) -> Option<ServerId> {
        match route {
            Route::Existing(connection) => self.server_of(*connection),
            Route::New(server, _) => *server,
        }
    }

    fn route_to(&self, server: ServerId) -> Option<Route> {
        if let Some(connection) = self.connections.to(server) {
            return Some(Route::Existing(connection));
        }
        let address = self.cluster.address(server)?.to_owned();
        Some(Route::New(Some(server), Target::At(address)))
    }

    fn restart_discovery(&mut self, wait: Micros) {
        if self.is_ended() {
            return;
        }
        self.discovery.start_over();
        let until = self.now + wait;
        self.phase = Phase::Waiting { until };
    }

    /// Returns how long the session may be without a server before the loss is reported. Before the
    /// first join this is the handshake timeout. There is no limit while the snapshot is arriving.
    fn report_loss_after(&self) -> Option<Micros> {
        match self.phase {
            _ if self.has_joined() => Some(FAILOVER_GRACE),
            Phase::Joining(_) => None,
            _ => Some(self.config.handshake_timeout),
        }
    }

    /// Whether the search has exceeded `give_up_after`, even if there were redirects meanwhile.
    fn has_discovery_timed_out(&self) -> bool {
        let span = self.config.retry.give_up_after;
        let search = self.discovery.search().filter(|search| search.is_reported);
        search
            .zip(span)
            .is_some_and(|(search, span)| self.now.since(search.started_at) > span)
    }

    fn abandon_discovery(&mut self) {
        let reason = self.discovery.search().map(|search| search.reason.clone());
        let reason = reason.unwrap_or(CloseReason::TimedOut);
        self.end(EndReason::Closed(reason));
    }
}
