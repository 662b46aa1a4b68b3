//! The exchange by which one replica obtains the state of another, and pays only for what differs.
//!
//! The [`Source`] asks the fetching side for cells of its sketch until it knows the differing
//! items. It then sends their corrections and the server-only state, and the [`Fetch`] verifies the
//! digest of the result. Both sides work on frozen worlds, in steps of about a millisecond.

mod fetch;
mod source;

use synced_protocol::{
    id::ServerId,
    replica::{AgreementMessage, ExchangeStep},
    time::Micros,
};

pub(super) use self::{
    fetch::{Fetch, FetchError},
    source::Source,
};
use crate::room::io::RoomIo;

/// How long the other side may be silent, apart from the time that it needs for a large world.
const SILENCE_MAX: Micros = Micros::from_secs(2);
/// Decoding and sketching a world take well under a microsecond for this many bytes.
const BYTES_PER_MICROSECOND: u64 = 4;
/// An exchange lasts at most this many times its longest silence.
const SILENCES_MAX: u64 = 30;

/// The other side of an exchange, and the time that it is given.
#[derive(Debug)]
pub(super) struct Channel {
    peer: ServerId,
    number: u32,
    patience: Micros,
    heard_at: Micros,
    ends_at: Micros,
}

impl Channel {
    /// `bytes` is the size of the world.
    pub(super) fn new(now: Micros, peer: ServerId, number: u32, bytes: usize) -> Self {
        let patience = SILENCE_MAX + Micros(bytes as u64 / BYTES_PER_MICROSECOND);
        Self {
            peer,
            number,
            patience,
            heard_at: now,
            ends_at: now + Micros(patience.0 * SILENCES_MAX),
        }
    }

    pub(super) const fn peer(&self) -> ServerId {
        self.peer
    }

    pub(super) fn deadline(&self) -> Micros {
        self.ends_at.min(self.heard_at + self.patience)
    }

    /// Returns whether a message belongs to this exchange, and then restarts the silence.
    pub(super) fn hear(&mut self, now: Micros, from: ServerId, number: u32) -> bool {
        let is_own = (from, number) == (self.peer, self.number);
        if is_own {
            self.heard_at = now;
        }
        is_own
    }

    pub(super) fn send(&self, step: ExchangeStep, io: &mut RoomIo<'_>) {
        io.cluster.send_agreement(
            io.now,
            self.peer,
            &AgreementMessage::Exchange(self.number, step),
        );
    }
}
