//! Turns a server's statistics into metrics, on each scrape.
//!
//! No label names a player or a node, and only a few unhealthy rooms are named, so the number of
//! series grows only with the servers.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Instant};

use prometheus_client::{collector::Collector, encoding::DescriptorEncoder};
use synced_server_core::{
    ClusterStats, DIRECTORY_NAME, HealthSummary, ServerStats, cluster::PeerStats,
    requests::DEFAULT_ROOM,
};
use synced_transport::{TransportCounters, TransportStats, clock, process_usage};

use super::{
    encoder::Encoder,
    sample::Sample,
    vitals::{State, Vitals},
};

/// `read` returns the latest sample and the vitals.
pub(super) struct ServerCollector<R> {
    read: R,
    players: Arc<TransportStats>,
    peers: Arc<TransportStats>,
    /// In seconds since the Unix epoch.
    started_at: u64,
}

impl<R> ServerCollector<R> {
    pub(super) fn new(read: R, players: Arc<TransportStats>, peers: Arc<TransportStats>) -> Self {
        Self {
            read,
            players,
            peers,
            started_at: clock::unix_now().0 / 1_000_000,
        }
    }
}

impl<R> fmt::Debug for ServerCollector<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerCollector").finish_non_exhaustive()
    }
}

impl<R: Fn() -> (Arc<Sample>, Vitals) + Send + Sync + 'static> Collector for ServerCollector<R> {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let (out, (sample, vitals)) = (&mut Encoder::new(encoder), (self.read)());
        let stats = &sample.stats;
        process(out, self.started_at)?;
        server(out, stats, vitals.state(Instant::now()))?;
        players(out, stats)?;
        rooms(out, stats)?;
        health(out, &stats.health)?;
        proposals(out, stats)?;
        lanes(out, stats)?;
        latencies(out, &sample)?;
        network(out, &self.players.counters(), &self.peers.counters())?;
        stats
            .cluster
            .as_ref()
            .map_or(Ok(()), |stats| cluster(out, stats))
    }
}

fn process(out: &mut Encoder<'_>, started_at: u64) -> fmt::Result {
    if let Some(seconds) = process_usage::cpu_s() {
        out.counter("process_cpu_seconds", "CPU time of all threads.", seconds)?;
    }
    if let Some(bytes) = process_usage::resident_bytes() {
        out.gauge("process_resident_memory_bytes", "Resident memory.", bytes)?;
    }
    out.gauge(
        "process_start_time_seconds",
        "Start time since the Unix epoch.",
        started_at,
    )
}

fn server(out: &mut Encoder<'_>, stats: &ServerStats, state: State) -> fmt::Result {
    out.info(
        "synced_build",
        "The version of the program.",
        &[("version", env!("CARGO_PKG_VERSION"))],
    )?;
    out.gauges(
        "synced_state",
        "state",
        "1 for the current state of the server.",
        State::NAMES.map(|(named, name)| (name, u32::from(named == state))),
    )?;
    out.gauge(
        "synced_busy_ratio",
        "The recent load of the server's thread.",
        f64::from(stats.budget.busy_percent) / 100.0,
    )?;
    out.gauge(
        "synced_overloaded",
        "1 while the server reduces live data or refuses players because of its load.",
        u32::from(stats.budget.is_overloaded),
    )
}

fn players(out: &mut Encoder<'_>, stats: &ServerStats) -> fmt::Result {
    let counters = &stats.counters;
    out.gauge(
        "synced_players",
        "Players who are connected to this server, in all rooms.",
        stats.served,
    )?;
    out.gauge(
        "synced_players_limited",
        "Players who use nearly all of their budget.",
        stats.budget.players_limited,
    )?;
    out.gauge(
        "synced_players_congested",
        "Players whose link has shown a limit.",
        stats.budget.players_congested,
    )?;
    out.counters(
        "synced_player_events",
        "event",
        "Changes of the sessions of players.",
        &[
            ("joined", counters.players_joined),
            ("resumed", counters.players_resumed),
            ("left", counters.players_left),
            ("redirected", counters.redirects),
        ],
    )?;
    out.counters(
        "synced_disconnects",
        "reason",
        "Connections that this server closed.",
        &[
            ("refused", stats.cut_offs.refused),
            ("malformed", stats.cut_offs.malformed),
            ("flooding", stats.cut_offs.flooding),
            ("too_slow", stats.cut_offs.too_slow),
            ("handshake_timeout", stats.cut_offs.handshake_timeout),
            ("superseded", stats.cut_offs.superseded),
        ],
    )?;
    out.counters(
        "synced_player_syncs",
        "method",
        "Worlds that were sent to players.",
        &[
            ("snapshot", counters.snapshots_sent),
            ("patch", counters.reconciliations),
        ],
    )?;
    out.counter(
        "synced_view_mismatches",
        "Audits in which a player's world differed from its view.",
        counters.view_mismatches,
    )
}

fn rooms(out: &mut Encoder<'_>, stats: &ServerStats) -> fmt::Result {
    let counters = &stats.counters;
    out.gauge(
        "synced_cluster_rooms",
        "Rooms of the whole cluster, without the default room.",
        stats.rooms.total,
    )?;
    out.gauges(
        "synced_rooms",
        "state",
        "This server's replicas of rooms; the states overlap.",
        [
            ("stored", stats.rooms.stored),
            ("loaded", stats.rooms.loaded),
            ("led", stats.rooms.led),
            ("leaderless", stats.rooms.leaderless),
            ("damaged", stats.rooms.damaged),
        ],
    )?;
    out.gauge(
        "synced_default_room_nodes",
        "Nodes in the default room.",
        stats.nodes,
    )?;
    out.counter(
        "synced_replica_mismatches",
        "Times that another server's copy of a room began to differ.",
        counters.replica_mismatches,
    )?;
    out.counter(
        "synced_replica_repairs",
        "Copies on this server that were outvoted and repaired.",
        counters.replica_repairs,
    )
}

fn health(out: &mut Encoder<'_>, health: &HealthSummary) -> fmt::Result {
    out.gauges(
        "synced_unhealthy_rooms",
        "health",
        "Rooms of the whole cluster that lack a copy (degraded) or a majority (unavailable).",
        [
            ("degraded", health.degraded.count),
            ("unavailable", health.unavailable.count),
        ],
    )?;
    // These two are the oldest rooms, so they are healthy unless they are named.
    let mut levels = BTreeMap::from([(DIRECTORY_NAME, 0_u32), (DEFAULT_ROOM, 0)]);
    for (affected, level) in [(&health.degraded, 1), (&health.unavailable, 2)] {
        levels.extend(affected.rooms.iter().map(|room| (room.as_str(), level)));
    }
    out.gauges(
        "synced_room_health",
        "room",
        "1 if the room lacks a copy, and 2 if it has no majority; up to ten rooms of each kind.",
        levels,
    )
}

fn proposals(out: &mut Encoder<'_>, stats: &ServerStats) -> fmt::Result {
    let counters = &stats.counters;
    out.counter(
        "synced_commits",
        "Log entries that changed a world; each replica counts them.",
        counters.commits,
    )?;
    out.counter(
        "synced_rejections",
        "Rejected proposals.",
        counters.rejections,
    )?;
    out.counters(
        "synced_throttled",
        "kind",
        "Input that exceeded a rate limit.",
        &[
            ("proposal", counters.proposals_throttled),
            ("datagram", counters.datagrams_throttled),
        ],
    )?;
    out.counters(
        "synced_room_transactions",
        "outcome",
        "Transactions between rooms that this server coordinated.",
        &[
            ("committed", counters.transactions_committed),
            ("aborted", counters.transactions_aborted),
        ],
    )?;
    out.gauge(
        "synced_room_transactions_open",
        "Unfinished transactions between rooms, counted in each room that this server leads.",
        stats.open_transactions,
    )
}

fn lanes(out: &mut Encoder<'_>, stats: &ServerStats) -> fmt::Result {
    let counters = &stats.counters;
    out.counter(
        "synced_live_blocks_relayed",
        "Blocks of live datagrams that were relayed.",
        counters.blocks_relayed,
    )?;
    out.counters(
        "synced_live_blocks_refused",
        "reason",
        "Blocks of live datagrams that were rejected.",
        &[
            ("authority", stats.refused.authority),
            ("speed", stats.refused.speed),
            ("angular_speed", stats.refused.angular_speed),
            ("area", stats.refused.area),
            ("age", stats.refused.age),
            ("samples", stats.refused.samples),
        ],
    )?;
    out.counters(
        "synced_lane_sent_bytes",
        "lane",
        "Payload sent to players.",
        &[
            ("confirmed", stats.sent.frame_bytes),
            ("live", stats.sent.datagram_bytes),
        ],
    )?;
    out.counters(
        "synced_lane_received_bytes",
        "lane",
        "Payload received from players.",
        &[
            ("confirmed", counters.frame_bytes_received),
            ("live", counters.datagram_bytes_received),
        ],
    )
}

fn latencies(out: &mut Encoder<'_>, sample: &Sample) -> fmt::Result {
    out.histogram(
        "synced_commit_duration_seconds",
        "From appending a log entry to its commit, on the leader.",
        &sample.latencies.replication,
    )?;
    out.histogram(
        "synced_propagation_duration_seconds",
        "From a player's sending of live data to its arrival.",
        &sample.latencies.propagation,
    )?;
    out.histogram(
        "synced_processing_duration_seconds",
        "From a batch of input to the end of its output.",
        &sample.processing,
    )
}

fn network(
    out: &mut Encoder<'_>,
    players: &TransportCounters,
    peers: &TransportCounters,
) -> fmt::Result {
    let both = |field: fn(&TransportCounters) -> u64| {
        [("players", field(players)), ("peers", field(peers))]
    };
    out.counters(
        "synced_network_sent_bytes",
        "endpoint",
        "UDP payload sent.",
        &both(|endpoint| endpoint.bytes_sent),
    )?;
    out.counters(
        "synced_network_received_bytes",
        "endpoint",
        "UDP payload received.",
        &both(|endpoint| endpoint.bytes_received),
    )?;
    out.counters(
        "synced_network_sent_packets",
        "endpoint",
        "QUIC packets sent.",
        &both(|endpoint| endpoint.packets_sent),
    )?;
    out.counters(
        "synced_network_received_packets",
        "endpoint",
        "UDP datagrams received.",
        &both(|endpoint| endpoint.udp_received),
    )?;
    out.counters(
        "synced_network_lost_packets",
        "endpoint",
        "QUIC packets that were sent and declared lost.",
        &both(|endpoint| endpoint.packets_lost),
    )?;
    out.counters(
        "synced_network_dropped_datagrams",
        "endpoint",
        "Outgoing datagrams that did not fit.",
        &both(|endpoint| endpoint.datagrams_dropped),
    )?;
    out.counters(
        "synced_network_refused_connections",
        "endpoint",
        "Incoming connections that were refused or failed.",
        &both(|endpoint| endpoint.refused),
    )?;
    out.gauges(
        "synced_network_connections",
        "endpoint",
        "Open connections.",
        both(|endpoint| endpoint.connections),
    )?;
    out.gauge(
        "synced_network_tunnels",
        "Open tunnels over TCP.",
        players.tunnels,
    )
}

fn cluster(out: &mut Encoder<'_>, stats: &ClusterStats) -> fmt::Result {
    out.info(
        "synced_member",
        "The place of this server in its cluster.",
        &[
            ("cluster_id", &stats.cluster),
            ("server", &stats.server.to_string()),
            ("region", &stats.region),
        ],
    )?;
    out.gauge(
        "synced_cluster_servers",
        "Servers of the cluster.",
        stats.servers.len(),
    )?;
    out.gauge(
        "synced_clock_synchronized",
        "1 if this server has session time.",
        u32::from(stats.time_is_sure),
    )?;
    out.gauge(
        "synced_clock_wrong",
        "1 if the wall clock is too far from that of the other servers.",
        u32::from(stats.clock_trouble.is_some()),
    )?;
    // A server without a replica of the default room does not know its leader.
    let default_room = (stats.role != "none").then_some(("default_room", stats.leader));
    let leaders = || {
        [("directory", stats.directory_leader)]
            .into_iter()
            .chain(default_room)
    };
    out.gauges(
        "synced_raft_has_leader",
        "group",
        "1 if this server knows the leader.",
        leaders().map(|(group, leader)| (group, u32::from(leader.is_some()))),
    )?;
    out.gauges(
        "synced_raft_is_leader",
        "group",
        "1 if this server is the leader.",
        leaders().map(|(group, leader)| (group, u32::from(leader == Some(stats.server)))),
    )?;
    out.gauge(
        "synced_raft_term",
        "The Raft term of the default room.",
        stats.term,
    )?;
    out.gauge(
        "synced_raft_log_bytes",
        "The size of the default room's log since its snapshot.",
        stats.log_bytes,
    )?;
    out.counter(
        "synced_raft_leaderships_lost",
        "Times that this server lost the default room without a transfer.",
        stats.leaderships_lost,
    )?;
    peers(out, stats)
}

fn peers(out: &mut Encoder<'_>, stats: &ClusterStats) -> fmt::Result {
    out.counter(
        "synced_peer_malformed_messages",
        "Messages from other servers that could not be decoded.",
        stats.counters.malformed,
    )?;
    let peers = |field: fn(&PeerStats) -> Option<f64>| {
        stats
            .peers
            .iter()
            .filter_map(move |peer| Some((peer.server.to_string(), field(peer)?)))
    };
    out.gauges(
        "synced_peer_up",
        "peer",
        "1 if the peer is connected.",
        peers(|peer| Some(f64::from(peer.up))),
    )?;
    out.gauges(
        "synced_peer_round_trip_seconds",
        "peer",
        "The round-trip time to the peer.",
        peers(|peer| Some(peer.delay_us? as f64 / 1e6)),
    )?;
    out.gauges(
        "synced_peer_clock_offset_seconds",
        "peer",
        "The peer's wall clock minus this server's.",
        peers(|peer| Some(peer.wall_offset_us? as f64 / 1e6)),
    )?;
    out.gauges(
        "synced_peer_lag_entries",
        "peer",
        "Entries of the default room that the peer lacks; only on the leader.",
        peers(|peer| Some(peer.lag_entries? as f64)),
    )
}
