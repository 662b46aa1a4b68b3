//! This player's part in the session's levels. The roster has the confirmed levels of each player.

use std::{collections::BTreeMap, ops::RangeInclusive};

use synced_client::rounds::{Load, Rounds, Standing};
use synced_protocol::{
    id::{ClientSeq, PlayerId},
    time::Micros,
    whereabouts::{Destination, LevelEntry, Round, SceneKey, Whereabouts},
};

use crate::proposals::Proposal;

/// The time before a rejected report is repeated.
const RETRY_AFTER: Micros = Micros::from_secs(1);
/// The time for which players may still be building their levels, before paths are compared.
const COMPARE_AFTER: Micros = Micros::from_secs(3);
/// How long a synced level waits for its round's set-up. Another player may never report that.
const START_PATIENCE: Micros = Micros::from_secs(3);

/// How far this game has come with the present instance and round of a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// Its nodes are being bound. With `is_arrival`, the game has entered it during the session.
    Binding { is_arrival: bool },
    /// The session has yet to decide the proposals up to this one.
    Confirming(ClientSeq),
    /// Its nodes have been synced since this local time.
    Synced(Micros),
    /// Scripts have been told that it is ready.
    Ready,
}

/// What this player has reported and has yet to do about levels, in one session.
#[derive(Debug, Default)]
pub struct LevelState {
    rounds: Rounds,
    progress: BTreeMap<SceneKey, Progress>,
    /// The last round of each open level that this game has set up. It outlasts a reload.
    started: BTreeMap<SceneKey, u64>,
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
    /// The round that this game plays in each level.
    pub const fn rounds(&self) -> &Rounds {
        &self.rounds
    }

    /// Has the whereabouts compared with the last report.
    pub const fn outdate_report(&mut self) {
        self.is_reported = false;
    }

    /// Whether the whereabouts may have changed, and may be reported now.
    pub fn is_report_due(&self, now: Micros) -> bool {
        !self.is_reported && now >= self.retry_at
    }

    /// Returns the report to send, unless the session already has it.
    pub fn report(&mut self, mut own: Whereabouts) -> Option<Box<Whereabouts>> {
        self.rounds.report(&mut own.scenes);
        self.progress
            .retain(|level, _| own.levels().any(|open| open == *level));
        self.started
            .retain(|level, _| self.progress.contains_key(level));
        for scene in &mut own.scenes {
            let Round { level, number } = scene.round;
            // Only a level has rounds to set up.
            scene.has_started = !scene.is_level || self.started.get(&level) == Some(&number);
            if scene.is_level {
                self.progress
                    .entry(level)
                    .or_insert(Progress::Binding { is_arrival: false });
            }
        }
        own.destination = self.destination;
        own.keeps_levels |= self.is_world_saved;
        self.is_reported = true;
        let is_new = self.reported.as_deref() != Some(&own);
        is_new.then(|| self.reported.insert(Box::new(own)).clone())
    }

    /// Has the report repeated after a pause.
    pub fn report_rejected(&mut self, now: Micros) {
        (self.reported, self.is_reported) = (None, false);
        self.retry_at = now + RETRY_AFTER;
    }

    /// See [`Rounds::loaded`].
    pub fn loaded(&mut self, level: SceneKey, load: Load) -> Option<Round> {
        self.outdate_report();
        let is_arrival = load == Load::Arrival;
        self.progress
            .insert(level, Progress::Binding { is_arrival });
        self.rounds.loaded(level, load)
    }

    /// Whether this game has entered a level in which the log has nobody yet.
    pub(crate) fn awaits_round(&self, level: SceneKey) -> bool {
        self.progress.get(&level) == Some(&Progress::Binding { is_arrival: true })
            && self.rounds.level(level).is_none()
    }

    /// Finds the levels whose nodes have become synced. `is_settled` tells whether no node is
    /// waiting, and `pending` has the undecided proposals.
    pub(crate) fn advance(
        &mut self,
        now: Micros,
        is_settled: bool,
        pending: Option<RangeInclusive<ClientSeq>>,
    ) {
        for (&level, progress) in &mut self.progress {
            let standing = self.rounds.standing(level);
            if !is_settled || !matches!(standing, Some(Standing::Current | Standing::Ahead)) {
                continue;
            }
            if let Progress::Binding { .. } = progress {
                // A game may never stop proposing, so later proposals do not count.
                let last = pending.as_ref().map(|pending| *pending.end());
                *progress = Progress::Confirming(last.unwrap_or_default());
            }
            if let Progress::Confirming(last) = *progress
                && pending
                    .as_ref()
                    .is_none_or(|pending| *pending.start() > last)
            {
                *progress = Progress::Synced(now);
            }
        }
    }

    /// Returns a synced level once, when its round is set up.
    pub(crate) fn take_ready(&mut self, now: Micros) -> Option<SceneKey> {
        self.progress.iter_mut().find_map(|(&level, progress)| {
            let Progress::Synced(since) = *progress else {
                return None;
            };
            let is_started = self.rounds.level(level).is_none_or(|entry| {
                entry.is_started || self.started.get(&level) == Some(&entry.round)
            });
            (is_started || now.since(since) >= START_PATIENCE).then(|| {
                *progress = Progress::Ready;
                level
            })
        })
    }

    /// Returns the round of a ready level that this player must set up.
    pub(crate) fn due_start(&self, me: PlayerId) -> Option<Round> {
        self.progress.iter().find_map(|(&level, &progress)| {
            let entry = self.rounds.level(level).filter(|entry| !entry.is_started)?;
            let is_due = matches!(progress, Progress::Synced(_) | Progress::Ready)
                && entry.referee == me
                && self.started.get(&level) != Some(&entry.round)
                && self.rounds.standing(level) == Some(Standing::Current);
            is_due.then_some(Round {
                level,
                number: entry.round,
            })
        })
    }

    /// Lets the next report say that a round is set up, which may end this player's authority.
    pub(crate) fn started(&mut self, round: Round) {
        self.started.insert(round.level, round.number);
        self.outdate_report();
    }

    /// Keeps the end of a round until the next report has been sent.
    pub fn queue_end(&mut self, end: Proposal) {
        self.ends.push(end);
    }

    /// Withdraws the order to restart a level, which a late joiner would otherwise carry out.
    pub fn end_refused(&mut self, level: SceneKey) {
        self.rounds.refused(level);
        if self.destination.ends.level == level {
            self.destination.ends = Round::default();
            self.outdate_report();
        }
    }

    /// Whether the host has ordered a restart of this level, which is still in its old round.
    pub fn is_restarting(&self, level: SceneKey) -> bool {
        let ends = self.destination.ends;
        ends.level == level
            && self
                .rounds
                .level(level)
                .is_some_and(|entry| entry.round <= ends.number)
    }

    /// Returns the ends of rounds that must follow the report.
    pub fn take_ends(&mut self) -> Vec<Proposal> {
        std::mem::take(&mut self.ends)
    }

    /// The newest level to which a host has sent all players.
    pub const fn destination(&self) -> &Destination {
        &self.destination
    }

    /// Adopts a destination, and has it loaded unless this player `has_arrived`.
    pub fn head_for(&mut self, destination: &Destination, has_arrived: bool) {
        self.destination = *destination;
        self.rounds
            .set_order((!has_arrived).then_some(destination.ends));
        self.order = (!has_arrived).then(|| destination.file.to_string());
        self.outdate_report();
    }

    /// Returns the file of a destination once, so that the game loads it.
    pub const fn take_order(&mut self) -> Option<String> {
        self.order.take()
    }

    /// Records that the destination cannot be loaded.
    pub fn give_up_order(&mut self) {
        self.rounds.set_order(None);
        self.outdate_report();
    }

    /// Records a player's confirmed report.
    pub fn moved(&mut self, from: &Whereabouts, to: &Whereabouts, is_own: bool, now: Micros) {
        if is_own {
            self.rounds.confirmed(&to.scenes);
        }
        if from.scope != to.scope {
            self.compare_at = Some(now + COMPARE_AFTER);
        }
    }

    /// Records a level's confirmed state.
    pub fn changed(&mut self, level: SceneKey, entry: Option<LevelEntry>) {
        if self.rounds.changed(level, entry) {
            // The present instance goes on in the new round.
            let progress = self.progress.entry(level);
            progress.and_modify(|progress| *progress = Progress::Binding { is_arrival: false });
            self.outdate_report();
        }
    }

    /// Returns `true` once after the players' paths have stopped changing.
    pub fn take_comparison(&mut self, now: Micros) -> bool {
        self.compare_at.take_if(|at| *at <= now).is_some()
    }

    /// Lets empty levels keep their state from now on.
    pub const fn mark_world_saved(&mut self) {
        self.is_world_saved = true;
        self.outdate_report();
    }
}
