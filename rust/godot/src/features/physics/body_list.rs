//! Lists the scene's shared bodies, and detects pushes on them.

use synced_client::physics::PushContext;
use synced_protocol::{id::NodeId, time::Micros};

use crate::state::{BodyRole, NodeOwnership, SessionState, SharedBody};

/// A copy of the shared bodies' ids, so that a pass can modify the scene's nodes while iterating.
#[derive(Debug, Default)]
pub(crate) struct BodyList {
    generation: Option<u64>,
    ids: Vec<NodeId>,
}

impl BodyList {
    pub(super) fn ids(&self) -> &[NodeId] {
        &self.ids
    }

    /// Rebuilds the list if nodes were added or removed. Returns whether it did.
    pub(super) fn update(&mut self, state: &SessionState) -> bool {
        let generation = Some(state.scene.generation());
        if self.generation == generation {
            return false;
        }
        self.generation = generation;
        self.ids.clear();
        self.ids.extend(state.scene.bodies());
        true
    }

    /// Detects which bodies the game's scripts have pushed. `now` is local time.
    pub(crate) fn detect_pushes(&mut self, state: &mut SessionState, now: Micros) {
        self.update(state);
        let (me, log_index) = (state.connection.me(), state.replicated.log_index());
        self.for_each_if(state, SharedBody::is_watched, |body, ownership| {
            let has_rival = matches!(ownership.body_role(me), BodyRole::Simulated(_));
            body.detect_push(PushContext {
                now,
                log_index,
                me,
                rival: has_rival.then(|| ownership.simulator()),
            });
        });
    }

    /// Calls `visit` for each listed body that still exists and is bound.
    pub(super) fn for_each(
        &self,
        state: &mut SessionState,
        visit: impl FnMut(&mut SharedBody, &NodeOwnership),
    ) {
        self.for_each_if(state, |_| true, visit);
    }

    /// Like [`Self::for_each`], but calls the engine only for wanted bodies. `is_wanted` may
    /// therefore get a freed one.
    pub(super) fn for_each_if(
        &self,
        state: &mut SessionState,
        is_wanted: impl Fn(&SharedBody) -> bool,
        mut visit: impl FnMut(&mut SharedBody, &NodeOwnership),
    ) {
        for &id in &self.ids {
            if let Some(node) = state.scene.get_mut(id)
                && node.body().is_some_and(&is_wanted)
                && node.is_alive()
                && let (Some(ownership), Some(body)) = (node.ownership().copied(), node.body_mut())
            {
                visit(body, &ownership);
            }
        }
    }
}
