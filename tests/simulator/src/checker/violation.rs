//! The invariants, and reports of their violation.

use std::fmt;

use synced_protocol::time::Micros;

/// The invariants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Invariant {
    /// Raft's State Machine Safety: servers never apply different entries at the same index, and
    /// never skip an entry.
    OneHistory,
    /// An entry is applied or reported to a player only after a quorum has stored it.
    NothingEarly,
    /// Durability: every confirmed proposal stays in the committed log at the reported index, and
    /// the log skips no proposal.
    NothingLost,
    /// No proposal takes effect twice, and each is resolved once.
    ExactlyOnce,
    /// Causality: timestamps increase along the log, and are later than every timestamp that the
    /// proposer had seen.
    CauseFirst,
    /// A player's state never goes back in the log, and a joining player gets everything that any
    /// player had seen before the join.
    NoStaleRead,
    /// Raft's Election Safety: each term has at most one leader. In addition, at most one server
    /// holds the lease at any time.
    OneLeader,
    /// Convergence: all replicas and players have the same state at the same log index.
    SameState,
    /// Atomicity: all rooms resolve a transaction in the same way, and players are told and shown
    /// only that result.
    OneDecision,
    /// Coins and items change rooms only as committed transactions say, so none appear or vanish.
    Conservation,
    /// No player receives a value or a call that the rules hide from it.
    Secrecy,
    /// Nothing changes without the right to change it.
    Authorization,
    /// An address is charged for the work that it causes, and stays within its shares.
    Budget,
    /// Session time stays near the true time whatever the wall clocks show, so nothing expires
    /// early.
    TrueTime,
    /// A moving body soon has exactly one player who simulates it.
    OneMover,
    /// No screen shows a body take a step above the bound, or jump further than late news explains.
    SmoothMotion,
    /// All copies of a body come to rest at its confirmed pose.
    SameRest,
    /// A mechanism rests where the last running hand has left it, whoever returns afterward.
    KeptWork,
    /// All players get the same confirmed contacts, in the same order.
    SameContacts,
    /// An attack ends as it does offline, whoever hosts and whatever a player falsely claims.
    FairContacts,
    /// No spawn of a current round is lost, and no node of an ended round remains.
    WholeRounds,
    /// Each level with players has exactly one authority, who is in it.
    OneAuthority,
    /// Each round is set up once, unless its starter leaves or is replaced first.
    OneStart,
    /// A node has at most one instance in a game.
    OneInstance,
    /// A game that follows the manual has the session's tree, and gets no error.
    SameTree,
    /// A game keeps no state and no object for a node that is gone.
    NoLeftovers,
    /// Attachments have no cycle, no overfull socket and no missing holder. A held node belongs to
    /// its hand's player, has no simulator, and is the only way into transit.
    SoundAttachments,
    /// Every game soon shows the holder that the log has.
    SameHolder,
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
            Self::OneDecision => "one decision",
            Self::Conservation => "conservation",
            Self::Secrecy => "secrecy",
            Self::Authorization => "authorization",
            Self::Budget => "budget",
            Self::TrueTime => "true time",
            Self::OneMover => "one mover",
            Self::SmoothMotion => "smooth motion",
            Self::SameRest => "same rest",
            Self::KeptWork => "kept work",
            Self::SameContacts => "same contacts",
            Self::FairContacts => "fair contacts",
            Self::WholeRounds => "whole rounds",
            Self::OneAuthority => "one authority",
            Self::OneStart => "one start",
            Self::OneInstance => "one instance",
            Self::SameTree => "same tree",
            Self::NoLeftovers => "no leftovers",
            Self::SoundAttachments => "sound attachments",
            Self::SameHolder => "same holder",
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
    /// The virtual time of the violation, which the simulation fills in.
    pub at: Micros,
    /// A description of the violation.
    pub what: String,
}

impl Violation {
    /// Creates a violation whose time is not set yet.
    pub fn new(invariant: Invariant, what: impl Into<String>) -> Self {
        Self {
            invariant,
            at: Micros::ZERO,
            what: what.into(),
        }
    }

    /// Prefixes the description with a location.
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
        write!(f, "\"{invariant}\" was violated at {} us: {what}", at.0)
    }
}

/// Returns a violation of an invariant from the calling function, unless a condition holds.
macro_rules! ensure {
    ($condition:expr, $invariant:ident, $($what:tt)+) => {
        if !$condition {
            return Err(Violation::new(Invariant::$invariant, format!($($what)+)));
        }
    };
}
pub(crate) use ensure;
