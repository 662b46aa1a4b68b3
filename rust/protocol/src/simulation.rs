//! Simulation authority over unowned physics bodies, and how it moves between players.

use serde::{Deserialize, Serialize};

use crate::{
    id::{LogIndex, PlayerId},
    time::Micros,
};

/// The simulation authority of an unowned physics body. When bodies of two players collide, the
/// `Simulator` that compares greater takes over both, so the player who interacted most recently
/// wins.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub struct Simulator {
    /// The last log index before the player's interaction began. Zero if the body moves without any
    /// interaction.
    pub since: LogIndex,
    /// The simulating player, or [`PlayerId::SERVER`] if nobody simulates the body.
    pub player: PlayerId,
}

impl Simulator {
    /// Marks a body whose simulator or owner left before it came to rest. Its confirmed pose may be
    /// in mid-air, so a player has to resume the simulation. A resting body has the default value.
    pub const INTERRUPTED: Self = Self {
        since: LogIndex(1),
        player: PlayerId::SERVER,
    };
}

/// When a player touched a body. The touch conflicts with other players' touches that the player
/// had not seen, and the leader logs it only if it is earlier than all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TouchTime {
    /// The session time of the touch.
    pub at: Micros,
    /// The last log entry that the player had applied.
    pub seen: LogIndex,
}

/// The grounds on which a player claims simulation authority. They determine whether the claim
/// succeeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SimulationClaim {
    /// The player moves the bodies from any distance, as a teleport does. This claim has no time,
    /// so it loses every conflict with a [timed touch](Self::TimedTouch). Otherwise it succeeds.
    Touch {
        /// See [`Simulator::since`].
        since: LogIndex,
    },
    /// Bodies that the player simulates collide with the claimed bodies. This claim succeeds if the
    /// current [`Simulator`] compares less than the claimant.
    Contact {
        /// See [`Simulator::since`].
        since: LogIndex,
    },
    /// The bodies are moving, but their simulator is absent or they have none. This claim succeeds
    /// only if `from` is still the simulator.
    Takeover {
        /// The expected current simulator, or [`PlayerId::SERVER`] for none.
        from: PlayerId,
    },
    /// The player touches the bodies with a hand, a character or a held object. This claim succeeds
    /// unless it loses a conflict.
    TimedTouch {
        /// See [`Simulator::since`].
        since: LogIndex,
        /// Decides conflicts.
        time: TouchTime,
    },
    /// Another step of the transaction takes ownership of the bodies. This claim changes nothing,
    /// but the transaction is refused if the claim loses a conflict.
    Grab {
        /// Decides conflicts.
        time: TouchTime,
    },
}

impl SimulationClaim {
    /// Returns the simulator of a body after `player` has claimed it from `current`. The claim's
    /// log index is clamped to `now`.
    #[must_use]
    pub fn decide(self, current: Simulator, player: PlayerId, now: LogIndex) -> Simulator {
        let since = |since: LogIndex| Simulator {
            since: since.min(now),
            player,
        };
        match self {
            Self::Touch { since: begun } | Self::TimedTouch { since: begun, .. } => since(begun),
            Self::Contact { since: begun } if current == Simulator::INTERRUPTED => since(begun),
            Self::Contact { since: begun } => since(begun).max(current),
            Self::Takeover { from } if from == current.player => Simulator { player, ..current },
            Self::Takeover { .. } | Self::Grab { .. } => current,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: LogIndex = LogIndex(9);

    fn simulator(since: u64, player: u32) -> Simulator {
        Simulator {
            since: LogIndex(since),
            player: PlayerId(player),
        }
    }

    fn claim(claim: SimulationClaim, current: Simulator) -> Simulator {
        claim.decide(current, PlayerId(2), NOW)
    }

    #[test]
    fn a_touch_claim_takes_a_body_from_any_simulator() {
        let touch = SimulationClaim::Touch { since: LogIndex(3) };
        assert_eq!(claim(touch, simulator(7, 1)), simulator(3, 2));
    }

    #[test]
    fn the_later_interaction_wins_a_contact() {
        let contact = SimulationClaim::Contact { since: LogIndex(3) };
        for (current, taken) in [
            (simulator(0, 0), true),
            (simulator(2, 9), true),
            (simulator(3, 1), true),
            (simulator(3, 3), false),
            (simulator(4, 1), false),
        ] {
            assert_eq!(claim(contact, current) != current, taken, "{current:?}");
        }
    }

    #[test]
    fn any_contact_takes_an_interrupted_body() {
        let contact = SimulationClaim::Contact { since: LogIndex(0) };
        assert_eq!(claim(contact, Simulator::INTERRUPTED), simulator(0, 2));
    }

    #[test]
    fn a_claim_cannot_use_a_future_log_index() {
        let touch = SimulationClaim::Touch {
            since: LogIndex(u64::MAX),
        };
        assert_eq!(claim(touch, simulator(0, 0)), simulator(9, 2));
    }

    #[test]
    fn only_bodies_of_absent_players_are_taken_over() {
        let takeover = SimulationClaim::Takeover { from: PlayerId(1) };
        assert_eq!(claim(takeover, simulator(5, 1)), simulator(5, 2));
        assert_eq!(claim(takeover, simulator(5, 3)), simulator(5, 3));
    }
}
