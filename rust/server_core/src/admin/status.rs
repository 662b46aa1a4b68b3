//! The state of a server, for operators.

use synced_protocol::store::Durability;

use super::{survey::survey, upgrade};
use crate::{
    cluster::{Cluster, stats::ClusterStats},
    directory::Directory,
    game_server::GameServerStatus,
    gateway::port::PlayerPort,
    lobby::Lobby,
    requests::{ActiveBan, ServerStatus},
    room_table::{Rooms, io::ServerIo},
    stats::ServerStats,
};

/// Collects the counters and measurements of all parts.
pub(crate) fn collect(
    rooms: &Rooms,
    port: &PlayerPort,
    cluster: &Cluster,
    directory: &Directory,
) -> ServerStats {
    let mut stats = rooms.stats(cluster, port.budget_stats());
    stats.rooms.total = directory.state().room_count();
    stats.failure = cluster.failure();
    stats.time_warning = cluster.calendar_error();
    stats.cluster = cluster.stats().map(|stats| ClusterStats {
        changing: stats.changing || directory.is_changing_servers(cluster),
        ..stats
    });
    port.add_stats(&mut stats);
    stats
}

pub(super) fn status(
    rooms: &Rooms,
    lobby: &Lobby,
    game_servers: &[GameServerStatus],
    io: &ServerIo<'_>,
) -> ServerStatus {
    let now = io.cluster.session_time(io.now);
    let bans = io.directory.state().bans().active(now);
    let bans = bans.map(|ban| ActiveBan {
        who: ban.who.clone(),
        remaining_s: ban.seconds_left(now),
        reason: ban.reason.as_str().to_owned(),
    });
    let durability = match io.cluster.consensus().config().durability {
        Durability::Memory => "quorum-memory",
        Durability::Disk => "quorum-disk",
    };
    let (health, survey) = survey(io);
    ServerStatus {
        server: ServerStats {
            health,
            ..collect(rooms, io.port, io.cluster, io.directory)
        },
        survey,
        connections: (io.port.connection_count() + lobby.connection_count()) as u64,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        versions: upgrade::versions(io),
        durability: durability.to_owned(),
        game_servers: game_servers.to_vec(),
        bans: bans.collect(),
        warnings: Vec::new(),
        recent: None,
    }
}
