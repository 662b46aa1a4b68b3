//! The invariants, and reports of their violation.

use std::fmt;

use synced_protocol::time::Micros;

/// The invariants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Invariant {
    /// Raft's State Machine Safety: no two servers apply different entries at the same index, and none skips one.
    OneHistory,
    /// An entry is applied or reported to a player only after a quorum has stored it.
    NothingEarly,
    /// Durability: every confirmed proposal stays in the committed log, at the reported index. And the log skips no proposal.
    NothingLost,
    /// No proposal takes effect twice, and each is resolved once.
    ExactlyOnce,
    /// Causality: timestamps increase along each log and their order, and are later than what was closed and everything that the proposer had seen.
    CauseFirst,
    /// Nobody reads a state older than what was reported before to this player, or to anybody before its join.
    NoStaleRead,
    /// Raft's Election Safety: at most one leader per term. And at most one server holds a lease at any time.
    OneLeader,
    /// Convergence: all replicas and players have the same state at the same log index.
    SameState,
    /// Liveness: elections and convergence take bounded time once the faults are over.
    Progress,
    /// Writes to the disk are valid, and only stored entries are applied.
    SaneStore,
    /// No panic, no unexpected stop, no failed start.
    Sanity,
}

impl fmt::Display for Invariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::OneHistory => "one history",
            Self::NothingEarly => "nothing early",
            Self::NothingLost => "nothing lost",
            Self::ExactlyOnce => "exactly once",
            Self::CauseFirst => "cause first",
            Self::NoStaleRead => "no stale read",
            Self::OneLeader => "one leader",
            Self::SameState => "same state",
            Self::Progress => "progress",
            Self::SaneStore => "sane store",
            Self::Sanity => "sanity",
        })
    }
}

/// A violated invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The invariant.
    pub invariant: Invariant,
    /// Virtual time; the simulation sets it.
    pub at: Micros,
    /// What happened.
    pub what: String,
}

impl Violation {
    /// A violation without a time yet.
    pub fn new(invariant: Invariant, what: impl Into<String>) -> Self {
        Self {
            invariant,
            at: Micros::ZERO,
            what: what.into(),
        }
    }

    /// Adds where it was found to the description.
    #[must_use]
    pub fn found_at(mut self, place: impl fmt::Display) -> Self {
        self.what = format!("{place}: {}", self.what);
        self
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            invariant,
            at,
            what,
        } = self;
        write!(f, "\"{invariant}\" was broken at {} us: {what}", at.0)
    }
}
