//! The messages between players and servers.

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// A request of a player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PlayerRequest {
    /// Joins.
    Hello {
        /// The player.
        player: u64,
    },
    /// Appends an operation.
    Append {
        /// The sequence number.
        seq: u64,
        /// The operation.
        op: u64,
    },
}

/// A reply of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerReply {
    /// The player has joined.
    Welcome {
        /// The last applied index.
        index: u64,
        /// The last applied sequence number of this player.
        last_seq: u64,
    },
    /// This server is not the leader.
    NotLeader,
    /// An operation was committed.
    Appended {
        /// The log index.
        index: u64,
        /// The sequence number.
        seq: u64,
    },
}

impl PlayerRequest {
    /// Encodes the message.
    #[must_use]
    pub(super) fn encode(self) -> Bytes {
        match self {
            Self::Hello { player } => encode(0, [player, 0]),
            Self::Append { seq, op } => encode(1, [seq, op]),
        }
    }

    /// Decodes a message. Returns `None` if it is invalid.
    #[must_use]
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        match decode(bytes)? {
            (0, player, _) => Some(Self::Hello { player }),
            (1, seq, op) => Some(Self::Append { seq, op }),
            _ => None,
        }
    }
}

impl ServerReply {
    /// Encodes the message.
    #[must_use]
    pub(super) fn encode(self) -> Bytes {
        match self {
            Self::Welcome { index, last_seq } => encode(0, [index, last_seq]),
            Self::NotLeader => encode(1, [0, 0]),
            Self::Appended { index, seq } => encode(2, [index, seq]),
        }
    }

    /// Decodes a message. Returns `None` if it is invalid.
    #[must_use]
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        match decode(bytes)? {
            (0, index, last_seq) => Some(Self::Welcome { index, last_seq }),
            (1, ..) => Some(Self::NotLeader),
            (2, index, seq) => Some(Self::Appended { index, seq }),
            _ => None,
        }
    }
}

fn encode(tag: u8, numbers: [u64; 2]) -> Bytes {
    let mut bytes = BytesMut::with_capacity(17);
    bytes.put_u8(tag);
    for number in numbers {
        bytes.put_u64_le(number);
    }
    bytes.freeze()
}

fn decode(mut bytes: &[u8]) -> Option<(u8, u64, u64)> {
    let tag = bytes.try_get_u8().ok()?;
    let first = bytes.try_get_u64_le().ok()?;
    Some((tag, first, bytes.try_get_u64_le().ok()?))
}
