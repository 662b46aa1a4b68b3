//! The position of an export in a room's log.

use std::{fmt, str::FromStr};

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex};

use crate::feed::Follower;

const CLOSED: &str = "closed";
pub(crate) const SNAPSHOT: &str = "snapshot";

/// The state of a room up to which a sink has all events.
///
/// An index alone would not do: a server with a temporary world starts a new log each time, and a
/// later room may get the same code. The id of each event can be parsed as the cursor after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cursor {
    /// The index of the last entry.
    pub index: LogIndex,
    /// The digest of the world after that entry.
    pub digest: u64,
    /// The timestamp of that entry.
    pub time: HlcTimestamp,
    /// Whether the room was closed after that entry.
    pub is_closed: bool,
}

/// The error for a text that is not a [`Cursor`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the stored cursor is damaged")]
pub struct InvalidCursor;

impl Cursor {
    /// Returns the cursor after the last entry that a follower has applied.
    #[must_use]
    pub const fn of(follower: &Follower) -> Self {
        Self {
            index: follower.world().log_index(),
            digest: follower.world().digest(),
            time: follower.time(),
            is_closed: false,
        }
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}-{:016x}-{:016x}",
            self.index.0, self.digest, self.time.0
        )?;
        if self.is_closed {
            write!(f, "-{CLOSED}")?;
        }
        Ok(())
    }
}

impl FromStr for Cursor {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, InvalidCursor> {
        let mut parts = text.splitn(4, '-');
        let mut number = |radix| {
            parts
                .next()
                .and_then(|part| u64::from_str_radix(part, radix).ok())
                .ok_or(InvalidCursor)
        };
        Ok(Self {
            index: LogIndex(number(10)?),
            digest: number(16)?,
            time: HlcTimestamp(number(16)?),
            is_closed: match parts.next() {
                None | Some(SNAPSHOT) => false,
                Some(CLOSED) => true,
                Some(_) => return Err(InvalidCursor),
            },
        })
    }
}
