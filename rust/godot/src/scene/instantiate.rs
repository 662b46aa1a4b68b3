//! Instantiates spawned scenes, and follows the session's parents.

use godot::{
    classes::{Engine, Node, SceneTree},
    prelude::*,
};
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Lane, PropertySpec, Spawn},
    value::Value,
};

use super::{pool_name, report, spawn_pose, spawn_properties, tree::self_and_ancestors};
use crate::{
    classes::{
        node::{SpawnedPart, SyncedNode, local_changes::as_shared_code},
        session::with_state,
        spawner::SyncedSpawner,
    },
    engine::{
        pose,
        property::{PropertyTarget, PropertyWrite},
        spawnable_scene::SceneFault,
        variant::{self, Unsupported},
    },
};

/// Stands for a spawner's function in place of the index of a scene. Its data is sent as the property without a path.
pub(crate) const FUNCTION: u16 = u16::MAX;

/// An instance of a scene that is not in the tree yet, with an id for each of its `SyncedNode`s.
#[derive(Debug)]
pub(crate) struct SceneInstance {
    pub root: Gd<Node>,
    pub owner: PlayerId,
    /// The root's own comes first.
    pub nodes: Vec<(NodeId, Gd<SyncedNode>)>,
}

/// What a spawner makes an instance of.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Blueprint<'a> {
    /// The scene at this index of its list.
    Scene(u16),
    /// The data for its function.
    Function(&'a Value),
}

impl SceneInstance {
    /// Instantiates what a spawner spawns. Its root gets the id `id`, and all of it belongs to `owner`.
    pub(crate) fn new(
        spawner: &Gd<SyncedSpawner>,
        blueprint: Blueprint,
        id: NodeId,
        owner: PlayerId,
    ) -> Result<Self, SceneFault> {
        let (mut root, file, described) = match blueprint {
            Blueprint::Scene(number) => {
                let scene = SyncedSpawner::load_scene(spawner, number)?;
                let path = scene.get_path().to_string();
                let root = scene.instantiate();
                let root = root.ok_or_else(|| SceneFault::NotAScene(path.clone()))?;
                let file = spawner.bind().listed_scene(number);
                (root, file, format!("scene \"{path}\""))
            }
            Blueprint::Function(data) => {
                let data = with_state(|state| variant::to_variant(data, &state.directory));
                let root = SyncedSpawner::call_function(spawner, &data)?;
                let described = "what spawn_function returned".to_owned();
                (root, String::new(), described)
            }
        };
        let name = instance_name(&root, id);
        root.set_name(&name);
        let parts = SyncedParts::of(&root);
        if !parts.has_own {
            root.free();
            return Err(SceneFault::NoSyncedRoot(described));
        }
        Ok(Self::assign(root, parts, id, owner, &file))
    }

    /// Gives an instance of `file` that was spawned as `former` the id `id`, before its
    /// `SyncedNode`s enter the tree again. Other spawned scenes below it keep their ids.
    pub(crate) fn renew(
        root: Gd<Node>,
        (former, id): (NodeId, NodeId),
        owner: PlayerId,
        file: &str,
    ) -> Self {
        let mut parts = SyncedParts::of(&root);
        parts
            .nodes
            .retain(|node| node.bind().spawned_with() == Some(former));
        parts.spawners.retain(|spawner| {
            spawner
                .bind()
                .assigned_id()
                .is_some_and(|id| id.within == former)
        });
        Self::assign(root, parts, id, owner, file)
    }

    fn assign(
        root: Gd<Node>,
        parts: SyncedParts,
        scene: NodeId,
        owner: PlayerId,
        file: &str,
    ) -> Self {
        for mut spawner in parts.spawners {
            let path = root.get_path_to(&spawner).to_string();
            spawner
                .bind_mut()
                .assign(SpawnerId::part(scene, file, &path));
        }
        let nodes = parts
            .nodes
            .into_iter()
            .enumerate()
            .map(|(index, mut node)| {
                let id = if index == 0 {
                    scene
                } else {
                    NodeId::derived(scene, &root.get_path_to(&node).to_string())
                };
                node.bind_mut().assign(SpawnedPart { id, scene, owner });
                (id, node)
            });
        Self {
            nodes: nodes.collect(),
            root,
            owner,
        }
    }

    /// Adds it to the tree, unless its scripts have freed a part that it needs, or the parent. Then the rest is freed, too.
    pub(crate) fn add_to(&self, parent: &mut Gd<Node>) -> Result<(), SceneFault> {
        if self.is_alive() && parent.is_instance_valid() {
            parent.add_child(&self.root);
            return Ok(());
        }
        self.free();
        Err(SceneFault::Freed)
    }

    pub(crate) fn free(&self) {
        if self.root.is_instance_valid() {
            self.root.clone().free();
        }
    }

    /// Whether its root and the `SyncedNode` of that still exist.
    pub(crate) fn is_alive(&self) -> bool {
        let own = self.nodes.first();
        self.root.is_instance_valid() && own.is_some_and(|(_, own)| own.is_instance_valid())
    }
}

/// Tells the game that a scene is in the tree, unless a script has freed it there.
pub(crate) fn emit_spawned(spawner: &Gd<SyncedSpawner>, root: &Gd<Node>) {
    if spawner.is_instance_valid() && root.is_instance_valid() {
        as_shared_code(|| spawner.signals().spawned().emit(root));
    }
}

/// Adds the scene of a spawned node to the tree, if its spawner and its parent are there. Else it waits for them.
pub(crate) fn instantiate(id: NodeId) {
    if with_state(|state| state.end_forbidden(id)) {
        return;
    }
    let Some((spawn, number, spawner, mut parent)) = find_parent(id) else {
        return;
    };
    let data = spawn.properties.iter().find(|spec| spec.path.is_empty());
    let blueprint = match data {
        Some(data) if number == FUNCTION => Blueprint::Function(&data.value),
        _ => Blueprint::Scene(number),
    };
    let instance = SceneInstance::new(&spawner, blueprint, id, spawn.owner);
    let added = instance.and_then(|instance| {
        pool_name::restore(&instance.root, &spawn.name, &parent);
        let present_pose = set_values(&spawner, &instance, &spawn);
        instance.add_to(&mut parent)?;
        for spec in present_pose {
            if instance.root.is_instance_valid() && instance.root.is_inside_tree() {
                set_value(&instance.root, spec);
            }
        }
        Ok(instance.root)
    });
    match added {
        Ok(root) => emit_spawned(&spawner, &root),
        // It waits for another one.
        Err(_) if !parent.is_instance_valid() => {
            with_state(|state| _ = state.waiting.uninstantiated.insert(id));
        }
        Err(fault) => report::remote_error_of(&spawner, &fault.to_string()),
    }
}

/// Instantiates the nodes whose spawner or parent was missing before, where they are in the scene now. Departures must have been looked at.
pub(crate) fn instantiate_waiting() {
    let waiting = with_state(|state| std::mem::take(&mut state.waiting.uninstantiated));
    waiting.into_iter().for_each(instantiate);
}

/// Reparents a node to where the session has it. Returns false if that parent is not in the scene here.
pub(crate) fn follow_parent(id: NodeId) -> bool {
    let Some(tree_root) = tree_root() else {
        return false;
    };
    let found = with_state(|state| {
        let root = state.directory.root(id)?;
        let parent = &state.replicated.get(id)?.spawn().parent;
        Some((root, state.resolve_parent(parent, &tree_root)?))
    });
    let Some((mut root, parent)) = found else {
        return false;
    };
    // A part whose root is that of its scene is moved with the scene.
    if root == parent || root.get_parent().as_ref() == Some(&parent) {
        return true;
    }
    // Only a modified game asks for this. The engine would lose its current scene.
    if id.is_derived() && !id.is_part() && is_top_level(&root) {
        return true;
    }
    if root.is_ancestor_of(&parent) && !move_out_of(&root, &parent) {
        return false;
    }
    with_state(|state| state.write_order.begin_applying(id));
    reparent_here(&mut root, &parent);
    let shown = with_state(|state| state.reparented(id));
    shown.iter().for_each(PropertyWrite::apply);
    with_state(|state| state.write_order.end_applying());
    true
}

/// Undoes the unanswered reparenting by which `below` came below `root`. Returns whether both are still there, and it is below it no more.
fn move_out_of(root: &Gd<Node>, below: &Gd<Node>) -> bool {
    let between = self_and_ancestors(below).take_while(|node| node != root);
    let between: Vec<_> = with_state(|state| {
        let ids = between.filter_map(|node| state.directory.id_of(node.instance_id()));
        // Each is deeper in the tree than `root`, so this ends.
        let is_deeper = |id: &NodeId| {
            let other = state.directory.root(*id);
            other.is_some_and(|other| root.is_ancestor_of(&other))
        };
        ids.filter(is_deeper).collect()
    });
    for id in between.into_iter().rev() {
        follow_parent(id);
    }
    root.is_instance_valid() && below.is_instance_valid() && !root.is_ancestor_of(below)
}

/// Reparents `root` in this scene alone, keeping its global transform. Its `SyncedNode`s stay registered meanwhile.
pub(crate) fn reparent_here(root: &mut Gd<Node>, parent: &Gd<Node>) {
    let moving = Some(root.clone());
    let before = with_state(|state| state.scene.set_moving(moving));
    root.reparent(parent);
    with_state(|state| state.scene.set_moving(before));
}

/// Whether the node is a child of the tree's root, as the current scene and autoloads are.
pub(crate) fn is_top_level(node: &Gd<Node>) -> bool {
    let parent = node.get_parent().filter(|_| node.is_inside_tree());
    parent.is_some_and(|parent| parent.get_parent().is_none())
}

/// The root node of the scene tree.
pub(crate) fn tree_root() -> Option<Gd<Node>> {
    let tree = Engine::singleton()
        .get_main_loop()?
        .try_cast::<SceneTree>()
        .ok()?;
    tree.get_root().map(Gd::upcast)
}

fn find_parent(id: NodeId) -> Option<(Spawn, u16, Gd<SyncedSpawner>, Gd<Node>)> {
    let root = tree_root()?;
    with_state(|state| {
        if state.waiting.ending.contains(&id) || state.scene.contains(id) {
            return None;
        }
        let node = state.replicated.get(id)?;
        let (spawner, scene) = node.scene()?;
        let spawner = state.scene.spawner(spawner);
        let parent = state.resolve_parent(&node.spawn().parent, &root);
        let Some((spawner, parent)) = spawner.zip(parent) else {
            state.waiting.uninstantiated.insert(id);
            return None;
        };
        Some((node.spawn().clone(), scene, spawner.clone(), parent))
    })
}

/// Sets a spawned scene's values before it enters the tree, so that its scripts begin with them:
/// the properties that the scene lists, and those that it was spawned with. Returns the listed
/// properties of its present pose, which have to [wait until it is in the tree](spawn_pose).
fn set_values<'a>(
    spawner: &Gd<SyncedSpawner>,
    instance: &SceneInstance,
    spawn: &'a Spawn,
) -> Vec<&'a PropertySpec> {
    let mut present_pose = Vec::new();
    let Some((_, own)) = instance.nodes.first().filter(|_| instance.is_alive()) else {
        return present_pose;
    };
    let (root, listed) = (&instance.root, own.bind().config().properties);
    let is_body = listed.iter().any(|(_, lane)| *lane == Lane::Body);
    for (index, spec) in spawn.properties.iter().enumerate() {
        let is_pose = pose::is_pose(&spec.path);
        let is_settable = match listed.get(index) {
            Some((path, lane)) if spec.path != *path || spec.lane != *lane => false,
            Some(_) if is_pose => {
                present_pose.push(spec);
                false
            }
            Some(_) => true,
            None if spawn_pose::is_converted(root, &spec.path) => false,
            None if is_pose && is_body && !spec.value.is_valid_for_body() => false,
            None if is_pose && listed.iter().any(|(path, _)| *path == spec.path) => {
                !pose::is_global(&spec.path)
            }
            None => spawn_properties::is_allowed(spawner, root, &spec.path),
        };
        if is_settable {
            set_value(root, spec);
        }
    }
    present_pose
}

fn set_value(root: &Gd<Node>, spec: &PropertySpec) {
    if let Ok(target) = PropertyTarget::resolve(root, &spec.path)
        && (spec.value != Value::Nil || unsendable(&target).is_none())
    {
        let value = with_state(|state| variant::to_engine(&spec.value, &state.directory));
        target.set(&value);
    }
}

/// Why a property's present value cannot be sent, if so. The session has null for it, which is not to be shown.
pub(crate) fn unsendable(target: &PropertyTarget) -> Option<Unsupported> {
    let value = target.read()?;
    with_state(|state| variant::to_value(&value, &state.directory)).err()
}

/// What a scene has that the session has to know.
#[derive(Debug, Default)]
pub(crate) struct SyncedParts {
    /// In the order in which they are spawned.
    pub nodes: Vec<Gd<SyncedNode>>,
    /// Whether the first is that of the scene's root.
    pub has_own: bool,
    pub spawners: Vec<Gd<SyncedSpawner>>,
}

impl SyncedParts {
    pub(crate) fn of(root: &Gd<Node>) -> Self {
        let mut parts = Self::default();
        parts.collect(root);
        let is_own = |node: &Gd<SyncedNode>| node.bind().get_root().as_ref() == Some(root);
        if let Some(own) = parts.nodes.iter().position(is_own) {
            parts.nodes.swap(0, own);
            parts.has_own = true;
        }
        parts
    }

    fn collect(&mut self, node: &Gd<Node>) {
        for child in node.get_children().iter_shared() {
            match child.clone().try_cast::<SyncedNode>() {
                Ok(synced) => self.nodes.push(synced),
                Err(other) => self.spawners.extend(other.try_cast::<SyncedSpawner>().ok()),
            }
            self.collect(&child);
        }
    }
}

/// The name of an instance: the same on every machine, and unique.
fn instance_name(root: &Gd<Node>, id: NodeId) -> String {
    let player = id.spawner().map_or(0, |player| player.0);
    let mut name = root.get_name().to_string();
    if name.is_empty() {
        name = root.get_class().to_string();
    }
    format!("{name}_{player}_{}", id.counter())
}
