//! Sends the operator a backup of a world, a few parts per request, while the game continues, and
//! restores one.

use synced_protocol::{
    hexadecimal,
    id::{GroupId, LogIndex},
    limits::MAX_FRAME_BYTES,
    replica,
    room::RoomCode,
    versions::Format,
};
use synced_world::World;

use super::rooms::{HAS_TRANSACTIONS, describe};
use crate::{
    backup::key_id,
    recovery::Recovery,
    requests::{self, BackupParts, Empty, RequestError, RestorePart, Service},
    room::{
        Room,
        io::RoomIo,
        log::{backup_parts::RestoreProgress, snapshot::ReplicaParts},
    },
    room_table::io::ServerIo,
};

/// The number of parts that are encoded at once.
const PARTS_PER_RESPONSE: usize = 8;

/// The backup in progress, if any.
#[derive(Debug, Default)]
pub(super) struct Backups(Option<Backup>);

#[derive(Debug)]
struct Backup {
    room: GroupId,
    parts: ReplicaParts,
    log_index: LogIndex,
    parts_sent: usize,
}

impl Backups {
    /// Returns the next parts, starting at index `from`. Index 0 starts a new backup of the current
    /// world.
    pub(super) fn next_parts(
        &mut self,
        from: usize,
        world: &World,
        io: &mut RoomIo<'_>,
    ) -> Result<BackupParts, String> {
        if from == 0 {
            // Where the backup is restored, no other room could finish its transactions.
            let mut alone = world.clone();
            alone.abandon_intents();
            let parts = ReplicaParts::new(alone, io.cluster.stamp(io.now));
            self.0 = Some(Backup {
                room: io.cluster.id(),
                parts,
                log_index: world.log_index(),
                parts_sent: 0,
            });
        }
        let backup = self
            .0
            .as_mut()
            .filter(|backup| (backup.room, backup.parts_sent) == (io.cluster.id(), from));
        let backup = backup.ok_or(
            "the leader has changed, or another backup was started: start the backup again",
        )?;
        let parts = backup.parts.by_ref().take(PARTS_PER_RESPONSE);
        let parts = parts.map(|part| {
            replica::encode(io.cluster.format(), &part).map(|part| hexadecimal::encode(&part))
        });
        let parts = parts
            .collect::<Result<Vec<_>, _>>()
            .map_err(|error| error.to_string())?;
        backup.parts_sent += parts.len();
        let (log_index, is_complete) = (backup.log_index, parts.len() < PARTS_PER_RESPONSE);
        if is_complete {
            self.0 = None;
        }
        let backup = requests::Backup {
            game: io.game().name.clone(),
            log_index: log_index.0,
            parts,
            room: None,
        };
        Ok(BackupParts {
            backup,
            whole: is_complete,
        })
    }
}

/// Appends a part of a backup. The request for the last part succeeds only when it is repeated
/// after the world has been replaced.
pub(super) fn restore(
    request: &RestorePart,
    room: &mut Room,
    io: &mut RoomIo<'_>,
) -> Result<Empty, RequestError> {
    /// The bytes that a log entry needs around a part.
    const ENTRY_OVERHEAD_BYTES: usize = 32;
    let (number, is_last) = (request.from, request.last);
    let own_game = &io.game().name;
    if let Some(game) = request.game.as_ref().filter(|game| *game != own_game) {
        return Err(format!(
            "the backup is of the game {game:?}, but the room belongs to {own_game:?}"
        )
        .into());
    }
    let part = hexadecimal::decode(&request.part)
        .filter(|part| part.len() + ENTRY_OVERHEAD_BYTES <= MAX_FRAME_BYTES);
    let part = part.ok_or("the file is not a valid backup")?;
    // The part enters the log as it is, where a server of the previous release may have to read it.
    let format = Format::of_all([&part]).map_err(|error| error.to_string())?;
    let is_for_all = format >= Format::OLDEST_WRITTEN || io.cluster.format().includes(24);
    if format > io.cluster.format() || !is_for_all {
        return Err(format!(
            "the backup has {format}, but the service still uses {}: run `synced maintenance \
             finalize` first",
            io.cluster.format()
        )
        .into());
    }
    let appended = match room.restore_progress(io.now) {
        RestoreProgress::Done { parts } if is_last && number > 0 && number + 1 == parts => {
            return Ok(Empty {});
        }
        _ if room.world().game_server().is_some() && room.world().player_count() == 0 => {
            let id = room.world().host().0;
            return Err(format!(
                "the room still has its game server: wait until it has stopped, or kick player {id}"
            )
            .into());
        }
        _ if room.world().players().len() > 0 => {
            return Err("the room has players: wait until they have left, or kick them".into());
        }
        _ if !room.world().intents().is_idle() => {
            return Err(RequestError::temporary(HAS_TRANSACTIONS));
        }
        RestoreProgress::Appended { parts, .. } if number > 0 => parts,
        _ => 0,
    };
    if number == appended {
        room.append_backup_part(number, part, is_last, io);
    } else if number > appended {
        return Err(
            "the backup is invalid, or the room's leader has changed: check the \
            file, and restore it again"
                .into(),
        );
    }
    if is_last {
        Err(RequestError::temporary("the restore is not committed yet"))
    } else {
        Ok(Empty {})
    }
}

pub(super) fn describe_service(io: &mut ServerIo<'_>) -> Result<Service, RequestError> {
    if !io.cluster.is_synced() {
        return Err(RequestError::temporary(
            "this server's clock is not synchronized yet",
        ));
    }
    Ok(Service {
        game: io.config.game.name.clone(),
        game_version: io.config.game.version.clone(),
        key_id: key_id(io.secret.reveal()),
        time: io.cluster.stamp(io.now).physical(),
    })
}

/// Takes the backup of one room out of a restored service, whose default room belongs to `game`.
/// A `code` of `None` selects the default room. Returns `None` if the service has no such room.
#[must_use]
pub fn room_backup(
    service: &Recovery,
    game: &str,
    code: Option<RoomCode>,
) -> Option<requests::Backup> {
    let mut saved = service.rooms().iter().filter(|room| room.source.is_some());
    let id = saved.find(|room| room.name.0 == code)?.group;
    let (snapshot, room) = (
        service.snapshot(id)?,
        describe(service.directory().room(id)?),
    );
    Some(requests::Backup {
        game: room.as_ref().map_or(game, |room| &room.game).to_owned(),
        log_index: snapshot.index.0,
        parts: snapshot
            .parts
            .iter()
            .map(|part| hexadecimal::encode(part))
            .collect(),
        room,
    })
}

/// Returns the distinct games and versions of a service's rooms, except for the default room.
#[must_use]
pub fn game_versions(service: &Recovery) -> Vec<(String, String)> {
    let rooms = service.rooms().iter();
    let rooms = rooms.filter_map(|room| describe(service.directory().room(room.group)?));
    let mut versions: Vec<_> = rooms
        .filter(|room| room.data_room.is_none())
        .map(|room| (room.game, room.game_version))
        .collect();
    versions.sort_unstable();
    versions.dedup();
    versions
}
