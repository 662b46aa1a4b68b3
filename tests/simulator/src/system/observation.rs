//! What players do and see, as the checker records it.

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex};

/// The id of an operation that a player proposed, unique in a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Op(pub u64);

/// An observation of a player.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Observation {
    /// The player has joined or resumed, with the state at this index.
    Joined {
        /// The index.
        index: LogIndex,
    },
    /// An entry was committed.
    Confirmed {
        /// The log index.
        index: LogIndex,
        /// The operation, if this player proposed it.
        own: Option<Op>,
        /// The entry's timestamp.
        timestamp: HlcTimestamp,
    },
    /// A proposal of this player was resolved while the player was disconnected. Its effect, if
    /// any, is part of the current state.
    Settled(Op),
    /// A proposal of this player was rejected.
    Rejected(Op),
    /// A call, which every player receives once, was executed.
    Called(Op),
}

/// Returns whether a player's frame is a join request.
#[must_use]
pub fn is_join_request(frame: &[u8]) -> bool {
    // The first frame of a connection starts with the protocol's preface, and `Hello` is the first
    // variant of the messages.
    let message = frame.strip_prefix(b"SYND").and_then(|rest| rest.get(12..));
    message.unwrap_or(frame).first() == Some(&0)
}
