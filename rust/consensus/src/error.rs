//! Error types for configuration, proposals, leader transfers and membership changes.

use std::fmt;

use synced_protocol::id::{GroupId, ServerId};

/// An error that prevents consensus from starting and requires operator action.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConsensusError {
    /// A setting is out of range. The string names the setting and its range.
    #[error("{0}")]
    Config(String),
    /// The stored log is corrupt or was not written by this program. The string describes the
    /// problem.
    #[error("the stored log of {0} is invalid: {1}")]
    Stored(GroupId, String),
}

/// Why a proposal was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// This server is not the leader, has not committed an entry in its term yet, or is
    /// transferring its leadership.
    #[error(fmt = not_leader)]
    NotLeader {
        /// The leader, if known.
        leader: Option<ServerId>,
    },
    /// Too many bytes are uncommitted: wait for commits.
    #[error("too many entries are waiting to be committed")]
    InFlight,
    /// The data is empty or larger than
    /// [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES).
    #[error("an entry is empty or too large")]
    Size,
}

fn not_leader(leader: &Option<ServerId>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match leader {
        Some(leader) => write!(f, "{leader} is the leader"),
        None => f.write_str("no leader is available"),
    }
}

/// Why a leader transfer or a membership change was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// This server is not the leader.
    #[error(fmt = not_leader_for_change)]
    NotLeader {
        /// The leader, if known.
        leader: Option<ServerId>,
    },
    /// This server has no such group.
    #[error("{0} does not exist")]
    NoSuchGroup(GroupId),
    /// The target of the leader transfer is not a voter, is unreachable, or already leads.
    #[error("cannot transfer leadership to {0}: choose a reachable voter that is not the leader")]
    InvalidTransferee(ServerId),
    /// No other voter is reachable.
    #[error("no other voter is reachable: start another server and try again")]
    NoTransferee,
    /// The requested members are invalid. The string describes how to correct the request.
    #[error("{0}")]
    Members(String),
}

fn not_leader_for_change(leader: &Option<ServerId>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match leader {
        Some(leader) => write!(f, "{leader} is the leader: send the request to that server"),
        None => f.write_str("no leader is available: try again"),
    }
}
