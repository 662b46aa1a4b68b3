//! Instantiates spawned scenes, and moves nodes to their parents in the session.

use godot::{classes::Node, prelude::*};
use synced_client::event::SessionEvent;
use synced_protocol::{
    id::NodeId,
    limits::MAX_TRANSACTION_STEPS,
    mutation::{Lane, PropertySpec, Spawn},
    value::Value,
};
use synced_scene::{LifeEvent, values::referred_nodes};

use super::{
    confirm,
    instance::{self, Blueprint, FUNCTION},
    pool_name, report, reshape, spawn_pose, spawn_properties,
};
use crate::{
    engine::{
        error_log, placement, pose,
        property::{PropertyTarget, PropertyWrite},
        raw::EngineValue,
        variant::{self, Unsupported},
    },
    state::{PropertyKey, ReplicationConfig, SceneInstance, SessionHandle, SpawnerHandle},
};

/// Adds a spawned node's scene to `parent`, or else to its spawner's. Runs scripts.
pub(crate) fn instantiate(session: &SessionHandle, id: NodeId, parent: Option<Gd<Node>>) {
    let Some((spawn, spawner)) = session.with(|state| {
        let node = state.replicated.get(id)?;
        let (spawner, _) = node.scene()?;
        let spawner = state
            .scene
            .spawner(spawner)
            .or(state.hooks().found_spawner(state, spawner))?;
        Some((node.spawn().clone(), spawner.clone()))
    }) else {
        return;
    };
    let Some(number) = spawner.class().find_scene(spawn.origin) else {
        return warn_of_dormant(&spawner, &spawn);
    };
    let Some(mut parent) = parent.or_else(|| fallback_parent(&spawner, &spawn)) else {
        return;
    };
    let data = spawn.properties.iter().find(|spec| spec.path.is_empty());
    let blueprint = match data {
        Some(data) if number == FUNCTION => Blueprint::Function(&data.value),
        _ => Blueprint::Scene(number, spawn.origin.file()),
    };
    let instance = instance::create(session, &spawner, blueprint, id, spawn.owner);
    let added = instance.and_then(|instance| {
        pool_name::restore(session, &instance.root, &spawn.name, &parent);
        let present_pose = set_values(session, &spawner, &instance, &spawn);
        set_part_values(session, &instance, id);
        instance::add_to(&instance, &mut parent)?;
        for spec in present_pose {
            if instance.root.is_instance_valid() && instance.root.is_inside_tree() {
                move_to(session, &instance.root, spec);
            }
        }
        Ok(instance.root)
    });
    match added {
        Ok(root) => instance::emit_spawned(session, &spawner, &root),
        // The node waits for a new parent.
        Err(_) if !parent.is_instance_valid() => {
            session.report(LifeEvent::Reparented {
                id,
                parent: spawn.parent,
                is_now: true,
            });
        }
        Err(fault) => report::remote_error_of(&spawner, &fault.to_string()),
    }
}

fn warn_of_dormant(spawner: &SpawnerHandle, spawn: &Spawn) {
    let name = spawn.name.rsplitn(3, '_').last().unwrap_or_default();
    let message = format!(
        "the world has instances of \"{}\", whose scene is not in spawnable_scenes. They stay \
         dormant until the scene is listed again",
        name.escape_debug()
    );
    if error_log::is_first(&message) && error_log::admits_remote(&message) {
        report::warning(spawner, &message);
    }
}

/// Moves the root of a node to its parent in the session, and keeps its confirmed values.
pub(crate) fn follow_parent(
    session: &SessionHandle,
    id: NodeId,
    root: &mut Gd<Node>,
    parent: &Gd<Node>,
) {
    session.with(|state| state.write_order.begin_applying(id));
    reparent_here(session, root, parent);
    let shown = session.with(|state| confirm::reparented(state, id));
    shown.iter().for_each(PropertyWrite::apply);
    session.with(|state| state.write_order.end_applying());
}

/// Reparents `root` locally, keeping its global transform. Its `SyncedNode`s stay registered.
pub(crate) fn reparent_here(session: &SessionHandle, root: &mut Gd<Node>, parent: &Gd<Node>) {
    let moving = Some(root.clone());
    let before = session.with(|state| state.scene.set_moving(moving));
    root.reparent(parent);
    session.with(|state| state.scene.set_moving(before));
}

/// Returns the spawner's spawn parent for a transferred scene whose own parent is missing.
fn fallback_parent(spawner: &SpawnerHandle, spawn: &Spawn) -> Option<Gd<Node>> {
    let parent = spawner
        .is_instance_valid()
        .then(|| spawner.class().spawn_parent())??;
    let path = spawn.parent.path.escape_debug();
    report::remote_error_of(
        spawner,
        &format!(
            "a scene was transferred to the parent \"{path}\", which is missing in this room, so \
             it is added to the spawn path instead. Check the parent_path of the transfer."
        ),
    );
    Some(parent)
}

/// Sets a spawned scene's synced properties and spawn properties before it enters the tree, so that
/// its scripts see them from the start. Skips and returns the synced pose properties, which must be
/// [set after the scene has entered the tree](spawn_pose).
fn set_values<'a>(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    instance: &SceneInstance,
    spawn: &'a Spawn,
) -> Vec<&'a PropertySpec> {
    let mut present_pose = Vec::new();
    let Some((_, own)) = instance.nodes.first().filter(|_| instance.is_alive()) else {
        return present_pose;
    };
    let root = &instance.root;
    let ReplicationConfig {
        policy,
        properties: listed,
        ..
    } = own.class().config();
    let is_body = listed.iter().any(|(_, lane)| *lane == Lane::Body);
    for (at, spec) in PropertyKey::all_of(spawn.node).zip(&spawn.properties) {
        if spec.value == Value::Nil && policy.visibility.is_owner_only(at.property) {
            continue;
        }
        let is_pose = pose::is_pose(&spec.path);
        // Match by path, because the node may come from a world that an older game has saved.
        let synced = listed.iter().find(|(path, _)| *path == spec.path);
        let is_settable = match synced.filter(|_| spec.lane != Lane::Spawn) {
            Some((_, lane)) if is_pose => {
                let is_valid = *lane != Lane::Body || spec.value.is_valid_for_body();
                if is_valid && spec.value != Value::Nil {
                    present_pose.push(spec);
                }
                false
            }
            Some((path, lane)) => {
                if let Ok(target) = PropertyTarget::resolve(root, path)
                    && reshape::suits(session, &target, path, *lane, &spec.value)
                {
                    set_target(session, &target, &spec.value);
                }
                false
            }
            None if spawn_pose::is_converted(root, &spec.path) => false,
            None if is_pose && is_body && !spec.value.is_valid_for_body() => false,
            None if is_pose && synced.is_some() => !pose::is_global(&spec.path),
            // A spawn property that has become a synced one must not override the newer value.
            None if synced.is_some() => !spawn
                .properties
                .iter()
                .any(|other| other.path == spec.path && other.lane != Lane::Spawn),
            None => spawn_properties::is_allowed(spawner, root, &spec.path),
        };
        if is_settable {
            set_value(session, root, spec);
        }
    }
    present_pose
}

/// Sets the synced properties of a scene's other nodes before it enters the tree, so that
/// `_ready()` does not act on those of the scene file. Poses and references follow at the binding.
fn set_part_values(session: &SessionHandle, instance: &SceneInstance, scene: NodeId) {
    let Some(parts) = instance.nodes.get(1..).filter(|parts| !parts.is_empty()) else {
        return;
    };
    let mut spawns = Vec::new();
    session.with(|state| {
        let known = parts.iter().filter_map(|(id, _)| state.replicated.get(*id));
        spawns.extend(known.map(|node| node.spawn().clone()));
        // The parts of a new scene follow its root in the same commit.
        if let Some(channel) = state.connection.channel().filter(|_| spawns.is_empty()) {
            channel.peek(2 * MAX_TRANSACTION_STEPS, |event| {
                if let SessionEvent::Spawned(next) = event
                    && next.spawn.parent.anchor == scene
                    && next.spawn.node.is_part()
                {
                    spawns.push(next.spawn.clone());
                }
            });
        }
    });
    for (id, part) in parts.iter().filter(|(_, part)| part.is_instance_valid()) {
        let spawn = spawns.iter().find(|spawn| spawn.node == *id);
        let Some((spawn, root)) = spawn.zip(part.class().get_root()) else {
            continue;
        };
        let config = part.class().config();
        for ((path, lane), spec) in config.properties.iter().zip(&spawn.properties) {
            let mut is_plain = spec.value != Value::Nil && !pose::is_pose(path);
            referred_nodes(&spec.value, &mut |_| is_plain = false);
            if is_plain
                && *path == spec.path
                && let Ok(target) = PropertyTarget::resolve(&root, path)
                && !target.starts_effect()
                && reshape::suits(session, &target, path, *lane, &spec.value)
                && let Some(value) = if_other(session, &target, &spec.value)
            {
                target.set(&value);
            }
        }
    }
}

/// Takes a scene that has entered the tree from its spawn pose to its present one.
fn move_to(session: &SessionHandle, root: &Gd<Node>, spec: &PropertySpec) {
    if let Ok(target) = PropertyTarget::resolve(root, &spec.path)
        && let Some(value) = if_other(session, &target, &spec.value)
    {
        placement::teleport(root, || target.set(&value));
    }
}

/// Converts a value, unless the property already has it.
fn if_other(
    session: &SessionHandle,
    target: &PropertyTarget,
    value: &Value,
) -> Option<EngineValue> {
    let value = session.with(|state| variant::to_engine(value, &state.directory));
    (target.get() != value).then_some(value)
}

fn set_value(session: &SessionHandle, root: &Gd<Node>, spec: &PropertySpec) {
    if let Ok(target) = PropertyTarget::resolve(root, &spec.path) {
        set_target(session, &target, &spec.value);
    }
}

fn set_target(session: &SessionHandle, target: &PropertyTarget, value: &Value) {
    if *value != Value::Nil || unsendable(session, target).is_none() {
        target.set(&session.with(|state| variant::to_engine(value, &state.directory)));
    }
}

/// Returns the reason if a property's current value cannot be sent. The session stores null for
/// such a value, and that null must not be applied.
pub(crate) fn unsendable(session: &SessionHandle, target: &PropertyTarget) -> Option<Unsupported> {
    let value = target.read()?;
    session
        .with(|state| variant::to_value(&value, &state.directory))
        .err()
}
