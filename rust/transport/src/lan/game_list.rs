//! The games that were announced recently.

use synced_protocol::time::Micros;

use super::announcement::LanGame;

/// The maximum length of the list. Further games are ignored, so a flood displaces no listed game.
const GAMES_MAX: usize = 64;
/// How long a game stays listed without a sign of life, whatever lifetime its records claim.
pub(super) const SILENCE_MAX: Micros = Micros::from_secs(15);

/// The games in the order of their discovery.
#[derive(Debug, Default)]
pub(super) struct GameList {
    entries: Vec<Entry>,
}

#[derive(Debug)]
struct Entry {
    /// The name of the service instance, by which the game is withdrawn.
    instance: String,
    game: LanGame,
    seen_at: Micros,
}

impl GameList {
    /// Adds or refreshes a game. An entry never changes its address or its certificate, so the game
    /// that a player has chosen cannot be swapped for another.
    pub(super) fn saw(&mut self, instance: &str, game: LanGame, now: Micros) {
        let is_same = |entry: &Entry| {
            entry.game.fingerprint == game.fingerprint
                && entry.game.address.port() == game.address.port()
        };
        let known = self.entries.iter().position(is_same);
        let entry = Entry {
            instance: instance.to_owned(),
            game,
            seen_at: now,
        };
        match known {
            Some(index) if self.entries[index].game.address == entry.game.address => {
                self.entries[index] = entry;
            }
            None if self.entries.len() < GAMES_MAX => self.entries.push(entry),
            _ => {}
        }
    }

    pub(super) fn withdraw(&mut self, instance: &str) {
        self.entries.retain(|entry| entry.instance != instance);
    }

    pub(super) fn expire(&mut self, now: Micros) {
        self.entries
            .retain(|entry| now - entry.seen_at < SILENCE_MAX);
    }

    pub(super) fn games(&self) -> impl Iterator<Item = &LanGame> {
        self.entries.iter().map(|entry| &entry.game)
    }
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, SocketAddrV4};

    use super::*;
    use crate::tls::fingerprint::Fingerprint;

    fn game(certificate: u8, host: u8) -> LanGame {
        LanGame {
            name: "Den".to_owned(),
            version: String::new(),
            is_joinable: true,
            address: SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, host), 4870),
            fingerprint: Fingerprint([certificate; 32]),
        }
    }

    #[test]
    fn a_game_expires_unless_it_is_seen_again_at_its_address() {
        let mut list = GameList::default();
        for (instance, certificate) in [("silent", 1), ("alive", 2), ("moved", 3)] {
            list.saw(instance, game(certificate, 1), Micros(0));
        }
        list.saw("alive", game(2, 1), Micros(1));
        list.saw("moved", game(3, 2), Micros(1));
        list.expire(SILENCE_MAX - Micros(1));
        assert!(list.games().eq(&[game(1, 1), game(2, 1), game(3, 1)]));
        list.expire(SILENCE_MAX);
        assert!(list.games().eq(&[game(2, 1)]));
    }

    #[test]
    fn a_flood_neither_replaces_nor_displaces_a_listed_game() {
        let mut list = GameList::default();
        for certificate in 0..=u8::MAX {
            list.saw("one name", game(certificate, 1), Micros(0));
        }
        assert_eq!(list.games().count(), GAMES_MAX);
        assert_eq!(list.games().next(), Some(&game(0, 1)));
    }
}
