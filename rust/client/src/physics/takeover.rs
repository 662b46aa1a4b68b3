//! Decides which player takes over the bodies of an unresponsive player.

use synced_protocol::{id::PlayerId, time::Micros};

/// The first player in takeover order takes over a remotely simulated body after this long without
/// an update. This is longer than a frame hitch or two lost packets.
pub const SILENCE_MAX: Micros = Micros::from_millis(200);
/// Each further player waits this much longer than the previous player.
const RANK_DELAY: Micros = Micros::from_millis(40);

/// Whether player `me` takes over from player `silent`, who has sent nothing for `silence`.
/// `players` lists all players in the session, in takeover order.
#[must_use]
pub fn takes_over(
    me: PlayerId,
    silent: PlayerId,
    silence: Micros,
    players: impl Iterator<Item = PlayerId>,
) -> bool {
    if silence < SILENCE_MAX {
        return false;
    }
    let mut others = players.filter(|player| *player != silent);
    let rank = others.position(|player| player == me);
    rank.is_some_and(|rank| silence >= SILENCE_MAX + Micros(rank as u64 * RANK_DELAY.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn players_take_over_in_rank_order() {
        let players = [1, 2, 3].map(PlayerId);
        let takers = |silence| {
            let takes = |me: &PlayerId| {
                takes_over(
                    *me,
                    PlayerId(1),
                    Micros::from_millis(silence),
                    players.into_iter(),
                )
            };
            players
                .into_iter()
                .filter(takes)
                .map(|player| player.0)
                .collect::<Vec<_>>()
        };
        assert!(
            takers(190).is_empty(),
            "neither a hitch nor two lost packets change anything"
        );
        assert_eq!(takers(200), [2]);
        assert_eq!(takers(240), [2, 3]);
    }
}
