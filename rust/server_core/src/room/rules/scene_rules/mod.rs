//! Validates spawns against the exported scene rules before they enter the log. Without these
//! rules, the first player to declare a scene node sets its permissions.

mod file;
mod instance;
mod spawn_access;
mod update;

use std::{
    collections::{HashMap, hash_map::Entry},
    mem, slice,
    sync::Arc,
};

use synced_mods::SpawnRequest;
use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    limits::MAX_TRANSACTION_STEPS,
    log_throttle::LogThrottle,
    mutation::{
        Access, Lane, Limit, Mutation, Origin, ParentRef, Policy, PropertySpec, Rejection, Spawn,
        Transaction,
    },
    short_text::Reason,
    time::Micros,
};
use synced_world::World;

pub(super) use self::update::log_proposed;
pub use self::{
    file::{NodeRules, OpenedScene, PropertyRules, SceneEntry, SceneRulesFile, SpawnerRules},
    spawn_access::SpawnAccess,
    update::WorldUpdate,
};

/// The maximum number of scene nodes that are compared for one transaction. A scene spawns at most
/// [`MAX_TRANSACTION_STEPS`] nodes, and its scripts may have freed some.
const COMPARISONS_MAX: usize = 2 * MAX_TRANSACTION_STEPS;

/// The rules of a game's scenes, indexed by node id.
#[derive(Debug, Default)]
pub struct SceneRules {
    declared: Arc<HashMap<NodeId, DeclaredNode>>,
    /// The spawnable scenes of each spawner. A spawner inside a spawned scene has one entry for all
    /// instances.
    spawners: Arc<HashMap<NodeId, Vec<SpawnableScene>>>,
    /// The spawners of opened scenes, by path relative to `/root`.
    opened_spawners: Arc<HashMap<String, OpenedSpawner>>,
    spawn_access: SpawnAccess,
    corrected: LogThrottle,
    refused: LogThrottle,
    unknown: LogThrottle,
}

/// The clone shares the index, and throttles its own log lines.
impl Clone for SceneRules {
    fn clone(&self) -> Self {
        Self {
            declared: Arc::clone(&self.declared),
            spawners: Arc::clone(&self.spawners),
            opened_spawners: Arc::clone(&self.opened_spawners),
            spawn_access: self.spawn_access.clone(),
            ..Self::default()
        }
    }
}

/// `None` for a scene that is not in the file.
type SpawnableScene = Option<Arc<[NodeRules]>>;

/// A node of a scene that players open.
#[derive(Debug, Clone)]
struct DeclaredNode {
    rules: NodeRules,
    /// The path of the replicated node, relative to `/root`.
    root: String,
}

/// A spawner that mods can use.
#[derive(Debug, Clone)]
struct OpenedSpawner {
    parent: ParentRef,
    /// The file of each spawnable scene, and the name of its root.
    scenes: Vec<(String, String)>,
}

/// The remaining nodes of a scene whose root was just spawned.
struct SpawnedParts<'a> {
    scene: NodeId,
    rules: Option<slice::Iter<'a, NodeRules>>,
}

impl SceneRules {
    /// Indexes the rules of an exported file.
    #[must_use]
    pub fn new(mut file: SceneRulesFile) -> Self {
        let spawnable: HashMap<_, Arc<[NodeRules]>> = file
            .scenes
            .iter()
            .map(|(name, scene)| (name.clone(), scene.nodes.as_slice().into()))
            .collect();
        let mut rules = Self::default();
        for (name, scene) in &file.scenes {
            for spawner in &scene.spawners {
                let id = SpawnerId::part(NodeId::ROOT, name, &spawner.path);
                rules.add_spawner(id.spawner, spawner, &spawnable);
            }
        }
        let mut anchors = HashMap::new();
        for OpenedScene { path, scene } in mem::take(&mut file.opened) {
            let Some(entry) = file.scenes.get(&scene) else {
                continue;
            };
            for node in &entry.nodes {
                let id = NodeId::derived(NodeId::ROOT, &join(&path, &node.path));
                anchors.entry(join(&path, &node.root)).or_insert(id);
                Arc::make_mut(&mut rules.declared)
                    .entry(id)
                    .or_insert_with(|| DeclaredNode {
                        rules: node.clone(),
                        root: join(&path, &node.root),
                    });
            }
            for spawner in &entry.spawners {
                let path = join(&path, &spawner.path);
                rules.add_spawner(SpawnerId::opened(&path).spawner, spawner, &spawnable);
                let named = |scene: &String| {
                    let name = file.scenes.get(scene).map(|it| it.name.clone());
                    (scene.clone(), name.unwrap_or_default())
                };
                let opened = OpenedSpawner {
                    parent: ParentRef {
                        anchor: NodeId::ROOT,
                        path: resolve(&path, &spawner.spawn_path),
                    },
                    scenes: spawner.scenes.iter().map(named).collect(),
                };
                Arc::make_mut(&mut rules.opened_spawners)
                    .entry(path)
                    .or_insert(opened);
            }
        }
        for spawner in Arc::make_mut(&mut rules.opened_spawners).values_mut() {
            spawner.parent = anchored(&spawner.parent.path, &anchors);
        }
        rules
    }

    fn add_spawner(
        &mut self,
        id: NodeId,
        rules: &SpawnerRules,
        spawnable: &HashMap<String, Arc<[NodeRules]>>,
    ) {
        if let Entry::Vacant(entry) = Arc::make_mut(&mut self.spawners).entry(id) {
            let scenes = rules.scenes.iter();
            let scenes = scenes.map(|scene| spawnable.get(scene).cloned());
            entry.insert(scenes.collect());
            self.spawn_access.set(id, rules.access);
        }
    }

    /// Returns the nodes of opened scenes at and below a path, which is relative to `/root`.
    pub(crate) fn nodes_below(&self, path: &str) -> impl Iterator<Item = NodeId> {
        let declared = self.declared.iter().filter(move |(_, node)| {
            let rest = node.root.strip_prefix(path);
            rest.is_some_and(|rest| path.is_empty() || rest.is_empty() || rest.starts_with('/'))
        });
        declared.map(|(id, _)| *id)
    }

    pub(crate) const fn spawn_access(&self) -> &SpawnAccess {
        &self.spawn_access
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
        let is_counted = |step: &&Mutation| !matches!(step, Mutation::Locate { .. });
        let count = transaction.steps.iter().filter(is_counted).count();
        let mut comparisons = COMPARISONS_MAX;
        let mut parts = None;
        for step in &mut transaction.steps {
            let spawn = match step {
                Mutation::Spawn(spawn) => spawn,
                // The scene rules determine the shape of a node, even against the host.
                Mutation::Reshape(reshape) => return Err(Rejection::ServerOnly(reshape.node)),
                _ => continue,
            };
            match spawn.origin {
                // Allow only one declaration per transaction. Corrections add values, so many
                // declarations could make a small transaction large.
                Origin::Authored if count > 1 => return Err(Rejection::TooLarge(Limit::Steps)),
                Origin::Authored => {
                    return self.correct_declared(now, world, player, spawn);
                }
                Origin::Scene { spawner, scene } => {
                    let mut rules = self.spawnable(spawner.spawner, scene).map(<[_]>::iter);
                    if let Some(root) = rules.as_mut().and_then(Iterator::next) {
                        follow(spawn, root)?;
                    }
                    let scene = spawn.node;
                    parts = Some(SpawnedParts { scene, rules });
                }
                Origin::Part => correct_part(spawn, parts.as_mut(), &mut comparisons)?,
            }
        }
        Ok(())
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
        let spawner = SpawnerId::opened(request.spawner);
        let nodes = self.spawnable(spawner.spawner, scene).unwrap_or_default();
        let origin = Origin::Scene { spawner, scene };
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
        let Origin::Scene { spawner, scene } = origin else {
            return true;
        };
        self.spawners
            .get(&spawner.spawner)
            .is_some_and(|scenes| scene == u16::MAX || usize::from(scene) < scenes.len())
    }

    fn spawnable(&self, spawner: NodeId, scene: u16) -> Option<&[NodeRules]> {
        let scenes = self.spawners.get(&spawner)?;
        scenes.get(usize::from(scene))?.as_deref()
    }

    fn correct_declared(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        spawn: &mut Spawn,
    ) -> Result<(), Rejection> {
        let Some(known) = self.declared.get(&spawn.node) else {
            let policy = default_policy(spawn);
            if mem::replace(&mut spawn.policy, policy) != policy && self.unknown.allows(now) {
                tracing::warn!(
                    player = player.0,
                    name = ?spawn.name,
                    "a synced node is not in any exported scene and gets the default rules"
                );
            }
            return Ok(());
        };
        let declared = (spawn.policy, spawn.parent.clone(), spawn.name.clone());
        if let Err(reason) = follow(spawn, &known.rules) {
            if self.refused.allows(now) {
                tracing::warn!(player = player.0, "{} is refused: {reason}", known.root);
            }
            return Err(reason);
        }
        self.correct_parent(spawn, &known.root);
        if !world.may_come_to_write(player, spawn.policy) {
            let properties = spawn.properties.iter_mut().zip(&known.rules.properties);
            for (property, rules) in properties {
                if let Some(value) = &rules.value {
                    property.value.clone_from(value);
                }
            }
        }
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

    /// Gives a node the parent and name that it has in its scene. Any synced ancestor is accepted
    /// as the anchor.
    fn correct_parent(&self, spawn: &mut Spawn, root: &str) {
        let (parent, name) = root.rsplit_once('/').unwrap_or(("", root));
        let anchor = match spawn.parent.anchor {
            NodeId::ROOT => Some(""),
            anchor => self.declared.get(&anchor).map(|above| above.root.as_str()),
        };
        if anchor.is_none_or(|anchor| join(anchor, &spawn.parent.path) != parent) {
            spawn.parent = ParentRef {
                anchor: NodeId::ROOT,
                path: parent.to_owned(),
            };
        }
        if spawn.name != name {
            name.clone_into(&mut spawn.name);
        }
    }
}

fn correct_part(
    spawn: &mut Spawn,
    parts: Option<&mut SpawnedParts<'_>>,
    comparisons: &mut usize,
) -> Result<(), Rejection> {
    // Clients spawn a scene as a whole.
    let parts = parts.filter(|parts| parts.scene == spawn.parent.anchor);
    let parts = parts.ok_or(Rejection::ForeignId(spawn.node))?;
    let Some(rules) = &mut parts.rules else {
        return Ok(());
    };
    let found = rules.find(|part| {
        *comparisons = comparisons.saturating_sub(1);
        *comparisons == 0 || NodeId::derived(parts.scene, &part.path) == spawn.node
    });
    match found {
        _ if *comparisons == 0 => Err(Rejection::TooLarge(Limit::Steps)),
        Some(part) => follow(spawn, part),
        None => {
            spawn.policy = Policy::default();
            Ok(())
        }
    }
}

/// Applies the policy from the scene rules to a spawn.
///
/// # Errors
/// Returns [`Rejection::AgainstRules`] if the property list differs from the scene's. The root of a
/// spawned scene may have further properties at the end.
fn follow(spawn: &mut Spawn, rules: &NodeRules) -> Result<(), Rejection> {
    let is_listed = |(property, rules): (&PropertySpec, &PropertyRules)| {
        property.path == rules.path && property.lane == rules.lane
    };
    let (given, listed) = (spawn.properties.len(), rules.properties.len());
    let has_all = match spawn.origin {
        Origin::Scene { .. } => given >= listed,
        Origin::Authored | Origin::Part => given == listed,
    };
    if !has_all
        || !spawn
            .properties
            .iter()
            .zip(&rules.properties)
            .all(is_listed)
    {
        let reason = "the property list differs from the scene: check the game version";
        return Err(Rejection::AgainstRules(Reason::new(reason)));
    }
    spawn.policy = rules.policy;
    Ok(())
}

/// Returns the policy for a node that is in no scene. The exception is the node that the addon adds
/// to each XR Tools snap zone at run time, which any player may write.
fn default_policy(spawn: &Spawn) -> Policy {
    // The default visibility could reveal what the scene hides.
    let default = Policy {
        visibility: spawn.policy.visibility,
        ..Policy::default()
    };
    let is_snapped = |spec: &PropertySpec| spec.path == "snapped" && spec.lane == Lane::Confirmed;
    if spawn.name == "SyncedSnapZone"
        && spawn.properties.len() == 1
        && spawn.properties.iter().all(is_snapped)
    {
        let write = Access::Anyone;
        return Policy { write, ..default };
    }
    default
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
fn anchored(path: &str, anchors: &HashMap<String, NodeId>) -> ParentRef {
    let mut ancestors = std::iter::successors(Some(path), |it| Some(it.rsplit_once('/')?.0));
    let found = ancestors.find_map(|above| Some((*anchors.get(above)?, &path[above.len()..])));
    let (anchor, rest) = found.unwrap_or((NodeId::ROOT, path));
    ParentRef {
        anchor,
        path: rest.trim_start_matches('/').to_owned(),
    }
}
