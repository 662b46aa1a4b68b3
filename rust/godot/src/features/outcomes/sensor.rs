//! Finds the contacts that the local copy of a body begins.

use godot::prelude::*;
use synced_protocol::{limits::MAX_NAME_BYTES, mutation::ParentRef, time::Micros};

use super::areas::AreaEntry;
use crate::{
    features::physics::player_of,
    scene::tree,
    state::{CONTACT_PAUSE, Contact, SceneNode, SessionState},
};

/// The engine reports what a body has slept on within this many ticks of waking it.
const WAKING_TICKS: u8 = 2;

#[derive(Debug, Default)]
pub(super) struct ContactSensor {
    colliders: Lasting,
    areas: Lasting,
    was_awake: bool,
    /// The remaining ticks in which a new collider is taken for the body's support.
    waking_ticks: u8,
    buffer: Vec<InstanceId>,
}

/// The nodes that a body is in contact with, and the time since each was last noticed.
#[derive(Debug, Default)]
struct Lasting(Vec<(InstanceId, Micros)>);

impl Lasting {
    /// Returns whether the contact is new.
    fn notice(&mut self, id: InstanceId) -> bool {
        let count = self.0.len();
        self.0.retain(|it| it.0 != id);
        self.0.push((id, Micros::ZERO));
        self.0.len() > count
    }

    fn keep_for_one_step(&mut self) {
        for (_, age) in &mut self.0 {
            *age = CONTACT_PAUSE - Micros(1);
        }
    }

    fn age(&mut self, step: Micros, lasts: impl Fn(InstanceId) -> bool) {
        self.0.retain_mut(|(id, age)| {
            let is_recent = *age < CONTACT_PAUSE;
            *age = if lasts(*id) {
                Micros::ZERO
            } else {
                *age + step
            };
            is_recent
        });
    }
}

impl ContactSensor {
    /// Appends the areas that the body has entered in a physics step of the length `step`.
    pub(super) fn sense_areas(
        &mut self,
        state: &SessionState,
        body: &Gd<Node>,
        step: Micros,
        entries: &[AreaEntry],
        found: &mut Vec<Contact>,
    ) {
        // Freezing or reparenting a body makes it enter its areas again.
        self.areas.age(step, |id| {
            in_tree(id)
                .is_some_and(|mut it| it.call("overlaps_body", &[body.to_variant()]).booleanize())
        });
        for entry in entries.iter().filter(|it| it.body == body.instance_id()) {
            if in_tree(entry.area).is_none_or(|area| !body.is_ancestor_of(&area))
                && self.areas.notice(entry.area)
            {
                found.push(Contact::AreaEntry(target(state, entry.area)));
            }
        }
    }

    /// Appends the hits of that step, and then any touch.
    pub(super) fn sense_colliders(
        &mut self,
        state: &SessionState,
        node: &SceneNode,
        step: Micros,
        found: &mut Vec<Contact>,
    ) {
        let Some(body) = node.body() else { return };
        if !std::mem::replace(&mut self.was_awake, body.is_awake()) && !self.was_awake {
            if !body.is_simulated() {
                // The engine lists a frozen body's old contacts until its next step.
                self.colliders.keep_for_one_step();
            }
            let has_unknown_support = body.is_simulated() && self.colliders.0.is_empty();
            self.waking_ticks = if has_unknown_support { WAKING_TICKS } else { 0 };
            return;
        }
        self.colliders.age(step, |_| false);
        body.contacts(&mut self.buffer);
        let (me, mut is_touched) = (state.connection.me(), false);
        for id in self
            .buffer
            .drain(..)
            .filter(|id| self.colliders.notice(*id))
        {
            match player_of(id, state) {
                Some(player) if player == me => is_touched = true,
                // That player takes an unowned body over, and reports a touch.
                Some(_) if !node.is_held_by(me) => {}
                _ if self.waking_ticks > 0 => {}
                _ => found.push(Contact::Hit(target(state, id))),
            }
        }
        found.extend(is_touched.then_some(Contact::Touch));
        self.waking_ticks = self.waking_ticks.saturating_sub(1);
    }
}

fn in_tree(id: InstanceId) -> Option<Gd<Node>> {
    Gd::<Node>::try_from_instance_id(id)
        .ok()
        .filter(|it| it.is_inside_tree())
}

/// A generated name, which contains `@`, may belong to a different node on another machine.
fn target(state: &SessionState, id: InstanceId) -> Option<ParentRef> {
    let target = tree::parent_ref(state, &in_tree(id)?);
    (target.path.len() <= MAX_NAME_BYTES && !target.path.contains('@')).then_some(target)
}
