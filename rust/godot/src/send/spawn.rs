//! Spawns a scene: locally at once, and for other players once confirmed.

use std::fmt;

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{ClientSeq, PlayerId},
    mutation::Rejection,
    mutation::{Lane, Mutation, Origin, ParentRef, PropertySpec, Spawn, Transaction},
    scene_file::SceneFile,
};
use synced_scene::LifeEvent;

use super::{
    limits::{self, Refusal},
    written,
};
use crate::{
    engine::{
        pose,
        property::{self, PathFault, PropertyTarget},
        property_path::PropertyPath,
        spawnable_scene::SceneFault,
        variant::{self, Unsupported},
    },
    scene::{
        advice, audience, declaration, departure,
        instance::{self, Blueprint, FUNCTION},
        pool, report, shift, spawn_pose, spawn_properties, tree,
    },
    state::{
        News, OptimisticChange, Proposal, SceneInstance, SessionHandle, SessionState,
        SpawnedInstance, SpawnerHandle,
    },
};

/// Why a spawn failed.
#[derive(Debug)]
pub(crate) enum SpawnFault {
    NoSession,
    NotListed,
    NoParent,
    NoSpawner,
    Scene(SceneFault),
    Data(Unsupported),
    /// The property with this name is too large.
    Property(String, Unsupported),
    Unreadable,
    Refused(Refusal),
}

impl fmt::Display for SpawnFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSession => f.write_str(advice::NOT_JOINED),
            Self::NotListed => f.write_str("the scene is not in spawnable_scenes"),
            Self::NoParent => f.write_str("spawn_path does not point to a node"),
            Self::NoSpawner => f.write_str("its SyncedSpawner is no longer in the tree"),
            Self::Scene(fault) => fault.fmt(f),
            Self::Refused(refusal) => refusal.fmt(f),
            Self::Data(fault) => write!(f, "invalid data: {fault}"),
            Self::Property(name, fault) => write!(f, "\"{name}\": {fault}"),
            Self::Unreadable => {
                f.write_str("one of the scene's SyncedNodes cannot be synced (see the error above)")
            }
        }
    }
}

/// Who owns a scene when it is spawned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FirstOwner {
    Me,
    Nobody,
}

/// Instantiates the scene, adds it to the tree and proposes it. Handlers of `spawned` may have
/// freed the returned node.
pub(crate) fn spawn(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    path: &str,
    properties: &VarDictionary,
    owner: FirstOwner,
) -> Result<Gd<Node>, SpawnFault> {
    let scene = spawner.class().scene_index(path);
    let scene = scene.ok_or(SpawnFault::NotListed)?;
    for (name, value) in properties.iter_shared() {
        let fault = session.with(|state| variant::to_value(&value, &state.directory).err());
        if let Some(fault) = fault.filter(|fault| fault.is_too_large()) {
            return Err(SpawnFault::Property(name.to_string(), fault));
        }
    }
    let blueprint = Blueprint::Scene(scene, SceneFile::UNKNOWN);
    let instance = instantiate(session, spawner, blueprint, owner)?;
    let initial = set_properties(session, spawner, &instance, properties);
    add(session, spawner, instance, scene, initial)
}

/// Like [`spawn`], for the node that the spawner's `spawn_function` builds.
pub(crate) fn spawn_custom(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    data: &Variant,
    owner: FirstOwner,
) -> Result<Gd<Node>, SpawnFault> {
    let value = session.with(|state| variant::to_value(data, &state.directory));
    let value = value.map_err(SpawnFault::Data)?;
    let instance = instantiate(session, spawner, Blueprint::Function(&value), owner)?;
    let data = PropertySpec {
        path: String::new(),
        lane: Lane::Spawn,
        value,
    };
    add(session, spawner, instance, FUNCTION, vec![data])
}

fn instantiate(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    blueprint: Blueprint,
    owner: FirstOwner,
) -> Result<SceneInstance, SpawnFault> {
    session.ensure();
    shift::follow(session);
    if !spawner.is_instance_valid() {
        return Err(SpawnFault::NoSpawner);
    }
    propose_returned(session);
    // The despawns of freed scenes make room for this one.
    departure::run_if_final(session);
    if let Some(id) = spawner
        .is_instance_valid()
        .then(|| spawner.class().id())
        .flatten()
    {
        let policy = spawner.class().policy();
        let admitted = session.with(|state| limits::admit_spawn(state, id, policy));
        admitted.map_err(SpawnFault::Refused)?;
    }
    let id = session.with(|state| Some((state.connection.next_spawn_id()?, state.connection.me())));
    let (id, me) = id.ok_or(SpawnFault::NoSession)?;
    let owner = match owner {
        FirstOwner::Me => me,
        FirstOwner::Nobody => PlayerId::SERVER,
    };
    instance::create(session, spawner, blueprint, id, owner).map_err(SpawnFault::Scene)
}

/// Adds an instance to the tree and proposes it. `initial` holds its spawn properties.
fn add(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    mut instance: SceneInstance,
    scene: u16,
    initial: Vec<PropertySpec>,
) -> Result<Gd<Node>, SpawnFault> {
    let destination = if spawner.is_instance_valid() {
        let spawner = spawner.class();
        let destination = spawner.id().zip(spawner.spawn_parent());
        destination.ok_or(SpawnFault::NoParent)
    } else {
        Err(SpawnFault::Scene(SceneFault::Freed))
    };
    if destination.is_err() {
        instance::free(&instance);
    }
    let (spawner_id, mut parent) = destination?;
    // Scripts may free the root and the spawner when the scene enters the tree.
    let (root, spawner) = (instance.root.clone(), spawner.clone());
    let file = spawner.class().listed_file(scene);
    let outer = session.with(|state| state.spawns.replace_nested(Some(Vec::new())));
    let added = instance::add_to(&instance, &mut parent);
    let inner = session.with(|state| state.spawns.replace_nested(outer));
    added.map_err(SpawnFault::Scene)?;
    let own = instance.nodes.first().map(|(id, _)| *id);
    let parts = &mut instance.nodes;
    parts.retain(|(id, node)| Some(*id) == own || node.is_instance_valid());
    let spawned = SpawnedInstance {
        spawner,
        origin: Origin::Scene {
            spawner: spawner_id,
            scene,
            file,
        },
        instance,
        initial,
    };
    confirm_in_order(session, spawned, inner.unwrap_or_default())?;
    Ok(root)
}

/// Proposes the pooled scenes that have reentered the tree. Must run before a later spawn is
/// proposed, because the session requires increasing ids.
pub(crate) fn propose_returned(session: &SessionHandle) {
    pool::take_returned(session, |spawner, instance, scene, initial| {
        let root = instance.root.clone();
        if let Err(fault) = propose_added(session, spawner, instance, scene, initial) {
            report::error(&root, &format!("cannot respawn the pooled scene: {fault}"));
        }
    });
}

/// Proposes an instance that the game itself has added to the tree.
fn propose_added(
    session: &SessionHandle,
    spawner: SpawnerHandle,
    instance: SceneInstance,
    scene: u16,
    initial: Vec<PropertySpec>,
) -> Result<(), SpawnFault> {
    let id = spawner.is_instance_valid().then(|| spawner.class().id());
    let origin = Origin::Scene {
        spawner: id.flatten().ok_or(SpawnFault::NoSpawner)?,
        scene,
        file: spawner.class().listed_file(scene),
    };
    let spawned = SpawnedInstance {
        spawner,
        origin,
        instance,
        initial,
    };
    confirm_in_order(session, spawned, Vec::new())
}

/// Proposes an instance, followed by the `inner` instances that it spawned. If an outer scene is
/// still entering the tree, they are deferred until that scene is proposed.
fn confirm_in_order(
    session: &SessionHandle,
    spawned: SpawnedInstance,
    inner: Vec<SpawnedInstance>,
) -> Result<(), SpawnFault> {
    let all = std::iter::once(spawned).chain(inner);
    let mut due = Vec::new();
    session.with(|state| state.spawns.nested().unwrap_or(&mut due).extend(all));
    let mut due = due.into_iter();
    due.next()
        .map_or(Ok(()), |mut first| confirm(session, &mut first))?;
    for mut spawned in due {
        if let Err(fault) = confirm(session, &mut spawned) {
            report::error(&spawned.spawner, &format!("spawn: {fault}"));
        }
    }
    Ok(())
}

/// Proposes an instance that is already in the tree.
fn confirm(session: &SessionHandle, spawned: &mut SpawnedInstance) -> Result<(), SpawnFault> {
    let SpawnedInstance {
        spawner,
        origin,
        instance,
        initial,
    } = spawned;
    written::begin_operation(session, written::Subject::Node(None));
    let proposed = propose(session, instance, *origin, std::mem::take(initial));
    if !matches!(proposed, Some(Ok(_))) {
        let is_alive = instance.is_alive();
        if instance.root.is_instance_valid() {
            instance.root.queue_free();
        }
        return Err(match proposed {
            Some(Err(reason)) => SpawnFault::Refused(Refusal::Rejected(reason)),
            _ if is_alive => SpawnFault::Unreadable,
            _ => SpawnFault::Scene(SceneFault::Freed),
        });
    }
    for (id, _) in &instance.nodes {
        session.report(LifeEvent::OwnSpawn(*id));
        session.with(|state| state.tell(News::Spawned(*id)));
    }
    instance::emit_spawned(session, spawner, &instance.root);
    Ok(())
}

/// Sets the properties that a script passed to `spawn()`, and reports those that are not allowed.
/// Returns the pose and the unsynced properties, which are sent once with the spawn.
fn set_properties(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    instance: &SceneInstance,
    properties: &VarDictionary,
) -> Vec<PropertySpec> {
    let Some((_, synced)) = instance.nodes.first().filter(|_| !properties.is_empty()) else {
        return Vec::new();
    };
    let listed = synced.class().properties();
    let parent = spawner
        .is_instance_valid()
        .then(|| spawner.class().spawn_parent())
        .flatten();
    let mut initial = Vec::new();
    // A setter may free any node.
    for (name, value) in properties.iter_shared() {
        let path = PropertyPath::parse(&name.stringify().to_string()).canonical();
        let is_listed = listed.iter().any(|(listed, _)| *listed == path);
        if (is_listed && pose::is_pose(&path))
            || spawn_pose::is_global_below(&instance.root, parent.as_ref(), &path)
        {
            initial.extend(spawn_pose::set(
                session,
                &instance.root,
                parent.as_ref(),
                &path,
                &value,
            ));
            continue;
        }
        let target = PropertyTarget::resolve(&instance.root, &path);
        let value = match &target {
            Ok(target) if !is_listed => target.to_shared(&value),
            _ => value,
        };
        if !is_listed {
            match initial_property(session, spawner, &instance.root, &path, &target, &value) {
                Ok(spec) => initial.push(spec),
                Err(_) if !instance.is_alive() => break,
                Err(fault) => {
                    report::error(spawner, &format!("spawn: {fault}"));
                    continue;
                }
            }
        }
        // A synced value is read back afterwards, so the engine may convert it. Other values are
        // set exactly as receivers will set them.
        let is_container = variant::is_container(value.get_type());
        match target {
            Ok(target) if !is_listed || is_container => target.set(&value.into()),
            _ => property::set(&instance.root, &path, &value),
        }
    }
    initial
}

fn initial_property(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    root: &Gd<Node>,
    path: &str,
    target: &Result<PropertyTarget, PathFault>,
    value: &Variant,
) -> Result<PropertySpec, String> {
    if let Err(
        fault @ (PathFault::Empty
        | PathFault::NoNode(_)
        | PathFault::NoProperty { .. }
        | PathFault::Misspelled { .. }),
    ) = target
    {
        return Err(format!("\"{path}\" is not set: {fault}"));
    }
    if !spawn_properties::is_allowed(spawner, root, path) {
        return Err(format!(
            "\"{path}\" is not set: a spawn sets only the transform, synced properties and \
             exported variables. Add @export to the variable, or add \"{path}\" to the spawner's \
             spawn_properties"
        ));
    }
    let value = session.with(|state| variant::to_value(value, &state.directory));
    Ok(PropertySpec {
        path: path.to_owned(),
        lane: Lane::Spawn,
        value: value.map_err(|fault| format!("\"{path}\" is not set: {fault}"))?,
    })
}

fn propose(
    session: &SessionHandle,
    instance: &SceneInstance,
    origin: Origin,
    initial: Vec<PropertySpec>,
) -> Option<Result<ClientSeq, Rejection>> {
    if let Some(exposed) = session.with(|state| audience::exposed_part(state, instance)) {
        let message = "the node is public, but is below a private node of the same spawned \
            scene, which cannot hide it. Disable Public Visibility here too, or sync these \
            properties with the private node";
        report::error_at(session, exposed, message);
        return None;
    }
    let mut properties = Vec::with_capacity(instance.nodes.len());
    for (id, _) in &instance.nodes {
        properties.push(declaration::read_properties(session, *id)?);
    }
    properties.first_mut()?.extend(initial);
    session.report(LifeEvent::Spawning(instance.nodes.first()?.0));
    session.with(|state| {
        let top = instance.nodes.first()?.0;
        let mut spawns = Vec::with_capacity(properties.len());
        for ((id, _), properties) in instance.nodes.iter().zip(properties) {
            let node = state.scene.alive(*id)?;
            let (origin, parent, name) = if *id == top {
                (
                    origin,
                    tree::parent_ref(state, &node.root().get_parent()?.into()),
                    instance.root.get_name().to_string(),
                )
            } else {
                let path = path_to_parent(&instance.root, node.root());
                (
                    Origin::Part,
                    ParentRef { anchor: top, path },
                    node.root().get_name().to_string(),
                )
            };
            spawns.push(Spawn {
                node: *id,
                origin,
                parent,
                name,
                policy: node.config().policy,
                owner: instance.owner,
                properties,
            });
        }
        propose_all(state, spawns, OptimisticChange::Spawn(top))
    })
}

/// The path from a scene's root to the parent of a node in it. Empty for the root and its children.
fn path_to_parent(scene_root: &Gd<Node>, node: &Gd<Node>) -> String {
    match node.get_parent() {
        Some(parent) if node != scene_root && parent != *scene_root => {
            scene_root.get_path_to(&parent).to_string()
        }
        _ => String::new(),
    }
}

fn propose_all(
    state: &mut SessionState,
    spawns: Vec<Spawn>,
    change: OptimisticChange,
) -> Option<Result<ClientSeq, Rejection>> {
    let guards = Vec::new();
    let mut steps = spawns.iter().cloned().map(Mutation::Spawn).collect();
    audience::add_steps(
        state,
        spawns.iter().map(|spawn| spawn.node),
        audience::Settings::Current,
        &mut steps,
    );
    let transaction = Transaction { guards, steps };
    if let Err(reason) = synced_client::check_sizes(&transaction) {
        return Some(Err(reason));
    }
    let seq = state.propose(Proposal::with_changes(transaction, vec![change]))?;
    for spawn in spawns {
        if let Some(node) = state.synced_node(spawn.node) {
            node.class().take_unsent();
        }
        if spawn.owner != PlayerId::SERVER
            && state
                .scene
                .get(spawn.node)
                .is_some_and(|node| node.config().is_grabbable)
        {
            state.inherit(spawn.node);
        }
        state.replicated.add_proposed(spawn);
    }
    Some(Ok(seq))
}
