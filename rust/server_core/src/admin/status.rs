//! The state of a server, for operators.

use synced_protocol::store::Durability;

use super::{survey::survey, upgrade};
use crate::{
    cluster::{Cluster, stats::ClusterStats},
    directory::Directory,
    game_server::GameServerStatus,
    gateway::port::PlayerPort,
    lobby::Lobby,
    requests::{RoomRef, ServerStatus},
    room_table::{Rooms, io::ServerIo},
    stats::ServerStats,
};

/// Any player can create a room and ban there, but must not be able to enlarge the status at will.
const ROOM_BANS_MAX: usize = 1_000;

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
    let led = rooms.loaded_ids().into_iter().filter_map(|id| {
        let world = rooms.world(id).filter(|world| !world.bans().is_empty())?;
        let code = io.directory.state().room(id)?.name().0;
        let is_led = rooms.leader(id) == Some(io.cluster.directory().own_id());
        is_led.then(|| super::players::room_bans(&RoomRef::from(code).to_string(), now, world))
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
        bans: bans
            .map(|ban| super::players::describe_ban(ban, now))
            .collect(),
        room_bans: led.flatten().take(ROOM_BANS_MAX).collect(),
        warnings: Vec::new(),
        recent: None,
    }
}
