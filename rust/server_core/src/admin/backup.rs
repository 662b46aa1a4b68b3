//! Hands the world to the operator, some parts at a time, while everybody plays on.

use serde_json::{Value, json};
use synced_protocol::{hexadecimal, id::LogIndex, replica, time::Micros};

use crate::{log_snapshot::ReplicaParts, server::Server};

/// How many parts an answer has: they are encoded at once.
const PARTS_PER_ANSWER: usize = 8;

/// A backup that the operator has begun.
#[derive(Debug)]
pub(crate) struct Backup {
    parts: ReplicaParts,
    log_index: LogIndex,
    /// How many parts were handed over.
    given: usize,
}

impl Server {
    /// The parts of a backup from this one on. With part 0 a new backup begins, which has all that is confirmed by now.
    ///
    /// # Errors
    /// When that part is not the next one.
    pub(crate) fn back_up(&mut self, now: Micros, from: usize) -> Result<Value, String> {
        if from == 0 {
            self.backup = Some(Backup {
                parts: ReplicaParts::new(self.world.clone(), self.stamp(now)),
                log_index: self.world.log_index(),
                given: 0,
            });
        }
        let backup = self.backup.as_mut().filter(|backup| backup.given == from);
        let backup = backup
            .ok_or("the leader has changed, or another backup was begun meanwhile: begin again")?;
        let parts = backup.parts.by_ref().take(PARTS_PER_ANSWER);
        let parts: Result<Vec<_>, _> = parts
            .map(|part| replica::encode(&part).map(|part| hexadecimal::encode(&part)))
            .collect();
        let parts = parts.map_err(|error| error.to_string())?;
        backup.given += parts.len();
        let (log_index, is_whole) = (backup.log_index, parts.len() < PARTS_PER_ANSWER);
        if is_whole {
            self.backup = None;
        }
        let game = &self.config.game.name;
        Ok(json!({"parts": parts, "whole": is_whole, "log_index": log_index, "game": game}))
    }
}
