//! The parts of a room that its leader works with.

use synced_protocol::{intent::Record, message::Change, time::Micros};
use synced_world::World;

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

    pub(super) fn append(&mut self, change: Change) {
        self.log.append(change, self.world, self.io);
    }

    pub(super) fn append_record(&mut self, record: Record) {
        self.append(Change::BetweenRooms(Box::new(record)));
    }
}
