//! The reference state of one room of the bank.

use std::collections::VecDeque;

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex, message::LogEntry};
use synced_world::World;

use crate::{
    bank::{
        nodes::{Holdings, is_bare, number},
        wallet::shared_digest,
    },
    checker::violation::{Invariant, Violation, ensure},
};

/// The number of states that are kept. No replica or player falls further behind.
const STATES_MAX: usize = 1 << 16;

/// A world that only applies a room's committed log, and its recent states.
#[derive(Debug, Default, Clone)]
pub(super) struct RoomLog {
    world: World,
    states: VecDeque<State>,
    /// What the room must hold, once it has its accounts.
    holdings: Option<Holdings>,
}

/// A room after an entry.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct State {
    pub(super) index: LogIndex,
    pub(super) hlc: HlcTimestamp,
    /// The digest of a server's state.
    pub(super) digest: u64,
    /// The digest of a player's view.
    pub(super) view: u64,
}

impl RoomLog {
    /// Begins with a world whose holdings have been checked.
    pub(super) fn starting_with(world: World) -> Self {
        let holdings = (!is_bare(&world)).then(|| Holdings::of(&world));
        Self {
            holdings,
            states: VecDeque::new(),
            world,
        }
    }

    /// Takes the states of the history before a recovery, which players and old replicas still
    /// show.
    pub(super) fn take_states(&mut self, earlier: Self) {
        self.states = earlier.states;
    }

    /// Continues with the equal world at the start of a new log.
    pub(super) fn restart(&mut self, world: World) {
        let hlc = self.states.back().copied().unwrap_or_default().hlc;
        self.states.push_back(State {
            index: world.log_index(),
            hlc,
            digest: world.replica_digest(),
            view: shared_digest(&world),
        });
        self.world = world;
    }

    pub(super) const fn world(&self) -> &World {
        &self.world
    }

    pub(super) const fn is_endowed(&self) -> bool {
        self.holdings.is_some()
    }

    /// Returns the state after the last entry up to `index`.
    pub(super) fn state(&self, index: LogIndex) -> Option<State> {
        let count = self.states.partition_point(|state| state.index <= index);
        self.states.get(count.checked_sub(1)?).copied()
    }

    /// Applies the next entry, which must change the room's holdings by exactly `change`.
    pub(super) fn apply(
        &mut self,
        index: LogIndex,
        entry: &LogEntry,
        change: Holdings,
    ) -> Result<(), Violation> {
        let (before, hlc) = (self.states.back().copied().unwrap_or_default(), entry.hlc);
        ensure!(
            hlc > before.hlc,
            CauseFirst,
            "it is stamped {hlc}, but an earlier entry is stamped {}",
            before.hlc
        );
        // A rejected entry is a part of the history too.
        let _ = self.world.apply(index, entry, &mut Vec::new());
        if self.states.len() == STATES_MAX {
            self.states.pop_front();
        }
        let view = shared_digest(&self.world);
        self.states.push_back(State {
            index,
            hlc,
            digest: self.world.replica_digest(),
            view,
        });
        if is_bare(&self.world) && !self.is_endowed()
            || view == before.view && change == Holdings::default()
        {
            return Ok(());
        }
        let found = Holdings::of(&self.world);
        // A data room has no endowment, and begins with a leg.
        let first = if change == Holdings::default() {
            found
        } else {
            change
        };
        let expected = self
            .holdings
            .replace(found)
            .map_or(first, |holdings| holdings + change);
        ensure!(
            found == expected,
            Conservation,
            "the room has {found:?} instead of {expected:?}"
        );
        ensure!(
            self.world.nodes().all(|node| number(node) >= 0),
            Conservation,
            "an account is overdrawn"
        );
        Ok(())
    }
}
