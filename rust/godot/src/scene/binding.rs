//! Binds `SyncedNode`s in the scene to nodes of the session.

use synced_physics::{BodyEvent, NodeOwnership};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    simulation::Simulator,
    view::Location,
};
use synced_scene::{LifeEvent, Work};
use synced_transport::clock;

use super::{
    arrival, audience, authored_record, confirm, confirmed_write::set_confirmed, declaration,
    deferred, instantiate, last_values, owner_only, report, reshape, scene_export, targets, tree,
    view,
};
use crate::{
    engine::{
        placement,
        pose::GlobalPose,
        property::{PropertyTarget, PropertyWrite},
        raw::EngineValue,
        variant,
    },
    state::{
        News, PropertyKey, SessionHandle, SessionQueries, SessionState, Snapshot, SyncedProperty,
    },
};

/// Updates properties that refer to nodes which have since entered the scene.
pub(crate) fn show_resolved_references(session: &SessionHandle) {
    for at in session.with(|state| state.references.take_resolved()) {
        if let Some(write) = session.with(|state| confirm::confirm_again(state, at)) {
            write.apply();
        }
    }
}

/// Disables the properties whose local value cannot be sent. The session stores null for them.
fn turn_off_unsendable(
    session: &SessionHandle,
    id: NodeId,
    targets: &mut [PropertyTarget],
    values: &[(EngineValue, LogIndex)],
) {
    let properties = PropertyKey::all_of(id).zip(targets).zip(values);
    for ((at, target), _) in properties.filter(|(_, (value, _))| value.is_nil()) {
        if let Some(fault) = instantiate::unsendable(session, target) {
            let path = session.with(|state| confirm::property_path(state, at).cloned());
            let path = path.unwrap_or_default();
            *target = targets::turn_off(session, at, &format!("property \"{path}\": {fault}"));
        }
    }
}

/// Replaces null with the local value in global coordinates. The scene rules have no default for
/// them, so such a property is null after an update has added it.
fn keep_global_poses(
    session: &SessionHandle,
    id: NodeId,
    targets: &[PropertyTarget],
    values: &mut [(EngineValue, LogIndex)],
) {
    for ((at, target), (value, _)) in PropertyKey::all_of(id).zip(targets).zip(values) {
        let is_global = |state: &mut SessionState| {
            confirm::property_path(state, at).is_some_and(|path| scene_export::is_global(path))
        };
        if value.is_nil() && session.with(is_global) {
            *value = target.get();
        }
    }
}

/// Shows a node, and records its own state before the session changes it. Runs scripts.
pub(crate) fn prepare(session: &SessionHandle, id: NodeId) {
    view::reveal(session, id);
    deferred::close(session, id);
    authored_record::record(session, id);
    declaration::describe(session, id);
}

/// Syncs a node from now on, and gives it the session's values. Runs scripts.
pub(crate) fn bind(session: &SessionHandle, id: NodeId) {
    let before = session.with(|state| arrival::local_position(state, id));
    declaration::inherit_saved(session, id);
    owner_only::fill(session, id);
    let Some(sequel) = bind_properties(session, id) else {
        return;
    };
    last_values::show_pose(session, id);
    session.with(|state| {
        arrival::begin(state, id, before);
        audience::reconcile(state, id);
    });
    session.finish(sequel);
}

fn bind_properties(session: &SessionHandle, id: NodeId) -> Option<Work<SessionState>> {
    let mut targets = targets::resolve(session, id)?;
    let is_own_proposal = !session.with(|state| Some(state.replicated.get(id)?.is_confirmed()))?;
    if !is_own_proposal && reshape::waits(session, id, &targets) {
        return None;
    }
    let values = session.with(|state| confirmed_values(state, id));
    let mut values = values
        .inspect_err(|fault| report::remote_error(session, id, fault))
        .ok()?;
    turn_off_unsendable(session, id, &mut targets, &values);
    keep_global_poses(session, id, &targets, &mut values);
    let properties = targets.iter().cloned().zip(values.iter().cloned());
    let (sequel, snapshot) = session.with(|state| {
        let sequel = attach(state, id, properties)?;
        Some((sequel, state.scene.snapshots_mut().remove(&id)))
    })?;
    if let Some(snapshot) = &snapshot {
        session.with(|state| base_writes_on(state, id, snapshot));
    }
    if is_own_proposal {
        return Some(sequel);
    }
    let root = session.with(|state| {
        state.write_order.begin_applying(id);
        state.directory.root(id)
    });
    // If the node was taken out of a freed ancestor, its confirmed transform is still relative to
    // that ancestor.
    let rescued = root
        .as_ref()
        .filter(|_| session.with(|state| state.lives.is_rescued(id)));
    let kept = rescued.and_then(GlobalPose::of);
    let is_written = |index| {
        snapshot
            .as_ref()
            .is_some_and(|known| known.overwritten(index).is_some())
    };
    let mut properties =
        Vec::from_iter(PropertyKey::all_of(id).zip(targets.into_iter().zip(values)));
    // A setter may read the plain variables.
    properties.sort_by_key(|(_, (target, _))| target.has_setter());
    for (at, (target, (value, _))) in properties {
        if !is_written(at.property.0.into()) && target.get() != value {
            let moved = root
                .as_ref()
                .filter(|root| target.moves_node() && root.is_instance_valid());
            let write = || {
                let read_back = set_confirmed(session, &PropertyWrite { target, value }, at);
                session.with(|state| confirm::read_back(state, read_back));
            };
            match moved {
                Some(root) => placement::teleport(root, write),
                None => write(),
            }
        }
    }
    session.with(|state| state.write_order.end_applying());
    if let Some((pose, root)) = kept.zip(root)
        && session.with(|state| tree::rehomes(state, id))
    {
        pose.apply(&root);
    }
    Some(sequel)
}

/// Records that scripts have written over the scene's values, and have not seen the session's.
fn base_writes_on(state: &mut SessionState, id: NodeId, snapshot: &Snapshot) {
    let count = state.scene.properties_mut(id).len();
    for (index, at) in PropertyKey::all_of(id).take(count).enumerate() {
        if let Some(before) = snapshot.overwritten(index)
            && let Ok(before) = variant::to_value(before, &state.directory)
            && let Some(property) = state.scene.property_mut(at)
        {
            property.base_on(before);
        }
    }
}

/// Returns the confirmed values as Variants, or an error if the scene and the session list
/// different properties.
fn confirmed_values(
    state: &mut SessionState,
    id: NodeId,
) -> Result<Vec<(EngineValue, LogIndex)>, String> {
    let (Some(replicated), Some(node)) = (state.replicated.get(id), state.scene.get(id)) else {
        return Ok(Vec::new());
    };
    let specs = &replicated.spawn().properties;
    let ours = node.config().properties.iter();
    // The synced properties are followed by any additional spawn properties.
    let synced = match replicated.scene() {
        Some(_) => &specs[..specs.len().min(ours.len())],
        None => specs,
    };
    let theirs = synced.iter().map(|spec| (spec.path.as_str(), spec.lane));
    if !theirs.eq(ours.clone().map(|(path, lane)| (path.as_str(), *lane))) {
        let theirs: Vec<_> = synced.iter().map(|spec| spec.path.as_str()).collect();
        let ours: Vec<_> = ours.map(|(path, _)| path.as_str()).collect();
        return Err(format!(
            "property list mismatch: the server has [{}], this scene has [{}]. Check that all \
             players run the same version of the game",
            theirs.join(", ").escape_debug(),
            ours.join(", ")
        ));
    }
    let mut values = Vec::with_capacity(synced.len());
    let properties = synced.iter().zip(replicated.versions());
    for (at, (spec, version)) in PropertyKey::all_of(id).zip(properties) {
        state
            .references
            .add(at, &spec.value, |id| state.directory.contains(id));
        values.push((variant::to_engine(&spec.value, &state.directory), *version));
    }
    Ok(values)
}

fn attach(
    state: &mut SessionState,
    id: NodeId,
    properties: impl Iterator<Item = (PropertyTarget, (EngineValue, LogIndex))>,
) -> Option<Work<SessionState>> {
    state.tell(News::Bound(id));
    let (me, replicated) = (state.connection.me(), state.replicated.get(id)?);
    let ownership = NodeOwnership::new(replicated.owner(), replicated.simulator());
    let is_held = replicated.owner() != PlayerId::SERVER;
    let stand_in = state.stand_in(replicated.round().level, replicated.spawn().policy);
    let is_at_rest = replicated.is_confirmed()
        && !matches!(replicated.location(), Some(Location::Left(..)))
        && (is_held || replicated.simulator() == Simulator::default());
    // The simulator's updates were not tracked while the node was outside the scene, so restart the
    // simulator's timeout.
    state
        .simulators()
        .record_activity(ownership.simulator().player, clock::now());
    let node = state.scene.get_mut(id)?;
    *node.targets_mut() = None;
    let lanes = node.config().properties.iter().map(|(_, lane)| *lane);
    let properties = properties.zip(lanes);
    let properties = properties.map(|((target, (shown, version)), lane)| {
        SyncedProperty::new(target, lane, shown, version)
    });
    let properties = properties.collect();
    node.bind(ownership, properties);
    node.set_stand_in(stand_in, me);
    node.apply_authority(me);
    if let Some(body) = node.body_mut().filter(|_| is_at_rest) {
        body.handle(BodyEvent::Confirmed);
    }
    if let Some(body) = node.body_mut().filter(|_| state.connection.is_replaying()) {
        body.follow_recording();
    }
    let receives_live = node.receives_live();
    state.scene.changed(id);
    if let Some(span) = state.span() {
        state.write_order.bound(id, span);
    }
    if let Some(channel) = state.connection.channel().filter(|_| !receives_live) {
        channel.set_interest(id, false);
    }
    Some(synced_scene::handle(state, LifeEvent::Bound(id)))
}
