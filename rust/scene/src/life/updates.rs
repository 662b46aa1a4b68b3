//! Updates the nodes of a saved world to the local scenes.
//!
//! A server with scene rules does this itself. Otherwise the host proposes the update when it binds
//! an outdated node, and the other players wait for it.

use synced_protocol::{
    id::NodeId,
    mutation::{Mutation, Reshape},
    time::Micros,
};

use super::{
    binding,
    command::{Fault, TreeCommand},
    table::{Life, UpdateStage},
    work::Work,
};
use crate::{
    game::Game,
    proposals::{OptimisticChange, Proposal},
};

/// How long a player waits for the host to update a node, before it reports the difference.
const PATIENCE: Micros = Micros::from_secs(3);

fn is_host<G: Game>(game: &G) -> bool {
    game.roster().acts_as_server(game.link().me)
}

/// Decides whether a node must stay unbound during [`TreeCommand::Bind`]. `update` would give it
/// the shape of the local scene, and is `None` if it has that. `is_usable` tells whether the node
/// can be synced without that update.
///
/// # Errors
/// Returns a fault to report if the node is to be bound although it is outdated.
pub fn must_await_update<G: Game>(
    game: &mut G,
    id: NodeId,
    update: Option<Reshape>,
    is_usable: bool,
) -> Result<bool, Fault> {
    let Some(update) = update else {
        game.lives_mut().set_update(id, None);
        return Ok(false);
    };
    let stage = match game.lives().update(id) {
        // The node is bound again once this player has joined.
        _ if !game.link().is_joined() => return Ok(true),
        Some(stage @ (UpdateStage::Proposed | UpdateStage::Decided)) => stage,
        _ if is_host(game) => {
            game.propose(Proposal::new(
                Mutation::Reshape(update),
                OptimisticChange::Reshape(id),
            ));
            UpdateStage::Proposed
        }
        Some(stage) => stage,
        None => UpdateStage::Awaited(game.now() + PATIENCE),
    };
    game.lives_mut().set_update(id, Some(stage));
    match stage {
        UpdateStage::Awaited(_) if is_usable => Ok(false),
        UpdateStage::Awaited(_) | UpdateStage::Proposed => {
            game.lives_mut().set(id, Life::Outdated);
            Ok(true)
        }
        UpdateStage::Overdue | UpdateStage::Decided => Err(Fault::OtherSettings),
    }
}

/// Records that a node was reshaped, or that this player's proposal to do so was rejected.
pub(super) fn decided<G: Game>(game: &mut G, id: NodeId) {
    if game.lives().update(id) == Some(UpdateStage::Proposed) {
        game.lives_mut().set_update(id, Some(UpdateStage::Decided));
    }
}

/// Takes over an awaited update if this player has become the host, or gives up on it in time.
pub(super) fn poll_awaited<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let stage = match game.lives().update(id) {
        Some(UpdateStage::Awaited(_) | UpdateStage::Overdue) if is_host(game) => None,
        Some(UpdateStage::Awaited(until)) if until <= game.now() => Some(UpdateStage::Overdue),
        _ => return,
    };
    game.lives_mut().set_update(id, stage);
    if stage.is_some() && game.lives().is_bound(id) {
        work.command(TreeCommand::Report(id, Fault::OtherSettings));
    } else {
        binding::unbind(game, id);
    }
}
