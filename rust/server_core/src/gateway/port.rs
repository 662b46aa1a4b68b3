//! The state that the clients of all rooms share: routes, admission, quotas and the outbox.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use synced_protocol::{
    id::GroupId,
    link::{ConnectionId, Output},
    log_throttle::LogThrottle,
    message::{JoinKeyHash, NetworkHash, Refusal},
    room::RoomCode,
    time::Micros,
};

use super::{
    admission::Admission, backlog::PartEncoder, connection::Connection, counters::Counters,
    ledger::Ledger, network_hash::network_hash, outbox::Outbox, overload::Overload,
};
use crate::{
    config::{Limits, REFUSALS_LOGGED_MAX, ServerConfig},
    secret::Secret,
    stats::{BudgetStats, ServerStats},
};

/// The time after which the log names an address again for the same limit.
const LIMIT_LOG_INTERVAL: Micros = Micros::from_secs(600);
/// Stands for localhost if that has quotas. No packet comes from this address.
const UNTRUSTED_LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The state that all client connections of a server share.
#[derive(Debug)]
pub(crate) struct PlayerPort {
    limits: Limits,
    handshake_timeout: Micros,
    trusts_localhost: bool,
    secret: Secret,
    /// The room of each connection that has left the lobby.
    routes: BTreeMap<ConnectionId, GroupId>,
    pub(super) outbox: Outbox,
    overload: Overload,
    pub(crate) admission: Admission,

    pub(crate) ledger: Ledger,
    pub(super) parts: PartEncoder,
    refusal_log: LogThrottle<(IpAddr, String)>,
    limit_log: LogThrottle<(NetworkHash, &'static str)>,
    pub(super) counters: Counters,
    is_stopping: bool,
}

impl PlayerPort {
    pub(crate) fn new(config: &ServerConfig, secret: Secret, has_disk: bool) -> Self {
        Self {
            limits: config.limits,
            handshake_timeout: config.handshake_timeout,
            trusts_localhost: config.trusts_localhost,
            secret: secret.inverted(),
            routes: BTreeMap::new(),
            outbox: Outbox::default(),
            overload: Overload::default(),
            admission: Admission::default(),

            ledger: Ledger::new(&config.limits, has_disk),
            parts: PartEncoder::default(),
            refusal_log: LogThrottle::new(REFUSALS_LOGGED_MAX),
            limit_log: LogThrottle::with_rate(2 * REFUSALS_LOGGED_MAX, LIMIT_LOG_INTERVAL, 1),
            counters: Counters::default(),
            is_stopping: false,
        }
    }

    /// Returns the state of a client that has just connected.
    pub(super) fn new_connection(&self, now: Micros, remote: SocketAddr) -> Connection {
        let network = self.network_hash(remote.ip());
        Connection::new(now, remote, network, self.handshake_timeout, &self.limits)
    }

    /// Returns the hash of an address's network. Only servers with the same secret can compute it.
    pub(crate) fn network_hash(&self, address: IpAddr) -> NetworkHash {
        match network_hash(self.secret, address) {
            NetworkHash::UNKNOWN if !self.trusts_localhost => {
                network_hash(self.secret, UNTRUSTED_LOCALHOST)
            }
            network => network,
        }
    }

    /// Returns the hash under which a room's password is stored, or `None` for an empty password.
    pub(crate) fn password_hash(&self, password: &str) -> Option<[u8; 32]> {
        (!password.is_empty()).then(|| self.secret.hash("password", password.as_bytes()))
    }

    /// Returns the code for the room that a request creates. Only servers can predict it.
    pub(crate) fn room_code(&self, request: JoinKeyHash) -> RoomCode {
        let hash = self.secret.hash("code", &request.0);
        RoomCode::generate(u64::from_le_bytes(std::array::from_fn(|index| hash[index])))
    }

    /// Returns the room of a connection, or `None` if it is in the lobby or closed.
    pub(crate) fn room_of(&self, id: ConnectionId) -> Option<GroupId> {
        self.routes.get(&id).copied()
    }

    /// Records that a connection has moved to `room`. `None` means the lobby, or that it is closed.
    pub(super) fn route(&mut self, id: ConnectionId, room: Option<GroupId>) {
        match room {
            Some(room) => self.routes.insert(id, room),
            None => self.routes.remove(&id),
        };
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
        self.outbox.pop()
    }

    pub(crate) fn on_load(&mut self, busy_percent: u8) {
        self.overload.on_load(busy_percent);
    }

    /// Whether the server is too busy for new players.
    pub(crate) const fn refuses_players(&self) -> bool {
        self.overload.refuses_players()
    }

    /// Returns the bytes per second to which the server's load limits each player's live data.
    pub(super) fn load_limit(&self) -> Option<u32> {
        self.overload.ceiling()
    }

    pub(super) const fn packet_interval(&self) -> Micros {
        self.overload.packet_interval()
    }

    /// Records live data for a player who receives `rate` bytes per second.
    pub(super) fn on_live_sent(&mut self, bytes: usize, rate: f32) {
        self.overload.on_sent(bytes, rate);
    }

    /// Logs that a client has reached a limit, unless its site has recently reached the same one.
    pub(super) fn log_limit(
        &mut self,
        now: Micros,
        client: &Connection,
        limit: &'static str,
        message: impl fmt::Display,
    ) {
        if self
            .limit_log
            .check(now, (client.network().site(), limit))
            .is_some()
        {
            tracing::warn!(address = %client.remote().ip(), limit, "{message}");
        }
    }

    /// Logs a refusal, unless the same address has recently been refused for the same reason.
    pub(super) fn log_refusal(
        &mut self,
        now: Micros,
        id: ConnectionId,
        remote: SocketAddr,
        refusal: &Refusal,
        detail: &str,
    ) {
        if let Some(suppressed) = self
            .refusal_log
            .check(now, (remote.ip(), refusal.to_string()))
        {
            tracing::info!(connection = id.0, %remote, suppressed, detail, "refused: {refusal}");
        }
    }

    /// Returns the statistics of the budgets, to which the rooms add their players.
    pub(crate) fn budget_stats(&self) -> BudgetStats {
        let (player_bandwidth, overload_limit) =
            (self.limits.player_bandwidth, self.overload.ceiling());
        BudgetStats {
            player_bandwidth,
            lowest: player_bandwidth.min(overload_limit.unwrap_or(u32::MAX)),
            busy_percent: self.overload.busy_percent(),
            is_overloaded: self.overload.is_active(),
            overload_limit,
            ..BudgetStats::default()
        }
    }

    pub(crate) fn add_stats(&self, stats: &mut ServerStats) {
        self.counters.add_stats(stats);
        stats.sent = self.outbox.sent();
    }
}
