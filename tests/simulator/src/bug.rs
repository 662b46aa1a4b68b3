//! Bugs that are injected on purpose, to test that the checker finds them (mutation testing).

use std::{fmt, str::FromStr};

/// A bug that is injected between the code under test and its environment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum InjectedBug {
    /// The disk acknowledges writes before they are durable.
    EarlyPublish,
    /// The disk loses the vote when the process is killed.
    LostVote,
    /// A player who reconnects repeats unresolved proposals under new sequence numbers.
    DoubleApply,
    /// The clock of a leader stops while the leader is partitioned, so its lease does not expire.
    StaleRead,
    /// A server that lost acknowledged entries restarts as the same replica.
    WrongRestart,
    /// A player of the bank sets balances without guarding their versions.
    UnguardedWrite,
    /// A player of the bank takes a change of server for an abort.
    HastyAbort,
    /// A player who changes rooms does not tell the next room what it has seen.
    ForgottenPast,
    /// The network turns a commit into an abort on its way to a participant.
    FlippedOutcome,
    /// The network loses every commit on its way to a participant.
    LostOutcome,
    /// A player is served the view of another player.
    WrongView,
    /// A player does not run the calls that it receives.
    LostCall,
    /// A game does not notice that it has stalled, and trusts its old copies of bodies.
    UnnoticedStall,
    /// After a pause, a game shows its moving bodies at their confirmed poses.
    RewoundStall,
    /// A game that returns claims the mechanism that it held, although others have moved it on.
    TrustedHold,
    /// A game takes a body whose mover has left for one that rests.
    LostInterruption,
    /// A hit counts without the defender's view.
    IgnoredDefense,
    /// Only the engine bounces a ball off a bat.
    UnsweptBat,
    /// A game spawns below a node of the previous round, without declaring it for its own.
    StaleAnchor,
    /// A game goes on predicting an attachment that was refused.
    UnheardRefusal,
    /// A game frees another player's scene inside a pooled scene, without taking it out first.
    PooledStranger,
    /// A game does not restore a node that another player has moved out of one that it has freed.
    LostChild,
}

/// Each bug with its name on the command line.
pub const INJECTED_BUGS: [(InjectedBug, &str); 22] = [
    (InjectedBug::EarlyPublish, "early-publish"),
    (InjectedBug::LostVote, "lost-vote"),
    (InjectedBug::DoubleApply, "double-apply"),
    (InjectedBug::StaleRead, "stale-read"),
    (InjectedBug::WrongRestart, "wrong-restart"),
    (InjectedBug::UnguardedWrite, "unguarded-write"),
    (InjectedBug::HastyAbort, "hasty-abort"),
    (InjectedBug::ForgottenPast, "forgotten-past"),
    (InjectedBug::FlippedOutcome, "flipped-outcome"),
    (InjectedBug::LostOutcome, "lost-outcome"),
    (InjectedBug::WrongView, "wrong-view"),
    (InjectedBug::LostCall, "lost-call"),
    (InjectedBug::UnnoticedStall, "unnoticed-stall"),
    (InjectedBug::RewoundStall, "rewound-stall"),
    (InjectedBug::TrustedHold, "trusted-hold"),
    (InjectedBug::LostInterruption, "lost-interruption"),
    (InjectedBug::IgnoredDefense, "ignored-defense"),
    (InjectedBug::UnsweptBat, "unswept-bat"),
    (InjectedBug::StaleAnchor, "stale-anchor"),
    (InjectedBug::UnheardRefusal, "unheard-refusal"),
    (InjectedBug::PooledStranger, "pooled-stranger"),
    (InjectedBug::LostChild, "lost-child"),
];

impl FromStr for InjectedBug {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = INJECTED_BUGS.iter().find(|(_, name)| *name == text);
        found.map(|(bug, _)| *bug).ok_or_else(|| {
            let names = INJECTED_BUGS.map(|(_, name)| name).join(", ");
            format!("expected one of {names}")
        })
    }
}

impl fmt::Display for InjectedBug {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let found = INJECTED_BUGS.iter().find(|(bug, _)| bug == self);
        f.write_str(found.map_or("", |(_, name)| name))
    }
}
