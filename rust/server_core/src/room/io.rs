//! The parts of the server that a room borrows while it handles an event.

use synced_events::{FeedItem, LiveData};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::PlayerId,
    latency::LatencyHistogram,
    link::{ConnectionId, Task},
    message::{Game, NetworkHash},
    room::RoomInfo,
    time::Micros,
};
use synced_world::{Player, World};

use crate::{
    cluster::room_group::RoomCluster,
    config::{GameServerMode, ServerConfig},
    directory::{Directory, record::RoomSettings},
    feed::Feed,
    gateway::{Gateway, ledger::Payer},
};

/// A room's access to its clients, the other servers, Raft and the clock.
#[derive(Debug)]
pub(crate) struct RoomIo<'a> {
    /// The local time of the event.
    pub(crate) now: Micros,
    pub(crate) config: &'a ServerConfig,
    /// `None` for the default room.
    pub(crate) settings: Option<&'a RoomSettings>,
    pub(crate) game: &'a Game,
    pub(crate) directory: &'a Directory,
    pub(crate) gateway: &'a mut Gateway<'a>,
    pub(crate) cluster: &'a mut RoomCluster<'a>,
    pub(crate) latencies: &'a mut Latencies,
    pub(crate) feed: &'a mut Feed,
}

/// The latencies of all rooms. A histogram per room would be larger than an empty room.
#[derive(Debug, Default, Clone)]
pub struct Latencies {
    /// From a client's sending of a datagram to its arrival.
    pub propagation: LatencyHistogram,
    /// From appending a log entry to its commit.
    pub replication: LatencyHistogram,
}

impl<'a> RoomIo<'a> {
    pub(crate) const fn game(&self) -> &'a Game {
        self.game
    }

    /// Whether this server knows the rules of the room's version. If not, it keeps its copy and
    /// finishes open transactions, but lets nobody play.
    pub(crate) fn has_rules(&self) -> bool {
        self.config.carries(self.game)
    }

    pub(crate) fn info(&self) -> Option<&'a RoomInfo> {
        self.settings.map(|settings| &settings.info)
    }

    pub(crate) fn creator(&self) -> Payer {
        self.settings?.creator
    }

    /// Returns the session time as a timestamp, without advancing the hybrid logical clock.
    pub(crate) fn timestamp(&self) -> HlcTimestamp {
        HlcTimestamp::from_physical(self.cluster.session_time(self.now))
    }

    pub(crate) fn holds_player_data(&self) -> bool {
        self.settings
            .is_some_and(|settings| settings.data_room.is_some())
    }

    /// Whether someone records this room's live data here.
    pub(crate) fn is_recorded_live(&self) -> bool {
        self.feed.watches_live(self.cluster.id())
    }

    /// Returns `None` if the room has no game server.
    pub(crate) fn game_server_mode(&self) -> Option<GameServerMode> {
        self.config.game_server_mode(self.game())
    }

    pub(crate) fn players_max(&self) -> u32 {
        self.info()
            .map_or(self.config.players_max, |info| info.players_max)
    }

    /// How long the room keeps the place of an absent player.
    pub(crate) fn resume_grace(&self) -> Micros {
        let own = self.settings.and_then(|settings| settings.resume_grace);
        own.unwrap_or(self.config.resume_grace)
    }

    /// Whether strangers come to the room: it is listed, or a dedicated server's default room.
    pub(crate) fn is_public(&self) -> bool {
        self.info()
            .map_or(self.config.host_token.is_none(), |info| info.is_public)
    }
}

/// Passes an item to those who watch the room, if anyone does.
pub(super) fn report(io: &mut RoomIo<'_>, item: impl FnOnce() -> FeedItem) {
    io.feed
        .push(io.cluster.id(), io.info().map(|info| info.code), item);
}

pub(super) fn report_live(io: &mut RoomIo<'_>, data: LiveData) {
    let time = io.cluster.session_time(io.now);
    report(io, || FeedItem::Live(time, data));
}

/// Returns the network that pays for what a player does.
pub(super) fn network_of(world: &World, player: PlayerId) -> NetworkHash {
    world
        .player(player)
        .filter(|known| !known.hosts())
        .map_or(NetworkHash::UNKNOWN, Player::network)
}

/// Runs `action` at the expense of a task's network. The tasks inside it are paid separately.
pub(crate) fn metered<'a, T>(
    io: &mut RoomIo<'a>,
    task: Option<Task>,
    action: impl FnOnce(&mut RoomIo<'a>) -> T,
) -> T {
    let outer = io.gateway.ledger().switch_task(io.now, task);
    let result = action(io);
    io.gateway.ledger().switch_task(io.now, outer);
    result
}

/// Runs `action` at the expense of a client's network.
pub(crate) fn for_client<'a, T>(
    io: &mut RoomIo<'a>,
    id: ConnectionId,
    action: impl FnOnce(&mut RoomIo<'a>) -> T,
) -> T {
    let task = Task::Request(io.gateway.network(id));
    metered(io, Some(task), action)
}
