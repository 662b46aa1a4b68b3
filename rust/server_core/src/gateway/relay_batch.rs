//! Batches relayed datagrams, so that with many players they share packets.
//!
//! The CPU time of a packet hardly depends on its size, and every datagram goes to everyone: both the number of datagrams and
//! the number of packets per datagram grow with the players. So the first datagram is sent at once and starts a batch; those
//! that arrive before its end are sent together, and start the next one. Occasional datagrams are never delayed, and with few
//! players none are.

use synced_protocol::time::Micros;

use crate::config::{RELAY_BATCH_BYTES_MAX, RELAY_BATCH_PLAYERS_MIN, RELAY_BATCH_TIME_PER_PLAYER};

#[derive(Debug, Default)]
pub(crate) struct RelayBatch {
    flush_at: Micros,
    /// Of the datagrams in the batch, each counted once.
    bytes: usize,
}

impl RelayBatch {
    /// Whether a datagram is sent at once.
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

    /// Starts the next batch, after everything was sent to `players`.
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
