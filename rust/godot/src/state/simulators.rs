//! Whether the players who simulate bodies still send them.

use std::collections::BTreeMap;

use synced_protocol::{id::PlayerId, time::Micros};

/// When each player was last heard of as a simulator, in local time.
#[derive(Debug, Default)]
pub(crate) struct SimulatorActivity {
    active_at: BTreeMap<PlayerId, Micros>,
    /// When all that had arrived was last applied. A frame that takes long makes nobody silent.
    applied_at: Micros,
}

impl SimulatorActivity {
    /// The player sent a body, or is about to.
    pub(crate) fn record_activity(&mut self, player: PlayerId, now: Micros) {
        self.active_at.insert(player, now);
    }

    /// The player has left.
    pub(crate) fn remove(&mut self, player: PlayerId) {
        self.active_at.remove(&player);
    }

    pub(crate) const fn applied(&mut self, now: Micros) {
        self.applied_at = now;
    }

    /// For how long a player has sent no body.
    pub(crate) fn silence(&self, player: PlayerId) -> Micros {
        let active_at = self.active_at.get(&player);
        active_at.map_or(Micros::ZERO, |active_at| self.applied_at.since(*active_at))
    }
}
