//! This player's part in the session's levels. The roster has the confirmed levels of each player.

use synced_client::rounds::{Load, Rounds};
use synced_protocol::{
    time::Micros,
    whereabouts::{Destination, LevelEntry, Round, SceneKey, Whereabouts},
};

use crate::state::Proposal;

/// The time before a rejected report is repeated.
const RETRY_AFTER: Micros = Micros::from_secs(1);
/// The time for which players may still be building their levels, before paths are compared.
const COMPARE_AFTER: Micros = Micros::from_secs(3);

/// What this player has reported and has yet to do about levels, in one session.
#[derive(Debug, Default)]
pub(crate) struct LevelState {
    rounds: Rounds,
    reported: Option<Box<Whereabouts>>,
    is_reported: bool,
    retry_at: Micros,
    compare_at: Option<Micros>,
    destination: Destination,
    /// The file of a destination that has yet to be loaded.
    order: Option<String>,
    /// The ends of rounds that follow the next report.
    ends: Vec<Proposal>,
    is_world_saved: bool,
}

impl LevelState {
    pub(crate) const fn rounds(&self) -> &Rounds {
        &self.rounds
    }

    pub(crate) const fn outdate_report(&mut self) {
        self.is_reported = false;
    }

    pub(crate) fn is_report_due(&self, now: Micros) -> bool {
        !self.is_reported && now >= self.retry_at
    }

    /// Returns the report to send, unless the session already has it.
    pub(crate) fn report(&mut self, mut own: Whereabouts) -> Option<Box<Whereabouts>> {
        self.rounds.report(&mut own.scenes);
        own.destination = self.destination;
        own.keeps_levels |= self.is_world_saved;
        self.is_reported = true;
        let is_new = self.reported.as_deref() != Some(&own);
        is_new.then(|| self.reported.insert(Box::new(own)).clone())
    }

    pub(crate) fn report_rejected(&mut self, now: Micros) {
        (self.reported, self.is_reported) = (None, false);
        self.retry_at = now + RETRY_AFTER;
    }

    /// See [`Rounds::loaded`].
    pub(crate) fn loaded(&mut self, level: SceneKey, load: Load) -> Option<Round> {
        self.outdate_report();
        self.rounds.loaded(level, load)
    }

    pub(crate) fn queue_end(&mut self, end: Proposal) {
        self.ends.push(end);
    }

    /// Withdraws the order to restart a level, which a late joiner would otherwise carry out.
    pub(crate) fn end_refused(&mut self, level: SceneKey) {
        if self.destination.ends.level == level {
            self.destination.ends = Round::default();
            self.rounds.refused();
            self.outdate_report();
        }
    }

    /// Whether the host has ordered a restart of this level, which is still in its old round.
    pub(crate) fn is_restarting(&self, level: SceneKey) -> bool {
        let ends = self.destination.ends;
        ends.level == level
            && self
                .rounds
                .level(level)
                .is_some_and(|entry| entry.round <= ends.number)
    }

    pub(crate) fn take_ends(&mut self) -> Vec<Proposal> {
        std::mem::take(&mut self.ends)
    }

    pub(crate) const fn destination(&self) -> &Destination {
        &self.destination
    }

    /// Adopts a destination, and has it loaded unless this player `has_arrived`.
    pub(crate) fn head_for(&mut self, destination: &Destination, has_arrived: bool) {
        self.destination = *destination;
        self.rounds
            .set_order((!has_arrived).then_some(destination.ends));
        self.order = (!has_arrived).then(|| destination.file.to_string());
        self.outdate_report();
    }

    pub(crate) const fn take_order(&mut self) -> Option<String> {
        self.order.take()
    }

    /// Records that the destination cannot be loaded.
    pub(crate) fn give_up_order(&mut self) {
        self.rounds.set_order(None);
        self.outdate_report();
    }

    /// Records a player's confirmed report.
    pub(crate) fn moved(
        &mut self,
        from: &Whereabouts,
        to: &Whereabouts,
        is_own: bool,
        now: Micros,
    ) {
        if is_own {
            self.rounds.confirmed(&to.scenes);
        }
        if from.scope != to.scope {
            self.compare_at = Some(now + COMPARE_AFTER);
        }
    }

    /// Records a level's confirmed state.
    pub(crate) fn changed(&mut self, level: SceneKey, entry: Option<LevelEntry>) {
        if self.rounds.changed(level, entry) {
            self.outdate_report();
        }
    }

    /// Returns `true` once after the players' paths have stopped changing.
    pub(crate) fn take_comparison(&mut self, now: Micros) -> bool {
        self.compare_at.take_if(|at| *at <= now).is_some()
    }

    pub(crate) const fn mark_world_saved(&mut self) {
        self.is_world_saved = true;
        self.outdate_report();
    }
}
