//! Validates spawns against the exported scene rules before they enter the log. Without these
//! rules, the first player to declare a scene node sets its permissions.

mod balances;
mod correction;
mod file;
mod former_names;
mod hosted;
mod instance;
mod scene_list;
mod spawners;
mod update;

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
};

use synced_mods::SpawnRequest;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    limits::MAX_TRANSACTION_STEPS,
    log_throttle::LogThrottle,
    message::NetworkHash,
    mutation::{Limit, Mutation, Origin, ParentRef, Rejection, Spawn, Transaction},
    time::Micros,
    value::Value,
};
use synced_world::{ExportedNodes, Node, Player, World};

pub(in crate::room) use self::update::check_reshapes;
pub(super) use self::{balances::Balances, hosted::HostedScenes, update::log_proposed};
use self::{
    correction::{Corrector, default_policy},
    scene_list::{ListedScene, SceneList},
    spawners::SpawnerPolicies,
};
pub use self::{
    file::{
        NodeRules, OpenedScene, PropertyRules, SceneEntry, SceneRulesFile, SectionRules,
        SpawnerRules,
    },
    hosted::SceneDescription,
    spawners::SpawnerPolicy,
    update::WorldUpdate,
};

/// The maximum number of scene nodes that are compared for one transaction. A scene spawns at most
/// [`MAX_TRANSACTION_STEPS`] nodes, and its scripts may have freed some.
const COMPARISONS_MAX: usize = 2 * MAX_TRANSACTION_STEPS;

/// The number of nodes that an address may declare in a room, beyond as many as the exported scenes
/// have. Scripts create such nodes, and they outlast the player who has declared them.
pub const UNKNOWN_NODES_MAX: usize = 4_096;

/// The rules of a game's scenes, indexed by node id.
#[derive(Debug, Default)]
pub struct SceneRules {
    /// The file, for a world in which a level has another name.
    source: Arc<SceneRulesFile>,
    renames: Arc<Renames>,
    /// The key of each scene file with a UID.
    keys_by_uid: Arc<HashMap<u64, String>>,
    /// The nodes of each scene, by its key.
    spawnable: Arc<HashMap<String, Arc<[NodeRules]>>>,
    declared: Arc<HashMap<NodeId, DeclaredNode>>,
    /// The declared nodes, by the paths of their `SyncedNode`s and of their roots.
    by_path: Arc<HashMap<String, Vec<NodeId>>>,
    /// The spawnable scenes of each spawner. A spawner inside a spawned scene has one entry for all
    /// instances.
    spawners: Arc<HashMap<NodeId, SceneList>>,
    /// The spawners of opened scenes, by path relative to `/root`.
    opened_spawners: Arc<HashMap<String, OpenedSpawner>>,
    /// The sections of a player's data.
    sections: Arc<[SectionRules]>,
    spawner_policies: SpawnerPolicies,
    balances: Balances,
    /// Whether further rules may follow, so that unknown nodes keep their settings until then.
    is_partial: bool,
    corrected: LogThrottle,
    refused: LogThrottle,
    unknown: LogThrottle,
}

/// The clone shares the index, and throttles its own log lines.
impl Clone for SceneRules {
    fn clone(&self) -> Self {
        Self {
            source: Arc::clone(&self.source),
            renames: Arc::clone(&self.renames),
            keys_by_uid: Arc::clone(&self.keys_by_uid),
            spawnable: Arc::clone(&self.spawnable),
            declared: Arc::clone(&self.declared),
            by_path: Arc::clone(&self.by_path),
            spawners: Arc::clone(&self.spawners),
            opened_spawners: Arc::clone(&self.opened_spawners),
            sections: Arc::clone(&self.sections),
            spawner_policies: self.spawner_policies.clone(),
            balances: self.balances.clone(),
            ..Self::default()
        }
    }
}

/// The world's name of each level that has another one in the scene rules.
type Renames = HashMap<String, String>;

/// A node of a scene that players open.
#[derive(Debug, Clone)]
struct DeclaredNode {
    rules: NodeRules,
    /// The path of the replicated node, relative to `/root`.
    root: String,
    /// The place in the scene. Visibility follows the anchor, so no player may choose it.
    parent: ParentRef,
}

/// A spawner that mods can use.
#[derive(Debug, Clone)]
struct OpenedSpawner {
    id: SpawnerId,
    parent: ParentRef,
    /// The file of each spawnable scene, and the name of its root.
    scenes: Vec<(String, String)>,
}

impl SceneRules {
    /// Indexes the rules of an exported file.
    #[must_use]
    pub fn new(mut file: SceneRulesFile) -> Self {
        save_balances(&mut file);
        Self::index(Arc::new(file), Renames::new())
    }

    fn index(file: Arc<SceneRulesFile>, renames: Renames) -> Self {
        let scenes = || file.scenes.iter();
        let spawnable = scenes().map(|(key, scene)| (key.clone(), scene.nodes.as_slice().into()));
        let uids = scenes()
            .filter(|(_, scene)| scene.file.is_empty())
            .map(|(key, _)| (file.identify(key).uid, key.clone()));
        let sections = scenes().flat_map(|(_, scene)| scene.player_data.iter().cloned());
        let mut rules = Self {
            source: Arc::clone(&file),
            renames: Arc::new(renames),
            keys_by_uid: Arc::new(uids.filter(|(uid, _)| *uid != 0).collect()),
            spawnable: Arc::new(spawnable.collect()),
            balances: Balances::new(file.balances.clone()),
            sections: sections.collect(),
            ..Self::default()
        };
        for (name, scene) in &file.scenes {
            for spawner in &scene.spawners {
                let id = SpawnerId::part(NodeId::ROOT, name, &spawner.path);
                rules.add_spawner(id.spawner, spawner);
            }
        }
        let opened = file.opened.iter().filter_map(|opened| {
            Some((
                rename(&rules.renames, &opened.path),
                file.scenes.get(&opened.scene)?,
            ))
        });
        rules.add_opened(&Vec::from_iter(opened));
        rules.add_present_paths();
        rules
    }

    /// Adds the nodes and spawners of the scenes that the game opens at these paths.
    fn add_opened(&mut self, opened: &[(String, &SceneEntry)]) {
        let opened = opened.iter().map(|(path, entry)| (path, *entry));
        // The first scene at a path comes last, so that it wins.
        let anchors: HashMap<_, _> = opened
            .clone()
            .rev()
            .flat_map(|(path, entry)| anchors_of(path, entry))
            .collect();
        for (path, entry) in opened {
            // Another scene at the same path may sync ancestors that this one does not.
            let own: HashMap<_, _> = anchors_of(path, entry).collect();
            let anchor_at = |above: &str| {
                if above.len() < path.len() {
                    anchors.get(above).copied()
                } else {
                    own.get(above).copied()
                }
            };
            for node in &entry.nodes {
                let root = join(path, &node.root);
                let (parent, _) = root.rsplit_once('/').unwrap_or_default();
                let declared = DeclaredNode {
                    rules: node.clone(),
                    parent: anchored(parent, anchor_at),
                    root,
                };
                self.add_declared(join(path, &node.path), declared);
            }
            for spawner in &entry.spawners {
                let path = join(path, &spawner.path);
                self.add_spawner(SpawnerId::opened(&path).spawner, spawner);
                self.add_opened_spawner(path, spawner);
            }
        }
        for spawner in Arc::make_mut(&mut self.opened_spawners).values_mut() {
            spawner.parent = anchored(&spawner.parent.path, |above| anchors.get(above).copied());
        }
    }

    /// Adds the `SyncedNode` at a path, unless an earlier scene has one there.
    fn add_declared(&mut self, path: String, node: DeclaredNode) {
        let id = NodeId::derived(NodeId::ROOT, &path);
        if let Entry::Vacant(entry) = Arc::make_mut(&mut self.declared).entry(id) {
            let has_default_name = path.strip_suffix("/SyncedNode") == Some(&node.root);
            let by_path = Arc::make_mut(&mut self.by_path);
            by_path.entry(path).or_default().push(id);
            // A server without scene rules prefers the same node.
            let of_root = by_path.entry(node.root.clone()).or_default();
            of_root.insert(if has_default_name { 0 } else { of_root.len() }, id);
            entry.insert(node);
        }
    }

    fn add_opened_spawner(&mut self, path: String, spawner: &SpawnerRules) {
        let named = |scene: &String| {
            let name = self
                .source
                .scenes
                .get(scene)
                .map(|scene| scene.name.clone());
            (scene.clone(), name.unwrap_or_default())
        };
        let opened = OpenedSpawner {
            id: SpawnerId::opened(&path),
            parent: ParentRef {
                anchor: NodeId::ROOT,
                path: resolve(&path, &spawner.spawn_path),
            },
            scenes: spawner.scenes.iter().map(named).collect(),
        };
        Arc::make_mut(&mut self.opened_spawners)
            .entry(path)
            .or_insert(opened);
    }

    fn add_spawner(&mut self, id: NodeId, rules: &SpawnerRules) {
        if self.spawners.contains_key(&id) {
            return;
        }
        let mut list = SceneList::default();
        for (index, key) in (0..u16::MAX).zip(&rules.scenes) {
            let entry = self.source.scenes.get(key);
            list.set(ListedScene {
                index,
                file: self.source.identify(key),
                nodes: self.spawnable.get(key).cloned(),
                has_spawners: entry.is_some_and(|entry| !entry.spawners.is_empty()),
            });
        }
        Arc::make_mut(&mut self.spawners).insert(id, list);
        self.spawner_policies.set(id, rules.policy);
    }

    /// Returns the nodes of opened scenes at and below a path, which is relative to `/root`.
    pub(crate) fn nodes_below(&self, path: &str) -> impl Iterator<Item = NodeId> {
        let declared = self.declared.iter().filter(move |(_, node)| {
            let rest = node.root.strip_prefix(path);
            rest.is_some_and(|rest| path.is_empty() || rest.is_empty() || rest.starts_with('/'))
        });
        declared.map(|(id, _)| *id)
    }

    /// Returns `None` if the game has no balances.
    pub(crate) fn balances(&self) -> Option<&Balances> {
        Some(&self.balances).filter(|balances| !balances.is_empty())
    }

    /// Returns the number of synced nodes in opened scenes.
    #[must_use]
    pub fn node_count(&self) -> usize {
        self.declared.len()
    }

    /// Corrects the spawns in a player's transaction to match the scenes. The player must be in
    /// `world`.
    ///
    /// # Errors
    /// Returns a [`Rejection`] if an unmodified client with the same scenes could not have sent the
    /// transaction.
    pub(crate) fn correct(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        self.spawner_policies.enforce(world, player, transaction)?;
        let is_counted = |step: &&Mutation| !matches!(step, Mutation::Locate { .. });
        let count = transaction.steps.iter().filter(is_counted).count();
        for step in &mut transaction.steps {
            match step {
                // The scene rules determine the shape of a node, even against the host.
                Mutation::Reshape(reshape) => return Err(Rejection::ServerOnly(reshape.node)),
                Mutation::NameLevel(level) if !self.is_partial && count == 1 => {
                    match self.levels().find(|known| known.name == level.name) {
                        Some(known) => *level = known,
                        None => *step = Mutation::Locate { nodes: Vec::new() },
                    }
                }
                Mutation::SetProperties { node, properties } if node.is_mirror() => {
                    self.check_mirror_types(world, *node, properties)?
                }
                // Allow only one declaration per transaction. Corrections add values, so many
                // declarations could make a small transaction large.
                Mutation::Spawn(spawn) if spawn.origin == Origin::Authored => {
                    return match count {
                        1 => self.correct_declared(now, world, player, spawn),
                        _ => Err(Rejection::TooLarge(Limit::Steps)),
                    };
                }
                _ => {}
            }
        }
        let corrector = Corrector {
            world,
            player,
            balances: &self.balances,
        };
        let (mut comparisons, mut steps) = (0, transaction.steps.as_mut_slice());
        while let Some(step) = steps.split_off_first_mut() {
            let Mutation::Spawn(root) = step else {
                continue;
            };
            let Origin::Scene { spawner, file, .. } = root.origin else {
                return Err(Rejection::ForeignId(root.node));
            };
            if !self.can_spawn(root.origin) && !corrector.is_trusted() && !self.is_partial {
                return Err(Rejection::against_rules(
                    "the scene rules lack this spawner or scene: save it in a scene, and export \
                     them again",
                ));
            }
            // Games must find the scene whose rules are applied, by its UID as by its path.
            if let Some(listed) = self.listed(root.origin) {
                let file = if corrector.is_trusted() {
                    file.updated(listed.file, listed.has_spawners)
                } else {
                    listed.file
                };
                let scene = listed.index;
                root.origin = Origin::Scene {
                    spawner,
                    scene,
                    file,
                };
            }
            let rules = self.spawnable(root.origin).unwrap_or_default();
            comparisons += rules.len();
            if comparisons > COMPARISONS_MAX {
                return Err(Rejection::TooLarge(Limit::Steps));
            }
            let length = steps
                .iter()
                .take_while(|step| step.spawner().is_none())
                .count();
            corrector.scene(
                root,
                steps.split_off_mut(..length).unwrap_or_default(),
                rules,
            )?;
        }
        Ok(())
    }

    /// Gives the mirror of a player's data the access of its scene. It also gets the scene's
    /// values, unless those of the player's device count.
    pub(crate) fn correct_mirror(
        &self,
        mirror: &mut Spawn,
        keeps_values: bool,
    ) -> Result<(), Rejection> {
        let rules = self.sections.iter().find(|rules| {
            let paths = rules.properties.iter().map(|property| &property.path);
            rules.name == mirror.name
                && paths.eq(mirror.properties.iter().map(|property| &property.path))
        });
        let rules = rules.ok_or_else(|| {
            Rejection::against_rules(
                "the scene rules lack this player data: save it in a scene, and export them again",
            )
        })?;
        mirror.policy.write = rules.write;
        if !keeps_values {
            for (property, rules) in mirror.properties.iter_mut().zip(&rules.properties) {
                property.value = rules.value.clone().unwrap_or(Value::Nil);
            }
        }
        Ok(())
    }

    /// Checks that the values for a player's data have the types that its script declares.
    fn check_mirror_types(
        &self,
        world: &World,
        mirror: NodeId,
        values: &[(PropertyId, Value)],
    ) -> Result<(), Rejection> {
        let mirror = world.node(mirror).ok_or(Rejection::NodeMissing(mirror))?;
        let section = self
            .sections
            .iter()
            .find(|rules| rules.name == mirror.name());
        let mistyped = values.iter().find_map(|(id, value)| {
            let path = mirror.property(*id)?.path();
            let rules = section?
                .properties
                .iter()
                .find(|rules| rules.path == path)?;
            (!rules.in_scene().accepts(value)).then_some(path)
        });
        mistyped.map_or(Ok(()), |path| {
            Err(Rejection::against_rules(&format!(
                "the scene rules declare another type for the player data \"{path}\""
            )))
        })
    }

    /// Returns the spawns with which the server instantiates a scene as `id`.
    ///
    /// # Errors
    /// Returns a message if the rules do not allow the request.
    pub(super) fn instantiate(
        &self,
        world: &World,
        id: NodeId,
        request: SpawnRequest<'_>,
    ) -> Result<Vec<Spawn>, String> {
        let opened = self.opened_spawners.get(request.spawner).ok_or(
            "the scene rules have no spawner at this path. Use its path from /root, in a scene \
             that the game opens",
        )?;
        let listed = (0..u16::MAX)
            .zip(&opened.scenes)
            .find(|(_, (file, _))| file == request.scene);
        let (scene, (_, name)) = listed.ok_or(
            "the scene is not in spawnable_scenes. Add it, and export the scene rules again",
        )?;
        let anchor = opened.parent.anchor;
        if anchor != NodeId::ROOT && world.node(anchor).is_none() {
            return Err(
                "the synced node above the spawn path is not in the session. Wait until a player \
                 has opened its scene"
                    .to_owned(),
            );
        }
        let (spawner, file) = (opened.id, self.source.identify(request.scene));
        let origin = Origin::Scene {
            spawner,
            scene,
            file,
        };
        let nodes = self.spawnable(origin).unwrap_or_default();
        let mut spawns =
            instance::spawns_of(nodes, id, name, origin, &opened.parent, request.owner)?;
        for (path, value) in request.properties {
            instance::set(&mut spawns, nodes, path, value)?;
        }
        Ok(spawns)
    }

    pub(crate) fn declares(&self, node: NodeId) -> bool {
        self.declared.contains_key(&node)
    }

    /// Whether a node can be instantiated, because the exported scenes have its spawner and its
    /// scene.
    pub(crate) fn can_spawn(&self, origin: Origin) -> bool {
        let Origin::Scene { spawner, scene, .. } = origin else {
            return true;
        };
        self.spawners
            .get(&spawner.spawner)
            .is_some_and(|scenes| scene == u16::MAX || scenes.find(origin).is_some())
    }

    /// Whether a node is a scene that its spawner no longer lists, or a part that its scene no
    /// longer has. Scripts may build the other nodes that the rules lack.
    pub(crate) fn is_dormant(&self, world: &World, node: &Node) -> bool {
        match node.origin() {
            origin @ Origin::Scene { spawner, .. } if origin.is_listed() => {
                self.spawners.contains_key(&spawner.spawner) && self.listed(origin).is_none()
            }
            Origin::Part => {
                let scene = world.node(node.home());
                let rules = scene.and_then(|scene| self.spawnable(scene.origin()));
                let is_it =
                    |part: &NodeRules| NodeId::derived(node.home(), &part.path) == node.id();
                rules.is_some_and(|parts| !parts.iter().any(is_it))
            }
            _ => false,
        }
    }

    /// Whether a node is one of an opened scene, or a scene that a spawner lists.
    pub(crate) fn describes(&self, node: &Node) -> bool {
        self.declares(node.id()) || self.listed(node.origin()).is_some()
    }

    fn listed(&self, origin: Origin) -> Option<&ListedScene> {
        let Origin::Scene { spawner, .. } = origin else {
            return None;
        };
        self.spawners.get(&spawner.spawner)?.find(origin)
    }

    fn spawnable(&self, origin: Origin) -> Option<&[NodeRules]> {
        self.listed(origin)?.nodes.as_deref()
    }

    /// The limit applies to an address, because a new player id costs nothing.
    fn check_unknown_limit(
        &self,
        world: &World,
        player: PlayerId,
        node: NodeId,
    ) -> Result<(), Rejection> {
        let guest = world.player(player).filter(|known| !known.hosts());
        let network = guest.map_or(NetworkHash::UNKNOWN, Player::network);
        // Every game declares its nodes, and expects to hear that they exist or were despawned.
        if network == NetworkHash::UNKNOWN
            || world.count_declared_by(network) < self.node_count() + UNKNOWN_NODES_MAX
            || world.node(node).is_some()
            || world.is_despawned(node)
        {
            return Ok(());
        }
        Err(Rejection::against_rules(&format!(
            "an address may add {UNKNOWN_NODES_MAX} nodes that the scene rules lack: spawn them, \
             or export their scene"
        )))
    }

    fn correct_declared(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        spawn: &mut Spawn,
    ) -> Result<(), Rejection> {
        let corrector = Corrector {
            world,
            player,
            balances: &self.balances,
        };
        let Some(known) = self.declared.get(&spawn.node) else {
            if self.is_partial {
                return Ok(());
            }
            self.check_unknown_limit(world, player, spawn.node)?;
            let policy = default_policy(spawn);
            if spawn.policy != policy && self.unknown.allows(now) {
                tracing::warn!(
                    player = player.0,
                    name = ?spawn.name,
                    "a synced node is not in any exported scene and gets the default rules"
                );
            }
            return corrector.unknown(spawn, policy);
        };
        let declared = (spawn.policy, spawn.parent.clone(), spawn.name.clone());
        if let Err(reason) = corrector.node(spawn, &known.rules) {
            if self.refused.allows(now) {
                tracing::warn!(player = player.0, "{} is refused: {reason}", known.root);
            }
            return Err(reason);
        }
        spawn.parent.clone_from(&known.parent);
        known
            .root
            .rsplit('/')
            .next()
            .unwrap_or_default()
            .clone_into(&mut spawn.name);
        let is_same = declared == (spawn.policy, spawn.parent.clone(), spawn.name.clone());
        if !is_same && self.corrected.allows(now) {
            tracing::warn!(
                player = player.0,
                "{} was declared with rules or a parent that differ from its scene; \
                 using the scene's",
                known.root
            );
        }
        Ok(())
    }
}

impl ExportedNodes for SceneRules {
    fn contains(&self, node: NodeId) -> bool {
        self.declares(node)
    }

    fn at_path(&self, path: &str) -> &[NodeId] {
        self.by_path.get(path).map_or(&[], Vec::as_slice)
    }
}

/// Marks all balances as saved, because a new round must not refill them.
fn save_balances(file: &mut SceneRulesFile) {
    for node in file.scenes.values_mut().flat_map(|scene| &mut scene.nodes) {
        let balances = (0..u64::BITS)
            .zip(&node.properties)
            .filter(|(_, property)| file.balances.contains(&property.path));
        node.policy.saved = balances.fold(node.policy.saved, |mask, (index, _)| mask | 1 << index);
    }
}

/// Returns the path and the id of each synced node of a scene that is opened at `path`. The first
/// `SyncedNode` of a root comes last.
fn anchors_of(path: &str, scene: &SceneEntry) -> impl Iterator<Item = (String, NodeId)> {
    scene.nodes.iter().rev().map(move |node| {
        (
            join(path, &node.root),
            NodeId::derived(NodeId::ROOT, &join(path, &node.path)),
        )
    })
}

/// Replaces the level's name in a path.
fn rename(renames: &Renames, path: &str) -> String {
    let (level, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
    format!("{}{rest}", renames.get(level).map_or(level, String::as_str))
}

/// Joins two node paths, either of which may be empty.
fn join(above: &str, path: &str) -> String {
    match (above, path) {
        ("", only) | (only, "") => only.to_owned(),
        _ => format!("{above}/{path}"),
    }
}

/// Follows a node path from the node at `from`. `from` and the result are relative to `/root`.
fn resolve(from: &str, path: &str) -> String {
    let (from, path) = path
        .strip_prefix("/root")
        .map_or((from, path), |rest| ("", rest));
    let mut names = Vec::new();
    for name in from.split('/').chain(path.split('/')) {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()),
            name => names.push(name),
        }
    }
    names.join("/")
}

/// Refers to a path from its nearest synced ancestor, which hides and despawns what is below it.
fn anchored(path: &str, anchor_at: impl Fn(&str) -> Option<NodeId>) -> ParentRef {
    let mut ancestors = std::iter::successors(Some(path), |path| Some(path.rsplit_once('/')?.0));
    let found = ancestors.find_map(|above| Some((anchor_at(above)?, &path[above.len()..])));
    let (anchor, rest) = found.unwrap_or((NodeId::ROOT, path));
    ParentRef {
        anchor,
        path: rest.trim_start_matches('/').to_owned(),
    }
}
