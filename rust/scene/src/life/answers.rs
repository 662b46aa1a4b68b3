//! Applies the answers to this player's proposals to the lives of their nodes.

use synced_protocol::{id::NodeId, mutation::Rejection};

use super::{
    binding,
    command::{Fault, TreeCommand},
    event::Answer,
    parents, removal, rounds,
    table::{Life, Turn},
    updates, view,
    work::Work,
};
use crate::{game::Game, proposals::OptimisticChange, queries::SessionQueries, tree};

pub(super) fn answered<G: Game>(
    game: &mut G,
    change: &OptimisticChange,
    answer: Answer,
    work: &mut Work<G>,
) {
    let has_arrived = |id| {
        game.replicated()
            .get(id)
            .is_some_and(|node| node.is_confirmed())
    };
    match (change, answer) {
        // The node may have been moved back temporarily, so that another reparent could be applied.
        (&OptimisticChange::Reparent(id), _) => parents::show(game, id, work),
        (OptimisticChange::EndRound(_, nodes), _) => {
            nodes.iter().for_each(|id| rounds::outlast(game, *id))
        }
        (&OptimisticChange::FreedBelow(id) | &OptimisticChange::Despawn(id), _) => {
            removal::restore(game, id, work);
        }
        (&OptimisticChange::Spawn(id) | &OptimisticChange::Declare(id), Answer::Confirmed) => {
            view::hide_withheld(game, id, work);
        }
        (_, Answer::Confirmed) => {}
        (&OptimisticChange::Spawn(id) | &OptimisticChange::Declare(id), Answer::Unknown)
            if has_arrived(id) => {}
        (&OptimisticChange::Spawn(id), _) => removal::remove(game, id, false, work),
        (&OptimisticChange::Declare(id), Answer::Rejected(reason)) => {
            refused(game, id, reason, work)
        }
        // The next declaration tells whether the node is hidden, despawned or missing.
        (&OptimisticChange::Declare(id), Answer::Unknown) => withdraw(game, id),
        (&OptimisticChange::Reshape(id), _) => {
            updates::decided(game, id);
            binding::unbind(game, id);
        }
        (OptimisticChange::Whereabouts, _) => {
            let now = game.now();
            game.levels_mut().report_rejected(now);
        }
        _ => {}
    }
}

/// Has a node declared again, unless a later declaration is pending.
fn withdraw<G: Game>(game: &mut G, id: NodeId) {
    if game.is_declaring(id) {
        return;
    }
    if game.replicated().contains(id) {
        removal::forget(game, id, false);
    }
    if game.lives().is_hidden(id) {
        view::doubt(game, id);
    } else {
        binding::unbind(game, id);
    }
}

/// Handles a rejected declaration. Usually, another player was first.
fn refused<G: Game>(game: &mut G, id: NodeId, reason: Rejection, work: &mut Work<G>) {
    let has_arrived = game
        .replicated()
        .get(id)
        .is_some_and(|node| node.is_confirmed());
    match reason {
        Rejection::NodeExists(_) => view::hide_withheld(game, id, work),
        Rejection::NodeMissing(missing) if missing == id => view::hide_withheld(game, id, work),
        // The node is declared again once its parent is in the view.
        Rejection::NodeMissing(_) if tree::is_covered(game, id) => {
            view::hide_withheld(game, id, work);
            view::doubt(game, id);
        }
        _ if is_of_ended_round(game, reason) => {
            if !has_arrived {
                rounds::end_node(game, id, work);
            }
        }
        // The node has outlasted the ancestor that it was declared below.
        Rejection::NodeMissing(anchor) if !has_arrived && has_left(game, id, anchor) => {
            withdraw(game, id)
        }
        // The node was despawned before this player had it.
        Rejection::NodeDespawned(_) => removal::remove(game, id, true, work),
        // The node stays under local control until it appears in the recording.
        _ if game.link().is_replaying || has_arrived || game.is_declaring(id) => {}
        // The declaration was that of an earlier instance.
        _ if matches!(game.lives().life(id), Some(Life::Proposed | Life::Opening)) => {
            withdraw(game, id)
        }
        // The node has gone with its anchor, has left the tree, or has an instance of another
        // round.
        _ if game.lives().is_gone(id)
            || game.instance(id).is_none()
            || game.lives().is_ending(id) =>
        {
            if game.replicated().contains(id) {
                removal::forget(game, id, false);
            }
        }
        // The node takes no further turn, because it would be rejected again.
        reason => {
            removal::forget(game, id, false);
            if !game.lives().is_hidden(id) {
                game.lives_mut().set(id, Life::Opening);
            }
            // The spawned scenes of a session that has ended stay until the end of the frame.
            let is_doomed = tree::root_of(game, id)
                .is_some_and(|root| tree::lineage(game, &root).any(|above| game.is_queued(&above)));
            if !is_doomed {
                work.command(TreeCommand::Report(id, Fault::Refused(reason)));
            }
        }
    }
}

fn has_left<G: Game>(game: &G, id: NodeId, anchor: NodeId) -> bool {
    // Scene rules may require an anchor that this game has never had.
    let declared = game.replicated().get(id);
    declared.is_none_or(|node| node.spawn().parent.anchor == anchor)
        && matches!(
            game.lives().life(id),
            Some(Life::Bound { .. } | Life::Opening | Life::Proposed)
        )
        && tree::synced_ancestors(game, id).all(|above| above != anchor)
}

/// Whether a spawn or a declaration has failed only because its round had ended, with its anchor.
pub fn is_of_ended_round<G: Game>(game: &G, reason: Rejection) -> bool {
    match reason {
        Rejection::RoundEnded(_) => true,
        Rejection::NodeMissing(anchor) => {
            matches!(game.lives().life(anchor), Some(Life::Ended))
                || game.lives().is_waiting(anchor)
                || game.is_declaring(anchor)
                || game.lives().turn(anchor) == Turn::Polled && !game.replicated().contains(anchor)
        }
        _ => false,
    }
}
