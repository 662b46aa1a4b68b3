//! Keeps the bodies that no tick visits, and returns them to the active ones.

use std::{collections::BTreeMap, ops::Bound};

use glam::Vec3;
use synced_protocol::id::NodeId;

use crate::{
    contacts::PushContext,
    engine::{AreaEntry, Mode, ObjectId},
    flight::Surroundings,
    outcomes::Onsets,
    scene::{Collider, Scene},
    thresholds::{CREEP_M_S, DORMANT_CHECKS, LONG_REACH_M, REACH_M},
    tick::Tick,
};

#[derive(Debug, Default)]
pub(super) struct DormantBodies {
    bodies: BTreeMap<NodeId, Dormant>,
    /// The body that was checked last.
    checked: NodeId,
    /// The bodies that the engine's last step has woken, sorted.
    woken: Vec<(ObjectId, NodeId)>,
    /// The positions of those that a collision has woken, and the others with their positions.
    hit: Vec<Vec3>,
    unexplained: Vec<(NodeId, Vec3)>,
    /// The positions of the bodies that had an impact in the previous tick.
    impacts: Vec<Vec3>,
}

/// What a body was like when it became dormant.
#[derive(Debug, Clone, Copy)]
struct Dormant {
    mode: Mode,
    obstacle: Option<(Vec3, ObjectId)>,
}

impl DormantBodies {
    pub(super) fn is_empty(&self) -> bool {
        self.bodies.is_empty()
    }

    pub(super) fn add_impact(&mut self, position: Vec3) {
        self.impacts.push(position);
    }

    /// Whether the engine still does with a dormant body what it did at first.
    fn is_unchanged(&self, scene: &mut impl Scene, id: NodeId) -> bool {
        let known = self.bodies.get(&id).zip(scene.body(id));
        known.is_some_and(|(dormant, shared)| {
            shared.engine.is_alive() && shared.engine.mode() == dormant.mode
        })
    }

    /// Checks a few bodies in turn, because engines do not report that a body was frozen.
    fn check_next(&mut self, scene: &mut impl Scene) {
        for _ in 0..DORMANT_CHECKS.min(self.bodies.len()) {
            let later = (Bound::Excluded(self.checked), Bound::Unbounded);
            let mut next = self.bodies.range(later).chain(&self.bodies);
            self.checked = next.next().map_or(self.checked, |(id, _)| *id);
            if !self.is_unchanged(scene, self.checked) {
                scene.set_active(self.checked, true);
            }
        }
    }

    /// Stops visiting a body, after its step.
    pub(super) fn add(
        &mut self,
        scene: &mut impl Scene,
        id: NodeId,
        surroundings: &mut Surroundings,
    ) {
        let Some(shared) = scene.body(id) else {
            return;
        };
        let position = shared.body.last_state().map(|state| state.position.into());
        let dormant = Dormant {
            mode: shared.engine.mode(),
            obstacle: position.map(|position| (position, shared.engine.id())),
        };
        if let Some((position, object)) = dormant.obstacle {
            surroundings.dormant().insert(position, object);
        }
        self.bodies.insert(id, dormant);
        scene.set_active(id, false);
    }

    /// Activates the bodies that have changed without a notification of the engine.
    pub(super) fn wake_unnotified(
        &mut self,
        scene: &mut impl Scene,
        tick: &Tick,
        areas: &[AreaEntry],
        onsets: &mut BTreeMap<NodeId, Onsets>,
    ) {
        // The mode of every body changes while the game is paused.
        if tick.simulated.0 > 0 {
            self.check_next(scene);
        }
        for entry in areas.iter().filter(|_| !self.is_empty()) {
            if let Collider::Synced(id) = scene.collider(entry.body)
                && let Some(onsets) = onsets.get_mut(&id)
                && self.is_unchanged(scene, id)
            {
                // No tick has seen whether the area had left in the meantime.
                onsets.forget_area(entry.area);
                scene.set_active(id, true);
            }
        }
    }

    /// Forgets the dormant bodies among the `active` ones of a tick.
    pub(super) fn remove(
        &mut self,
        scene: &mut impl Scene,
        tick: &Tick,
        active: &[NodeId],
        surroundings: &mut Surroundings,
    ) {
        self.woken.clear();
        for &id in active {
            let dormant = self.bodies.remove(&id);
            if let Some((position, object)) = dormant.and_then(|dormant| dormant.obstacle) {
                surroundings.dormant().remove(position, object);
            }
            if let Some(shared) = scene.body(id)
                && shared.engine.is_alive()
                && shared.body.take_unwatched_step(shared.engine)
            {
                self.woken.push((shared.engine.id(), id));
            }
        }
        self.detect_waking_pushes(scene, tick);
        self.impacts.clear();
    }

    /// Finds the bodies that a script has woken by a push. The engine reports them only after its
    /// step, so their velocity counts as a push unless a collision may explain it.
    fn detect_waking_pushes(&mut self, scene: &mut impl Scene, tick: &Tick) {
        self.woken.sort_unstable();
        let woken = &self.woken;
        let was_moving = |other| woken.binary_search_by_key(&other, |body| body.0).is_err();
        self.hit.clear();
        self.unexplained.clear();
        for &(_, id) in woken {
            let Some(shared) = scene.body(id) else {
                continue;
            };
            let position = Vec3::from(shared.engine.state().position);
            // Godot Physics reports a fast hit a tick late, when the contact has ended.
            if shared.engine.touches_moving(CREEP_M_S, &was_moving)
                || self
                    .impacts
                    .iter()
                    .any(|at| at.distance(position) < REACH_M)
            {
                self.hit.push(position);
            } else {
                self.unexplained.push((id, position));
            }
        }
        // Contacts and joints pass one collision on to a chain of bodies within a step.
        while let Some(hit) = self.hit.pop() {
            let is_near = |(_, position): &mut (_, Vec3)| position.distance(hit) < LONG_REACH_M;
            let chain = self.unexplained.extract_if(.., is_near);
            self.hit.extend(chain.map(|(_, position)| position));
        }
        for &(id, _) in &self.unexplained {
            if let Some(shared) = scene.body(id) {
                let context = PushContext {
                    now: tick.now,
                    log_index: tick.log_index,
                    me: tick.me,
                    rival: shared.ownership.rival(tick.me),
                };
                shared.body.detect_waking_push(shared.engine, tick, context);
            }
        }
    }
}
