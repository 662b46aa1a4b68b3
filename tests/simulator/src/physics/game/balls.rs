//! The balls of one game, and which of them are active, as the extension's `SceneNodes` has them.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
};

use synced_protocol::id::NodeId;

/// Every change through [`Self::get_mut`] activates its ball.
pub(super) struct Balls<Ball> {
    all: BTreeMap<NodeId, Ball>,
    active: BTreeSet<NodeId>,
}

impl<Ball> Balls<Ball> {
    pub(super) const fn new() -> Self {
        Self {
            all: BTreeMap::new(),
            active: BTreeSet::new(),
        }
    }

    pub(super) fn get_mut(&mut self, id: NodeId) -> Option<&mut Ball> {
        self.all
            .get_mut(&id)
            .inspect(|_| _ = self.active.insert(id))
    }

    /// Returns the balls for the engine and the passes, which activate none.
    pub(super) const fn visit(&mut self) -> &mut BTreeMap<NodeId, Ball> {
        &mut self.all
    }

    pub(super) fn insert(&mut self, id: NodeId, ball: Ball) {
        self.all.insert(id, ball);
        self.active.insert(id);
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        self.active.extend(self.all.remove(&id).map(|_| id));
    }

    pub(super) const fn active(&self) -> &BTreeSet<NodeId> {
        &self.active
    }

    pub(super) fn active_mut(&mut self) -> impl Iterator<Item = &mut Ball> {
        let all = self.all.iter_mut();
        all.filter_map(|(id, ball)| self.active.contains(id).then_some(ball))
    }

    pub(super) fn set_active(&mut self, id: NodeId, is_active: bool) {
        if is_active {
            self.active.insert(id);
        } else {
            self.active.remove(&id);
        }
    }

    /// Activates the balls for which `wakes` returns `true`.
    pub(super) fn activate_where(&mut self, mut wakes: impl FnMut(&mut Ball) -> bool) {
        for (id, ball) in &mut self.all {
            self.active.extend(wakes(ball).then_some(*id));
        }
    }
}

impl<Ball> Deref for Balls<Ball> {
    type Target = BTreeMap<NodeId, Ball>;

    fn deref(&self) -> &Self::Target {
        &self.all
    }
}
