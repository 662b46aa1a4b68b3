//! Ends the nodes of a round, and lets the next round's instances take their places.

use synced_client::{
    event::SpawnedNode,
    rounds::{Load, Standing},
};
use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, Origin, Policy, Spawn},
    whereabouts::{Round, SceneKey},
};

use super::{
    command::TreeCommand,
    instances, removal,
    table::{Life, Turn},
    view,
    work::{Step, Work},
};
use crate::{
    game::Game,
    levels,
    proposals::{OptimisticChange, Proposal},
    queries::SessionQueries,
    replicated::{ReplicatedNode, ReplicatedNodes},
    tree,
};

/// Handles a scene that has just entered the tree, before its nodes can be bound.
pub(super) fn loaded<G: Game>(game: &mut G, path: &str, is_reload: bool) {
    let load = match is_reload {
        true if game.myself().acts_as_server => Load::Restart,
        true => Load::Reload,
        false => Load::Arrival,
    };
    let level = SceneKey::of(path);
    if levels::is_player(game)
        && (!level.is_nested() || load == Load::Restart)
        && let Some(round) = game.levels_mut().loaded(level, load)
    {
        end_round(game, path, round);
    }
}

/// Keeps the new instance of a scene from showing the old round, until the log has ended that.
fn end_round<G: Game>(game: &mut G, path: &str, round: Round) {
    let (replicated, lives) = (game.replicated(), game.lives());
    let mut nodes = nodes_at(replicated, path);
    nodes.retain(|&id| !is_saved(replicated, id) && !lives.is_rescued(id) && !lives.is_ending(id));
    // A nested scene has no round of its own, and may be ending with its level.
    if round.level.is_nested() && nodes.is_empty() {
        return;
    }
    for &id in &nodes {
        let parked = match game.lives().life(id) {
            Some(Life::Parked { root, .. }) => Some(root.clone()),
            _ => None,
        };
        game.unbind(id);
        let successor = None;
        game.lives_mut().set(id, Life::Ending { successor, parked });
    }
    let change = OptimisticChange::EndRound(round.level, nodes.into());
    game.levels_mut()
        .queue_end(Proposal::new(Mutation::EndRound(round), change));
}

/// Whether the end of a round leaves a node as it is.
fn is_saved(replicated: &ReplicatedNodes, id: NodeId) -> bool {
    let saved = |id| {
        replicated
            .get(id)
            .map_or(0, |node| node.spawn().policy.saved)
    };
    let has_saved_part = || {
        replicated
            .children(id)
            .any(|child| child.is_part() && saved(child) != 0)
    };
    replicated.get(id).is_none_or(|node| match node.scene() {
        Some(_) => saved(id) != 0 || has_saved_part(),
        None => id.is_part() || saved(id) == Policy::SAVED_NODE,
    })
}

/// The nodes at and below a path of the session.
fn nodes_at(replicated: &ReplicatedNodes, path: &str) -> Vec<NodeId> {
    let path: Vec<_> = path.split('/').collect();
    let (mut found, mut anchors) = (Vec::new(), vec![(NodeId::ROOT, path.as_slice())]);
    while let Some((anchor, rest)) = anchors.pop() {
        let children = replicated.children(anchor);
        for spawn in children.filter_map(|id| Some(replicated.get_any(id)?.spawn())) {
            if names(spawn).zip(rest).all(|(name, wanted)| name == *wanted) {
                match rest.get(names(spawn).count()..) {
                    // A spawned scene lasts until it is despawned.
                    Some([]) if !spawn.node.is_derived() => {}
                    None | Some([]) => found.extend(replicated.subtree(spawn.node)),
                    Some(rest) => anchors.push((spawn.node, rest)),
                }
            }
        }
    }
    found
}

/// The path from a node's anchor to the node.
fn names(spawn: &Spawn) -> impl Iterator<Item = &str> {
    let above = spawn.parent.path.split_terminator('/');
    above.chain([spawn.name.as_str()])
}

/// Gives a node that has outlasted this game's end of a round its instance.
pub(super) fn outlast<G: Game>(game: &mut G, id: NodeId) {
    if !game.lives().is_ending(id) {
        return;
    }
    if game.instance(id).is_some() {
        return game.lives_mut().open(id);
    }
    match game.lives_mut().remove(id) {
        Some(Life::Ending {
            parked: Some(root), ..
        }) => {
            game.lives_mut().set(id, Life::Parked { root, home: None });
        }
        _ => instances::want(game, id),
    }
}

/// Whether an authored node is in an instance whose round has ended, and that is about to be
/// replaced.
pub(super) fn is_outdated<G: Game>(game: &G, id: NodeId) -> bool {
    let level = game.levels().destination().ends.level;
    game.levels().rounds().standing(level) == Some(Standing::Outdated)
        && game.instance(id).is_some_and(|instance| {
            instance.spawned_with.is_none() && tree::level_around(game, instance.root) == level
        })
}

pub(super) fn scene_ended<G: Game>(game: &G, nodes: &[NodeId], work: &mut Work<G>) {
    if nodes == [NodeId::ROOT] {
        let all = game.replicated().subtree(NodeId::ROOT);
        work.then_all(all.into_iter().map(Step::EndScene));
        work.then(Step::ForgetHomes);
        work.command(TreeCommand::Reload);
    } else {
        work.then_all(nodes.iter().copied().map(Step::EndScene));
    }
}

/// Frees the scenes that were spawned below a node, and then ends the authored nodes.
pub(super) fn end_scene<G: Game>(game: &G, top: NodeId, work: &mut Work<G>) {
    // The answers to this player's pending spawns and declarations decide on those.
    let replicated = game.replicated();
    let is_confirmed = |id: &NodeId| {
        replicated
            .get_any(*id)
            .is_some_and(|node| node.is_confirmed())
    };
    let mut nodes = Vec::new();
    if is_confirmed(&top) {
        // A node that is declared for the next round has its survivors below it already.
        let ends = |id: &NodeId| {
            let mut below = replicated
                .ancestry(*id)
                .take_while(|node| node.spawn().node != top);
            is_confirmed(id) && below.all(ReplicatedNode::is_confirmed)
        };
        nodes.extend(replicated.subtree(top).into_iter().filter(ends));
    }
    work.then_all(
        nodes
            .extract_if(.., |id| !id.is_derived())
            .map(Step::Despawn),
    );
    work.then(Step::EndNodes { top, nodes });
}

pub(super) fn end_nodes<G: Game>(game: &mut G, top: NodeId, nodes: &[NodeId], work: &mut Work<G>) {
    nodes.iter().for_each(|id| end_node(game, *id, work));
    if nodes.is_empty() && top.is_derived() {
        // The node was despawned, or is outside the view.
        outlast(game, top);
        view::doubt(game, top);
        removal::bring_back(game, top);
    }
}

/// Forgets a node whose round has ended. It is declared again if it is in the tree.
pub(super) fn end_node<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    removal::forget(game, id, false);
    let (is_here, is_declaring) = (game.instance(id).is_some(), game.is_declaring(id));
    match game.lives().life(id) {
        None | Some(Life::Returning(_) | Life::Departed { .. }) => {}
        // The game has freed the next round's instance.
        Some(Life::Gone(_)) if is_declaring && game.is_despawning(id) => {}
        Some(Life::Gone(_)) => removal::bring_back(game, id),
        Some(Life::Hidden { .. }) => view::doubt(game, id),
        Some(Life::Ending {
            successor: Some(spawn),
            ..
        }) if is_here && is_declaring => {
            let spawn = (**spawn).clone();
            game.replicated_mut().add_proposed(spawn);
            game.lives_mut().open(id);
            work.then(Step::Advance(id));
        }
        Some(life) if is_here && (is_declaring || matches!(life, Life::Ending { .. })) => {
            game.lives_mut().open(id);
        }
        Some(_) if is_here => _ = game.lives_mut().set(id, Life::Ended),
        Some(life) => {
            if let Some(root) = life.outside_root() {
                instances::discard(game, root.clone(), work);
            }
            let home = match (game.lives_mut().take_home(id), game.lives_mut().remove(id)) {
                (_, Some(Life::Parked { home, .. })) | (home, _) => home,
            };
            if let Some(home) = home {
                game.lives_mut().set(id, Life::Returning(home));
            }
        }
    }
}

/// Ends the round of an authored node whose saved properties or descendants stay in the session.
pub(super) fn vacate<G: Game>(game: &mut G, vacant: Box<SpawnedNode>, work: &mut Work<G>) {
    let id = vacant.spawn.node;
    if game
        .replicated()
        .get(id)
        .is_some_and(|node| node.is_confirmed())
    {
        end_node(game, id, work);
    }
    if !game.replicated().contains(id) {
        view::doubt(game, id);
        game.replicated_mut().add_confirmed(vacant);
    }
}

/// Has the instances that show an ended round reset, and then declared again.
pub(super) fn reset<G: Game>(game: &mut G, mut nodes: Vec<NodeId>, work: &mut Work<G>) {
    // The end of a commit tells in which round this game goes on.
    nodes.retain(|id| work.is_between_commits() && !is_outdated(game, *id));
    nodes.retain(|id| !removal::renew(game, *id, work));
    nodes.iter().for_each(|id| game.lives_mut().open(*id));
    if !nodes.is_empty() {
        work.command(TreeCommand::Reset(nodes));
    }
}

/// Declares the authored nodes above a spawn for this game's round, if they wait for their turn or
/// may be of an earlier round. The spawn would be rejected if that round ended first.
pub(super) fn spawning<G: Game>(game: &mut G, scene: NodeId, work: &mut Work<G>) {
    levels::report(game);
    for id in Vec::from_iter(tree::synced_ancestors(game, scene))
        .into_iter()
        .rev()
    {
        let known = game
            .replicated()
            .get(id)
            .filter(|node| node.spawn().origin == Origin::Authored);
        let is_known = known.is_some() && !game.lives().is_ending(id);
        let is_earlier =
            known.is_some_and(|node| game.levels().rounds().may_end_first(node.round()));
        if game.lives().turn(id) == Turn::Deferred {
            work.then(Step::Advance(id));
        }
        let is_anchor = is_known || game.is_declaring(id);
        let is_bound = game.lives().is_bound(id);
        // The declaration of a node that is unbound again was meant for an ended round.
        let is_late = game.is_declaring(id) && !is_bound && !game.lives().is_ending(id);
        if is_late || is_anchor && game.proposals().may_end(id) {
            work.command(if is_bound {
                TreeCommand::Anchor(id)
            } else {
                TreeCommand::Read(id)
            });
        } else if is_earlier
            && !game.lives().is_ending(id)
            && !game.proposals().has(&OptimisticChange::Anchor(id))
        {
            work.command(TreeCommand::Anchor(id));
        }
    }
}

/// Declares nodes right behind the reset of the world, so that scripts can keep calling them.
pub(super) fn resetting<G: Game>(outside: &[NodeId], work: &mut Work<G>) {
    work.then_all(
        outside
            .iter()
            .copied()
            .map(TreeCommand::Read)
            .map(Step::Command),
    );
}
