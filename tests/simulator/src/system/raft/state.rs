//! The state machine: a list, kept as the last sequence number of each player and a digest of all
//! operations.

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use synced_protocol::id::mix;

use crate::system::Op;

/// A command that appends to the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Append {
    /// The player.
    pub player: u64,
    /// The player's sequence number, from 1.
    pub seq: u64,
    /// The operation.
    pub op: Op,
}

const APPEND_BYTES: usize = 24;

impl Append {
    /// Encodes a log entry, with padding.
    #[must_use]
    pub fn encode(self, padding: usize) -> Bytes {
        let mut bytes = BytesMut::with_capacity(APPEND_BYTES + padding);
        for number in [self.player, self.seq, self.op.0] {
            bytes.put_u64_le(number);
        }
        bytes.put_bytes(0, padding);
        bytes.freeze()
    }

    /// Decodes the result of [`Append::encode`].
    #[must_use]
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        if bytes.len() < APPEND_BYTES {
            return None;
        }
        Some(Self {
            player: bytes.get_u64_le(),
            seq: bytes.get_u64_le(),
            op: Op(bytes.get_u64_le()),
        })
    }
}

/// The state of the list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListState {
    last_seq: BTreeMap<u64, u64>,
    digest: u64,
}

impl ListState {
    /// Applies a command; returns whether it is new.
    pub fn apply(&mut self, append: Append) -> bool {
        let last = self.last_seq.entry(append.player).or_default();
        if append.seq <= *last {
            return false;
        }
        *last = append.seq;
        self.append(append);
        true
    }

    const fn append(&mut self, append: Append) {
        self.digest = mix(self.digest ^ mix(append.op.0) ^ append.player);
    }

    /// The sequence number of a player's last operation.
    #[must_use]
    pub fn last_seq(&self, player: u64) -> u64 {
        self.last_seq.get(&player).copied().unwrap_or(0)
    }

    /// A digest of all operations in their order.
    #[must_use]
    pub const fn digest(&self) -> u64 {
        self.digest
    }

    /// Encodes a snapshot.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut bytes = BytesMut::new();
        bytes.put_u64_le(self.digest);
        for (player, seq) in &self.last_seq {
            bytes.put_u64_le(*player);
            bytes.put_u64_le(*seq);
        }
        bytes.freeze()
    }

    /// Decodes the result of [`ListState::encode`].
    #[must_use]
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut state = Self {
            digest: bytes.try_get_u64_le().ok()?,
            ..Self::default()
        };
        while bytes.has_remaining() {
            let player = bytes.try_get_u64_le().ok()?;
            state.last_seq.insert(player, bytes.try_get_u64_le().ok()?);
        }
        Some(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Append = Append {
        player: 7,
        seq: 1,
        op: Op(9),
    };

    #[test]
    fn a_repeated_command_is_ignored() {
        let mut state = ListState::default();
        assert!(state.apply(FIRST));
        let digest = state.digest();
        assert!(!state.apply(FIRST));
        assert_eq!((state.digest(), state.last_seq(7)), (digest, 1));
    }

    #[test]
    fn entries_and_snapshots_round_trip() {
        assert_eq!(Append::decode(&FIRST.encode(100)), Some(FIRST));
        assert_eq!(Append::decode(b"short"), None);
        let mut state = ListState::default();
        state.apply(FIRST);
        assert_eq!(ListState::decode(&state.encode()), Some(state));
        assert_eq!(ListState::decode(b"short"), None);
    }
}
