//! The state that the measurement shares with its players, who may run on other threads.

use std::sync::{Mutex, MutexGuard, PoisonError};

use synced_harness::traffic::IP_UDP_HEADER_BYTES;
use synced_protocol::{limits::MAX_UDP_PAYLOAD_BYTES, time::Micros};

use super::errors::ShownFrame;

/// The IP, UDP and QUIC headers of a packet to a client, and the header of each item in it.
const PACKET_BYTES: u64 = 47;
const ITEM_BYTES: u64 = 3;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// Players join and spawn their nodes, but do not move.
    #[default]
    Gather,
    WarmUp,
    Measure,
}

#[derive(Default)]
pub(super) struct Board {
    phase: Mutex<Phase>,
    records: Mutex<Vec<PlayerRecord>>,
    frames: Mutex<Vec<ShownFrame>>,
}

impl Board {
    /// Returns the number of a new player.
    pub(super) fn add_player(&self) -> usize {
        let mut records = self.records();
        records.push(PlayerRecord::default());
        records.len() - 1
    }

    pub(super) fn phase(&self) -> Phase {
        *lock(&self.phase)
    }

    pub(super) fn begin(&self, phase: Phase) {
        *lock(&self.phase) = phase;
    }

    pub(super) fn records(&self) -> MutexGuard<'_, Vec<PlayerRecord>> {
        lock(&self.records)
    }

    pub(super) fn frames(&self) -> MutexGuard<'_, Vec<ShownFrame>> {
        lock(&self.frames)
    }
}

/// What a player reports about itself.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct PlayerRecord {
    pub(super) join: Option<Join>,
    /// Whether the player has joined, and its initial proposals are confirmed.
    pub(super) is_ready: bool,

    pub(super) failure: Option<String>,
    /// The time that the server took to confirm each probe during the measurement.
    pub(super) confirmations: Vec<Micros>,
}

/// The cost of joining, from the first attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Join {
    pub(super) time: Micros,
    pub(super) bytes: u64,
    pub(super) nodes: usize,
}

/// Estimates the bytes on the wire, assuming that items which arrive together share packets.
#[derive(Debug, Default)]
pub(super) struct WireEstimate {
    bytes: u64,
    last_at: Micros,
    /// The free bytes in the last packet.
    free: u64,
}

impl WireEstimate {
    pub(super) fn add(&mut self, now: Micros, payload: usize) {
        let (item, capacity) = (
            payload as u64 + ITEM_BYTES,
            MAX_UDP_PAYLOAD_BYTES as u64 + IP_UDP_HEADER_BYTES - PACKET_BYTES,
        );
        if now != self.last_at || item > self.free {
            let packets = item.div_ceil(capacity);
            self.bytes += packets * PACKET_BYTES;
            self.free = packets * capacity;
        }
        self.bytes += item;
        self.free -= item;
        self.last_at = now;
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }
}

/// Locks a mutex. A player's panic is reported by its thread.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
