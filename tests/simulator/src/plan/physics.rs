//! The section of a plan that makes the players play with balls.

use serde::Deserialize;

use super::validation::{PlanError, within};

/// A physics game. Each seed draws one value from each inclusive range.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PhysicsPlan {
    /// What the players do.
    pub game: PhysicsGame,
    /// The number of players at a time.
    pub players: [u64; 2],
    /// The number of shared bodies.
    pub balls: [u64; 2],
    /// The round trip between two players, through the server.
    pub round_trip_ms: [u64; 2],
    /// The packet loss on each player's link, in each direction.
    pub loss_percent: [u64; 2],
    /// The mean time until a player stalls or is replaced. Without it, neither happens.
    pub fault_every_ms: Option<u64>,
    /// The mean time between two frames of 50 to 300 ms in one game. Without it, there are none.
    pub long_frame_every_ms: Option<u64>,
}

/// What the players of a physics game do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PhysicsGame {
    /// The players stay at their places, and return the ball by scripted strokes.
    Rally,
    /// The players run after the balls, and strike, push, catch and throw them.
    Scramble,
    /// Two players attack, defend and cheat, and then exchange their seats. A third one hosts.
    Duel,
    /// Two connections forge contacts. The game always has four players, and no balls.
    Forgery,
    /// One or two players pull a drawer, which is the only body.
    Drawer,
}

impl PhysicsPlan {
    /// The game with which each seed of an adversary ends.
    pub(crate) const FORGERY: Self = Self {
        game: PhysicsGame::Forgery,
        players: [4, 4],
        balls: [1, 1],
        round_trip_ms: [0, 150],
        loss_percent: [0, 0],
        fault_every_ms: None,
        long_frame_every_ms: None,
    };

    pub(super) fn check(&self) -> Result<(), PlanError> {
        for (name, [from, to], min, max) in [
            ("physics.players", self.players, 2, 8),
            ("physics.balls", self.balls, 1, 8),
            ("physics.round_trip_ms", self.round_trip_ms, 0, 300),
            ("physics.loss_percent", self.loss_percent, 0, 10),
        ] {
            within(name, from, min, max)?;
            within(name, to, from, max)?;
        }
        for (name, ms) in [
            ("physics.fault_every_ms", self.fault_every_ms),
            ("physics.long_frame_every_ms", self.long_frame_every_ms),
        ] {
            ms.map_or(Ok(()), |ms| within(name, ms, 100, 3_600_000))?;
        }
        Ok(())
    }
}
