//! This server's part in the [recovery of a dead room](crate::recovery::RoomRecovery).

use synced_consensus::{RaftRole, RecreatedLog};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::GroupId,
    message::{Commit, LogEntry},
    replica,
    store::Members,
};
use synced_world::World;

use crate::{
    recovery::revive,
    requests::{Empty, RecoverRoom, RequestError},
    room::log::restore::encode_snapshot,
    room_table::{Rooms, io::ServerIo},
};

const CHANGED: &str = "the room has changed since it was examined: repeat the command";
const UNREPORTED: &str = "the directory has not confirmed the recovery: check `synced status`";

/// Returns a loaded room's world after its whole log, and the last timestamp. The lost replicas may
/// have committed the entries that this one still considers uncommitted.
pub(super) fn salvage(
    group: GroupId,
    rooms: &Rooms,
    io: &ServerIo<'_>,
) -> Option<(World, HlcTimestamp)> {
    let room = rooms.trusted(group)?;
    let (mut world, mut stamp) = (room.world().clone(), room.stamp());
    let mut backup = room.backup_parts().clone();
    for (log_index, data) in io
        .cluster
        .consensus()
        .entries_after(group, world.log_index())
    {
        if let Ok(entry) = replica::decode::<LogEntry>(data) {
            stamp = entry.hlc;
            backup.replay(Commit { log_index, entry }, &mut world);
        }
    }
    Some((world, stamp))
}

pub(super) fn recover(
    request: &RecoverRoom,
    rooms: &mut Rooms,
    io: &mut ServerIo<'_>,
) -> Result<Empty, RequestError> {
    let (group, own) = (request.group, io.cluster.replica());
    let address = io
        .cluster
        .address_of(own.server())
        .filter(|_| group == GroupId::DEFAULT_ROOM);
    let members = Members {
        voters: vec![own],
        addresses: address.into_iter().cloned().collect(),
        ..Members::default()
    };
    let mut log = RecreatedLog::after(request.after, members);
    if io
        .directory
        .state()
        .room(group)
        .ok_or(CHANGED)?
        .status
        .index
        >= log.index
    {
        return Ok(Empty {});
    }
    rooms.open(group, io);
    let status = io.cluster.consensus().status(group);
    let status = status.ok_or_else(|| RequestError::temporary("the room is being loaded"))?;
    if status.last < log.index {
        // A learner has no election timer, so it never notices that its leader is gone.
        let has_leader =
            status.role != RaftRole::Learner && rooms.serves(group, io.now, io.cluster);
        let is_same = (status.last_term, status.last) == request.last && !has_leader;
        let (mut world, latest) = salvage(group, rooms, io)
            .filter(|_| is_same)
            .ok_or(CHANGED)?;
        let stamp = io.cluster.stamp(io.now).max(latest);
        revive(&mut world, request, stamp).map_err(|error| error.to_string())?;
        if world.digest() != request.digest {
            return Err(CHANGED.into());
        }
        log.index = world.log_index();
        let parts = encode_snapshot(io.cluster.format(), world, stamp)
            .map_err(|error| error.to_string())?;
        rooms.recreate(log.into_group(group, parts), io);
    }
    Err(RequestError::temporary(UNREPORTED))
}
