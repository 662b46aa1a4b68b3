//! Compares the nodes of a saved world with the local scenes.

use synced_protocol::{
    id::NodeId,
    mutation::{Lane, Reshape},
    scene_file::SceneFile,
    value::Value,
};
use synced_world::{SceneProperty, plan_reshape};

use super::{declaration, parts::SyncedParts};
use crate::{
    engine::{property::PropertyTarget, variant},
    state::{SessionHandle, SessionState},
};

/// Returns whether a node must stay unbound until it is updated to the local scene.
pub(super) fn waits(session: &SessionHandle, id: NodeId, targets: &[PropertyTarget]) -> bool {
    let update = plan(session, id, targets);
    let waits = session.with(|state| {
        let is_usable = update.as_ref().is_some_and(|update| {
            update.properties.iter().all(|shape| shape.value.is_none()) && has_same_ids(state, id)
        });
        synced_scene::must_await_update(state, id, update, is_usable)
    });
    waits.inspect_err(|_| declaration::warn_of_other_settings(session, id)) == Ok(true)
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

/// Whether each local property has the same id and lane in the session, so that it can be synced.
fn has_same_ids(state: &SessionState, id: NodeId) -> bool {
    let nodes = state.replicated.get(id).zip(state.scene.get(id));
    nodes.is_some_and(|(theirs, ours)| {
        let (theirs, ours) = (&theirs.spawn().properties, &ours.config().properties);
        let mut pairs = theirs.iter().zip(ours.iter());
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
    let new_file = new_file(session, id);
    // The lookup of a declared type is slow, so it is made only for a node that seems outdated.
    let mut are_typed: Vec<_> = values.iter().map(Option::is_some).collect();
    session.with(|state| plan_with(state, (id, new_file), &values, &are_typed))?;
    for (is_typed, target) in are_typed.iter_mut().zip(targets) {
        *is_typed &= target.is_typed();
    }
    session.with(|state| plan_with(state, (id, new_file), &values, &are_typed))
}

/// Returns the file that the host must record for a saved scene: its first one, or the one that it
/// has moved to. The scene of a present player is as new as that player's game.
fn new_file(session: &SessionHandle, id: NodeId) -> Option<SceneFile> {
    let (origin, spawner, root) = session.with(|state| {
        let (maker, roster) = (id.spawner()?, &state.roster);
        let origin = state.replicated.get(id)?.spawn().origin;
        let is_due = origin.is_listed()
            && !state.roots.files().has_fixed_scenes
            && roster.acts_as_server(state.connection.me())
            && !roster.players().contains_key(&maker);
        let spawner = is_due.then(|| state.spawner_of(id))??;
        Some((origin, spawner, state.scene.alive(id)?.root().clone()))
    })?;
    let index = spawner
        .is_instance_valid()
        .then(|| spawner.class().find_scene(origin))??;
    let (stored, listed) = (origin.file(), spawner.class().listed_file(index));
    if stored == listed || listed == SceneFile::UNKNOWN {
        return None;
    }
    let has_spawners = !SyncedParts::of(session, &root).spawners.is_empty();
    Some(stored.updated(listed, has_spawners)).filter(|file| *file != stored)
}

fn plan_with(
    state: &SessionState,
    (id, new_file): (NodeId, Option<SceneFile>),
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
    plan_reshape((id, new_file), theirs.policy, stored, ours.policy, scene)
}

/// Returns `None` if the value cannot be read or sent.
fn local_value(session: &SessionHandle, target: &PropertyTarget) -> Option<Value> {
    let value = target.read()?;
    session
        .with(|state| variant::to_value(&value, &state.directory))
        .ok()
}
