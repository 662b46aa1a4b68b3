//! Saves held nodes from a level that is unloaded, and takes them into transit before its round
//! can end. `holding::travel` brings them into the next level.

use godot::{classes::ClassDb, prelude::*};
use synced_protocol::{
    attachment::{Attachment, Coupling},
    id::{NodeId, PlayerId},
    input::Pose,
    mutation::{Mutation, ParentRef},
    time::Micros,
    whereabouts::SceneKey,
};
use synced_scene::LifeEvent;
use synced_transport::clock;

use super::travelers::{Journey, Origin, Stage};
use crate::{
    engine::hierarchy::{self, path_from_root, self_and_ancestors},
    features::holding::{
        attachments::{self, holders, whole},
        state::HoldingState,
    },
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// How long a node waits for its holder. It is then released, so that other players can take it.
const HOLDER_TIME_MAX: Micros = Micros::from_secs(5);

/// Returns the player whom a node follows out of its level by itself, and not as a descendant.
pub(crate) fn followed_player(state: &SessionState, id: NodeId) -> Option<PlayerId> {
    let top_of = |id| {
        state
            .features
            .attachments()
            .chain(id, &state.replicated)
            .find(|(_, held)| held.travels)
    };
    let can_move = |id: NodeId| {
        let spawner = state.replicated.get(id).and_then(|node| node.scene());
        !id.is_part() && spawner.is_none_or(|(spawner, _)| spawner.within == NodeId::ROOT)
    };
    let lead = match state.features.attachments().shown(id) {
        Some(_) => (whole::of(state, id)? == id).then_some(id)?,
        None => whole::lead(state, id)?,
    };
    let ((top, held), anchor) = (
        top_of(lead)?,
        state.replicated.get(id)?.spawn().parent.anchor,
    );
    (can_move(id) && (top == lead || can_move(whole::of(state, top)?)) && top_of(anchor).is_none())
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

/// Whether a node that has left the tree is part of an instance that is parked, or may be.
pub(crate) fn may_travel(state: &SessionState, node: &Gd<Node>) -> bool {
    let mut roots = state.lives.parked().filter(|root| root.is_instance_valid());
    node.is_instance_valid() && roots.any(|root| **root == *node || root.is_ancestor_of(node))
}

/// Lets the nodes of an instance have the same ids wherever it enters the tree from now on. `path`
/// is the root's original one in the session.
pub(crate) fn keep_ids(state: &mut SessionState, id: NodeId, root: &Gd<Node>, path: &str) {
    let known = state.replicated.get(id);
    let former = known.and_then(|node| node.spawn().origin.taken_from());
    state
        .roots
        .keep_home(root, path, former.map(|former| (former, id)));
}

/// Takes the instance of a node out of the tree. Runs scripts.
pub(crate) fn park(session: &SessionHandle, id: NodeId, root: &Gd<Node>) {
    if !root.is_instance_valid() {
        return;
    }
    session.with(|state| {
        let node = state
            .directory
            .id_of(root.instance_id())
            .and_then(|id| state.scene.get(id));
        let home = node.and_then(|node| node.home()).map(str::to_owned);
        let path = home.or_else(|| root.is_inside_tree().then(|| path_from_root(root)));
        let path = state.roots.to_session(&path.unwrap_or_default());
        keep_ids(state, id, root, &path);
    });
    hierarchy::take_out(root);
}

/// Returns what parks a node that is leaving the tree, if the node is a traveler.
pub(crate) fn prepare(
    state: &mut SessionState,
    id: NodeId,
    root: &Gd<Node>,
) -> Option<impl Fn(&mut SessionState) + use<>> {
    let is_traveler = followed_player(state, id).is_some() || state.roots.has_home(root);
    if !is_traveler
        || !root.is_inside_tree()
        || root.is_queued_for_deletion()
        || state.directory.id_of(root.instance_id()) != Some(id)
    {
        return None;
    }
    let is_own = followed_player(state, id) == Some(state.connection.me());
    let lead = whole::lead(state, id)
        .filter(|_| is_own && state.features.attachments().shown(id).is_none());
    let held = lead.unwrap_or(id);
    let stage = origin(state, &root.get_parent()?).map(|origin| Stage::Leaving(origin.into()));
    let journeys = stage.and_then(|stage| match lead {
        None => Some(vec![plan(state, id, stage)?]),
        Some(part) => {
            let within = plan(state, part, Stage::Within)?;
            let around = Journey {
                id,
                stage,
                lead,
                ..within.clone()
            };
            Some(vec![within, around])
        }
    });
    let (home, root) = (state.roots.to_session(&path_from_root(root)), root.clone());
    let held_root = state
        .features
        .attachments()
        .mounted(held)
        .filter(|_| held != id);
    let is_left = is_own
        && must_stay(&held_root.map_or_else(|| root.clone(), |part| part.root.clone().upcast()));
    Some(move |state: &mut SessionState| {
        keep_ids(state, id, &root, &home);
        state.note(LifeEvent::Parked {
            id,
            root: root.clone().into(),
        });
        if is_left {
            state.features.attachments_mut().entry(held).take_off(true);
            attachments::send(state, &[held], Proposal::default());
        } else if let Some(journeys) = &journeys {
            let ids = Vec::from_iter(journeys.iter().map(|journey| journey.id));
            journeys
                .iter()
                .for_each(|journey| stow(state, journey.id, journey.clone()));
            attachments::send(state, &ids, Proposal::default());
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
    let (machine, me) = (state.features.attachments().get(id)?, state.connection.me());
    if let Some(journey) = state.features.travelers().journey(id) {
        return Some(Journey {
            stage,
            ..journey.clone()
        });
    }
    let is_carried = |held: &&Attachment| {
        matches!(stage, Stage::ChangingRoom | Stage::Within)
            || held.travels && held.mount.player == me
    };
    Some(Journey {
        id,
        attachment: machine.shown().filter(is_carried)?.clone(),
        key: state.features.attachments().mounted(id)?.key.clone(),
        resumer: None,
        lead: None,
        stage,
    })
}

/// Lets the scene's nodes in the hands of this player's offline avatar wait for its next avatar.
pub(crate) fn await_next_hands(state: &mut SessionState) {
    let me = state.connection.me();
    let is_kept = |(id, held): &(NodeId, &Attachment)| {
        id.is_derived()
            && !id.is_part()
            && held.hand_of(me).is_some_and(|hand| {
                hand.holder.anchor.is_part() && hand.coupling == Coupling::Rigid
            })
    };
    for id in Vec::from_iter(
        state
            .features
            .attachments()
            .active_shown()
            .filter(is_kept)
            .map(|(id, _)| id),
    ) {
        if let Some(journey) = plan(state, id, Stage::ChangingRoom) {
            stow(
                state,
                id,
                Journey {
                    stage: arrived(),
                    ..journey
                },
            );
            state
                .features
                .attachments_mut()
                .show(id, |machine| machine.advance(me, me, false, |_, _| true));
        }
    }
}

/// Returns the stage of a node that begins to wait for its holder.
pub(crate) fn arrived() -> Stage {
    Stage::Arrived(clock::now() + HOLDER_TIME_MAX)
}

/// Gives a node a hand that needs no node, because the player's avatar may end with the level.
fn stow(state: &mut SessionState, id: NodeId, journey: Journey) {
    let attachment = Attachment {
        travels: true,
        ..Attachment::new(holders::in_hand(state, id, NodeId::ROOT, Pose::default()))
    };
    state
        .features
        .attachments_mut()
        .entry(id)
        .attach(attachment, false, true);
    state.features.travelers_mut().begin(id, journey);
}

/// Takes this player's nodes out of the levels that it has left. A restart resets them instead.
pub(crate) fn depart(state: &mut SessionState) {
    for Journey { id, stage, .. } in state.features.travelers().journeys() {
        let is_in_tree = |node: &Gd<Node>| node.is_instance_valid() && node.is_inside_tree();
        let origin = match stage {
            Stage::Leaving(origin) => origin,
            // The player has moved on before the node has arrived.
            Stage::Entering(place) if !is_in_tree(&place.ancestors[0].0) => place,
            _ => continue,
        };
        let is_open = is_in_tree(&origin.level);
        let may_reload = !is_open && state.roots.has_scene(&origin.level_name);
        let restarts = state.levels.is_restarting(SceneKey::of(&origin.level_name));
        let is_replaced = state.lives.is_ending(id) || is_open && state.scene.contains(id);
        if !(may_reload || restarts || is_replaced) {
            reparent(state, id, ParentRef::transit(&origin.level_name));
            state
                .features
                .travelers_mut()
                .advance(id, Stage::InTransit(origin));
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
