//! The state of a server, for operators.

use serde_json::{Value, json};
use synced_protocol::store::Durability;

use crate::{
    cluster::{Cluster, stats::ClusterStats},
    gateway::Gateway,
    room::{Room, io::RoomIo},
    stats::ServerStats,
};

/// Collects the counters and measurements of all parts.
pub(crate) fn collect(room: &Room, gateway: &Gateway, cluster: &Cluster) -> ServerStats {
    let is_drained = gateway.is_draining();
    let mut stats = ServerStats {
        failure: cluster.status().and_then(|status| status.failure),
        cluster: cluster.stats().map(|stats| ClusterStats {
            is_drained,
            ..stats
        }),
        ..ServerStats::default()
    };
    gateway.add_stats(&mut stats);
    room.add_stats(&mut stats);
    stats
}

pub(super) fn status(room: &Room, io: &RoomIo<'_>) -> Value {
    let now = io.cluster.session_time(io.now);
    let bans = io.gateway.bans().active(now);
    let bans = bans.map(
        |ban| json!({"who": ban.who, "minutes": ban.minutes_left(now), "reason": ban.reason()}),
    );
    let durability = match io.cluster.consensus().config().durability {
        Durability::Memory => "quorum-memory",
        Durability::Disk => "quorum-disk",
    };
    json!({
        "node": collect(room, io.gateway, io.cluster),
        "connections": io.gateway.connections().len(),
        "version": env!("CARGO_PKG_VERSION"),
        "durability": durability,
        "bans": bans.collect::<Value>(),
    })
}
