//! Frees the instances of despawned nodes, and restores the authored ones.

use std::collections::HashSet;

use synced_protocol::id::{NodeId, PlayerId};

use super::{
    command::{NodeSignal, TreeCommand},
    instances,
    table::Life,
    work::{Attempt, Step, Work},
};
use crate::{
    engine::{Home, Presence},
    game::Game,
    queries::SessionQueries,
    tree,
};

/// The nodes of a player or a round are despawned over several frames, children first. The parts
/// of a spawned scene are kept until its root goes, because the root's scripts may still use them.
pub(super) fn despawned<G: Game>(game: &mut G, id: NodeId, more_follow: bool, work: &mut Work<G>) {
    let scene = game.instance(id).and_then(|instance| instance.spawned_with);
    if more_follow && scene.is_some_and(|scene| scene != id) {
        game.lives_mut().despawned_parts().push(id);
    } else {
        remove(game, id, false, work);
    }
}

/// Despawns the parts whose spawned scene has outlasted a removal.
pub(super) fn finish<G: Game>(game: &mut G, work: &mut Work<G>) {
    let parts = std::mem::take(game.lives_mut().despawned_parts());
    work.then_all(parts.into_iter().map(Step::Despawn));
}

/// Whether a node's instance belongs to the next round, so that the log does not concern it yet.
fn is_next<G: Game>(game: &G, id: NodeId) -> bool {
    game.lives().is_ending(id) && id.is_derived() && !id.is_part()
}

/// Despawns a node and its descendants. One that `is_past` was gone before this player had it.
pub(super) fn remove<G: Game>(game: &mut G, top: NodeId, is_past: bool, work: &mut Work<G>) {
    let mut nodes = game.replicated().subtree(top);
    let is_unseen = game.lives().is_hidden(top)
        || game
            .instance(top)
            .is_some_and(|instance| instance.spawned_with.is_none());
    if is_unseen && game.replicated().get_any(top).is_none() {
        nodes.insert(0, top);
    }
    let signal = if is_past {
        NodeSignal::Discarded
    } else {
        NodeSignal::Despawned
    };
    let is_told = |id: &&NodeId| {
        game.instance(**id).is_some() && !game.lives().is_gone(**id) && !is_next(game, **id)
    };
    for id in nodes.iter().rev().filter(is_told) {
        work.command(TreeCommand::Emit(*id, signal));
    }
    if !top.is_derived() {
        work.command(TreeCommand::Emit(top, NodeSignal::LeftSpawner));
    }
    // A handler may free the instance.
    let homes = nodes
        .into_iter()
        .map(|id| (id, instances::home_of(game, id)));
    work.then(Step::Free(homes.collect()));
}

/// Removes a node from the session's copy. Its state is left to the caller.
pub(super) fn forget<G: Game>(game: &mut G, id: NodeId, keeps_owner: bool) {
    game.forget(id, keeps_owner);
    game.unbind(id);
    game.replicated_mut().remove(id);
    game.lives_mut().set_rescued(id, false);
    game.lives_mut().set_update(id, None);
}

/// Forgets nodes and frees their instances.
///
/// The local tree may differ from the session's. Each instance is freed wherever it is. Other
/// synced nodes that are its descendants only locally are first moved back to their parents.
pub(super) fn free<G: Game>(game: &mut G, nodes: Vec<(NodeId, Option<Home>)>, work: &mut Work<G>) {
    let mut roots = Vec::new();
    for (id, home) in nodes {
        forget(game, id, !is_next(game, id));
        game.lives_mut().crowded().remove(&id);
        if is_next(game, id) {
            continue;
        }
        // A handler may have reloaded the level.
        let home = instances::home_of(game, id).or(home);
        let (root, lives) = (tree::root_of(game, id), game.lives_mut());
        let home = home.map(Box::new).or(lives.take_home(id));
        let life = match lives.remove(id) {
            Some(Life::Parked { root, home }) => {
                roots.push(root);
                Life::Gone(home)
            }
            Some(Life::Ending {
                parked: Some(root), ..
            }) => {
                roots.push(root);
                Life::Gone(None)
            }
            Some(Life::Gone(Some(home)) | Life::Returning(home)) => Life::Gone(Some(home)),
            _ => Life::Gone(home),
        };
        if root.is_some() || matches!(life, Life::Gone(Some(_))) {
            lives.set(id, life);
        }
        roots.extend(root);
    }
    dispose(game, roots, work);
}

/// Frees the instances that others have replaced. Their cargo could not move while those were
/// entering the tree. A level that has a successor is left to the game.
pub(super) fn free_replaced<G: Game>(game: &mut G, work: &mut Work<G>) {
    let mut roots = std::mem::take(game.lives_mut().replaced());
    let lives_on = |above: G::Object| {
        let open = game
            .is_scene_root(&above)
            .then(|| game.scene_root(&game.name(&above)));
        let mut kept = open
            .flatten()
            .into_iter()
            .chain(game.lives().parked().cloned());
        game.id_of(&above).is_some() || kept.any(|kept| tree::is_same(game, &kept, &above))
    };
    roots.retain(|root| {
        tree::exists(game, root)
            && game.id_of(root).is_none()
            && tree::lineage(game, root).skip(1).any(lives_on)
    });
    // An instance that is rescued with its parent in this frame would replace its successor.
    let is_inside = |root: &&G::Object| game.presence(root) == Presence::Inside;
    let inside = Vec::from_iter(roots.iter().filter(is_inside).cloned());
    roots.append(game.lives_mut().unwanted());
    dispose(game, roots, work);
    work.then_all(
        inside
            .into_iter()
            .map(TreeCommand::Remove)
            .map(Step::Command),
    );
}

fn dispose<G: Game>(game: &G, mut roots: Vec<G::Object>, work: &mut Work<G>) {
    let (mut seen, mut stack) = (HashSet::new(), Vec::new());
    roots.retain(|root| tree::exists(game, root));
    for root in &roots {
        stack.push(root.clone());
        while let Some(object) = stack.pop() {
            if seen.insert(game.key(&object)) {
                let id = game
                    .id_of(&object)
                    .filter(|_| !tree::is_same(game, &object, root));
                let stays = |id: &NodeId| {
                    let own = tree::root_of(game, *id);
                    game.replicated().contains(*id)
                        && own.is_some_and(|own| tree::is_same(game, &own, &object))
                };
                work.then_all(id.filter(stays).map(Step::Escape));
                game.add_children(&object, &mut stack);
            }
        }
    }
    work.count_freed(seen.len());
    roots
        .into_iter()
        .for_each(|root| instances::discard(game, root, work));
}

/// Replaces the instance of a node that cannot return to its original parent, because that is
/// about to be restored, and returns `true`. The node would otherwise be declared where it is.
pub(super) fn renew<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) -> bool {
    let path = game.instance(id).and_then(|instance| instance.home);
    let is_above = |other: &NodeId| match (game.lives().life(*other), path) {
        (Some(Life::Returning(above)), Some(path)) => {
            (path.strip_prefix(&above.path)).is_some_and(|rest| rest.starts_with('/'))
        }
        _ => false,
    };
    let returning = game.lives().returning();
    let is_homeless = !returning.is_empty()
        && path.is_some_and(|path| tree::home_parent(game, path).is_none())
        && returning.iter().any(is_above);
    if is_homeless && let Some(home) = instances::home_of(game, id) {
        game.lives_mut().set(id, Life::Returning(Box::new(home)));
        dispose(game, Vec::from_iter(tree::root_of(game, id)), work);
    }
    is_homeless
}

/// Has a despawned authored node restored at the end of the frame.
pub(super) fn bring_back<G: Game>(game: &mut G, id: NodeId) {
    let lives = game.lives_mut();
    if matches!(lives.life(id), Some(Life::Gone(Some(_))))
        && let Some(Life::Gone(Some(home))) = lives.remove(id)
    {
        lives.set(id, Life::Returning(home));
    }
}

/// Restores a node that the game has freed, but the session has kept.
pub(super) fn restore<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if game.replicated().contains(id) && game.instance(id).is_none() && !game.is_despawning(id) {
        bring_back(game, id);
        instances::want(game, id);
        work.then_all([Step::Supply(id), Step::Advance(id)]);
    }
}

pub(super) fn restore_returning<G: Game>(game: &mut G, all: bool, work: &mut Work<G>) {
    retry_crowded(game, work);
    if all {
        for id in game
            .lives()
            .select(|life| matches!(life, Life::Gone(Some(_))))
        {
            bring_back(game, id);
        }
    }
    // A node's parent may have to be reset to its own place first.
    if !game.lives().returning().is_empty()
        && !game
            .lives()
            .select(|life| matches!(life, Life::Ended))
            .is_empty()
    {
        return;
    }
    // A despawned instance keeps its place until the end of the frame.
    let returning = game.lives().returning().iter().copied();
    let due = Vec::from_iter(returning.filter(|id| game.instance(*id).is_none()));
    let mut homes = Vec::from_iter(due.into_iter().filter_map(
        |id| match game.lives_mut().remove(id) {
            Some(Life::Returning(home)) => Some((id, *home)),
            _ => None,
        },
    ));
    if !homes.is_empty() {
        homes.sort_by(|(_, one), (_, other)| one.path.cmp(&other.path));
        let at_home = homes
            .iter()
            .filter(|(_, home)| !is_below_traveler(game, home));
        work.command(TreeCommand::Restore(at_home.cloned().collect()));
        // The scripts of restored nodes may clear a place after its turn.
        let homes = homes.into_iter().map(|(id, home)| Attempt {
            was_crowded_out: is_crowded_out(game, &home),
            id,
            home,
        });
        work.then(Step::Recover(homes.collect()));
    }
}

/// Whether a traveler has the name of the node's original parent.
fn is_below_traveler<G: Game>(game: &G, home: &Home) -> bool {
    let parent = tree::home_parent(game, &home.path).and_then(|parent| game.id_of(&parent));
    let is_from_elsewhere = |id| {
        let own = game.instance(id).and_then(|instance| instance.home);
        own.is_some_and(|own| !home.path.starts_with(own))
    };
    parent.is_some_and(|id| id.spawner() == Some(PlayerId::SERVER) || is_from_elsewhere(id))
}

/// Handles the nodes that could not be restored, because their original parents are elsewhere,
/// their levels are closed, or travelers have taken their names.
pub(super) fn recover<G: Game>(game: &mut G, attempts: Vec<Attempt>) {
    for attempt in attempts {
        let (id, home) = (attempt.id, attempt.home);
        instances::want(game, id);
        let is_lost = game.lives().life(id).is_none()
            && home.level.is_some()
            && game.locate_home(&home.path).level == home.level
            && (is_crowded_out(game, &home)
                || attempt.was_crowded_out && occupant(game, &home).is_none());
        if is_lost && game.replicated().contains(id) {
            game.lives_mut().lose(id, Some(Box::new(home)));
        } else if is_lost {
            game.lives_mut().set(id, Life::Gone(Some(Box::new(home))));
            game.lives_mut().crowded().insert(id);
        }
    }
}

/// Whether a node's original place is missing or taken.
fn is_crowded_out<G: Game>(game: &G, home: &Home) -> bool {
    tree::home_parent(game, &home.path).is_none()
        || namesake(game, home).is_some()
        || is_below_traveler(game, home)
}

/// The object that has a node's original path.
fn occupant<G: Game>(game: &G, home: &Home) -> Option<G::Object> {
    let name = home.path.rsplit('/').next()?;
    game.child(&tree::home_parent(game, &home.path)?, name)
}

/// The occupant, if it is synced or doomed.
fn namesake<G: Game>(game: &G, home: &Home) -> Option<G::Object> {
    occupant(game, home).filter(|other| game.id_of(other).is_some() || game.is_queued(other))
}

/// Brings back the nodes that had no place. No other player may be there to declare them, so a
/// traveler has to give up its name.
fn retry_crowded<G: Game>(game: &mut G, work: &mut Work<G>) {
    for id in std::mem::take(game.lives_mut().crowded()) {
        match game.lives().life(id) {
            Some(Life::Gone(Some(home))) if game.locate_home(&home.path).level != home.level => {}
            Some(Life::Gone(Some(home))) if is_crowded_out(game, home) => {
                let traveler = namesake(game, home)
                    .filter(|other| !game.is_queued(other) && !is_below_traveler(game, home));
                work.then_all(traveler.map(TreeCommand::Rename).map(Step::Command));
                game.lives_mut().crowded().insert(id);
            }
            _ => bring_back(game, id),
        }
    }
}
