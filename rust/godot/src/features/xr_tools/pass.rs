//! Looks at the pickables that hands and snap zones have taken or released, once a frame.

use godot::prelude::*;

use super::pickable::Pickable;
use crate::{
    classes::{session::with_state, xr_tools::SyncedXrTools},
    features::grab::{OwnershipStatus, can_be_taken},
};

/// The pass, with the lists that it reuses.
#[derive(Debug, Default)]
pub(crate) struct XrToolsPass {
    marked: Vec<InstanceId>,
    /// Pickables that another player has taken or released.
    locked: Vec<(InstanceId, bool)>,
    /// The generation of the scene and the number of pickables for which these were locked.
    seen: Option<(u64, usize)>,
}

impl XrToolsPass {
    pub(crate) fn run(&mut self) {
        with_state(|state| std::mem::swap(&mut self.marked, &mut state.xr_tools.marked));
        for id in self.marked.drain(..) {
            if update(id, Pickable::follow) == Some(true) {
                with_state(|state| state.xr_tools.mark(id));
            }
        }
        self.lock_taken();
        SyncedXrTools::spawn_hands();
        with_state(|state| state.xr_tools.was_joined = state.connection.is_joined());
    }

    /// What another player has cannot be picked up here.
    fn lock_taken(&mut self) {
        with_state(|state| {
            let seen = (state.scene.generation(), state.xr_tools.pickables.len());
            if self.seen.replace(seen) != Some(seen) {
                state.xr_tools.forget_freed();
                let pickables = state.xr_tools.pickables.iter();
                self.locked.extend(pickables.filter_map(|(id, pickable)| {
                    let status = OwnershipStatus::of(state, &pickable.synced);
                    let is_theirs = matches!(status, OwnershipStatus::Theirs(_));
                    let is_locked = is_theirs && !can_be_taken(state, &pickable.synced);
                    (is_locked != pickable.is_locked()).then_some((*id, is_locked))
                }));
            }
        });
        for (id, is_locked) in self.locked.drain(..) {
            update(id, |pickable| pickable.lock(is_locked));
        }
    }
}

/// Changes a pickable while nothing is borrowed, since that may run scripts.
fn update<R>(id: InstanceId, change: impl FnOnce(&mut Pickable) -> R) -> Option<R> {
    let mut pickable = with_state(|state| {
        let pickable = state.xr_tools.pickables.get(&id);
        pickable.filter(|pickable| pickable.is_alive()).cloned()
    })?;
    let result = change(&mut pickable);
    with_state(|state| {
        if let Some(kept) = state.xr_tools.pickables.get_mut(&id) {
            *kept = pickable;
        }
    });
    Some(result)
}
