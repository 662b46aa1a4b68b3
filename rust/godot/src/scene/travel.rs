//! Saves held nodes from a level that is unloaded, and takes them into transit before its round
//! can end. `features::travel` brings them into the next level.

use godot::{
    classes::{Engine, object::ConnectFlags},
    prelude::*,
};
use synced_protocol::{
    attachment::Attachment,
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::{Mutation, ParentRef},
    whereabouts::SceneKey,
};

use super::{
    attachments::{self, holders},
    tree,
};
use crate::{
    engine::hierarchy::{path_from_root, self_and_ancestors, tree_root},
    state::{Journey, OptimisticChange, Origin, Proposal, SessionHandle, SessionState, Stage},
};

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

/// Whether a node is in transit, or was taken to a level that this game does not have open.
pub(crate) fn is_elsewhere(state: &SessionState, id: NodeId) -> bool {
    // A script may swap the parts of one level.
    let lacks_parent = || {
        let parent = &state.replicated.get(id)?.spawn().parent;
        Some(
            parent.anchor == NodeId::ROOT
                && tree::resolve_parent(state, parent, &tree_root()?).is_none(),
        )
    };
    if carrier(state, id).is_some()
        && !state.waiting.is_unloaded(id)
        && lacks_parent() == Some(true)
    {
        return true;
    }
    let is_traveler = state.replicated.displaced().contains(&id)
        || state
            .directory
            .root(id)
            .is_some_and(|root| state.roots.has_home(&root));
    let level = state.replicated.level_around(id);
    is_traveler
        && !state.waiting.is_unloaded(id)
        && level != SceneKey::NONE
        && !state.roots.is_open(level)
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

/// Has a node that is leaving the tree parked if its parent leaves too. Returns `None` unless the
/// node is a traveler.
pub(super) fn shelter(session: &SessionHandle, id: NodeId, root: &Gd<Node>) -> Option<()> {
    let journey = session.with(|state| {
        let is_traveler = carrier(state, id).is_some() || state.roots.has_home(root);
        let is_main = || {
            root.is_inside_tree()
                && state.directory.id_of(root.instance_id()) == Some(id)
                && !root.is_queued_for_deletion()
        };
        (is_traveler && is_main()).then(|| {
            (
                origin(state, root)
                    .and_then(|origin| plan(state, id, Stage::Leaving(origin.into()))),
                state.roots.to_session(&path_from_root(root)),
            )
        })
    });
    let ((journey, home), mut parent) = (journey?, root.get_parent()?);
    session.with(|state| state.travelers.add_leaving(root.clone()));
    let (session, root) = (session.clone(), root.clone());
    let frame = Engine::singleton().get_process_frames();
    let on_exit = Callable::from_fn("park", move |_| {
        let has_left = root.is_instance_valid()
            && !root.is_inside_tree()
            && Engine::singleton().get_process_frames() == frame;
        if let Some(mut parent) = has_left.then(|| root.get_parent()).flatten() {
            parent.remove_child(&root);
            session.with(|state| {
                state.roots.keep_home(&root, &home);
                park(state, id, &root);
                journey
                    .iter()
                    .for_each(|journey| stow(state, id, journey.clone()));
            });
        }
    });
    parent.connect_flags("tree_exited", &on_exit, ConnectFlags::ONE_SHOT);
    Some(())
}

fn origin(state: &SessionState, root: &Gd<Node>) -> Option<Origin> {
    let level = state.roots.root_around(root)?;
    let children = |node: &Gd<Node>| {
        node.get_children()
            .iter_shared()
            .map(|child| child.instance_id())
            .collect()
    };
    let ancestors = self_and_ancestors(root)
        .skip(1)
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
        let Stage::Leaving(origin) = journey.stage else {
            continue;
        };
        let is_open = origin.level.is_instance_valid() && origin.level.is_inside_tree();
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
