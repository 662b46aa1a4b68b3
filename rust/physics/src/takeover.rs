//! Decides which player takes a body over: the one who interacts later, or who is not silent.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{LogIndex, PlayerId},
    time::Micros,
};

use crate::thresholds::{INTERACTION_PAUSE, RANK_DELAY, SILENCE_MAX};

/// The local time of each player's last activity as a simulator.
#[derive(Debug, Default)]
pub struct SimulatorActivity {
    active_at: BTreeMap<PlayerId, Micros>,
    /// The last time at which all received events had been applied. Silence is measured up to this
    /// time, so that a long frame does not make players appear inactive.
    applied_at: Micros,
}

impl SimulatorActivity {
    /// Records that the player has sent a body's state, or is about to.
    pub fn record_activity(&mut self, player: PlayerId, now: Micros) {
        self.active_at.insert(player, now);
    }

    /// Ends every silence, because this game could not listen.
    pub(crate) fn restart(&mut self, now: Micros) {
        self.active_at.values_mut().for_each(|at| *at = now);
    }

    /// Removes a player who has left.
    pub fn remove(&mut self, player: PlayerId) {
        self.active_at.remove(&player);
    }

    /// Records that the received events have been applied up to the local time `now`.
    pub const fn applied(&mut self, now: Micros) {
        self.applied_at = now;
    }

    /// The time since the player last sent a body's state.
    pub(crate) fn silence(&self, player: PlayerId) -> Micros {
        let active_at = self.active_at.get(&player);
        active_at.map_or(Micros::ZERO, |active_at| self.applied_at.since(*active_at))
    }
}

/// This player's series of touches without a long pause.
#[derive(Debug, Default)]
pub(crate) struct Interaction {
    since: LogIndex,
    touched_at: Micros,
}

impl Interaction {
    /// Records a touch. Returns the last log index before the series began.
    pub(crate) fn touch(&mut self, now: Micros, log_index: LogIndex) -> LogIndex {
        if now.since(std::mem::replace(&mut self.touched_at, now)) > INTERACTION_PAUSE {
            self.since = log_index;
        }
        self.since
    }
}

/// Whether player `me` takes over from player `silent`, who has sent nothing for `silence`.
/// `players` lists all players in the session, in takeover order.
pub(crate) fn takes_over(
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
