//! Batches relayed datagrams, so that with many players they share packets.
//!
//! The CPU time of a packet hardly depends on its size, and every datagram goes to every player.
//! The first datagram is therefore sent at once and starts a batch. Datagrams that arrive during
//! the batch are sent together at its end, which starts the next batch. Occasional datagrams are
//! never delayed, and batching is off with few players.

use synced_protocol::time::Micros;

use crate::config::{RELAY_BATCH_BYTES_MAX, RELAY_BATCH_PLAYERS_MIN, RELAY_BATCH_TIME_PER_PLAYER};

#[derive(Debug, Default)]
pub(crate) struct RelayBatch {
    flush_at: Micros,
    /// The total size of the datagrams in the batch, each counted once.
    bytes: usize,
}

impl RelayBatch {
    /// Whether no batch is open, so that the next datagram can be sent at once.
    pub(crate) fn is_idle(&self, now: Micros) -> bool {
        self.bytes == 0 && self.flush_at <= now
    }

    /// Adds a datagram to the batch.
    pub(crate) const fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
        if self.bytes >= RELAY_BATCH_BYTES_MAX {
            self.flush_at = Micros::ZERO;
        }
    }

    /// When the batch must be sent; `None` if it is empty.
    pub(crate) fn flush_at(&self) -> Option<Micros> {
        (self.bytes > 0).then_some(self.flush_at)
    }

    /// Starts the next batch. Its duration grows with the number of `players`.
    pub(crate) const fn restart(&mut self, now: Micros, players: usize) {
        let span = if players < RELAY_BATCH_PLAYERS_MIN {
            0
        } else {
            RELAY_BATCH_TIME_PER_PLAYER.0 * players as u64
        };
        self.flush_at = Micros(now.0 + span);
        self.bytes = 0;
    }
}
