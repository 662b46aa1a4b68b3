//! Checks the nodes that guests add to a hosted session against the host's own scenes.
//!
//! The server has no scenes, so it takes a node's settings, parent and values from the player who
//! adds the node. The host compares them with its own scene when it first binds the node.

use synced_protocol::{
    id::NodeId,
    mutation::{Access, Mutation, Origin, ParentRef, Policy, Spawn, Transaction, Transfer},
};

use super::{declaration, ending, report, tree};
use crate::{
    engine::hierarchy,
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Records a scene node that a guest has declared, for [`replaces`].
pub(crate) fn note(state: &mut SessionState, spawn: &Spawn) {
    // The host's own replacement directly follows the removal of the old node.
    let is_replacement = state.proposals.has(&OptimisticChange::EndScene(spawn.node))
        || (state.takes_proposals(spawn.node) && !state.replicated.contains(spawn.node));
    let is_hosted = state.connection.is_hosting() && state.connection.is_joined();
    if is_hosted && spawn.origin == Origin::Authored && !is_replacement {
        let parent = spawn.parent.clone();
        state.waiting.add_unchecked(spawn.node, parent);
    }
}

/// Whether a guest's conflicting declaration arrived just before the host's own.
pub(crate) fn has_overtaken(state: &SessionState, theirs: &Spawn) -> bool {
    let ours = state.replicated.get(theirs.node);
    let ours = ours.filter(|ours| !ours.is_confirmed() && theirs.origin == Origin::Authored);
    state.connection.is_hosting()
        && ours.is_some_and(|ours| {
            let ours = ours.spawn();
            (&ours.parent, ours.policy) != (&theirs.parent, theirs.policy)
                || (!may_guests_write(ours.policy) && ours.properties != theirs.properties)
        })
}

/// On the host, checks a node that a guest has added against the local scene. On a mismatch,
/// declares the node again or removes the spawned scene. Returns whether binding must be skipped
/// for now.
pub(crate) fn replaces(session: &SessionHandle, id: NodeId) -> bool {
    let found = session.with(|state| {
        let is_confirmed = state.replicated.get(id)?.is_confirmed();
        let node = state.scene.get(id);
        let node = node.filter(|_| is_confirmed && state.connection.is_hosting())?;
        Some((node.spawned_with(), state.waiting.take_unchecked(id)))
    });
    match found {
        Some((Some(scene), _)) => ends_spawned(session, id, scene),
        Some((None, Some(declared_below))) => {
            declares_again(session, id, &declared_below).is_some()
        }
        // A node of a saved world is updated, and keeps its state.
        Some((None, None)) | None => false,
    }
}

fn ends_spawned(session: &SessionHandle, id: NodeId, scene: NodeId) -> bool {
    let is_forged = session.with(|state| {
        let ours = state.scene.get(id).map(|node| node.config().policy);
        let theirs = state.replicated.get(id).map(|node| node.spawn().policy);
        let is_forged = ending::is_spawned_by_guest(state, scene) && ours != theirs;
        if is_forged && !state.waiting.is_ending(scene) {
            ending::propose_end(state, &[scene]);
        }
        is_forged
    });
    if is_forged {
        let message = "the scene was despawned, because a client spawned it with ownership \
            settings that differ from the host's. Check that all players run the same version of \
            the game";
        report::remote_error(session, id, message);
    }
    is_forged
}

/// Replaces a guest's declaration with the host's if they differ. Returns `Some` if a replacement
/// was proposed. `declared_below` is the parent that the guest declared.
fn declares_again(session: &SessionHandle, id: NodeId, declared_below: &ParentRef) -> Option<()> {
    let tree_root = hierarchy::tree_root()?;
    let (is_forged, has_fixed_values) = session.with(|state| {
        let (ours, theirs) = (state.scene.alive(id)?, state.replicated.get(id)?.spawn());
        let is_misplaced =
            tree::resolve_parent(state, declared_below, &tree_root) != ours.root().get_parent();
        let listed = ours.config().properties.iter();
        let specs = theirs.properties.iter();
        let is_alike = ours.config().policy == theirs.policy
            && specs
                .map(|spec| (&spec.path, spec.lane))
                .eq(listed.map(|(path, lane)| (path, *lane)));
        let has_fixed_values = !may_guests_write(theirs.policy);
        Some((is_misplaced || !is_alike, has_fixed_values))
    })?;
    if !is_forged && !has_fixed_values {
        return None;
    }
    let properties = declaration::read_properties(session, id)?;
    session.with(|state| {
        if !is_forged && state.replicated.get(id)?.spawn().properties == properties {
            return None;
        }
        let ours = declaration::authored_spawn(state, id, properties)?;
        state.waiting.begin_ending(&[id]);
        let steps = vec![
            Mutation::EndScene { nodes: vec![id] },
            Mutation::Spawn(ours),
        ];
        let guards = Vec::new();
        let proposal = Proposal {
            transaction: Transaction { guards, steps },
            changes: vec![OptimisticChange::EndScene(id)],
        };
        state.propose(proposal).map(drop)
    })
}

/// Whether the policy lets guests change the node's properties after it is declared.
const fn may_guests_write(policy: Policy) -> bool {
    !matches!(
        (policy.write, policy.transfer),
        (Access::Server, _) | (Access::Owner, Transfer::ByOwner)
    )
}
