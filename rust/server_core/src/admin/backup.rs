//! Sends the operator a backup of the world, a few parts per request, while the game continues.

use serde_json::{Value, json};
use synced_protocol::{hexadecimal, id::LogIndex, replica};
use synced_world::World;

use crate::room::{io::RoomIo, log::snapshot::ReplicaParts};

/// The number of parts that are encoded at once.
const PARTS_PER_RESPONSE: usize = 8;

/// The backup in progress, if any.
#[derive(Debug, Default)]
pub(super) struct Backups(Option<Backup>);

#[derive(Debug)]
struct Backup {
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
    ) -> Result<Value, String> {
        if from == 0 {
            let parts = ReplicaParts::new(world.clone(), io.cluster.stamp(io.now));
            self.0 = Some(Backup {
                parts,
                log_index: world.log_index(),
                parts_sent: 0,
            });
        }
        let backup = self.0.as_mut().filter(|backup| backup.parts_sent == from);
        let backup = backup.ok_or(
            "the leader has changed, or another backup was started: start the backup again",
        )?;
        let parts = backup.parts.by_ref().take(PARTS_PER_RESPONSE);
        let parts = parts.map(|part| replica::encode(&part).map(|part| hexadecimal::encode(&part)));
        let parts = parts
            .collect::<Result<Vec<_>, _>>()
            .map_err(|error| error.to_string())?;
        backup.parts_sent += parts.len();
        let (log_index, is_complete) = (backup.log_index, parts.len() < PARTS_PER_RESPONSE);
        if is_complete {
            self.0 = None;
        }
        let game = &io.config.game.name;
        Ok(json!({"parts": parts, "whole": is_complete, "log_index": log_index, "game": game}))
    }
}
