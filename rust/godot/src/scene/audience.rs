//! Keeps the visibility settings of a `SyncedNode` consistent with those in the session.

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Mutation, Transaction},
    view::{Location, VisibilityChange},
};
use synced_scene::SessionQueries;

use crate::{
    engine::viewpoint,
    state::{OptimisticChange, Proposal, SceneInstance, SessionState},
};

/// Which visibility a node gets as it joins the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Settings {
    /// That of the scene's file.
    Authored,
    /// That which scripts have set since. The session accepts it only from the node's authority.
    Current,
}

/// Completes the transaction that adds `nodes` to the session, so that no player receives a node
/// before its settings apply.
pub(crate) fn add_steps(
    state: &SessionState,
    nodes: impl Iterator<Item = NodeId>,
    applied: Settings,
    steps: &mut Vec<Mutation>,
) {
    let mut located = Vec::new();
    for (node, local) in nodes.filter_map(|id| Some((id, state.scene.alive(id)?))) {
        let (authored, audience) = (
            local.config().policy.visibility,
            local.handle().class().audience(),
        );
        let wanted = match applied {
            Settings::Authored => authored,
            Settings::Current => audience.visibility,
        };
        let settings = [
            (
                wanted.is_public != authored.is_public,
                VisibilityChange::Public(wanted.is_public),
            ),
            (
                wanted.team != authored.team,
                VisibilityChange::Team(wanted.team),
            ),
            (
                wanted.radius_cm != authored.radius_cm,
                VisibilityChange::Radius(wanted.radius_cm),
            ),
        ];
        // The session rejects a player who has left.
        let listed = audience.players.into_iter().map(|player| {
            (
                applied == Settings::Current && is_present(state, player),
                VisibilityChange::Player(player, true),
            )
        });
        let changes = settings
            .into_iter()
            .chain(listed)
            .filter(|(is_needed, _)| *is_needed);
        steps.extend(changes.map(|(_, change)| Mutation::SetVisibility { node, change }));
        let position = wanted
            .radius()
            .and_then(|_| viewpoint::position(local.root()));
        located.extend(
            position
                .map(Location::At)
                .filter(Location::is_valid)
                .map(|at| (node, at)),
        );
    }
    // A node that is left without a location gets one with the next regular report.
    if !located.is_empty() && steps.len() < MAX_TRANSACTION_STEPS {
        steps.push(Mutation::Locate { nodes: located });
    }
}

/// Gives a node the session's settings, unless this player is changing them. If this player is the
/// node's authority, it first proposes what a script has set before the node was in the session.
pub(crate) fn reconcile(state: &mut SessionState, node: NodeId) {
    let known = state
        .replicated
        .get(node)
        .filter(|known| known.is_confirmed());
    let Some((mut audience, local)) = known
        .map(|known| known.audience())
        .zip(state.synced_node(node))
    else {
        return;
    };
    if audience.visibility.radius_cm > 0 {
        state.view.ranged_mut().insert(node);
        state.view.moving_mut().insert(node);
    }
    let is_pending = state.proposals.has(&OptimisticChange::Visibility(node));
    let mut unsent = local.class().take_unsent();
    if state.is_authority(node, state.connection.me()) {
        unsent.retain(|change| {
            if matches!(
                *change,
                VisibilityChange::Player(player, true) if !is_present(state, player)
            ) {
                return false;
            }
            let before = audience.clone();
            audience.apply(*change);
            audience != before
        });
        for changes in unsent.chunks(MAX_TRANSACTION_STEPS) {
            let steps = changes
                .iter()
                .map(|&change| Mutation::SetVisibility { node, change });
            state.propose(Proposal::with_changes(
                Transaction {
                    guards: Vec::new(),
                    steps: steps.collect(),
                },
                vec![OptimisticChange::Visibility(node)],
            ));
        }
    }
    if !is_pending {
        local.class().show_audience(audience);
    }
}

fn is_present(state: &SessionState, player: PlayerId) -> bool {
    state.roster.players().contains_key(&player)
}

/// Finds a public part of a spawned scene below a private one. In the session, all parts are
/// children of the scene's root, so everyone would receive it.
pub(crate) fn exposed_part(state: &SessionState, instance: &SceneInstance) -> Option<NodeId> {
    let (public, private): (Vec<_>, Vec<_>) = instance
        .nodes
        .iter()
        .filter_map(|(id, _)| Some((*id, state.scene.alive(*id)?)))
        .filter(|(_, node)| *node.root() != instance.root)
        .partition(|(_, node)| node.config().policy.visibility.is_public);
    private
        .iter()
        .find_map(|(_, above)| {
            public
                .iter()
                .find(|(_, node)| above.root().is_ancestor_of(node.root()))
        })
        .map(|(id, _)| *id)
}
