//! `SyncedSpawner`: its properties, signals and scenes.

mod methods;

use std::collections::HashMap;

use godot::{
    classes::{Node, PackedScene},
    prelude::*,
};
use synced_protocol::{id::SpawnerId, mutation::Origin, scene_file::SceneFile};
use synced_server_core::scene_rules::SpawnerPolicy;

use super::{
    access::{self, access, role_fault},
    node::AccessValue,
};
use crate::engine::{
    level_list::file_of,
    property_path::PropertyPath,
    scene_file,
    spawnable_scene::{self, SceneFault},
};

/// Spawns scenes for every player in the session, including those who join later.
///
/// Add the scenes to [member spawnable_scenes], in any order. All players must list the same ones.
/// Each scene needs a [SyncedNode] whose root is the scene's root.
///
/// The spawning player owns a scene by default. One that players pick up, with a [SyncedGrab] or XR
/// Tools, becomes unowned at the end of that frame. It stays owned if the player grabs or requests
/// it, with [member SyncedGrab.keep_ownership], and if its [member SyncedNode.ownership_transfer]
/// is By Owner.
///
/// A scene enters the tree in the pose of its spawn, also for a late joiner, so that joints agree
/// in every game. Its synced properties are set before `_ready()`. Its current pose, the poses of
/// its parts and its references to nodes follow afterward. A spawn cannot set the synced properties
/// of a node that the player may not write, except for the root's transform.
#[derive(GodotClass)]
#[class(tool, init, base = Node)]
pub(crate) struct SyncedSpawner {
    /// The scenes that can be spawned, by file path.
    #[export]
    #[var(hint = TYPE_STRING, hint_string = "4/13:*.tscn,*.scn")]
    spawnable_scenes: PackedStringArray,

    /// Additional properties that [method spawn] may set, such as `linear_velocity` or
    /// `Child/Path:property`.
    ///
    /// A spawn may always set the scene's synced properties, the exported variables of its root's
    /// script, and its root's transform. Receivers ignore all other properties. Every player who
    /// may spawn can set a listed property to any value of its type, so list only harmless ones.
    #[export]
    spawn_properties: PackedStringArray,

    /// The parent node of spawned scenes.
    #[export]
    #[init(val = NodePath::from(".."))]
    spawn_path: NodePath,

    /// Determines who can use this spawner: every player ([constant SyncedNode.ACCESS_ANYONE]),
    /// only the host and the server ([constant SyncedNode.ACCESS_SERVER]), or players with the
    /// [member required_role] ([constant SyncedNode.ACCESS_ROLE]). The value is read when the
    /// spawner enters the tree. In a hosted session, the value in the host's scene applies. A
    /// dedicated server needs the exported scene rules. A spawn without access is rejected: the
    /// instance is removed, and [signal SyncedSession.mutation_rejected] gives the reason.
    #[export(enum = (Anyone = 1, Server = 2, Role = 3))]
    #[var(get)]
    #[init(val = AccessValue(access::ANYONE))]
    spawn_access: AccessValue,

    /// The role that a player needs if [member spawn_access] is set to Role. A game that runs the
    /// server has every role. See [method SyncedSession.get_player_roles].
    #[export]
    required_role: GString,

    /// If `true`, players may bring this spawner's scenes from another room even if
    /// [member spawn_access] does not let them spawn any. Enable it for items that only the server
    /// creates. See [method SyncedSession.change_room].
    #[export]
    accept_arrivals: bool,

    /// How many of the scenes that one player has spawned may exist at once, whoever owns them now.
    /// `0` means no limit. A further spawn returns `null`, and reports `spawn_limit`. A spawner
    /// inside a spawned scene has one limit for all instances of that scene.
    ///
    /// The limit does not apply to a hosting game, a game server or a mod, nor to spawns if
    /// [member spawn_access] is Server. Like that setting, it is read when the spawner enters the
    /// tree, and a dedicated server needs the exported scene rules.
    #[export(range = (0.0, 1024.0, 1.0, or_greater))]
    #[init(val = SpawnerPolicy::default().limit_per_player)]
    limit_per_player: u32,

    /// The function that [method spawn_custom] calls for every player, including late joiners. It
    /// receives the data, and must return a new node with a [SyncedNode] child. It must build the
    /// same nodes for every player, and name each node that has its own [SyncedNode]. Set it no
    /// later than in `_ready()`.
    /// ```gdscript
    /// func _ready() -> void:
    ///     $SyncedSpawner.spawn_function = build_wall
    ///
    /// func build_wall(length: float) -> Node:
    ///     var wall := CSGBox3D.new()
    ///     wall.size = Vector3(length, 2.0, 0.1)
    ///     wall.add_child(SyncedNode.new())
    ///     return wall
    /// ```
    #[var]
    #[init(val = Callable::invalid())]
    spawn_function: Callable,

    /// A cache of the scenes that have been spawned, by their entries in the list.
    loaded: HashMap<String, Gd<PackedScene>>,
    /// Set before the spawner enters the tree if it is part of a spawned scene.
    spawned: Option<SpawnerId>,
    /// `None` while the node is outside the tree.
    id: Option<SpawnerId>,
    /// The settings with which it has last entered the tree.
    entered_policy: SpawnerPolicy,
    base: Base<Node>,
}

#[godot_api]
impl SyncedSpawner {
    /// Emitted for every player when a scene spawned by this spawner has entered the tree.
    #[signal]
    pub(crate) fn spawned(node: Gd<Node>);

    /// Emitted for every player when a scene spawned by this spawner is about to be freed.
    #[signal]
    pub(crate) fn despawned(node: Gd<Node>);

    pub(crate) const fn id(&self) -> Option<SpawnerId> {
        self.id
    }

    /// Assigns the spawner's id as part of a spawned scene.
    pub(crate) const fn assign(&mut self, id: SpawnerId) {
        self.spawned = Some(id);
    }

    /// The spawner's id as part of a spawned scene. Also available outside the tree.
    pub(crate) const fn assigned_id(&self) -> Option<SpawnerId> {
        self.spawned
    }

    // Generated getters return `int`, which the editor help would show instead of the enum.
    #[func]
    fn get_spawn_access(&self) -> AccessValue {
        self.spawn_access
    }

    /// The settings that servers enforce. They are fixed while the spawner is in the tree.
    pub(crate) fn policy(&self) -> SpawnerPolicy {
        if self.id.is_some() {
            return self.entered_policy;
        }
        SpawnerPolicy {
            access: access(self.spawn_access.0, &self.required_role),
            accepts_arrivals: self.accept_arrivals,
            limit_per_player: self.limit_per_player,
        }
    }

    /// Returns an error message if a role is required but `required_role` is invalid.
    fn role_fault(&self) -> Option<String> {
        let needs_role = self.spawn_access.0 == access::ROLE;
        needs_role
            .then(|| role_fault(&self.required_role))
            .flatten()
    }

    /// The node that spawned scenes are added to.
    pub(crate) fn spawn_parent(&self) -> Option<Gd<Node>> {
        self.base().get_node_or_null(&self.spawn_path)
    }

    /// The spawn path without unique names, which a server cannot resolve.
    pub(crate) fn plain_spawn_path(&self) -> String {
        let path = self.spawn_path.to_string();
        match path.contains('%').then(|| self.spawn_parent()).flatten() {
            Some(parent) => self.base().get_path_to(&parent).to_string(),
            None => path,
        }
    }

    /// Loads the scene at a list index.
    pub(crate) fn load_scene(this: &Gd<Self>, index: u16) -> Result<Gd<PackedScene>, SceneFault> {
        let path = {
            let spawner = this.bind();
            let path = spawner.spawnable_scenes.get(usize::from(index));
            let path = path.ok_or(SceneFault::NotListed(index))?.to_string();
            if let Some(scene) = spawner.loaded.get(&path) {
                return Ok(scene.clone());
            }
            path
        };
        let scene = spawnable_scene::load(&path)?;
        // Loading runs the static initializers of scripts.
        if this.is_instance_valid() {
            this.clone().bind_mut().loaded.insert(path, scene.clone());
        }
        Ok(scene)
    }

    /// Calls `spawn_function`, which must return a node that is not in the tree yet. Runs a script.
    pub(crate) fn call_function(this: &Gd<Self>, data: &Variant) -> Result<Gd<Node>, SceneFault> {
        let function = this.bind().spawn_function.clone();
        if !function.is_valid() {
            return Err(SceneFault::NoFunction);
        }
        let built = function.call(std::slice::from_ref(data));
        let built = built.try_to::<Gd<Node>>().ok();
        built
            .filter(|node| node.get_parent().is_none() && !node.is_inside_tree())
            .ok_or(SceneFault::NoNode)
    }

    /// Whether `spawn_properties` contains a canonical path.
    pub(crate) fn lists_property(&self, path: &str) -> bool {
        let mut listed = self.spawn_properties.as_slice().iter();
        listed.any(|listed| PropertyPath::parse(&listed.to_string()).canonical() == path)
    }

    /// The file paths of the spawnable scenes.
    pub(crate) fn listed_scenes(&self) -> Vec<String> {
        let listed = self.spawnable_scenes.as_slice().iter();
        listed.map(|path| file_of(&path.to_string())).collect()
    }

    /// The file of the scene at a list index.
    pub(crate) fn listed_file(&self, index: u16) -> SceneFile {
        let listed = self.spawnable_scenes.get(usize::from(index));
        listed.map_or(SceneFile::UNKNOWN, |path| {
            scene_file::identify(&path.to_string())
        })
    }

    /// The present list index of a spawned scene, or `None` if its file is no longer listed.
    pub(crate) fn find_scene(&self, origin: Origin) -> Option<u16> {
        let Origin::Scene { scene, file, .. } = origin else {
            return None;
        };
        if !origin.is_listed() || file == SceneFile::UNKNOWN || file == self.listed_file(scene) {
            return Some(scene);
        }
        let listed = self.spawnable_scenes.as_slice().iter();
        let files = listed.map(|path| scene_file::identify(&path.to_string()));
        file.find(scene, &Vec::from_iter(files))
    }

    pub(crate) fn scene_index(&self, path: &str) -> Option<u16> {
        let mut listed = self.spawnable_scenes.as_slice().iter();
        let index = listed.position(|listed| is_same_scene(&listed.to_string(), path))?;
        u16::try_from(index).ok()
    }
}

fn is_same_scene(listed: &str, path: &str) -> bool {
    listed == path || file_of(listed) == file_of(path)
}
