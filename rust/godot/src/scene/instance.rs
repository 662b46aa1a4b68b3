//! Creates instances of spawned scenes, and assigns ids to their synced nodes.

use godot::prelude::*;
use synced_protocol::{
    id::{NodeId, PathHash, PlayerId, SpawnerId},
    scene_file::SceneFile,
    value::Value,
};

use super::{hosting, owner_only, parts::SyncedParts};
use crate::{
    engine::{spawnable_scene::SceneFault, variant},
    state::{SceneInstance, SessionHandle, SpawnedPart, SpawnerHandle},
};

/// The scene index that selects the spawner's `spawn_function`. The function's data is sent as a
/// property with an empty path.
pub(crate) const FUNCTION: u16 = u16::MAX;

/// Specifies how a spawner creates an instance.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Blueprint<'a> {
    /// The scene at this index of `spawnable_scenes`, and the file that the world has for it.
    Scene(u16, SceneFile),
    /// The argument for `spawn_function`.
    Function(&'a Value),
}

/// Instantiates a blueprint. The root gets the id `id`, and `owner` owns all of its nodes.
pub(crate) fn create(
    session: &SessionHandle,
    spawner: &SpawnerHandle,
    blueprint: Blueprint,
    id: NodeId,
    owner: PlayerId,
) -> Result<SceneInstance, SceneFault> {
    let (mut root, file, described) = match blueprint {
        Blueprint::Scene(number, saved) => {
            let scene = spawner.class().load_scene(number)?;
            let path = scene.get_path().to_string();
            let root = scene.instantiate();
            let root = root.ok_or_else(|| SceneFault::NotAScene(path.clone()))?;
            let file = saved.updated(spawner.class().listed_file(number), true);
            hosting::describe_scene(session, spawner, number, &root);
            (root, file, format!("scene \"{path}\""))
        }
        Blueprint::Function(data) => {
            let data = session.with(|state| variant::to_variant(data, &state.directory));
            let root = spawner.class().call_function(&data)?;
            let described = "the node returned by spawn_function".to_owned();
            (root, SceneFile::UNKNOWN, described)
        }
    };
    let name = instance_name(&root, id);
    root.set_name(&name);
    let parts = SyncedParts::of(session, &root);
    if !parts.has_own {
        root.free();
        return Err(SceneFault::NoSyncedRoot(described));
    }
    let instance = assign(root, parts, id, owner, file);
    for (_, node) in &instance.nodes {
        owner_only::remember(session, node);
    }
    Ok(instance)
}

/// Changes the id of a pooled instance of `file` from `former` to `id`. Must be called before its
/// `SyncedNode`s reenter the tree. Other spawned scenes below it keep their ids.
pub(crate) fn renew(
    session: &SessionHandle,
    root: Gd<Node>,
    former: NodeId,
    id: NodeId,
    owner: PlayerId,
    file: SceneFile,
) -> SceneInstance {
    let mut parts = SyncedParts::of(session, &root);
    parts
        .nodes
        .retain(|node| node.class().spawned_with() == Some(former));
    parts.spawners.retain(|spawner| {
        spawner
            .class()
            .assigned_id()
            .is_some_and(|id| id.within == former)
    });
    assign(root, parts, id, owner, file)
}

fn assign(
    root: Gd<Node>,
    parts: SyncedParts,
    scene: NodeId,
    owner: PlayerId,
    file: SceneFile,
) -> SceneInstance {
    let file = match file {
        SceneFile::UNKNOWN => PathHash::of_file(""),
        file => file.path,
    };
    for spawner in parts.spawners {
        let path = root.get_path_to(spawner.node()).to_string();
        spawner
            .class()
            .assign(SpawnerId::in_file(scene, file, &path));
    }
    let nodes = parts.nodes.into_iter().enumerate().map(|(index, node)| {
        let path = root.get_path_to(node.node()).to_string();
        let id = if index == 0 {
            scene
        } else {
            NodeId::derived(scene, &path)
        };
        node.class().assign(SpawnedPart {
            id,
            scene,
            owner,
            index,
            path,
        });
        (id, node)
    });
    SceneInstance {
        nodes: nodes.collect(),
        root,
        owner,
    }
}

/// Adds the instance to the tree. If a script has freed its root, the root's `SyncedNode` or the
/// parent, frees the instance and returns an error.
pub(crate) fn add_to(instance: &SceneInstance, parent: &mut Gd<Node>) -> Result<(), SceneFault> {
    super::spawn_pose::place(&instance.root, parent);
    if instance.is_alive() && parent.is_instance_valid() {
        parent.add_child(&instance.root);
        return Ok(());
    }
    free(instance);
    Err(SceneFault::Freed)
}

pub(crate) fn free(instance: &SceneInstance) {
    if instance.root.is_instance_valid() {
        instance.root.clone().free();
    }
}

/// Emits `spawned`, unless a script has freed the scene or its spawner.
pub(crate) fn emit_spawned(session: &SessionHandle, spawner: &SpawnerHandle, root: &Gd<Node>) {
    if spawner.is_instance_valid() && root.is_instance_valid() {
        session.as_shared_code(|| spawner.emit("spawned", &[root.to_variant()]));
    }
}

/// Returns a unique instance name that is the same on every machine.
fn instance_name(root: &Gd<Node>, id: NodeId) -> String {
    let player = id.spawner().map_or(0, |player| player.0);
    let mut name = root.get_name().to_string();
    if name.is_empty() {
        name = root.get_class().to_string();
    }
    format!("{name}_{player}_{}", id.counter())
}
