//! Decides which version of its game a room runs, and when it passes to another.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    limits::MAX_GAME_BYTES,
    message::{Game, Refusal},
};

use super::record::RoomRecord;
use crate::config::ServerConfig;

/// The rooms that lists and quick match offer to a client: those of its version, and the empty
/// rooms of versions that the server no longer carries.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct GameReach {
    game: Game,
    /// The versions of the game that the server carries.
    carried: Vec<String>,
}

impl GameReach {
    pub(crate) fn new<'a>(game: &Game, carried: impl Iterator<Item = &'a Game>) -> Self {
        let carried = carried.filter(|other| other.name == game.name);
        Self {
            game: game.clone(),
            carried: carried.map(|other| other.version.clone()).collect(),
        }
    }

    pub(super) fn includes(&self, room: &RoomRecord) -> bool {
        room.settings.as_ref().is_some_and(|settings| {
            settings.game == self.game
                || settings.game.name == self.game.name
                    && room.status.players == 0
                    && !self.carried.contains(&settings.game.version)
        })
    }
}

/// Checks that the server carries a client's game in the client's version.
pub(crate) fn check_carried(game: &Game, config: &ServerConfig) -> Result<(), Refusal> {
    if game.name.len().max(game.version.len()) > MAX_GAME_BYTES {
        return Err(Refusal::NameTooLong);
    }
    if config.carries(game) {
        return Ok(());
    }
    let nearest = config
        .games()
        .filter(|carried| carried.name == game.name)
        .last();
    Err(Refusal::Game {
        server: nearest.unwrap_or(&config.game).clone(),
        client: game.clone(),
    })
}

/// Whether a room passes to the carried version `to` when a player of that version needs it. The
/// default room follows the configuration instead.
pub(crate) fn can_pass(room: &RoomRecord, to: &Game, config: &ServerConfig) -> bool {
    room.settings.as_ref().is_some_and(|settings| {
        let from = &settings.game;
        // The players of a retired version cannot resume, so they need not be waited for.
        from.name == to.name
            && from != to
            && (!config.carries(from)
                || room.status.players == 0 && is_newer(&to.version, &from.version))
    })
}

/// Only numbers with dots have an order, because a wrong guess would drop a room's newer values.
fn is_newer(version: &str, than: &str) -> bool {
    let numbers = |text: &str| -> Option<Vec<u64>> {
        text.split('.').map(|part| part.parse().ok()).collect()
    };
    numbers(version)
        .zip(numbers(than))
        .is_some_and(|(version, than)| version > than)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_with_dots_are_ordered() {
        for (older, newer) in [("1", "2"), ("1.9", "1.10"), ("1.2", "1.2.1")] {
            assert!(is_newer(newer, older) && !is_newer(older, newer));
        }
        for other in ["", "2.0-beta", "9f3c", "1.0"] {
            assert!(!is_newer(other, "1.0") && !is_newer("1.0", other));
        }
    }
}
