//! Gives a node of the session an instance in the tree exactly while its parent is there.

use synced_protocol::{
    id::{NodeId, PlayerId},
    whereabouts::SceneKey,
};

use super::{
    command::TreeCommand,
    table::{Life, Needs, Turn},
    work::{Step, Work},
};
use crate::{
    engine::{Home, Presence},
    game::Game,
    queries::SessionQueries,
    tree,
};

pub(super) fn entered<G: Game>(
    game: &mut G,
    id: NodeId,
    replaced: Option<G::Object>,
    work: &mut Work<G>,
) {
    let root = tree::root_of(game, id);
    game.lives_mut().replaced().extend(replaced);
    // The scripts of a level refer to its own instance, so that one wins.
    let parked = match game.lives().life(id) {
        Some(Life::Departed { .. }) | None => None,
        Some(life) => life.outside_root().cloned(),
    };
    let is_other = |former: &G::Object| {
        !root
            .as_ref()
            .is_some_and(|root| tree::is_within(game, root, former))
    };
    parked
        .filter(is_other)
        .into_iter()
        .for_each(|former| discard(game, former, work));
    let lives = game.lives_mut();
    lives.stranded().remove(&id);
    match lives.remove(id) {
        Some(Life::Ending { successor, .. }) => {
            let parked = None;
            lives.set(id, Life::Ending { successor, parked });
            lives.set_turn(id, Turn::Queued);
        }
        _ => lives.open(id),
    }
}

/// Frees an object. One outside the tree must not return with its parent in this frame.
pub(super) fn discard<G: Game>(game: &G, root: G::Object, work: &mut Work<G>) {
    if game.presence(&root) == Presence::Outside && game.parent(&root).is_some() {
        work.command(TreeCommand::Remove(root.clone()));
    }
    work.command(TreeCommand::Free(root));
}

/// Keeps the objects that are about to be freed from returning to the tree with `top`.
pub(super) fn take_out_queued<G: Game>(game: &G, top: &G::Object, work: &mut Work<G>) {
    let mut stack = Vec::new();
    game.add_children(top, &mut stack);
    while let Some(object) = stack.pop() {
        if game.is_queued(&object) {
            work.command(TreeCommand::Remove(object));
        } else {
            game.add_children(&object, &mut stack);
        }
    }
}

/// Whether a node's instance comes from a spawner or from a search, and not with its level.
fn is_supplied<G: Game>(game: &G, id: NodeId) -> bool {
    let node = game.replicated().get(id);
    node.is_some_and(|node| node.scene().is_some() || game.replicated().has_left_level(id))
}

/// Has an instance created for a node that has none, unless something else decides on that.
pub(super) fn want<G: Game>(game: &mut G, id: NodeId) {
    let is_free = matches!(game.lives().life(id), None | Some(Life::Missing(_)));
    if is_free && is_supplied(game, id) {
        game.lives_mut().set(id, Life::Missing(Needs::Turn));
    }
}

pub(super) fn supply<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if !matches!(game.lives().life(id), Some(Life::Missing(_))) {
        return;
    }
    if !game.replicated().contains(id) || game.is_despawning(id) {
        // The despawn may be rejected, and the next round restores the node in any case.
        match game.lives_mut().take_home(id) {
            home @ Some(_) => game.lives_mut().set(id, Life::Gone(home)),
            None => game.lives_mut().remove(id),
        };
        return;
    }
    game.lives_mut().set(id, Life::Missing(Needs::Place));
    let Some(node) = game.replicated().get(id) else {
        return;
    };
    let (parent, has_left) = (
        tree::replicated_parent(game, id),
        game.replicated().has_left_level(id),
    );
    let is_taken = node.spawn().origin.taken_from().is_some();
    let has_spawner = node
        .scene()
        .is_some_and(|(spawner, _)| !is_taken && game.has_spawner(spawner, has_left));
    // The sender of a transferred scene could not check the path, so it may never exist here.
    let anchor = node.spawn().parent.anchor;
    let may_fall_back = id.spawner() == Some(PlayerId::VISITOR)
        && !has_left
        && (anchor == NodeId::ROOT || game.instance(anchor).is_some());
    if has_spawner && (parent.is_some() || may_fall_back) {
        // A scene that cannot be created is not tried again after each change of the tree.
        game.lives_mut().remove(id);
        work.command(TreeCommand::Instantiate { id, parent });
    } else if parent.is_some() && (has_left || is_taken || id.is_derived()) {
        work.command(TreeCommand::Search(id));
    }
}

/// Whether a node whose parent the tree lacks has traveled there: into transit, to a closed level,
/// or to a part of a level that a script swaps.
pub(super) fn is_traveling<G: Game>(game: &G, id: NodeId) -> bool {
    let origin = game.replicated().get(id).map(|node| node.spawn().origin);
    // The way out of its level and back may have been applied within one frame.
    let is_elsewhere = |root: G::Object| {
        let levels = [
            tree::level_around(game, &root),
            game.replicated().level_around(id),
        ];
        levels[0] != levels[1] && !levels.contains(&SceneKey::NONE) && !id.is_part()
    };
    !game.lives().is_rescued(id)
        && (game.replicated().has_left_level(id)
            || tree::root_of(game, id).is_some_and(is_elsewhere)
            || origin.is_some_and(|origin| origin.taken_from().is_some())
            || game
                .followed_player(id)
                .is_some_and(|player| player != game.link().me))
}

pub(super) fn home_of<G: Game>(game: &G, id: NodeId) -> Option<Home> {
    Some(game.locate_home(game.instance(id)?.home?))
}

/// Takes a traveling instance out of the tree. Returns `false` if it must stay for now.
pub(super) fn park<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) -> bool {
    let is_free = |root: &G::Object| !game.proposals().has_node(id) && !game.is_scene_root(root);
    let Some(root) = tree::root_of(game, id).filter(is_free) else {
        return false;
    };
    let (home, kept) = (home_of(game, id).map(Box::new), root.clone());
    game.lives_mut().set(id, Life::Parked { root: kept, home });
    work.command(TreeCommand::Park { id, root });
    true
}

pub(super) fn found<G: Game>(game: &mut G, id: NodeId, root: G::Object, work: &mut Work<G>) {
    if matches!(game.lives().life(id), Some(Life::Missing(_))) {
        let home = game.lives_mut().take_home(id);
        game.lives_mut().set(id, Life::Parked { root, home });
    } else {
        work.command(TreeCommand::Free(root));
    }
}

/// Lets a spawned scene take over the instance of the authored node that it replaces.
pub(super) fn take_over<G: Game>(game: &mut G, former: NodeId, id: NodeId, work: &mut Work<G>) {
    // The level may have had the node again since.
    let round = |id| game.replicated().get(id).map(|node| node.round());
    if round(former) != round(id) {
        return;
    }
    game.rename(former, id);
    // After a reconnection, the hold that is renamed may have ended long ago.
    game.replicated_mut().reattach(id);
    let is_current = !game.lives().is_gone(former) && !game.lives().is_ending(former);
    if let Some(root) = tree::root_of(game, former).filter(|_| is_current) {
        let home = home_of(game, former).map(Box::new);
        game.lives_mut().set(former, Life::Parked { root, home });
    }
    let root = give_up(game, former);
    if let Some(root) = root.filter(|root| tree::exists(game, root)) {
        game.lives_mut().set(
            id,
            Life::Parked {
                root: root.clone(),
                home: None,
            },
        );
        work.command(TreeCommand::Park { id, root });
        work.then(Step::CheckParts { former, id });
    }
}

/// Gives a taken scene a new instance if the former one lacks a part, which may be elsewhere in
/// this game or have been parked on its own.
pub(super) fn check_parts<G: Game>(game: &mut G, former: NodeId, id: NodeId, work: &mut Work<G>) {
    let parked = |id| game.lives().life(id).and_then(Life::outside_root);
    let Some(root) = parked(id).cloned() else {
        return;
    };
    let is_lacking = |part: NodeId| {
        let is_authored = part != former && part.is_derived() && !part.is_part();
        is_authored && parked(part).is_none_or(|part| !tree::is_within(game, part, &root))
    };
    if game
        .replicated()
        .subtree(former)
        .into_iter()
        .any(is_lacking)
    {
        game.lives_mut().set(id, Life::Missing(Needs::Turn));
        discard(game, root, work);
    }
}

/// Lets a part of a taken scene take over the instance that was parked with the scene's root.
pub(super) fn take_over_part<G: Game>(game: &mut G, id: NodeId) {
    let scene = game
        .replicated()
        .ancestry(id)
        .map(|node| node.spawn())
        .find(|spawn| !spawn.node.is_part());
    let scene = scene.filter(|spawn| spawn.origin.taken_from().is_some());
    let scene = scene.filter(|scene| game.lives().is_parked(scene.node));
    let former = scene.and_then(|scene| {
        game.lives()
            .parked_ids()
            .find(|former| former.as_part_of(scene.node) == id)
    });
    if let Some(former) = former
        && let Some(root) = give_up(game, former)
    {
        // The log tells of all other holders, but only this game knows where its hand was.
        let held = game.replicated().get(id).and_then(|node| node.attachment());
        if held.is_some_and(|held| held.hand_of(game.link().me).is_some()) {
            game.rename(former, id);
            game.replicated_mut().reattach(id);
        }
        game.lives_mut().set(id, Life::Parked { root, home: None });
    }
}

/// Returns the parked instance of an authored node that was taken.
fn give_up<G: Game>(game: &mut G, id: NodeId) -> Option<G::Object> {
    let lives = game.lives_mut();
    let home = lives.take_home(id);
    let (root, life) = match lives.remove(id)? {
        Life::Parked { root, home } => (Some(root), Life::Gone(home)),
        Life::Missing(_) if home.is_some() => (None, Life::Gone(home)),
        Life::Ending { successor, parked } => (
            parked,
            Life::Ending {
                successor,
                parked: None,
            },
        ),
        life => (None, life),
    };
    lives.set(id, life);
    lives.set_turn(id, Turn::Queued);
    root
}

/// Whether a taken scene is back in its level, whose own instance has its name and may have to go.
fn has_namesake<G: Game>(game: &G, id: NodeId) -> bool {
    let former = game
        .replicated()
        .get(id)
        .and_then(|node| node.spawn().origin.taken_from());
    former
        .filter(|former| game.instance(*former).is_some())
        .is_some_and(|former| {
            game.lives().is_waiting(former)
                || game.is_declaring(former)
                || game.lives().is_gone(former)
        })
}

/// Adds a parked instance to the tree once its parent is there, or frees one that has stayed
/// behind.
pub(super) fn poll_parked<G: Game>(game: &mut G, id: NodeId, root: G::Object, work: &mut Work<G>) {
    let presence = game.presence(&root);
    let anchor = game
        .replicated()
        .get(id)
        .map(|node| node.spawn().parent.anchor);
    let is_cargo = anchor.is_some_and(|anchor| game.lives().is_parked(anchor));
    // An instance can get its synced node some time after it has entered the tree.
    if presence == Presence::Inside || presence == Presence::Outside && is_cargo {
        return;
    }
    if presence == Presence::Outside && game.parent(&root).is_some() {
        // The session has taken the node from the parked instance above it.
        return work.then_all([Step::Command(TreeCommand::Remove(root)), Step::Poll(id)]);
    }
    let has_stayed = || !game.replicated().has_left_level(id) && game.followed_player(id).is_none();
    match tree::replicated_parent(game, id).filter(|_| presence != Presence::Freed) {
        Some(_) if has_namesake(game, id) => {}
        // Nobody knows where the node is until it is back in its player's hand.
        Some(parent) if game.is_stowed(id) || game.is_queued(&root) || !game.is_ready(&parent) => {}
        Some(parent) => {
            take_out_queued(game, &root, work);
            work.command(TreeCommand::Add { root, parent });
        }
        None if presence == Presence::Freed || has_stayed() => {
            // Even an authored node has no other instance.
            let home = match game.lives_mut().remove(id) {
                Some(Life::Parked { home, .. }) => home,
                _ => None,
            };
            match home {
                Some(home) if anchor.is_none() => {
                    _ = game.lives_mut().set(id, Life::Returning(home))
                }
                home => game.lives_mut().lose(id, home),
            }
            work.command(TreeCommand::Free(root));
        }
        None => {}
    }
}
