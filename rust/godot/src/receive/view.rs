//! Applies changes of this player's view.

use std::collections::HashSet;

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PlayerId},
    view::Team,
};

use crate::{
    engine::hierarchy::{self, self_and_ancestors},
    scene::{instantiate, view},
    state::{OptimisticChange, SessionHandle, SessionState},
};

/// Handles a node that has left the view with its descendants. Spawned scenes are freed, and other
/// nodes are hidden. Returns the nodes to free, parents first.
pub(super) fn leave(session: &SessionHandle, top: NodeId) -> Vec<NodeId> {
    let (freed, kept): (Vec<_>, Vec<_>) = session.with(|state| {
        let nodes = state.replicated.subtree(top);
        let leaving: HashSet<_> = nodes.iter().copied().collect();
        nodes.into_iter().partition(|id| {
            let local = state.scene.get(*id);
            local.is_none_or(|node| {
                node.spawned_with()
                    .is_some_and(|scene| leaving.contains(&scene))
            })
        })
    });
    session.with(|state| {
        kept.iter().for_each(|id| state.keep_last_owner(*id));
        state.forget(&kept);
    });
    for &id in &kept {
        move_out_of_spawned(session, id);
        view::conceal(session, id);
        if let Some(node) = session.with(|state| state.synced_node(id)) {
            node.class().set_last_owner(None);
        }
    }
    for &id in freed.iter().rev() {
        let node = session.with(|state| {
            state.references.left(id);
            state.directory.remember_departed(id);
            let node = state.synced_node(id)?;
            // The node's removal is then not taken for a despawn by the game.
            node.class().mark_despawned();
            (!state.view.is_outside(id)).then_some(node)
        });
        node.inspect(|node| node.emit("left_view", &[]));
        // As with `MultiplayerSpawner`, each `spawned` is followed by one `despawned`.
        let spawned = session.with(|state| state.spawner_of(id).zip(state.directory.root(id)));
        if let Some((spawner, root)) = spawned {
            spawner.emit("despawned", &[root.to_variant()]);
        }
    }
    freed
}

/// Returns a carried scene node to its original parent, so that it is not freed with its carrier.
fn move_out_of_spawned(session: &SessionHandle, id: NodeId) {
    let Some(tree_root) = hierarchy::tree_root() else {
        return;
    };
    let Some((mut root, parent)) = session.with(|state| {
        let node = state.scene.alive(id)?;
        let home = node
            .home()?
            .rsplit_once('/')
            .and_then(|(path, _)| tree_root.get_node_or_null(path));
        let is_spawned = |above: &Gd<Node>| {
            state
                .directory
                .id_of(above.instance_id())
                .is_some_and(|id| !id.is_derived())
        };
        let carrier = self_and_ancestors(node.root()).filter(is_spawned).last()?;
        let home = home.filter(|home| !carrier.is_ancestor_of(home));
        Some((node.root().clone(), home.or_else(|| carrier.get_parent())?))
    }) else {
        return;
    };
    instantiate::reparent_here(session, &mut root, &parent);
}

/// Removes the former instance of a scene that reenters the view in the frame in which it left.
pub(super) fn make_room(session: &SessionHandle, id: NodeId) {
    let former = session.with(|state| {
        let node = state.scene.alive(id).filter(|_| !id.is_derived())?;
        node.handle()
            .class()
            .is_despawned()
            .then(|| node.root().clone())
    });
    if let Some((mut parent, root)) = former.and_then(|root| Some((root.get_parent()?, root))) {
        parent.remove_child(&root);
    }
}

/// The nodes that a decided proposal has added, and that the server has not sent back because they
/// are outside the view.
pub(super) fn withheld(state: &SessionState, top: NodeId) -> Vec<NodeId> {
    let is_withheld = |id: &NodeId| {
        state
            .replicated
            .get(*id)
            .is_some_and(|node| !node.is_confirmed())
    };
    if is_withheld(&top) {
        let is_repeated = state.proposals.has(&OptimisticChange::Declare(top));
        return if is_repeated { Vec::new() } else { vec![top] };
    }
    let is_part = |id: &NodeId| {
        state
            .scene
            .get(*id)
            .is_some_and(|node| node.spawned_with() == Some(top))
    };
    state
        .replicated
        .children(top)
        .filter(is_withheld)
        .filter(is_part)
        .collect()
}

pub(super) fn muted_changed(session: &SessionHandle, player: PlayerId, is_muted: bool) {
    if session.with(|state| state.roster.set_muted(player, is_muted)) {
        session.part("moderation").emit(
            "player_muted_changed",
            vslice![i64::from(player.0), is_muted],
        );
    }
}

pub(super) fn team_changed(session: &SessionHandle, player: PlayerId, team: Team) {
    if session.with(|state| state.roster.set_team(player, team)) {
        session.emit(
            "player_team_changed",
            vslice![i64::from(player.0), i64::from(team.0)],
        );
    }
}
