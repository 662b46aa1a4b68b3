//! The open scenes, and the nodes at which the session's paths start.
//!
//! The session treats each *root* as a child of `/root`, wherever this game keeps it.

use std::collections::BTreeMap;

use godot::prelude::*;
use synced_protocol::{
    id::NodeId,
    scene_file::{LevelName, WorldFiles},
    whereabouts::{
        self, LevelText, MAX_NESTED_SCENES, MAX_OPEN_SCENES, Round, SceneKey, Whereabouts,
    },
};

use super::{
    hierarchy::{is_top_level, path_from_root, self_and_ancestors, text},
    level_list,
};

/// A scene that returns within this many frames was reloaded. The engine needs up to two.
const RELOAD_FRAMES: u8 = 3;

/// Why a node is a root. The highest kind that is open is the player's level.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RootKind {
    /// A child of `/root`. Only the current scene can be the level.
    Top,
    /// A scene in a viewport, or the scene of the world root.
    Game,
    Level,
}

#[derive(Debug)]
struct Root {
    node: Gd<Node>,
    /// The name in the session's paths.
    name: String,
    /// The name in a new world, with the file. `None` if a script has built the scene.
    own: Option<LevelName>,
    /// Whether the session's world was told of the file.
    is_named: bool,
    kind: RootKind,
    /// The common ancestors of its synced nodes: each name, with the file that contains it.
    scope: Vec<(String, SceneKey)>,
    is_announced: bool,
}

impl Root {
    fn key(&self) -> SceneKey {
        SceneKey::of(&self.name)
    }

    fn file(&self) -> String {
        let file = self.node.get_scene_file_path().to_string();
        if file.is_empty() {
            self.name.clone()
        } else {
            file
        }
    }
}

/// A root, or a scene with synced nodes that a script has added below one.
#[derive(Debug)]
struct OpenScene {
    node: Gd<Node>,
    frames_away: u8,
}

/// The roots and the open scenes of this game. They outlast sessions.
#[derive(Debug, Default)]
pub(crate) struct SceneRoots {
    world_root: Option<Gd<Node>>,
    /// In the order in which they have entered the tree.
    roots: Vec<Root>,
    level: Option<Gd<Node>>,
    /// By their paths in the session.
    scenes: BTreeMap<String, OpenScene>,
    /// The paths of the scenes that have just entered, and whether each replaces another instance.
    loaded: Vec<(String, bool)>,
    /// The session's paths of the instances that were taken out of their levels. An authored one
    /// also has its former id and that of the scene which replaces it.
    homes: BTreeMap<InstanceId, (String, Option<(NodeId, NodeId)>)>,
    /// The file of each root that was ever open.
    files: BTreeMap<SceneKey, String>,
    /// What the session's world knows of the files.
    saved: WorldFiles,
    /// The same for the session that is about to begin.
    announced: WorldFiles,
    is_stale: bool,
}

fn is_open(node: &Gd<Node>) -> bool {
    node.is_instance_valid() && node.is_inside_tree()
}

/// Unlike `==`, this accepts freed nodes.
fn is_same(one: &Gd<Node>, other: &Gd<Node>) -> bool {
    one.instance_id_unchecked() == other.instance_id_unchecked()
}

impl SceneRoots {
    /// The world root that a script has set, while it is in the tree.
    pub(crate) fn world_root(&self) -> Option<Gd<Node>> {
        self.world_root
            .as_ref()
            .filter(|root| is_open(root))
            .cloned()
    }

    /// The world root, or else this player's level.
    pub(crate) fn current(&self) -> Option<Gd<Node>> {
        self.world_root().or_else(|| self.level())
    }

    /// This player's level.
    pub(crate) fn level(&self) -> Option<Gd<Node>> {
        self.find_level().map(|root| root.node.clone())
    }

    /// The root that contains a node.
    pub(crate) fn root_around(&self, node: &Gd<Node>) -> Option<Gd<Node>> {
        self_and_ancestors(node).find(|above| self.index_of(above).is_some())
    }

    pub(crate) fn key_around(&self, node: &Gd<Node>) -> SceneKey {
        self.root_around(node)
            .map_or(SceneKey::NONE, |root| SceneKey::of(&self.name_of(&root)))
    }

    /// Returns the open level with this file, or with this name if it has no file.
    pub(crate) fn key_of_file(&self, file: &str) -> Option<SceneKey> {
        self.levels()
            .find(|level| level.file() == file)
            .map(Root::key)
    }

    /// Returns the file of an open level, or its name if it has none.
    pub(crate) fn file_of(&self, key: SceneKey) -> Option<String> {
        self.levels()
            .find(|level| level.key() == key)
            .map(Root::file)
    }

    /// Like [`Self::file_of`], and records that the game is told of this instance of the level.
    pub(crate) fn announce(&mut self, key: SceneKey) -> Option<String> {
        let roots = self.roots.iter_mut().filter(|root| root.key() == key);
        roots.for_each(|root| root.is_announced = true);
        self.file_of(key)
    }

    /// Returns a level that is ready, and that the game has not been told of.
    pub(crate) fn unannounced(&self) -> Option<SceneKey> {
        let is_new = |root: &&Root| !root.is_announced && root.node.is_node_ready();
        self.levels().find(is_new).map(Root::key)
    }

    /// The levels that this player is in.
    fn levels(&self) -> impl Iterator<Item = &Root> {
        let listed = self
            .roots
            .iter()
            .filter(|root| root.kind == RootKind::Level && is_open(&root.node));
        listed.chain(
            self.find_level()
                .filter(|root| root.kind != RootKind::Level),
        )
    }

    /// Returns the scene whose paths change, if any.
    pub(crate) fn set_world_root(&mut self, node: Option<Gd<Node>>) -> Option<Gd<Node>> {
        self.world_root = node;
        let scene = self.world_scene().filter(|scene| !self.is_root(scene))?;
        let is_within =
            |node: &Gd<Node>| is_open(node) && (*node == scene || scene.is_ancestor_of(node));
        self.scenes
            .retain(|path, entry| !path.contains('/') || !is_within(&entry.node));
        self.add(&scene);
        Some(scene)
    }

    /// What the session's world knows of the game's scene files.
    pub(crate) const fn files(&self) -> &WorldFiles {
        &self.saved
    }

    /// Keeps the files for the next [`Self::enter_world`].
    pub(crate) fn expect_files(&mut self, files: WorldFiles) {
        self.announced = files;
    }

    /// Gives the roots their names in a session's world. Returns those whose paths change.
    pub(crate) fn enter_world(&mut self) -> Vec<Gd<Node>> {
        self.saved = std::mem::take(&mut self.announced);
        let (mut renamed, mut scenes) = (Vec::new(), Vec::new());
        for root in self.roots.iter_mut().filter(|root| is_open(&root.node)) {
            root.is_named = false;
            let name = root
                .own
                .as_ref()
                .map(|own| level_list::in_world(own, &self.saved.levels));
            let Some(name) = name.filter(|name| *name != root.name) else {
                continue;
            };
            let former = std::mem::replace(&mut root.name, name);
            let moved = self
                .scenes
                .extract_if(.., |path, _| path.split('/').next() == Some(&former));
            scenes
                .extend(moved.map(|(path, scene)| (path.replacen(&former, &root.name, 1), scene)));
            root.scope.clear();
            self.files.insert(root.key(), root.file());
            renamed.push(root.node.clone());
            self.is_stale = true;
        }
        self.scenes.extend(scenes);
        renamed
    }

    /// Returns, once, each level with synced nodes whose present file the world does not have.
    pub(crate) fn take_unnamed(&mut self) -> Option<LevelName> {
        let due = self
            .roots
            .iter_mut()
            .filter(|root| !root.is_named && !root.scope.is_empty());
        let mut levels = due.filter_map(|root| {
            root.is_named = true;
            let (name, file) = (root.name.clone(), root.own.as_ref()?.file);
            Some(LevelName { name, file })
        });
        levels.find(|level| !self.saved.levels.contains(level))
    }

    /// Scene rules know only whole scenes, so paths start at the one that has the world root.
    fn world_scene(&self) -> Option<Gd<Node>> {
        let root = self.world_root()?;
        let is_part = root.get_scene_file_path().is_empty();
        Some(root.get_owner().filter(|_| is_part).unwrap_or(root))
    }

    pub(crate) fn is_root(&self, node: &Gd<Node>) -> bool {
        is_top_level(node) || self.index_of(node).is_some()
    }

    fn index_of(&self, node: &Gd<Node>) -> Option<usize> {
        self.roots.iter().position(|root| is_same(&root.node, node))
    }

    /// A node's name in the session's paths.
    pub(crate) fn name_of(&self, node: &Gd<Node>) -> String {
        match self.index_of(node) {
            Some(index) => self.roots[index].name.clone(),
            None => text(&node.get_name()),
        }
    }

    /// The root with this name in the session's paths.
    pub(crate) fn named(&self, name: &str) -> Option<Gd<Node>> {
        let mut roots = self.roots.iter();
        let root = roots.rfind(|root| root.name == name && is_open(&root.node))?;
        Some(root.node.clone())
    }

    /// Converts a local path below `/root` to the session's. The node need not exist.
    pub(crate) fn to_session(&self, path: &str) -> String {
        let open = self.roots.iter().filter(|root| is_open(&root.node));
        let above = open.filter_map(|root| {
            let rest = path.strip_prefix(&path_from_root(&root.node))?;
            (rest.is_empty() || rest.starts_with('/')).then_some((&root.name, rest))
        });
        let nearest = above.min_by_key(|(_, rest)| rest.len());
        nearest.map_or_else(|| path.to_owned(), |(name, rest)| format!("{name}{rest}"))
    }

    /// Lets the nodes of an instance keep their ids, wherever it enters the tree from now on.
    pub(crate) fn keep_home(&mut self, top: &Gd<Node>, path: &str, ids: Option<(NodeId, NodeId)>) {
        self.homes.retain(|node, _| node.lookup_validity());
        let home = self.homes.entry(top.instance_id());
        home.or_insert_with(|| (path.to_owned(), None)).1 = ids;
    }

    /// The former and the present id of the scene that a node was taken out of its level with.
    pub(crate) fn taken_with(&self, node: &Gd<Node>) -> Option<(NodeId, NodeId)> {
        let mut lineage = self_and_ancestors(node).take_while(|_| !self.homes.is_empty());
        lineage
            .find_map(|above| self.homes.get(&above.instance_id()))?
            .1
    }

    pub(crate) fn has_home(&self, top: &Gd<Node>) -> bool {
        self.homes.contains_key(&top.instance_id_unchecked())
    }

    /// Returns the file of a root that is open, or has been.
    pub(crate) fn known_file(&self, key: SceneKey) -> Option<&str> {
        self.files
            .get(&key)
            .map(String::as_str)
            .filter(|file| !file.is_empty())
    }

    /// Whether a scene is open, or may be reloading.
    pub(crate) fn has_scene(&self, path: &str) -> bool {
        self.scenes.contains_key(path)
    }

    /// Records any node that has entered the tree, because a level may have no synced nodes.
    pub(crate) fn notice(&mut self, node: &Gd<Node>) {
        if !node.get_scene_file_path().is_empty()
            && (is_top_level(node) || level_list::is_level(node))
        {
            self.add(node);
        }
    }

    /// Records the scenes around a synced node or a spawner. Returns its path in the session.
    pub(crate) fn enter(&mut self, node: &Gd<Node>) -> String {
        if !self.homes.is_empty()
            && let Some(top) = self_and_ancestors(node).find(|above| self.has_home(above))
        {
            return format!(
                "{}/{}",
                self.homes[&top.instance_id()].0,
                top.get_path_to(node)
            );
        }
        let mut chain = Vec::new();
        let root = self_and_ancestors(node).find_map(|above| {
            let root = self.add(&above);
            chain.push(above);
            root
        });
        let (mut path, mut file, mut scope) = (String::new(), SceneKey::NONE, Vec::new());
        for above in chain.iter().rev() {
            let (name, own_file) = (self.name_of(above), above.get_scene_file_path());
            path.extend([if path.is_empty() { "" } else { "/" }, &name]);
            if !own_file.is_empty() {
                file = SceneKey::of(&text(own_file));
                if above.get_owner().is_none() {
                    self.open(&path, above);
                }
            }
            scope.push((name, file));
        }
        if let Some(known) = root.map(|index| &mut self.roots[index].scope) {
            scope.pop();
            let common = known.iter().zip(&scope).take_while(|(a, b)| a == b).count();
            if !known.is_empty() {
                scope.truncate(common);
            }
            self.is_stale |= *known != scope;
            *known = scope;
        }
        path
    }

    /// Returns the node's index if it is a root.
    fn add(&mut self, node: &Gd<Node>) -> Option<usize> {
        if let Some(index) = self.index_of(node) {
            return Some(index);
        }
        let kind = if level_list::is_level(node) {
            RootKind::Level
        } else if is_top_level(node) {
            RootKind::Top
        } else if level_list::is_wrapped(node) || self.world_scene().as_ref() == Some(node) {
            RootKind::Game
        } else {
            return None;
        };
        let name = level_list::name_as(node, self.intended_name(node, kind).to_string());
        let file = node.get_scene_file_path().to_string();
        let own = (!file.is_empty()).then(|| level_list::identify(name.clone(), &file));
        let name = own
            .as_ref()
            .map_or(name, |own| level_list::in_world(own, &self.saved.levels));
        // A second instance keeps its whole path, or its nodes would have the ids of the first.
        if !is_top_level(node)
            && self
                .named(&name)
                .is_some_and(|namesake| !namesake.is_queued_for_deletion())
        {
            return None;
        }
        if kind == RootKind::Level && !self.scenes.contains_key(&name) {
            // A level that another one replaces is not being reloaded, so its authority moves now.
            self.scenes
                .retain(|path, scene| path.contains('/') || is_open(&scene.node));
        }
        self.open(&name, node);
        self.files.insert(SceneKey::of(&name), file);
        self.roots.retain(|root| root.node.is_instance_valid());
        self.roots.push(Root {
            node: node.clone(),
            name,
            own,
            is_named: false,
            kind,
            scope: Vec::new(),
            is_announced: false,
        });
        self.is_stale = true;
        Some(self.roots.len() - 1)
    }

    /// The engine renames a level that is added beside its predecessor of the same name.
    fn intended_name(&self, node: &Gd<Node>, kind: RootKind) -> StringName {
        let (name, file) = (node.get_name(), node.get_scene_file_path());
        if file.is_empty() || !name.to_string().starts_with('@') {
            return name;
        }
        let replaced = self.level().filter(|old| {
            let is_next = kind == RootKind::Level && old.get_scene_file_path() != file;
            old.get_parent() == node.get_parent() && (is_next || old.is_queued_for_deletion())
        });
        replaced.map_or(name, |old| old.get_name())
    }

    fn open(&mut self, path: &str, node: &Gd<Node>) {
        match self.scenes.get(path) {
            Some(known) if is_same(&known.node, node) => return,
            // The earlier instance may only have been carried elsewhere.
            Some(known) if is_open(&known.node) && !known.node.is_queued_for_deletion() => {}
            known => self.loaded.push((path.to_owned(), known.is_some())),
        }
        let scene = OpenScene {
            node: node.clone(),
            frames_away: 0,
        };
        self.scenes.insert(path.to_owned(), scene);
        self.is_stale = true;
    }

    pub(crate) fn take_loaded(&mut self) -> Vec<(String, bool)> {
        std::mem::take(&mut self.loaded)
    }

    /// Records that a scene may have left the tree.
    pub(crate) const fn mark_stale(&mut self) {
        self.is_stale = true;
    }

    /// Forgets closed scenes. Call it once per frame. Returns whether [`Self::whereabouts`] may
    /// have changed.
    pub(crate) fn refresh(&mut self) -> bool {
        let (count, level) = (self.roots.len(), self.level());
        self.roots.retain(|root| is_open(&root.node));
        let id = |level: &Option<Gd<Node>>| level.as_ref().map(Gd::instance_id_unchecked);
        let has_changed = count != self.roots.len() || id(&level) != id(&self.level);
        if !std::mem::take(&mut self.is_stale) && !has_changed {
            return false;
        }
        self.level = level;
        self.scenes.retain(|_, scene| {
            let is_away = !is_open(&scene.node);
            scene.frames_away = if is_away { scene.frames_away + 1 } else { 0 };
            self.is_stale |= is_away;
            scene.frames_away <= RELOAD_FRAMES
        });
        // A change of scenes has a frame without any.
        self.level.is_some() || !self.is_stale
    }

    fn find_level(&self) -> Option<&Root> {
        let nested = self
            .roots
            .iter()
            .filter(|root| root.kind != RootKind::Top && is_open(&root.node));
        nested.max_by_key(|root| root.kind).or_else(|| {
            let mut open = self
                .roots
                .iter()
                .rev()
                .filter(|root| is_open(&root.node))
                .peekable();
            let current = open.peek()?.node.get_tree_or_null()?.get_current_scene()?;
            open.find(|root| is_same(&root.node, &current))
        })
    }

    /// Where this player is, without rounds and a destination.
    pub(crate) fn whereabouts(&self) -> Whereabouts {
        let levels: Vec<_> = self.levels().map(Root::key).collect();
        let top = self.scenes.keys().filter(|path| !path.contains('/'));
        let nested = self.scenes.keys().filter(|path| path.contains('/'));
        let paths = top
            .take(MAX_OPEN_SCENES - MAX_NESTED_SCENES)
            .chain(nested.take(MAX_NESTED_SCENES));
        let scenes = paths
            .map(|path| SceneKey::of(path))
            .map(|level| whereabouts::OpenScene {
                round: Round {
                    level,
                    number: Round::UNKNOWN,
                },
                is_level: levels.contains(&level),
                visit: 0,
                has_started: false,
            });
        let mut own = Whereabouts {
            scenes: scenes.collect(),
            ..Whereabouts::default()
        };
        if let Some(level) = self.find_level() {
            let names: Vec<_> = level.scope.iter().map(|(name, _)| name.as_str()).collect();
            own.level = level.key();
            own.level_file = LevelText::new(&level.file());
            own.scope = LevelText::new(&names.join("/"));
            own.scope_file = level.scope.last().map_or(SceneKey::NONE, |(_, file)| *file);
        }
        own
    }
}
