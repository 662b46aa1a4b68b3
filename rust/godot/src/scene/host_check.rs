//! Checks the nodes that guests add to a hosted session against the host's own scenes.
//!
//! The server has no scenes, so it takes a node's settings, parent and values from the player who
//! adds the node. The host compares them with its own scene when it first binds the node.

use synced_protocol::{
    id::{NodeId, PlayerId},
    mutation::{
        Access, Lane, Mutation, Origin, ParentRef, Policy, PropertyShape, PropertySpec, Reshape,
        Spawn, Transaction, Transfer,
    },
};

use super::{declaration, ending, report, tree};
use crate::{
    engine::pose,
    state::{OptimisticChange, Proposal, SessionHandle, SessionState},
};

/// Records a node that a guest has declared or spawned, for [`replaces`].
pub(crate) fn note(state: &mut SessionState, spawn: &Spawn) {
    // The host's own replacement directly follows the removal of the old node.
    let is_replacement = state.proposals.has(&OptimisticChange::EndScene(spawn.node))
        || (state.takes_proposals(spawn.node) && !state.replicated.contains(spawn.node));
    let is_hosted = state.connection.is_hosting() && state.connection.is_joined();
    let is_of_guest = match spawn.origin {
        Origin::Authored => !is_replacement,
        Origin::Scene { .. } => ending::is_spawned_by_guest(state, spawn.node),
        // The anchor is no evidence, so the scene is looked up when the part is bound.
        Origin::Part => true,
        Origin::PlayerData => false,
    };
    if is_hosted && is_of_guest {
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
                || ((!may_guests_write(ours.policy) || state.authored.is_continued(ours.node))
                    && ours.properties != theirs.properties)
        })
}

/// On the host, checks a node that a guest has added against the local scene. On a mismatch,
/// declares the node again, resets its values or removes the spawned scene. Returns whether binding
/// must be skipped for now.
pub(crate) fn replaces(session: &SessionHandle, id: NodeId) -> bool {
    let found = session.with(|state| {
        let is_confirmed = state.replicated.get(id)?.is_confirmed();
        let node = state.scene.get(id);
        let node = node.filter(|_| is_confirmed && state.connection.is_hosting())?;
        Some((node.spawned_with(), state.waiting.take_unchecked(id)))
    });
    match found {
        Some((Some(scene), unchecked)) => {
            ends_spawned(session, id, scene, unchecked.as_ref())
                || unchecked.is_some() && resets_values(session, id, scene)
        }
        // A new declaration would remove the saved values and descendants.
        Some((None, Some(_))) if session.with(|state| state.waiting.take_renewed(id)) => {
            let policy = session.with(|state| Some(state.scene.get(id)?.config().policy));
            let fixed = policy.filter(|policy| !may_guests_write(*policy));
            fixed.is_some_and(|policy| {
                propose_values(session, id, policy, |index, _| policy.is_saved(index))
            })
        }
        Some((None, Some(declared_below)))
            if session.with(|state| tree::awaits_anchor(state, id)) =>
        {
            session.with(|state| {
                state.waiting.add_unchecked(id, declared_below);
                state.waiting.queue_binding(id);
            });
            true
        }
        Some((None, Some(declared_below))) => declares_again(session, id, &declared_below),
        // A node of a saved world is updated, and keeps its state.
        Some((None, None)) | None => false,
    }
}

fn ends_spawned(
    session: &SessionHandle,
    id: NodeId,
    scene: NodeId,
    unchecked: Option<&ParentRef>,
) -> bool {
    let is_forged = session.with(|state| {
        let ours = state.scene.get(id).map(|node| node.config().policy);
        let theirs = state.replicated.get(id).map(|node| node.spawn().policy);
        // An update cannot take spawn properties back, and the other guests apply them.
        let is_set_once = |spec: &PropertySpec| {
            spec.lane == Lane::Spawn && !spec.path.is_empty() && !pose::is_part(&spec.path)
        };
        let oversteps = unchecked.is_some()
            && state.replicated.get(id).is_some_and(|node| {
                !may_spawner_write(state, scene, node.spawn().policy)
                    && node.spawn().properties.iter().any(is_set_once)
            });
        let is_forged = ending::is_spawned_by_guest(state, scene) && (ours != theirs || oversteps);
        if is_forged && !state.waiting.is_ending(scene) {
            ending::propose_end(state, &[scene]);
        }
        is_forged
    });
    if is_forged {
        let message = "the scene was despawned, because a client spawned it with ownership \
            settings that differ from the host's, or with spawn properties although it may not \
            write the scene. Check that all players run the same version of the game";
        report::remote_error(session, id, message);
    }
    is_forged
}

/// Whether the host must ignore the values with which a guest has spawned the root of a scene.
pub(super) fn distrusts_values(state: &SessionState, root: NodeId, policy: Policy) -> bool {
    state.waiting.is_unchecked(root) && !may_spawner_write(state, root, policy)
}

/// Like [`distrusts_values`], for a part that may not have arrived yet.
pub(super) fn distrusts_part(state: &SessionState, scene: NodeId, policy: Policy) -> bool {
    state.connection.is_hosting()
        && ending::is_spawned_by_guest(state, scene)
        && !may_spawner_write(state, scene, policy)
}

/// Restores the scene's values in a node that the guest who has spawned it may not write. Returns
/// whether that was proposed. The node is bound when the new values arrive.
fn resets_values(session: &SessionHandle, id: NodeId, scene: NodeId) -> bool {
    let Some(policy) = session.with(|state| {
        let policy = state.scene.get(id)?.config().policy;
        (ending::is_spawned_by_guest(state, scene) && !may_spawner_write(state, scene, policy))
            .then_some(policy)
    }) else {
        return false;
    };
    propose_values(session, id, policy, |_, path| {
        id == scene && pose::is_part(path)
    })
}

/// Proposes the local values that differ, except where `keeps` holds for the index and the path.
/// Returns whether any were proposed.
fn propose_values(
    session: &SessionHandle,
    id: NodeId,
    policy: Policy,
    keeps: impl Fn(usize, &str) -> bool,
) -> bool {
    let Some(ours) = declaration::read_properties(session, id) else {
        return false;
    };
    session
        .with(|state| {
            let theirs = &state.replicated.get(id)?.spawn().properties;
            let shapes = ours.into_iter().enumerate().map(|(index, spec)| {
                let is_kept = theirs
                    .iter()
                    .find(|other| other.path == spec.path)
                    .is_some_and(|other| keeps(index, &spec.path) || *other == spec);
                PropertyShape {
                    path: spec.path,
                    lane: spec.lane,
                    value: (!is_kept).then_some(spec.value),
                }
            });
            let properties: Vec<_> = shapes.collect();
            if properties.iter().all(|property| property.value.is_none()) {
                return None;
            }
            let step = Mutation::Reshape(Reshape {
                node: id,
                policy,
                properties,
            });
            state.propose(Proposal::new(step, OptimisticChange::Reshape(id)))
        })
        .is_some()
}

/// Despawns a guest's scene if the session has rejected the host's values for one of its nodes.
pub(crate) fn on_reshape_rejected(state: &mut SessionState, id: NodeId) {
    let scene = state.scene.get(id).and_then(|node| node.spawned_with());
    if let Some(scene) = scene
        && state.connection.is_hosting()
        && ending::is_spawned_by_guest(state, scene)
    {
        ending::propose_end(state, &[id, scene]);
    }
}

/// Whether the guest who has spawned `scene` may write one of its nodes.
fn may_spawner_write(state: &SessionState, scene: NodeId, policy: Policy) -> bool {
    let guest = scene.spawner().unwrap_or(PlayerId::VISITOR);
    state
        .roster
        .rights(guest)
        .has_access(policy.write, policy, guest)
}

/// Replaces a guest's declaration with the host's if they differ. Returns whether a replacement
/// was proposed. `declared_below` is the parent that the guest declared.
fn declares_again(session: &SessionHandle, id: NodeId, declared_below: &ParentRef) -> bool {
    let Some((is_forged, has_fixed_values)) = session.with(|state| {
        let (ours, theirs) = (state.scene.alive(id)?, state.replicated.get(id)?.spawn());
        let parent = tree::parent_ref(state, &tree::parent_of(state, ours.root())?);
        // A guest can pass a private ancestor off as public, and move the node out of it.
        let is_private = |id| {
            state
                .scene
                .get(id)
                .is_some_and(|node| !node.config().policy.visibility.is_public)
        };
        let is_misplaced = *declared_below != parent
            || theirs.parent != parent
                && tree::synced_ancestors(state, id)
                    .into_iter()
                    .any(is_private);
        let listed = ours.config().properties.iter();
        let specs = theirs.properties.iter();
        let is_alike = ours.config().policy == theirs.policy
            && specs
                .map(|spec| (&spec.path, spec.lane))
                .eq(listed.map(|(path, lane)| (path, *lane)));
        let has_fixed_values = !may_guests_write(theirs.policy) || state.authored.is_continued(id);
        // A node that a guest has brought from another level is not below its declared parent.
        let is_at_home = !state.roots.has_home(ours.root());
        Some((
            is_misplaced && is_at_home || !is_alike,
            has_fixed_values && is_at_home,
        ))
    }) else {
        return false;
    };
    if !is_forged && !has_fixed_values {
        return false;
    }
    let Some(properties) = declaration::read_properties(session, id) else {
        return false;
    };
    session
        .with(|state| {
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
            state.propose(proposal)
        })
        .is_some()
}

/// Whether the policy lets guests change the node's properties after it is declared.
const fn may_guests_write(policy: Policy) -> bool {
    !matches!(
        (policy.write, policy.transfer),
        (Access::Server, _) | (Access::Owner, Transfer::ByOwner)
    )
}
