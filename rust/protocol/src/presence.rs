//! Whether a player is at the game.

use serde::{Deserialize, Serialize};

use crate::time::Micros;

/// How long a room keeps the place of an absent player, unless it has another setting.
pub const RESUME_GRACE: Micros = Micros::from_secs(300);
/// The longest time for which a room can keep a place.
pub const RESUME_GRACE_MAX: Micros = Micros::from_secs(3_600);

/// A player's state in the log. The order is that of the preference for a role.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Presence {
    /// The player plays.
    #[default]
    Present,
    /// The game runs, but its player is in a menu or has taken the headset off. The player hands
    /// over its roles, and keeps everything else.
    Away,
    /// The game is suspended or silent. Other players can take what a departure would release.
    Absent,
}

/// What a running game reports about its player.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwayReport {
    /// Whether the player is [away](Presence::Away).
    pub is_away: bool,
    /// Whether another player should be the host, and the authority of this player's levels. That
    /// equals `is_away`, unless the game uses Godot's multiplayer, whose peer 1 must be the host.
    pub declines_roles: bool,
}

impl AwayReport {
    /// Returns the report of a player who declines the roles exactly while it is away.
    #[must_use]
    pub const fn new(is_away: bool) -> Self {
        Self {
            is_away,
            declines_roles: is_away,
        }
    }
}
