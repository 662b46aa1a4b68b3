//! Applies the arrival of nodes from the log.

use synced_client::event::SpawnedNode;
use synced_protocol::mutation::Spawn;

use super::{
    binding,
    command::TreeCommand,
    instances, parents, rounds,
    table::Life,
    updates,
    work::{Step, Work},
};
use crate::{game::Game, queries::SessionQueries, tree};

pub(super) fn spawned<G: Game>(game: &mut G, node: Box<SpawnedNode>, work: &mut Work<G>) {
    let (id, origin) = (node.spawn.node, node.spawn.origin);
    if node.round.is_vacant() {
        return rounds::vacate(game, node, work);
    }
    let own = game.replicated().get(id);
    if own.is_some_and(|own| has_same_shape(own.spawn(), &node.spawn)) {
        return confirm_own(game, node, work);
    }
    game.replicated_mut().add_confirmed(node);
    if let Some(former) = origin.taken_from() {
        instances::take_over(game, former, id, work);
    } else if id.is_part() {
        instances::take_over_part(game, id);
    }
    if matches!(game.lives().life(id), Some(Life::Gone(_))) && !game.is_despawning(id) {
        match game.lives_mut().remove(id) {
            Some(Life::Gone(Some(home))) => _ = game.lives_mut().set(id, Life::Returning(home)),
            // The scene reenters the view in the frame in which it has left.
            _ => work.then_all(
                tree::root_of(game, id)
                    .map(TreeCommand::Remove)
                    .map(Step::Command),
            ),
        }
    }
    instances::want(game, id);
    work.then(Step::Supply(id));
    binding::rebind(game, id, work);
}

/// The rules or another player's declaration may have replaced what this player has proposed.
fn has_same_shape(own: &Spawn, other: &Spawn) -> bool {
    let mut pairs = own.properties.iter().zip(&other.properties);
    own.policy == other.policy
        && (own.properties.len() == other.properties.len() || !own.node.is_derived())
        && pairs.all(|(own, other)| (&own.path, own.lane) == (&other.path, other.lane))
}

/// Handles the confirmation of a node that this player has proposed.
fn confirm_own<G: Game>(game: &mut G, mut node: Box<SpawnedNode>, work: &mut Work<G>) {
    let (id, replicated) = (node.spawn.node, game.replicated_mut());
    replicated.confirm(id, node.round);
    replicated.set_gift(id, node.is_gift);
    replicated.set_last_toucher(id, node.last_toucher);
    replicated.set_audience(id, node.audience.take());
    replicated.set_location(id, node.location);
    replicated.set_attachment(id, node.attachment.take());
    replicated.set_parent(id, node.spawn.parent.clone());
    parents::show(game, id, work);
    work.command(TreeCommand::Confirm(node));
}

/// Replaces a node's settings and properties, and binds it again.
pub(super) fn reshaped<G: Game>(game: &mut G, node: Box<SpawnedNode>, work: &mut Work<G>) {
    let id = node.spawn.node;
    let is_known = game
        .replicated()
        .get(id)
        .is_some_and(|known| known.is_confirmed());
    if !is_known || node.round.is_vacant() {
        return spawned(game, node, work);
    }
    updates::decided(game, id);
    game.replicated_mut().add_confirmed(node);
    binding::rebind(game, id, work);
}
