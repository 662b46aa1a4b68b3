//! The parts of a room that its leader works with.

use synced_protocol::{
    id::PlayerId,
    intent::Record,
    link::Task,
    message::{Change, NetworkHash},
    time::Micros,
};
use synced_world::{Node, World};

use super::{io::RoomIo, live::LiveLane, log::RoomLog, rules::ActiveRules};

#[derive(Debug)]
pub(super) struct LeaderContext<'a, 'io> {
    /// The world after the last committed entry.
    pub(super) world: &'a World,
    pub(super) rules: &'a mut ActiveRules,
    pub(super) log: &'a mut RoomLog,
    pub(super) live: &'a LiveLane,
    pub(super) io: &'a mut RoomIo<'io>,
}

impl LeaderContext<'_, '_> {
    /// Returns the world with the uncommitted entries, if the log keeps one.
    pub(super) fn latest(&self) -> &World {
        self.log.latest_world(self.world)
    }

    pub(super) fn session_time(&self) -> Micros {
        self.io.cluster.session_time(self.io.now)
    }
}

pub(super) fn append(change: Change, context: &mut LeaderContext<'_, '_>) {
    context.log.append(change, context.world, context.io);
}

pub(super) fn append_record(record: Record, context: &mut LeaderContext<'_, '_>) {
    append(Change::BetweenRooms(Box::new(record)), context);
}

/// Commits the last live values of a player's nodes for which `is_wanted` holds.
pub(super) fn commit_final_values(
    player: PlayerId,
    is_wanted: impl FnMut(&Node) -> bool,
    context: &mut LeaderContext<'_, '_>,
) {
    let (world, log) = (context.world, &*context.log);
    let last_entry_before = |stamp| {
        log.last_in_flight_before(stamp)
            .unwrap_or(world.log_index())
    };
    for values in context
        .live
        .final_values(player, is_wanted, world, last_entry_before)
    {
        append(Change::FinalValues { player, values }, context);
    }
}

/// Like [`super::io::metered`], for a request of a network.
pub(super) fn metered<'a, 'io, T>(
    context: &mut LeaderContext<'a, 'io>,
    network: NetworkHash,
    action: impl FnOnce(&mut LeaderContext<'a, 'io>) -> T,
) -> T {
    let (now, task) = (context.io.now, Some(Task::Request(network)));
    let outer = context.io.gateway.ledger().switch_task(now, task);
    let result = action(context);
    context.io.gateway.ledger().switch_task(now, outer);
    result
}
