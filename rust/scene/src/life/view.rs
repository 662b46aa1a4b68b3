//! Hides the instances that stay in the tree while their nodes are outside this player's view.
//!
//! A client cannot tell such a node from one that the session lacks, other than by declaring it.

use std::collections::HashSet;

use synced_protocol::{id::NodeId, mutation::Policy, time::Micros};

use super::{
    command::{NodeSignal, TreeCommand},
    removal,
    table::Life,
    work::{Step, Work},
};
use crate::{game::Game, queries::SessionQueries, tree};

/// Whether a node's settings can keep it out of a view that has its parent.
pub(super) const fn may_be_outside(policy: &Policy) -> bool {
    !policy.visibility.is_public || policy.visibility.radius_cm > 0
}

const fn hidden<O>(is_doubted: bool) -> Life<O> {
    Life::Hidden {
        is_doubted,
        expected_since: None,
    }
}

/// Hides an authored node that has not arrived, if it is probably just outside the view. It is
/// declared unless distance explains its absence. Returns whether the node is hidden.
pub(super) fn presume_outside<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) -> bool {
    let Some(visibility) = game.instance(id).map(|instance| instance.policy.visibility) else {
        return false;
    };
    let is_partial = !game.has_complete_view();
    // A player who is alone declares all nodes, so that those who join later need not.
    let waits = tree::is_covered(game, id)
        || is_partial && visibility.radius_cm > 0 && game.roster().players().len() > 1;
    let is_outside = waits || is_partial && !visibility.is_public;
    if is_outside {
        game.lives_mut().set(id, hidden(waits));
        work.command(TreeCommand::Hide(id));
        work.then_all((!waits).then_some(Step::Declare(id)));
    }
    is_outside
}

pub(super) fn hide<G: Game>(game: &mut G, id: NodeId, work: &mut Work<G>) {
    let lives = game.lives();
    if game.instance(id).is_some() && !lives.is_gone(id) && !game.replicated().contains(id) {
        if !lives.is_hidden(id) {
            game.lives_mut().set(id, hidden(false));
        }
        work.command(TreeCommand::Hide(id));
    }
}

/// Records that the session may lack a node, if that node is outside the view.
pub(super) fn doubt<G: Game>(game: &mut G, id: NodeId) {
    if game.lives().is_hidden(id) && !id.is_part() {
        game.lives_mut().set(id, hidden(true));
    }
}

/// Declares a doubted node that would have arrived by now if the session had it.
pub(super) fn near<G: Game>(
    game: &mut G,
    id: NodeId,
    is_near: bool,
    patience: Micros,
    work: &mut Work<G>,
) {
    let Some(&Life::Hidden {
        is_doubted: true,
        expected_since,
    }) = game.lives().life(id)
    else {
        return;
    };
    let is_expected = is_near && !game.takes_proposals(id) && !tree::is_covered(game, id);
    let expected_since = is_expected.then(|| expected_since.unwrap_or(game.now()));
    if expected_since.is_some_and(|since| game.now().since(since) >= patience) {
        game.lives_mut().set(id, hidden(false));
        work.then(Step::Declare(id));
    } else {
        game.lives_mut().set(
            id,
            Life::Hidden {
                is_doubted: true,
                expected_since,
            },
        );
    }
}

/// Handles a node that has left the view with its descendants. Spawned scenes are freed, and other
/// nodes are hidden.
pub(super) fn leave<G: Game>(game: &mut G, top: NodeId, work: &mut Work<G>) {
    let nodes = game.replicated().subtree(top);
    let leaving: HashSet<_> = nodes.iter().copied().collect();
    let (freed, kept): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|id| {
        let scene = game.instance(*id).map(|instance| instance.spawned_with);
        scene.is_none_or(|scene| scene.is_some_and(|scene| leaving.contains(&scene)))
    });
    for id in kept {
        removal::forget(game, id, true);
        if game.lives().is_ending(id) || game.lives().is_gone(id) {
            continue;
        }
        game.lives_mut().set(id, hidden(false));
        work.then_all(move_out_of_spawned(game, id).map(Step::Command));
        work.then(Step::Hide(id));
    }
    for &id in freed.iter().rev() {
        work.command(TreeCommand::Emit(id, NodeSignal::LeftView));
        // As with `MultiplayerSpawner`, each `spawned` is followed by one `despawned`.
        work.command(TreeCommand::Emit(id, NodeSignal::LeftSpawner));
    }
    work.then(Step::Free(freed.into_iter().map(|id| (id, None)).collect()));
}

/// Returns a carried authored node to its original parent, so that it is not freed with its
/// ancestor.
fn move_out_of_spawned<G: Game>(game: &G, id: NodeId) -> Option<TreeCommand<G>> {
    let instance = game.instance(id)?;
    let path = instance.home?;
    let is_spawned = |above: &G::Object| game.id_of(above).is_some_and(|id| !id.is_derived());
    let ancestor = tree::lineage(game, instance.root)
        .filter(is_spawned)
        .last()?;
    let home = tree::home_parent(game, path).filter(|home| !tree::is_within(game, home, &ancestor));
    Some(TreeCommand::Move {
        id: None,
        root: instance.root.clone(),
        parent: home.or_else(|| game.parent(&ancestor))?,
    })
}

/// Takes the nodes of a decided spawn or declaration out of the view, unless they have arrived.
pub(super) fn hide_withheld<G: Game>(game: &mut G, top: NodeId, work: &mut Work<G>) {
    let is_withheld = |id: &NodeId| {
        game.replicated()
            .get(*id)
            .is_some_and(|node| !node.is_confirmed())
    };
    if game.is_declaring(top) {
        // A later declaration decides.
    } else if is_withheld(&top) {
        leave(game, top, work);
    } else if matches!(game.lives().life(top), Some(Life::Proposed)) && !game.link().is_replaying {
        hide(game, top, work);
    } else {
        let is_part = |id: &NodeId| {
            game.instance(*id)
                .is_some_and(|part| part.spawned_with == Some(top))
        };
        let parts = game
            .replicated()
            .children(top)
            .filter(is_withheld)
            .filter(is_part);
        work.then_all(parts.map(Step::LeaveView));
    }
}
