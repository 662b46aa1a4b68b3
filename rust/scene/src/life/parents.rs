//! Moves instances to their parents in the session.

use synced_protocol::{id::NodeId, mutation::ParentRef};

use super::{
    binding,
    command::{Fault, TreeCommand},
    instances,
    table::{Life, Turn},
    work::{Step, Work},
};
use crate::{game::Game, proposals::OptimisticChange, tree};

pub(super) fn reparented<G: Game>(
    game: &mut G,
    id: NodeId,
    parent: ParentRef,
    is_now: bool,
    work: &mut Work<G>,
) {
    let level = game.replicated().level_around(id);
    // The session has found another place than below the ancestor that this game has freed.
    let proposals = game.proposals();
    if !proposals.has_node(parent.anchor) && !proposals.has(&OptimisticChange::Reparent(id)) {
        game.lives_mut().set_rescued(id, false);
    }
    game.replicated_mut().set_parent(id, parent);
    if game.replicated().level_around(id) != level || game.instance(id).is_none() {
        // The cargo may come from a level that this game does not have open, or from a scene that
        // this game has despawned.
        let cargo = game.replicated().subtree(id).into_iter().skip(1);
        cargo.for_each(|cargo| instances::want(game, cargo));
    }
    if is_now || game.instance(id).is_none() {
        show(game, id, work);
    } else if game.replicated().contains(id) {
        binding::unbind(game, id);
    }
}

/// Moves a node to its confirmed parent, unless this player has a pending reparent for it.
pub(super) fn show<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if !game.replicated().contains(id) || game.proposals().has(&OptimisticChange::Reparent(id)) {
        return;
    }
    if game.instance(id).is_none() {
        // A spawned scene may have been freed locally along with its ancestor.
        if !game.proposals().has_node(id) || game.replicated().has_left_level(id) {
            instances::want(game, id);
        }
    } else if !game.lives().is_ending(id) && !follow(game, id, work) {
        // The node waits for its parent, like a new node.
        binding::unbind(game, id);
    }
}

/// Has a node moved to its parent in the session. Returns `false` if the tree lacks that parent.
pub(super) fn follow<G: Game>(game: &G, id: NodeId, work: &mut Work<G>) -> bool {
    let Some((root, parent)) = tree::root_of(game, id).zip(tree::replicated_parent(game, id))
    else {
        return false;
    };
    if is_in_place(game, id, &root, &parent) {
        return true;
    }
    if tree::is_within(game, &parent, &root) {
        // Pending reparents have put the parent below the node. Each of them is deeper in the tree,
        // so these steps end.
        let between =
            tree::lineage(game, &parent).take_while(|above| !tree::is_same(game, above, &root));
        let between = Vec::from_iter(between.filter_map(|object| game.id_of(&object)));
        work.then_all(between.into_iter().rev().map(Step::Follow));
    }
    work.then(Step::Move(id));
    true
}

/// Moves a node out of an instance that is about to be freed. Without its parent, it goes along.
pub(super) fn escape<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if !follow(game, id, work) && id.is_derived() && !id.is_part() {
        game.lives_mut().stranded().insert(id);
    }
}

/// Whether a root stays where it is. A node that shares its root with a spawned scene moves with
/// that scene, and each game decides where its levels are.
fn is_in_place<G: Game>(game: &G, id: NodeId, root: &G::Object, parent: &G::Object) -> bool {
    tree::is_same(game, root, parent)
        || game
            .parent(root)
            .is_some_and(|present| tree::is_same(game, &present, parent))
        || id.is_derived() && !id.is_part() && game.is_scene_root(root)
}

pub(super) fn move_to_parent<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    match tree::root_of(game, id).zip(tree::replicated_parent(game, id)) {
        Some((root, parent)) if is_in_place(game, id, &root, &parent) => {}
        Some((root, parent)) if !tree::is_within(game, &parent, &root) => {
            let id = Some(id);
            work.command(TreeCommand::Move { id, root, parent });
        }
        _ if game.lives().is_bound(id) => {
            _ = game.lives_mut().set(id, Life::Bound { has_parent: false })
        }
        _ => {}
    }
}

/// Whether a node's parent in the session differs from its parent in the tree.
pub(super) fn is_elsewhere<G: Game>(game: &G, id: NodeId) -> bool {
    let key = |parent: Option<G::Object>| parent.map(|parent| game.key(&parent));
    let present = tree::root_of(game, id).and_then(|root| tree::parent_of(game, &root));
    game.replicated().contains(id) && key(tree::replicated_parent(game, id)) != key(present)
}

/// Goes on with the binding of a node, once it is below its parent.
///
/// Without that parent, the node is synced where it is. Otherwise, reparenting a node to a path
/// that only one player has would stop its replication for the others.
pub(super) fn place_unbound<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let Some(node) = game
        .replicated()
        .get(id)
        .filter(|_| binding::is_bindable(game, id))
    else {
        return;
    };
    if game.is_under_review(id) {
        return game.lives_mut().set_turn(id, Turn::Polled);
    }
    let anchor = node.spawn().parent.anchor;
    let has_parent = !node.is_confirmed() || follow(game, id, work);
    if !has_parent {
        let is_traveling = instances::is_traveling(game, id);
        if is_traveling && instances::park(game, id, work) {
            return;
        }
        // The game may have freed the parent. The session has yet to despawn or keep both nodes.
        if is_traveling || game.proposals().has_node(anchor) || game.lives().has_changes() {
            return game.lives_mut().set_turn(id, Turn::Polled);
        }
        if !game.lives().is_rescued(id) {
            work.command(TreeCommand::Report(id, Fault::NoParent));
        }
    }
    work.then(Step::Bind { id, has_parent });
}

/// Looks for the parent of a node that is bound without it.
pub(super) fn retry<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let Some(root) = tree::root_of(game, id) else {
        return;
    };
    let rehomes = tree::rehomes(game, id);
    match tree::reachable_parent(game, id) {
        None if tree::replicated_parent(game, id).is_some() => {}
        None if instances::is_traveling(game, id) => binding::unbind(game, id),
        None if !rehomes => {}
        // Binding moves the node, and sets its values for the new parent.
        Some(parent) if !is_in_place(game, id, &root, &parent) => binding::unbind(game, id),
        _ => {
            game.lives_mut().set(id, Life::Bound { has_parent: true });
            game.lives_mut().set_rescued(id, false);
            if rehomes {
                work.command(TreeCommand::Rehome(id));
            }
        }
    }
}
