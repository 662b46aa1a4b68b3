//! The shared bodies of the scene, and the detection of pushes on all of them.

use synced_client::physics::PushContext;
use synced_protocol::{id::NodeId, time::Micros};

use crate::state::{BodyRole, NodeOwnership, SessionState, SharedBody};

/// A copy of the ids of the shared bodies, so that a pass can change the scene's nodes.
#[derive(Debug, Default)]
pub(crate) struct BodyList {
    generation: Option<u64>,
    ids: Vec<NodeId>,
}

impl BodyList {
    pub(super) fn ids(&self) -> &[NodeId] {
        &self.ids
    }

    /// Lists the bodies again if nodes came or went. Returns whether they did.
    pub(super) fn update(&mut self, state: &SessionState) -> bool {
        let generation = Some(state.scene().generation());
        if self.generation == generation {
            return false;
        }
        self.generation = generation;
        self.ids.clear();
        self.ids.extend(state.scene().bodies());
        true
    }

    /// Detects which bodies the game's scripts have pushed, at a local time.
    pub(crate) fn detect_pushes(&mut self, state: &mut SessionState, now: Micros) {
        self.update(state);
        let (me, log_index) = (state.connection().me(), state.replicated().log_index());
        self.for_each(state, |body, ownership| {
            let has_rival = matches!(ownership.body_role(me), BodyRole::Simulated(_));
            body.detect_push(PushContext {
                now,
                log_index,
                me,
                rival: has_rival.then(|| ownership.simulator()),
            });
        });
    }

    /// Calls `visit` with each listed body that still exists and that the session knows.
    pub(super) fn for_each(
        &self,
        state: &mut SessionState,
        mut visit: impl FnMut(&mut SharedBody, &NodeOwnership),
    ) {
        for &id in &self.ids {
            if let Some(node) = state.scene_mut().get_mut(id).filter(|node| node.is_alive())
                && let (Some(ownership), Some(body)) = (node.ownership().copied(), node.body_mut())
            {
                visit(body, &ownership);
            }
        }
    }
}
