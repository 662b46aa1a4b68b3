//! Updates the nodes of a saved world to the local scenes.
//!
//! A server with scene rules does this itself. Otherwise the host proposes the update when it binds
//! an outdated node, and the other players wait for it.

use synced_protocol::{
    id::NodeId,
    mutation::{Lane, Mutation, Reshape},
    time::Micros,
    value::Value,
};
use synced_transport::clock;
use synced_world::{SceneProperty, plan_reshape};

use super::declaration;
use crate::{
    engine::{property::PropertyTarget, variant},
    state::{OptimisticChange, Proposal, SessionHandle, SessionState, UpdateStage},
};

/// How long a player waits for the host to update a node, before it reports the difference.
const PATIENCE: Micros = Micros::from_secs(3);

/// Compares a node of the session with the local scene, and proposes its update if this player is
/// the host. Returns whether the node must stay unbound for now.
pub(super) fn waits(session: &SessionHandle, id: NodeId, targets: &[PropertyTarget]) -> bool {
    let Some(reshape) = plan(session, id, targets) else {
        session.with(|state| state.waiting.outdated_mut().remove(id));
        return false;
    };
    let keeps_values = reshape.properties.iter().all(|shape| shape.value.is_none());
    let stage = session.with(|state| advance(state, reshape));
    match stage {
        // The node is bound again once this player has joined.
        None | Some(UpdateStage::Proposed) => true,
        Some(UpdateStage::Awaited(_)) => {
            !keeps_values || !session.with(|state| has_same_ids(state, id))
        }
        Some(UpdateStage::Overdue | UpdateStage::Decided) => {
            declaration::warn_of_other_settings(session, id);
            false
        }
    }
}

/// Takes over the waiting nodes if this player has become the host, and reports the nodes that the
/// host has not updated in time.
pub(crate) fn run(session: &SessionHandle) {
    let (is_host, due) = session.with(|state| {
        let is_host = is_host(state);
        (
            is_host,
            state.waiting.outdated_mut().take_due(is_host, clock::now()),
        )
    });
    for id in due {
        let is_bound = session.with(|state| {
            state
                .scene
                .get(id)
                .is_some_and(|node| node.binding().is_some())
        });
        if is_bound && !is_host {
            declaration::warn_of_other_settings(session, id);
        } else {
            session.with(|state| state.unbind(id));
        }
    }
}

/// Whether a stored value suits the local property that it belongs to.
pub(super) fn suits(
    session: &SessionHandle,
    target: &PropertyTarget,
    path: &str,
    lane: Lane,
    stored: &Value,
) -> bool {
    let local = local_value(session, target);
    let default = local.as_ref().unwrap_or(&Value::Nil);
    let typed = SceneProperty {
        path,
        lane,
        default,
        is_typed: local.is_some(),
    };
    typed.accepts(stored)
        || SceneProperty {
            is_typed: local.is_some() && target.is_typed(),
            ..typed
        }
        .accepts(stored)
}

fn is_host(state: &SessionState) -> bool {
    state.roster.acts_as_server(state.connection.me())
}

fn advance(state: &mut SessionState, reshape: Reshape) -> Option<UpdateStage> {
    let id = reshape.node;
    let stage = match state.waiting.outdated_mut().stage(id) {
        _ if !state.connection.is_joined() => return None,
        Some(stage @ (UpdateStage::Proposed | UpdateStage::Decided)) => stage,
        _ if is_host(state) => {
            state.propose(Proposal::new(
                Mutation::Reshape(reshape),
                OptimisticChange::Reshape(id),
            ))?;
            UpdateStage::Proposed
        }
        Some(stage) => stage,
        None => UpdateStage::Awaited(clock::now() + PATIENCE),
    };
    state.waiting.outdated_mut().set(id, stage);
    Some(stage)
}

/// Whether each local property has the same id and lane in the session, so that it can be synced.
fn has_same_ids(state: &SessionState, id: NodeId) -> bool {
    let nodes = state.replicated.get(id).zip(state.scene.get(id));
    nodes.is_some_and(|(theirs, ours)| {
        let (theirs, ours) = (&theirs.spawn().properties, &ours.config().properties);
        let mut pairs = theirs.iter().zip(ours);
        theirs.len() >= ours.len()
            && pairs.all(|(spec, (path, lane))| (&spec.path, spec.lane) == (path, *lane))
    })
}

/// Returns `None` if the node is up to date.
fn plan(session: &SessionHandle, id: NodeId, targets: &[PropertyTarget]) -> Option<Reshape> {
    let values: Vec<_> = targets
        .iter()
        .map(|target| local_value(session, target))
        .collect();
    // The lookup of a declared type is slow, so it is made only for a node that seems outdated.
    let mut are_typed: Vec<_> = values.iter().map(Option::is_some).collect();
    session.with(|state| plan_with(state, id, &values, &are_typed))?;
    for (is_typed, target) in are_typed.iter_mut().zip(targets) {
        *is_typed &= target.is_typed();
    }
    session.with(|state| plan_with(state, id, &values, &are_typed))
}

fn plan_with(
    state: &SessionState,
    id: NodeId,
    values: &[Option<Value>],
    are_typed: &[bool],
) -> Option<Reshape> {
    let (theirs, ours) = (
        state.replicated.get(id)?.spawn(),
        state.scene.get(id)?.config(),
    );
    let stored = theirs
        .properties
        .iter()
        .map(|spec| (spec.path.as_str(), spec.lane, &spec.value));
    let scene = ours.properties.iter().zip(values).zip(are_typed);
    let scene = scene.map(|(((path, lane), value), is_typed)| SceneProperty {
        path,
        lane: *lane,
        default: value.as_ref().unwrap_or(&Value::Nil),
        is_typed: *is_typed,
    });
    plan_reshape(id, theirs.policy, stored, ours.policy, scene)
}

/// Returns `None` if the value cannot be read or sent.
fn local_value(session: &SessionHandle, target: &PropertyTarget) -> Option<Value> {
    let value = target.read()?;
    session
        .with(|state| variant::to_value(&value, &state.directory))
        .ok()
}
