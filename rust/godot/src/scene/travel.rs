//! Saves held nodes from a level that is unloaded, and takes them into transit before its round
//! can end. `features::travel` brings them into the next level.

use godot::{classes::ClassDb, prelude::*};
use synced_protocol::{
    attachment::Attachment,
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::{Mutation, ParentRef},
    time::Micros,
    whereabouts::SceneKey,
};
use synced_transport::clock;

use super::{
    attachments::{self, holders},
    tree,
};
use crate::{
    engine::hierarchy::{path_from_root, self_and_ancestors},
    state::{Journey, OptimisticChange, Origin, Proposal, SessionState, Stage},
};

/// How long a node waits for its holder. It is then released, so that other players can take it.
const HOLDER_TIME_MAX: Micros = Micros::from_secs(5);

/// Returns the player whom a node follows out of its level by itself, and not as a descendant.
pub(crate) fn carrier(state: &SessionState, id: NodeId) -> Option<PlayerId> {
    let top_of = |id| {
        state
            .attachments
            .chain(id, &state.replicated)
            .find(|(_, held)| held.travels)
    };
    let can_move = |id: NodeId| {
        let spawner = state.replicated.get(id).and_then(|node| node.scene());
        !id.is_part() && spawner.is_none_or(|(spawner, _)| spawner.within == NodeId::ROOT)
    };
    let ((top, held), anchor) = (top_of(id)?, state.replicated.get(id)?.spawn().parent.anchor);
    (state.attachments.shown(id).is_some()
        && can_move(id)
        && can_move(top)
        && top_of(anchor).is_none())
    .then_some(held.mount.player)
}

/// Whether a node has a `SyncedGrab` with `stay_in_level`.
pub(crate) fn must_stay(root: &Gd<Node>) -> bool {
    root.get_children().iter_shared().any(|child| {
        child.is_class("SyncedGrab")
            && ClassDb::singleton()
                .class_get_property(&child, "stay_in_level")
                .booleanize()
    })
}

/// Whether a node has traveled to a place that this game lacks: transit, a closed level, or a part
/// of a level that a script swaps.
pub(crate) fn is_elsewhere(state: &SessionState, id: NodeId) -> bool {
    let is_traveler = state.replicated.displaced().contains(&id)
        || state.travelers.parked(id).is_some()
        || state
            .directory
            .root(id)
            .is_some_and(|root| state.roots.has_home(&root))
        || carrier(state, id).is_some_and(|player| player != state.connection.me());
    is_traveler && !state.waiting.is_unloaded(id) && tree::replicated_parent(state, id).is_none()
}

/// Parks an instance that has left the tree, so that its nodes do not count as unloaded.
pub(crate) fn park(state: &mut SessionState, id: NodeId, root: &Gd<Node>) {
    state.travelers.park(id, root.clone());
    for left in state.waiting.take_departures() {
        if !left
            .root
            .as_ref()
            .is_some_and(|root| state.travelers.shelters(root))
        {
            state.waiting.add_departure(left);
        }
    }
}

/// Returns what parks a node that is leaving the tree, if the node is a traveler.
pub(super) fn prepare(
    state: &mut SessionState,
    id: NodeId,
    root: &Gd<Node>,
) -> Option<impl Fn(&mut SessionState) + use<>> {
    let is_traveler = carrier(state, id).is_some() || state.roots.has_home(root);
    if !is_traveler
        || !root.is_inside_tree()
        || root.is_queued_for_deletion()
        || state.directory.id_of(root.instance_id()) != Some(id)
    {
        return None;
    }
    let journey = origin(state, &root.get_parent()?)
        .and_then(|origin| plan(state, id, Stage::Leaving(origin.into())));
    let (home, root) = (state.roots.to_session(&path_from_root(root)), root.clone());
    let is_left = must_stay(&root) && carrier(state, id) == Some(state.connection.me());
    state.travelers.add_leaving(root.clone());
    Some(move |state: &mut SessionState| {
        state.roots.keep_home(&root, &home);
        park(state, id, &root);
        if is_left {
            state.attachments.entry(id).take_off(true);
            attachments::send(state, &[id], Proposal::default());
        } else if let Some(journey) = &journey {
            stow(state, id, journey.clone());
        }
    })
}

/// Describes the place of a node below `parent`.
pub(crate) fn origin(state: &SessionState, parent: &Gd<Node>) -> Option<Origin> {
    let level = state.roots.root_around(parent)?;
    let children = |node: &Gd<Node>| {
        node.get_children()
            .iter_shared()
            .map(|child| child.instance_id())
            .collect()
    };
    let ancestors = self_and_ancestors(parent)
        .map(|above| (above.clone(), children(&above)))
        .collect();
    Some(Origin {
        level_name: state.roots.name_of(&level),
        level,
        ancestors,
    })
}

/// Returns the journey of a node that this player holds or wears.
pub(crate) fn plan(state: &SessionState, id: NodeId, stage: Stage) -> Option<Journey> {
    let (machine, me) = (state.attachments.get(id)?, state.connection.me());
    if let Some(journey) = state.travelers.journey(id) {
        return Some(Journey {
            stage,
            ..journey.clone()
        });
    }
    let is_carried = |held: &&Attachment| {
        matches!(stage, Stage::ChangingRoom) || held.travels && held.mount.player == me
    };
    Some(Journey {
        attachment: machine.shown().filter(is_carried)?.clone(),
        key: state.attachments.mounted(id)?.key.clone(),

        stage,
    })
}

/// Returns the stage of a node that begins to wait for its holder.
pub(crate) fn arrived(id: NodeId) -> Stage {
    Stage::Arrived(id, clock::now() + HOLDER_TIME_MAX)
}

/// Gives a node a hand that needs no node, because the player's avatar may end with the level.
fn stow(state: &mut SessionState, id: NodeId, journey: Journey) {
    let attachment = Attachment {
        travels: true,
        ..Attachment::new(holders::in_hand(state, id, NodeId::ROOT, Pose::default()))
    };
    state.attachments.entry(id).attach(attachment, false, true);
    attachments::send(state, &[id], Proposal::default());
    state.travelers.begin(id, journey);
}

/// Takes this player's nodes out of the levels that it has left. A restart resets them instead.
pub(super) fn depart(state: &mut SessionState) {
    for (id, journey) in state.travelers.journeys() {
        let is_in_tree = |node: &Gd<Node>| node.is_instance_valid() && node.is_inside_tree();
        let origin = match journey.stage {
            Stage::Leaving(origin) => origin,
            // The player has moved on before the node has arrived.
            Stage::Entering(place) if !is_in_tree(&place.ancestors[0].0) => place,
            _ => continue,
        };
        let is_open = is_in_tree(&origin.level);
        let may_reload = !is_open && state.roots.has_scene(&origin.level_name);
        let restarts = state.levels.is_restarting(SceneKey::of(&origin.level_name));
        let is_replaced = state.waiting.is_ending(id) || is_open && state.scene.contains(id);
        if !(may_reload || restarts || is_replaced) {
            reparent(state, id, ParentRef::transit(&origin.level_name));
            state.travelers.advance(id, Stage::InTransit(origin));
        }
    }
}

/// Moves a node into or out of transit. Its contents follow.
pub(crate) fn reparent(state: &mut SessionState, node: NodeId, parent: ParentRef) {
    state.propose(Proposal::new(
        Mutation::Reparent { node, parent },
        OptimisticChange::Attachment(node),
    ));
}
