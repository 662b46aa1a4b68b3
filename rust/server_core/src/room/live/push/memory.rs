//! The memory that a site's live values take on their way to receivers.

use synced_protocol::message::NetworkHash;

use crate::{
    gateway::{attempts::Requester, ledger::Holding},
    room::io::RoomIo,
};

/// The entries that each table gets regardless of the ledger, so that full queues do not stop a
/// small game.
pub(super) const ENTRIES_MIN: usize = 64;

/// What a site may allocate during one event.
#[derive(Debug)]
pub(super) struct Allowance {
    network: NetworkHash,
    free: usize,
    taken: usize,
    has_refused: bool,
}

impl Allowance {
    pub(super) fn of(network: NetworkHash, io: &mut RoomIo<'_>) -> Self {
        let free = io
            .gateway
            .ledger()
            .free_for_streams(Requester::site_of(network));
        Self {
            network,
            free,
            taken: 0,
            has_refused: false,
        }
    }

    pub(super) const fn free(&self) -> usize {
        self.free.saturating_sub(self.taken)
    }

    /// Whether a table with this many `entries` may store one of `bytes` bytes. `exists` returns
    /// whether that only replaces an entry.
    pub(super) fn admits(
        &mut self,
        entries: usize,
        bytes: usize,
        exists: impl FnOnce() -> bool,
    ) -> bool {
        let is_admitted = bytes <= self.free() || entries < ENTRIES_MIN || exists();
        self.has_refused |= !is_admitted;
        is_admitted
    }

    pub(super) const fn take(&mut self, bytes: usize) {
        self.taken += bytes;
    }

    /// Enters what was taken in the ledger.
    pub(super) fn settle(self, io: &mut RoomIo<'_>) {
        hold(self.network, self.taken, io);
        if self.has_refused {
            io.gateway.log_audience(io.now, self.network);
        }
    }
}

/// Charges memory until the room is counted again.
pub(super) fn hold(network: NetworkHash, bytes: usize, io: &mut RoomIo<'_>) {
    let (payer, holding) = (Requester::site_of(network), Holding::of_queues(bytes));
    io.gateway
        .ledger()
        .hold(io.now, io.cluster.id(), payer, holding);
}
