//! The scenes that a room change takes along. They get new ids and instances in the new room.

use synced_protocol::id::{NodeId, PlayerId};
use synced_scene::SessionQueries;

use super::{leaving, travelers::Stage};
use crate::{
    features::holding::{attachments::whole, state::HoldingState},
    state::SessionState,
};

/// The attached nodes of the latest room change.
#[derive(Debug, Default)]
pub(crate) struct Luggage {
    /// Each moved node's old id, the position of its scene among the moved ones, and its path in
    /// that scene if it is a part.
    nodes: Vec<(NodeId, usize, Option<String>)>,
}

impl Luggage {
    /// Appends the scenes that are attached to the listed ones. With `adds_held`, also appends
    /// those that this player holds or wears.
    pub(crate) fn complete(state: &SessionState, scenes: &mut Vec<NodeId>, adds_held: bool) {
        let me = state.connection.me();
        let is_moved = |scenes: &[NodeId], id| {
            state
                .replicated
                .ancestry(id)
                .any(|above| scenes.contains(&above.spawn().node))
        };
        let can_move = |id| {
            let is_free = state.replicated.get(id).is_some_and(|node| {
                node.owner() == me
                    || node.owner() == PlayerId::SERVER
                        && state.myself().may_come_to_write(node.spawn().policy)
            });
            is_free
                && state
                    .spawner_of(id)
                    .is_some_and(|spawner| spawner.class().assigned_id().is_none())
        };
        let must_stay =
            |id| (state.directory.root(id)).is_some_and(|root| leaving::must_stay(&root));
        while let Some(id) = state
            .features
            .attachments()
            .all_shown()
            .find_map(|(id, held)| {
                let is_held = adds_held && held.travels && held.mount.player == me;
                let follows = is_held || is_moved(scenes, held.mount.holder.anchor);
                let whole = (follows && !must_stay(id)).then(|| whole::of(state, id))??;
                (!is_moved(scenes, whole) && can_move(whole)).then_some(whole)
            })
        {
            scenes.push(id);
        }
    }

    /// Remembers the attachments in the scenes that are about to move.
    pub(crate) fn pack(&mut self, state: &mut SessionState, scenes: &[NodeId]) {
        self.nodes.clear();
        for (index, &scene) in scenes.iter().enumerate() {
            self.nodes.push((scene, index, None));
            let parts = state.replicated.children(scene).filter(|id| id.is_part());
            self.nodes.extend(parts.filter_map(|id| {
                Some((
                    id,
                    index,
                    Some(state.synced_node(id)?.class().assigned()?.path),
                ))
            }));
        }
        for &(id, ..) in &self.nodes {
            if let Some(journey) = leaving::plan(state, id, Stage::ChangingRoom) {
                state.features.travelers_mut().begin(id, journey);
            }
        }
    }

    /// Lets the nodes wait for their holders. `arrived` has the scenes' new ids, and is empty if
    /// the room change has failed.
    pub(crate) fn unpack(&mut self, state: &mut SessionState, arrived: &[NodeId]) {
        let nodes = std::mem::take(&mut self.nodes);
        let new_id = |old| {
            let (_, index, path) = nodes.iter().find(|(id, ..)| *id == old)?;
            let scene = *arrived.get(*index)?;
            Some(
                path.as_ref()
                    .map_or(scene, |path| NodeId::derived(scene, path)),
            )
        };
        for &(id, ..) in &nodes {
            let journey = state.features.travelers().journey(id).cloned();
            state.features.travelers_mut().finish(id);
            // The player has taken the contents only for the transfer.
            if arrived.is_empty()
                && journey
                    .as_ref()
                    .is_some_and(|journey| journey.key.is_none())
            {
                state.inherit(id);
                state.scene.changed(id);
            }
            let Some((mut journey, now)) = journey.zip(new_id(id)) else {
                continue;
            };
            let anchor = &mut journey.attachment.mount.holder.anchor;
            match new_id(*anchor) {
                Some(moved) => *anchor = moved,
                None if journey.key.is_none() && !journey.attachment.mount.is_hand() => continue,
                None => {}
            }
            (journey.id, journey.stage) = (now, leaving::arrived());
            state.features.travelers_mut().begin(id, journey);
        }
    }
}
