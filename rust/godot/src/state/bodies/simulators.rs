//! Tracks whether the players who simulate bodies are still sending updates.

use std::collections::BTreeMap;

use synced_protocol::{id::PlayerId, time::Micros};

/// The local time of each player's last activity as a simulator.
#[derive(Debug, Default)]
pub(crate) struct SimulatorActivity {
    active_at: BTreeMap<PlayerId, Micros>,
    /// The last time at which all received events had been applied. Silence is measured up to this
    /// time, so that a long frame does not make players appear inactive.
    applied_at: Micros,
}

impl SimulatorActivity {
    /// Records that the player has sent a body's state, or is about to.
    pub(crate) fn record_activity(&mut self, player: PlayerId, now: Micros) {
        self.active_at.insert(player, now);
    }

    /// Ends every silence, because this game could not listen.
    pub(crate) fn restart(&mut self, now: Micros) {
        self.active_at.values_mut().for_each(|at| *at = now);
    }

    /// Removes a player who has left.
    pub(crate) fn remove(&mut self, player: PlayerId) {
        self.active_at.remove(&player);
    }

    pub(crate) const fn applied(&mut self, now: Micros) {
        self.applied_at = now;
    }

    /// The time since the player last sent a body's state.
    pub(crate) fn silence(&self, player: PlayerId) -> Micros {
        let active_at = self.active_at.get(&player);
        active_at.map_or(Micros::ZERO, |active_at| self.applied_at.since(*active_at))
    }
}
