//! Error types for configuration, proposals, leader transfers and membership changes.

use std::fmt;

use synced_protocol::id::{GroupId, ServerId};

/// An error that prevents consensus from starting and requires operator action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConsensusError {
    /// A setting is out of range. The string names the setting and its range.
    Config(String),
    /// The stored log is corrupt or was not written by this program. The string describes the
    /// problem.
    Stored(GroupId, String),
}

impl fmt::Display for ConsensusError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Config(what) => f.write_str(what),
            Self::Stored(group, what) => write!(f, "the stored log of {group} is invalid: {what}"),
        }
    }
}

impl std::error::Error for ConsensusError {}

/// Why a proposal was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProposeError {
    /// This server is not the leader, has not committed an entry in its term yet, or is
    /// transferring its leadership.
    NotLeader {
        /// The leader, if known.
        leader: Option<ServerId>,
    },
    /// Too many bytes are uncommitted: wait for commits.
    InFlight,
    /// The data is empty or larger than
    /// [`MAX_FRAME_BYTES`](synced_protocol::limits::MAX_FRAME_BYTES).
    Size,
}

impl fmt::Display for ProposeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader {
                leader: Some(leader),
            } => write!(f, "{leader} is the leader"),
            Self::NotLeader { leader: None } => f.write_str("no leader is available"),
            Self::InFlight => f.write_str("too many entries are waiting to be committed"),
            Self::Size => f.write_str("an entry is empty or too large"),
        }
    }
}

impl std::error::Error for ProposeError {}

/// Why a leader transfer or a membership change was rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChangeError {
    /// This server is not the leader.
    NotLeader {
        /// The leader, if known.
        leader: Option<ServerId>,
    },
    /// This server has no such group.
    NoSuchGroup(GroupId),
    /// The target of the leader transfer is not a voter, is unreachable, or already leads.
    InvalidTransferee(ServerId),
    /// No other voter is reachable.
    NoTransferee,
    /// The requested members are invalid. The string describes how to correct the request.
    Members(String),
}

impl fmt::Display for ChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotLeader {
                leader: Some(leader),
            } => write!(f, "{leader} is the leader: send the request to that server"),
            Self::NotLeader { leader: None } => f.write_str("no leader is available: try again"),
            Self::NoSuchGroup(group) => write!(f, "{group} does not exist"),
            Self::InvalidTransferee(server) => {
                write!(
                    f,
                    "cannot transfer leadership to {server}: choose a reachable voter that is not the leader"
                )
            }
            Self::NoTransferee => {
                f.write_str("no other voter is reachable: start another server and try again")
            }
            Self::Members(what) => f.write_str(what),
        }
    }
}

impl std::error::Error for ChangeError {}
