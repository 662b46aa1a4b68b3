//! This player's part in the session's levels. The roster has the confirmed level of each player.

use std::collections::{BTreeMap, BTreeSet};

use godot::obj::InstanceId;
use synced_protocol::{
    id::NodeId,
    time::Micros,
    whereabouts::{Destination, SceneKey, Whereabouts},
};

use super::reloads::{RESTART_PATIENCE, Reloads};

/// The time before a rejected report is repeated.
const RETRY_AFTER: Micros = Micros::from_secs(1);
/// The time for which players may still be building their levels, before paths are compared.
const COMPARE_AFTER: Micros = Micros::from_secs(3);
/// The number of scenes that are remembered as visited, and as left.
const SCENES_MAX: usize = 1_024;

/// A restart by this host.
#[derive(Debug)]
struct Restart {
    path: String,
    stage: RestartStage,
    until: Micros,
}

#[derive(Debug)]
enum RestartStage {
    /// This instance of the level has yet to be replaced.
    Reopening(InstanceId),
    /// These spawned scenes can be ended only once their owners have released them.
    Clearing(BTreeSet<NodeId>),
}

/// What this player has reported and has yet to do about levels, in one session.
#[derive(Debug, Default)]
pub(crate) struct LevelState {
    reported: Option<Box<Whereabouts>>,
    is_reported: bool,
    retry_at: Micros,
    compare_at: Option<Micros>,
    destination: Destination,
    /// The destination that the others are told. It lags while the host reopens its level, whose
    /// end would remove what a faster guest has spawned in the new round.
    announced: Destination,
    restart: Option<Restart>,
    reloads: Reloads,
    /// Until then, the host may end the round that preceded this player's instance of its level.
    new_until: Micros,
    /// The level, if this player has reloaded it since entering it.
    reloaded: Option<SceneKey>,
    /// The file of a destination that has yet to be loaded.
    order: Option<String>,
    /// The paths of the scenes that this player has reported.
    visited: BTreeMap<SceneKey, String>,
    /// The scenes that a player has just left.
    left: BTreeSet<SceneKey>,
    is_world_saved: bool,
}

impl LevelState {
    pub(crate) const fn outdate_report(&mut self) {
        self.is_reported = false;
    }

    pub(crate) fn is_report_due(&self, now: Micros) -> bool {
        !self.is_reported && now >= self.retry_at
    }

    /// Returns the report to send, unless the session already has it.
    pub(crate) fn report(&mut self, mut own: Whereabouts, now: Micros) -> Option<Box<Whereabouts>> {
        self.reloaded.take_if(|it| *it != own.level);
        if !self.has_reported(own.level) {
            self.new_until = now + RESTART_PATIENCE;
        }
        if self.reopening().is_none() {
            self.announced = self.destination;
        }
        own.destination = self.announced;
        self.is_reported = true;
        let is_new = self.reported.as_deref() != Some(&own);
        is_new.then(|| self.reported.insert(Box::new(own)).clone())
    }

    /// Whether the last report has this level, and lists it as open.
    pub(crate) fn has_reported(&self, level: SceneKey) -> bool {
        let reported = self.reported.as_ref();
        reported.is_some_and(|it| it.level == level && it.scenes.contains(&level))
    }

    /// Returns the report of a reload: this player has closed its level, but stays in it.
    pub(crate) fn report_reload(&mut self, level: SceneKey) -> Option<Box<Whereabouts>> {
        let own = self.reported.as_mut().filter(|it| it.level == level)?;
        own.scenes.retain(|it| *it != level);
        self.reloaded = Some(level);
        self.is_reported = false;
        Some(own.clone())
    }

    /// Whether this player has only just entered or reloaded its level.
    pub(crate) fn is_new_here(&self, now: Micros) -> bool {
        now < self.new_until
    }

    pub(crate) const fn has_reloaded(&self) -> bool {
        self.reloaded.is_some()
    }

    pub(crate) const fn reloads(&self) -> &Reloads {
        &self.reloads
    }

    pub(crate) const fn reloads_mut(&mut self) -> &mut Reloads {
        &mut self.reloads
    }

    pub(crate) fn report_rejected(&mut self, now: Micros) {
        (self.reported, self.is_reported) = (None, false);
        self.retry_at = now + RETRY_AFTER;
    }

    pub(crate) const fn destination(&self) -> &Destination {
        &self.destination
    }

    /// Adopts a destination, and has it loaded unless this player `has_arrived`.
    pub(crate) fn head_for(&mut self, destination: &Destination, has_arrived: bool) {
        self.destination = *destination;
        self.restart = None;
        self.reloads = Reloads::default();
        self.order = (!has_arrived).then(|| destination.file.to_string());
        self.outdate_report();
    }

    /// Makes the next instance of the level at `path` a restart, even after a loading screen.
    pub(crate) fn begin_restart(&mut self, path: String, old: InstanceId, now: Micros) {
        let (stage, until) = (RestartStage::Reopening(old), now + RESTART_PATIENCE);
        self.restart = Some(Restart { path, stage, until });
    }

    /// The path and the old instance of the level that this host is about to restart.
    pub(crate) fn reopening(&self) -> Option<(&str, InstanceId)> {
        let restart = self.restart.as_ref()?;
        match restart.stage {
            RestartStage::Reopening(old) => Some((&restart.path, old)),
            RestartStage::Clearing(_) => None,
        }
    }

    pub(crate) fn reopened(&mut self, path: String, leftovers: BTreeSet<NodeId>, now: Micros) {
        let (stage, until) = (RestartStage::Clearing(leftovers), now + RESTART_PATIENCE);
        self.restart = Some(Restart { path, stage, until });
        self.outdate_report();
    }

    pub(crate) fn add_leftovers(&mut self, scenes: Vec<NodeId>) {
        let stage = self.restart.as_mut().map(|it| &mut it.stage);
        if let Some(RestartStage::Clearing(leftovers)) = stage {
            leftovers.extend(scenes);
        }
    }

    /// Takes the released scenes of the previous round, with the path of their level.
    pub(crate) fn take_leftovers(
        &mut self,
        is_released: impl FnMut(&NodeId) -> bool,
    ) -> Option<(String, BTreeSet<NodeId>)> {
        let restart = self.restart.as_mut()?;
        let RestartStage::Clearing(leftovers) = &mut restart.stage else {
            return None;
        };
        let released: BTreeSet<_> = leftovers.extract_if(.., is_released).collect();
        (!released.is_empty()).then(|| (restart.path.clone(), released))
    }

    pub(crate) fn expire_restart(&mut self, now: Micros) {
        self.reloads.expire(now);
        if self.restart.take_if(|it| it.until <= now).is_some() {
            self.outdate_report();
        }
    }

    pub(crate) const fn take_order(&mut self) -> Option<String> {
        self.order.take()
    }

    pub(crate) fn visit(&mut self, path: &str) {
        if self.visited.len() >= SCENES_MAX {
            self.visited.pop_first();
        }
        self.visited.insert(SceneKey::of(path), path.to_owned());
    }

    pub(crate) fn visited(&self, scene: SceneKey) -> Option<&String> {
        self.visited.get(&scene)
    }

    /// Records a player's confirmed report.
    pub(crate) fn moved(&mut self, from: &Whereabouts, to: &Whereabouts, now: Micros) {
        if self.left.len() < SCENES_MAX {
            let left = from.scenes.iter().filter(|it| !to.scenes.contains(it));
            self.left.extend(left);
        }
        if from.scope != to.scope {
            self.compare_at = Some(now + COMPARE_AFTER);
        }
    }

    pub(crate) fn take_left(&mut self) -> BTreeSet<SceneKey> {
        std::mem::take(&mut self.left)
    }

    /// Returns `true` once after the players' paths have stopped changing.
    pub(crate) fn take_comparison(&mut self, now: Micros) -> bool {
        self.compare_at.take_if(|at| *at <= now).is_some()
    }

    pub(crate) const fn mark_world_saved(&mut self) {
        self.is_world_saved = true;
    }

    pub(crate) const fn is_world_saved(&self) -> bool {
        self.is_world_saved
    }
}
