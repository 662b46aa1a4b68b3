//! The nodes that scripts have built, and that this game has told the leader it holds.

use godot::obj::InstanceId;
use synced_protocol::id::NodeId;
use synced_scene::{NodeMap, Turns};

/// The number of nodes whose place is checked in a frame.
const CHECKS_PER_FRAME: usize = 64;

/// Where a node was built. A despawned node has no instance, and is held for as long as its place
/// lasts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BuiltPlace {
    pub parent: InstanceId,
    pub level: InstanceId,
}

#[derive(Debug, Default)]
pub(crate) struct BuiltNodes {
    /// The authored nodes that have entered the tree since the last note.
    entered: Vec<NodeId>,
    places: NodeMap<BuiltPlace>,
    turns: Turns,
    batch: Vec<NodeId>,
    /// The size of the scene tree in the last frame, and the checks that its last change needs.
    tree_size: i32,
    checks_left: usize,
}

impl BuiltNodes {
    pub(crate) fn enter(&mut self, id: NodeId) {
        self.entered.push(id);
    }

    pub(crate) fn take_entered(&mut self) -> Vec<NodeId> {
        std::mem::take(&mut self.entered)
    }

    pub(crate) fn hold(&mut self, id: NodeId, place: BuiltPlace) {
        self.places.insert(id, place);
        self.turns.insert(id);
        // As many nodes may have been freed in this frame.
        self.checks_left = self.places.len();
    }

    /// Checks a few nodes, if the tree has changed its size since their last check. If one has lost
    /// its place, removes all that have, because a piece of a world goes as a whole. Returns them,
    /// each with whether its level is still open.
    pub(crate) fn take_homeless(&mut self, tree_size: i32) -> Vec<(NodeId, bool)> {
        if std::mem::replace(&mut self.tree_size, tree_size) != tree_size {
            self.checks_left = self.places.len();
        }
        let count = self.checks_left.min(CHECKS_PER_FRAME);
        if count == 0 {
            return Vec::new();
        }
        self.checks_left -= count;
        self.turns.next(count, &mut self.batch);
        let is_gone = |place: &BuiltPlace| !place.parent.lookup_validity();
        if !self.batch.iter().any(|id| is_gone(&self.places[id])) {
            return Vec::new();
        }
        let gone = self.places.extract_if(|_, place| is_gone(place));
        let gone = Vec::from_iter(gone.map(|(id, place)| (id, place.level.lookup_validity())));
        gone.iter().for_each(|(id, _)| self.turns.remove(*id));
        gone
    }
}
