//! Tells the leader which of the nodes that scripts build this game has, so that the session can
//! forget those that every game has freed.

use std::cmp::Reverse;

use godot::prelude::*;
use synced_protocol::{id::NodeId, mutation::Mutation, note::Note};
use synced_scene::SessionQueries;

use crate::{
    engine::hierarchy,
    state::{BuiltPlace, Label, Proposal, SessionState},
};

/// A note of this many nodes fits into a transaction of any format.
const NODES_PER_NOTE: usize = 2_048;

/// Reports the nodes that have entered the tree. It must precede their declarations.
pub(crate) fn report_entered(state: &mut SessionState) {
    if !state.connection.is_joined() {
        return;
    }
    let mut held = state.built.take_entered();
    // A guest could otherwise pass a level's node off as built, and have it reset by freeing it.
    let holds_all = state.myself().hosts && !state.connection.is_implicit();
    held.retain(|&id| {
        let place = place_of(state, id);
        place
            .inspect(|place| state.built.hold(id, *place))
            .is_some()
            || holds_all
    });
    send(state, &held, Note::Holds);
}

/// Reports the nodes that were freed with an ancestor. A level's own end is left to its round.
pub(crate) fn report_freed(state: &mut SessionState) {
    let mut freed = Vec::new();
    let tree_size = hierarchy::scene_tree().map_or(0, |tree| tree.get_node_count());
    for (id, is_level_open) in state.built.take_homeless(tree_size) {
        if state.scene.alive(id).is_some() {
            state.built.enter(id);
        } else if is_level_open {
            freed.push(id);
        }
    }
    // The leader keeps a node that still has children.
    freed.sort_by_cached_key(|id| (Reverse(state.replicated.ancestry(*id).count()), *id));
    send(state, &freed, Note::Freed);
}

/// Returns `None` for a node that its level's file has.
fn place_of(state: &SessionState, id: NodeId) -> Option<BuiltPlace> {
    let root = state.scene.alive(id)?.root();
    let level = state.roots.root_around(root)?;
    let mut owners = std::iter::successors(Some(root.clone()), |node: &Gd<Node>| node.get_owner());
    let parent = root.get_parent()?;
    (!owners.any(|owner| owner == level)).then(|| BuiltPlace {
        parent: parent.instance_id(),
        level: level.instance_id(),
    })
}

fn send(state: &mut SessionState, nodes: &[NodeId], note: fn(Vec<NodeId>) -> Note) {
    for nodes in nodes.chunks(NODES_PER_NOTE) {
        if !state.connection.is_replaying() {
            let step = Mutation::from(note(nodes.to_vec()));
            state.propose(Proposal::labeled(step, Label::Holds));
        }
    }
}
