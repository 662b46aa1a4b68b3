//! The visits of rooms, and the expiry of persistent rooms and records that have had none.

use synced_protocol::time::Micros;
use synced_world::World;

use super::io::ServerIo;
use crate::{
    directory::{self, change::DirectoryChange, copies::Copies, record::RoomRecord},
    room::{Room, io::RoomIo},
};

/// How far the directory may lag behind the last visit, so that few transactions need an entry.
const VISIT_PRECISION: Micros = Micros::from_secs(60);
/// The least time between two reports of a visit.
const REPORT_INTERVAL: Micros = Micros::from_millis(500);

/// What a room's leader knows about its visits.
#[derive(Debug, Default)]
pub(super) struct Visits {
    has_players: bool,
    /// The session time at which the last player left. The directory may have missed its stay.
    left_at: Micros,
    /// The local time from which a report may be sent.
    report_at: Micros,
}

impl Visits {
    /// Returns whether the directory knows the last visit well enough. If not, it is reported.
    pub(super) fn report(
        &mut self,
        world: &World,
        record: &RoomRecord,
        io: &mut RoomIo<'_>,
    ) -> bool {
        let has_players = io.cluster.is_leader() && world.player_count() > 0;
        if std::mem::replace(&mut self.has_players, has_players) && !has_players {
            self.left_at = io.cluster.session_time(io.now);
        }
        // The directory takes the time of a departure from the report of the players.
        if !io.cluster.is_leader() || record.settings.is_none() || record.status.players > 0 {
            return true;
        }
        let visited_at = self.left_at.max(world.intents().horizon());
        let covered_until = match record.visited_at {
            Some(listed) if !is_expired(record, io) => listed + VISIT_PRECISION,
            listed => listed.unwrap_or_default(),
        };
        if visited_at > covered_until && self.report_at <= io.now {
            self.report_at = io.now + REPORT_INTERVAL;
            directory::submit(
                io.now,
                DirectoryChange::Visit(record.id, visited_at),
                io.cluster,
            );
        }
        visited_at <= covered_until
    }
}

/// Whether a room has expired according to the directory, which may lack its last visit.
pub(super) fn is_expired(record: &RoomRecord, io: &RoomIo<'_>) -> bool {
    let now = io.cluster.session_time(io.now);
    io.cluster.is_synced()
        && io
            .config
            .rooms
            .expire_after
            .is_some_and(|lifetime| record.is_expired(now, lifetime))
}

/// Whether a room must be loaded, so that its leader can decide whether it or its records have
/// expired. Rooms that cannot be changed now are left alone, or they would pile up in memory.
pub(super) fn is_due(record: &RoomRecord, copies: &Copies, io: &ServerIo<'_>) -> bool {
    let now = io.cluster.session_time(io.now);
    let lifetime = io.config.rooms.expire_after;
    let has_expired = lifetime.is_some_and(|lifetime| record.is_expired(now, lifetime));
    (has_expired || record.record_cutoff(now, &io.config.rooms).is_some())
        && io.cluster.is_synced()
        && copies.has_majority()
        && io.cluster.directory().leader().is_some()
}

/// Returns the earliest session time until which a record was used, if this is a data room.
pub(super) fn oldest_use(world: &World, io: &RoomIo<'_>) -> Option<Micros> {
    if !io.holds_player_data() {
        return None;
    }
    // A record of format 8 or 9 has no time, and the first expiry gives it one.
    let records = world.nodes().filter(|node| node.is_record());
    records
        .map(|record| record.used_until().unwrap_or(Micros::ZERO))
        .min()
}

/// Deletes expired records of a data room. The patrol repeats this while the directory lists any.
pub(super) fn expire_records(room: &mut Room, record: &RoomRecord, io: &mut RoomIo<'_>) {
    let now = io.cluster.session_time(io.now);
    if let Some(cutoff) = record.record_cutoff(now, &io.config.rooms) {
        room.expire_records(cutoff, io);
    }
}
