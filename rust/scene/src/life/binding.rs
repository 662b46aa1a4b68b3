//! Binds instances to the session's nodes, and declares the authored ones that the session lacks.

use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, PropertySpec, Spawn, Transaction},
};

use super::{
    command::{NodeSignal, TreeCommand},
    rounds,
    table::{Life, Turn},
    view,
    work::{Step, Work},
};
use crate::{
    game::{Game, LinkStatus},
    levels,
    proposals::{OptimisticChange, Proposal},
    queries::SessionQueries,
    tree,
};

/// Takes the next step for an unbound instance.
pub(super) fn advance<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let is_unbound = matches!(
        game.lives().life(id),
        Some(
            Life::Opening
                | Life::Ending {
                    successor: None,
                    ..
                }
        )
    );
    // A script that the next steps run must not begin them again.
    game.lives_mut().set_turn(id, Turn::None);
    let Some(spawned_with) = game
        .instance(id)
        .filter(|_| is_unbound)
        .map(|node| node.spawned_with)
    else {
        return;
    };
    // A parent reference is relative to the nearest synced ancestor, which may have to hide it.
    let above = game
        .lives()
        .has_waiting()
        .then(|| tree::synced_ancestors(game, id).next());
    if let Some(anchor) = above
        .flatten()
        .filter(|anchor| game.lives().is_waiting(*anchor))
    {
        return work.then_all([Step::Advance(anchor), Step::Advance(id)]);
    }
    let must_wait = match spawned_with {
        None if rounds::is_outdated(game, id) => true,
        _ if game.lives().is_ending(id) => {
            if spawned_with.is_none() && !game.is_declaring(id) {
                work.then(Step::Declare(id));
            }
            false
        }
        _ if game.replicated().contains(id) => !begin(game, id, work),
        // All instances are looked at again once the world has arrived.
        _ if game.link().status == LinkStatus::Connecting => false,
        _ if game.link().status != LinkStatus::Up => true,
        None => {
            introduce(game, id, work);
            false
        }
        Some(scene) => !drop_part(game, id, scene, work),
    };
    if must_wait {
        game.lives_mut().set_turn(id, Turn::Polled);
    }
}

/// Like [`advance`]. All nodes are prepared first, because the setter of one may change another.
pub(super) fn advance_all<G: Game>(game: &G, nodes: Vec<NodeId>, work: &mut Work<G>) {
    let is_due = |id: &NodeId| nodes.len() > 1 && is_bindable(game, *id) && !is_opening(game, *id);
    let due = nodes.iter().copied().filter(is_due);
    work.then_all(due.map(TreeCommand::Prepare).map(Step::Command));
    work.then_all(nodes.into_iter().map(Step::Advance));
}

/// Whether joints and scripts that have yet to become ready need the pose in the scene's file.
fn is_opening<G: Game>(game: &G, id: NodeId) -> bool {
    game.instance(id).is_some_and(|instance| {
        instance.spawned_with.is_none()
            && tree::lineage(game, instance.root).any(|above| !game.is_ready(&above))
    })
}

/// Begins to bind a node of the session. Returns `false` if that must wait.
fn begin<G: Game>(game: &G, id: NodeId, work: &mut Work<G>) -> bool {
    let is_opening = is_opening(game, id);
    // Binding would move the node back to where it was before its freed ancestor took it.
    let is_ahead =
        game.lives().is_rescued(id) && game.proposals().has(&OptimisticChange::Reparent(id));
    if !is_opening && !is_ahead {
        work.command(TreeCommand::Prepare(id));
        work.then(Step::Place(id));
    }
    !is_opening && !is_ahead
}

/// Handles an authored node that has not arrived from the session.
fn introduce<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if game.is_declaring(id) {
        game.lives_mut().set(id, Life::Proposed);
    } else if !view::presume_outside(game, id, work) {
        work.then(Step::Declare(id));
    }
}

/// Handles a part that its spawned scene has arrived without. Returns `false` if it may still come.
fn drop_part<G: Game>(game: &mut G, id: NodeId, scene: NodeId, work: &mut Work<G>) -> bool {
    let is_complete = game
        .replicated()
        .get(scene)
        .is_some_and(|root| root.is_confirmed());
    let Some(instance) = game
        .instance(id)
        .filter(|_| is_complete && work.is_between_commits())
    else {
        return false;
    };
    let top = tree::root_of(game, scene);
    if view::may_be_outside(instance.policy) {
        work.then(Step::Hide(id));
    } else if top.is_none_or(|top| !tree::is_same(game, &top, instance.root)) {
        // The part was despawned before this player got the scene.
        work.command(TreeCommand::Free(instance.root.clone()));
    }
    true
}

/// A synced parent is declared first. A path through it would break when it moves.
pub(super) fn declare<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    if game.instance(id).is_none() || game.is_declaring(id) {
        return;
    }
    match undeclared_anchor(game, id) {
        Some(anchor) if matches!(game.lives().life(anchor), Some(Life::Ended)) => {
            return game.lives_mut().set_turn(id, Turn::Polled);
        }
        anchor => work.then_all(anchor.map(Step::Declare)),
    }
    work.command(TreeCommand::Read(id));
}

/// The authored node above a node, if the session lacks it for this game's round.
fn undeclared_anchor<G: Game>(game: &G, id: NodeId) -> Option<NodeId> {
    let anchor = tree::synced_ancestors(game, id).next();
    let anchor = anchor.filter(|anchor| anchor.is_derived() && !anchor.is_part())?;
    match game.lives().life(anchor)? {
        Life::Ended => Some(anchor),
        Life::Opening if game.replicated().contains(anchor) => None,
        Life::Opening | Life::Ending { .. } if !game.is_declaring(anchor) => Some(anchor),
        _ => None,
    }
}

/// Proposes an authored node. If another player declares it first, that declaration wins.
pub(super) fn propose<G: Game>(
    game: &mut G,
    id: NodeId,
    properties: Vec<PropertySpec>,
    work: &mut Work<G>,
) {
    match undeclared_anchor(game, id) {
        // A getter has reloaded the level. The new instance has its turn after that of its parent.
        Some(_) if game.lives().is_waiting(id) => return,
        // The parent waits for an ancestor of its own.
        Some(anchor) if game.lives().turn(anchor) == Turn::Polled => {
            return game.lives_mut().set_turn(id, Turn::Polled);
        }
        _ => {}
    }
    levels::report(game);
    let Some(spawn) = tree::declaration(game, id, properties) else {
        return;
    };
    let mut steps = vec![Mutation::Spawn(spawn.clone())];
    game.add_placement(id, &mut steps);
    if !send_declaration(game, id, steps) {
        return;
    }
    match game.lives().life(id) {
        Some(Life::Ending { .. }) => set_successor(game, spawn),
        // A recording rejects the node, but its answer tells whether the node was despawned.
        Some(Life::Opening) if game.link().is_replaying => {
            _ = game.lives_mut().set(id, Life::Proposed)
        }
        Some(Life::Opening) if !game.replicated().contains(id) => {
            game.replicated_mut().add_proposed(spawn);
            work.command(TreeCommand::Prepare(id));
            work.then(Step::Bind {
                id,
                has_parent: true,
            });
        }
        _ => {}
    }
}

pub(super) fn send_declaration<G: Game>(game: &mut G, id: NodeId, steps: Vec<Mutation>) -> bool {
    let proposal = Proposal::with_changes(
        Transaction {
            guards: Vec::new(),
            steps,
        },
        vec![OptimisticChange::Declare(id)],
    );
    game.propose(proposal).is_some()
}

/// The node takes no further turn until it has ended, which takes many frames in a large level.
fn set_successor<G: Game>(game: &mut G, spawn: Spawn) {
    let ending = Life::Ending {
        successor: Some(Box::new(spawn.clone())),
        parked: None,
    };
    game.lives_mut().set(spawn.node, ending);
}

/// Whether nothing has happened to a node since its binding began.
pub(super) fn is_bindable<G: Game>(game: &G, id: NodeId) -> bool {
    matches!(game.lives().life(id), Some(Life::Opening))
        && game.replicated().contains(id)
        && game.instance(id).is_some()
}

pub(super) fn bind<G: Game>(game: &mut G, id: NodeId, has_parent: bool, work: &mut Work<G>) {
    // An instance with a turn has replaced the one that was placed.
    if is_bindable(game, id) && !game.lives().is_waiting(id) {
        if has_parent {
            game.lives_mut().set_rescued(id, false);
        }
        work.command(TreeCommand::Bind(id));
    }
}

/// The caller polls the result once it has set the values.
pub(super) fn bound<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let is_proposed = game
        .replicated()
        .get(id)
        .is_some_and(|node| !node.is_confirmed());
    let has_parent = is_proposed || tree::reachable_parent(game, id).is_some();
    game.lives_mut().set(id, Life::Bound { has_parent });
    if awaits_authority(game, id) {
        game.lives_mut().unannounced().push(id);
    } else {
        work.command(TreeCommand::Emit(id, NodeSignal::EnteredView));
    }
}

/// Whether nobody knows yet who is the authority of an authored node, because this player is the
/// first in its level.
fn awaits_authority<G: Game>(game: &G, id: NodeId) -> bool {
    let node = game
        .replicated()
        .get(id)
        .filter(|_| id.is_derived() && !id.is_part());
    node.is_some_and(|node| game.levels().awaits_round(node.round().level))
}

/// Announces the bound nodes whose authority is known by now.
pub(super) fn announce_held<G: Game>(game: &mut G, work: &mut Work<G>) {
    for id in std::mem::take(game.lives_mut().unannounced()) {
        if game.lives().is_bound(id) && awaits_authority(game, id) {
            game.lives_mut().unannounced().push(id);
        } else if game.lives().is_bound(id) {
            work.command(TreeCommand::Emit(id, NodeSignal::EnteredView));
        }
    }
}

/// Unbinds a node's instance until the end of the frame, unless it is no longer the session's.
pub(super) fn unbind<G: Game>(game: &mut G, id: NodeId) {
    let is_current = matches!(
        game.lives().life(id),
        Some(
            Life::Opening
                | Life::Proposed
                | Life::Outdated
                | Life::Bound { .. }
                | Life::Ended
                | Life::Hidden { .. }
        )
    );
    if is_current {
        game.unbind(id);
        game.lives_mut().open(id);
    }
}

/// Gives a node's instance the session's state at once.
pub(super) fn rebind<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    unbind(game, id);
    work.then(Step::Advance(id));
}
