//! The scene rules of a hosting game, which grow while its server runs.
//!
//! The game passes the file that its export contains, and describes each node and spawner when it
//! opens them, because scripts can build and change scenes. What a guest adds before its rules are
//! known is provisional. It passes the same correction when they arrive.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::{Arc, mpsc::Receiver},
};

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    limits::MAX_NODES,
    mutation::{Mutation, Origin, ParentRef, Rejection, Spawn, Transaction},
    scene_file::SceneFile,
    time::Micros,
};
use synced_world::{Node, Player, World};

use super::{
    Corrector, DeclaredNode, ListedScene, NodeRules, SceneRules, SceneRulesFile, SpawnerPolicy,
    join,
};

/// What a hosting game tells its server about its scenes.
#[derive(Debug)]
pub enum SceneDescription {
    /// The texts of exported [`SceneRulesFile`]s, which add up. They must precede all other
    /// descriptions.
    Files(Vec<Vec<u8>>),
    /// An authored node, as the host would declare it.
    Node {
        /// The declaration, with the values that guests may not replace.
        spawn: Box<Spawn>,
        /// Whether the values are those of an earlier session, which the guests lack.
        is_continued: bool,
    },
    /// A spawner, by its [id](synced_protocol::id::SpawnerId::spawner).
    Spawner(NodeId, SpawnerPolicy),
    /// The file and the nodes of the scene at an index of a spawner's list.
    Scene(NodeId, u16, SceneFile, Vec<NodeRules>),
}

/// A declaration by a guest that the host's own scene has yet to confirm.
#[derive(Debug, Clone, Copy)]
struct Provisional {
    player: PlayerId,
    /// Whether the node was vacant, so that only its unsaved values are the guest's.
    is_renewal: bool,
}

#[derive(Debug)]
pub(in crate::room) struct HostedScenes {
    descriptions: Receiver<SceneDescription>,
    rules: SceneRules,
    /// The authored nodes that the host has described.
    described: HashSet<NodeId>,
    declared: BTreeMap<NodeId, Provisional>,
    /// The scenes that guests have spawned without rules, by their spawners.
    spawned: BTreeSet<(NodeId, NodeId)>,
}

impl HostedScenes {
    pub(in crate::room) fn new(descriptions: Receiver<SceneDescription>) -> Self {
        Self {
            descriptions,
            rules: partial(SceneRules::default()),
            described: HashSet::new(),
            declared: BTreeMap::new(),
            spawned: BTreeSet::new(),
        }
    }

    /// Like [`SceneRules::correct`]. The host's own scenes are the rules, so it passes unchecked.
    pub(in crate::room) fn correct(
        &mut self,
        now: Micros,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Result<(), Rejection> {
        if world.player(player).is_some_and(Player::hosts) {
            return Ok(());
        }
        self.rules.correct(now, world, player, transaction)?;
        for step in &transaction.steps {
            if let Mutation::Spawn(spawn) = step {
                self.note(world, player, spawn);
            }
        }
        Ok(())
    }

    /// Records a guest's spawn if the rules for it may still change.
    fn note(&mut self, world: &World, player: PlayerId, spawn: &Spawn) {
        // The spawn may still be rejected, so the lists can name any number of missing nodes.
        if self.declared.len() + self.spawned.len() > 2 * MAX_NODES {
            let exists = |id: NodeId| world.node(id).is_some() || world.is_despawned(id);
            self.declared.retain(|id, _| exists(*id));
            self.spawned.retain(|(_, id)| exists(*id));
        }
        let (id, known) = (spawn.node, world.node(spawn.node));
        match spawn.origin {
            Origin::Authored if self.described.contains(&id) || world.is_despawned(id) => {}
            Origin::Authored if known.is_none() => {
                let is_renewal = false;
                self.declared.insert(id, Provisional { player, is_renewal });
            }
            Origin::Authored if known.is_some_and(|node| node.round().is_vacant()) => {
                let is_renewal = true;
                let entry = self.declared.entry(id);
                entry.or_insert(Provisional { player, is_renewal });
            }
            Origin::Scene { spawner, .. }
                if self.rules.spawnable(spawn.origin).is_none() && id.spawner() == Some(player) =>
            {
                self.spawned.insert((spawner.spawner, id));
            }
            _ => {}
        }
    }

    /// Takes the new descriptions. Returns the transactions that correct provisional nodes.
    pub(in crate::room) fn learn(&mut self, world: &World) -> Vec<Transaction> {
        let mut steps = Vec::new();
        while let Ok(description) = self.descriptions.try_recv() {
            match description {
                SceneDescription::Files(texts) => self.load(&texts, world),
                SceneDescription::Node {
                    spawn,
                    is_continued,
                } => {
                    let id = self.describe(*spawn);
                    let provisional = self.declared.remove(&id);
                    steps.extend(provisional.and_then(|provisional| {
                        self.review_declared(world, id, provisional, is_continued)
                    }));
                }
                SceneDescription::Spawner(spawner, policy) => {
                    self.rules.spawner_policies.set(spawner, policy);
                    steps.extend(self.review_spawns(world, spawner));
                }
                SceneDescription::Scene(spawner, index, file, nodes) => {
                    let all = Arc::make_mut(&mut self.rules.spawners);
                    all.entry(spawner).or_default().set(ListedScene {
                        index,
                        file,
                        nodes: Some(nodes.into()),
                        has_spawners: false,
                    });
                    steps.extend(self.review_spawns(world, spawner));
                }
            }
        }
        steps.into_iter().map(Transaction::from).collect()
    }

    fn load(&mut self, texts: &[Vec<u8>], world: &World) {
        // Balances and players' data are features of dedicated servers.
        let all = texts
            .iter()
            .try_fold(SceneRulesFile::default(), |mut all, text| {
                let mut file = SceneRulesFile::parse(&String::from_utf8_lossy(text))?;
                all.protocol = file.protocol;
                all.opened.append(&mut file.opened);
                all.scenes.append(&mut file.scenes);
                Ok::<_, String>(all)
            });
        match all {
            Ok(file) => {
                let mut rules = SceneRules::new(file);
                rules.adapt_to(world);
                self.rules = partial(rules);
                self.rules.sections = Arc::default();
            }
            Err(fault) => tracing::warn!("the game's scene rules are not used: {fault}"),
        }
    }

    fn describe(&mut self, spawn: Spawn) -> NodeId {
        let declared = DeclaredNode {
            root: join(&spawn.parent.path, &spawn.name),
            rules: NodeRules {
                path: String::new(),
                root: String::new(),
                policy: spawn.policy,
                properties: spawn.properties.into_iter().map(Into::into).collect(),
            },
            parent: spawn.parent,
        };
        Arc::make_mut(&mut self.rules.declared).insert(spawn.node, declared);
        self.described.insert(spawn.node);
        spawn.node
    }

    fn corrector<'a>(&'a self, world: &'a World, player: PlayerId) -> Corrector<'a> {
        Corrector {
            world,
            player,
            balances: &self.rules.balances,
        }
    }

    /// Returns the step that corrects a declaration. After the end of its scene, every game
    /// declares the node again.
    fn review_declared(
        &self,
        world: &World,
        id: NodeId,
        Provisional { player, is_renewal }: Provisional,
        is_continued: bool,
    ) -> Option<Mutation> {
        let DeclaredNode { rules, parent, .. } = &self.rules.declared[&id];
        let Some(node) = world.node(id).filter(|node| !node.round().is_vacant()) else {
            return (world.is_despawned(id) && !rules.policy.players_can_despawn).then(|| end(id));
        };
        let mut wanted = node.entry().spawn;
        let fits = self
            .corrector(world, player)
            .node(&mut wanted, rules)
            .is_ok()
            && rules.policy == node.policy();
        // The host updates a node of a saved world itself.
        if !is_renewal && (!fits || self.is_misplaced(world, player, node, parent)) {
            return Some(end(id));
        }
        for (index, (spec, listed)) in wanted
            .properties
            .iter_mut()
            .zip(&rules.properties)
            .enumerate()
        {
            if is_renewal && rules.policy.is_saved(index) {
                spec.value.clone_from(node.properties()[index].value());
            } else if let Some(value) = listed.value.as_ref().filter(|_| is_continued) {
                spec.value.clone_from(value);
            }
        }
        restore_values(node, wanted).filter(|_| fits)
    }

    /// Whether a node is at a place to which its declarer could not have moved it. A guest can pass
    /// a private ancestor off as public, and move the node out of it.
    fn is_misplaced(&self, world: &World, player: PlayerId, node: &Node, home: &ParentRef) -> bool {
        let above = |known: &&DeclaredNode| self.rules.declared.get(&known.parent.anchor);
        let mut ancestors = std::iter::successors(self.rules.declared.get(&home.anchor), above);
        node.home() != home.anchor
            || node.parent() != home
                && (!world.may_initialize(player, Origin::Authored, node.policy())
                    || ancestors.any(|known| !known.rules.policy.visibility.is_public))
    }

    /// Returns the steps that correct a spawner's provisional scenes.
    fn review_spawns(&mut self, world: &World, spawner: NodeId) -> Vec<Mutation> {
        let all = (spawner, NodeId::ROOT)..=(spawner, NodeId(u64::MAX));
        let mut steps = Vec::new();
        for entry @ (_, id) in Vec::from_iter(self.spawned.range(all).copied()) {
            let reviewed = world.node(id).map(|root| self.review_scene(world, root));
            if let Some(reviewed) = reviewed.unwrap_or(Some(Vec::new())) {
                self.spawned.remove(&entry);
                steps.extend(reviewed);
            }
        }
        steps
    }

    /// Returns `None` while the scene is permitted, and its rules are still unknown.
    fn review_scene(&self, world: &World, root: &Node) -> Option<Vec<Mutation>> {
        let (Origin::Scene { spawner, file, .. }, id) = (root.origin(), root.id()) else {
            return None;
        };
        let player = id.spawner()?;
        let roles = world.player(player).map_or(&[][..], Player::roles);
        if !self.rules.spawner_policies.allows(spawner.spawner, roles) {
            return Some(vec![end(id)]);
        }
        let listed = self.rules.listed(root.origin())?;
        let rules = listed.nodes.as_deref()?;
        // The UID could be that of a scene which the host has yet to describe.
        let is_other_file = ![SceneFile::UNKNOWN, listed.file].contains(&file);
        let parts = world.children(id).filter(|child| child.is_part());
        let nodes = Vec::from_iter(parts.filter_map(|part| world.node(part)));
        let mut wanted = root.entry().spawn;
        let mut parts =
            Vec::from_iter(nodes.iter().map(|part| Mutation::Spawn(part.entry().spawn)));
        let corrected = self
            .corrector(world, player)
            .scene(&mut wanted, &mut parts, rules);
        let parts = parts.into_iter().filter_map(|step| match step {
            Mutation::Spawn(part) => Some(part),
            _ => None,
        });
        let pairs = Vec::from_iter(
            [(root, wanted)]
                .into_iter()
                .chain(nodes.into_iter().zip(parts)),
        );
        // No step can take a spawn property back.
        let fits = |(node, wanted): &(&Node, Spawn)| {
            node.policy() == wanted.policy && node.properties().len() == wanted.properties.len()
        };
        if is_other_file || corrected.is_err() || !pairs.iter().all(fits) {
            tracing::warn!(
                player = player.0,
                "{} is despawned, because its settings or spawn properties differ from the host's \
                 scene. Check that all players run the same version of the game",
                root.name().escape_debug()
            );
            return Some(vec![end(id)]);
        }
        let steps = pairs.into_iter();
        Some(
            steps
                .filter_map(|(node, wanted)| restore_values(node, wanted))
                .collect(),
        )
    }
}

fn partial(rules: SceneRules) -> SceneRules {
    SceneRules {
        is_partial: true,
        ..rules
    }
}

fn end(node: NodeId) -> Mutation {
    Mutation::EndScene { nodes: vec![node] }
}

/// Returns the write that gives a node the wanted values. A player with the node's role may have
/// written it since, so those values stay.
fn restore_values(node: &Node, wanted: Spawn) -> Option<Mutation> {
    let pairs = (0..)
        .map(PropertyId)
        .zip(node.properties())
        .zip(wanted.properties);
    let differing = pairs.filter(|((_, present), spec)| *present.value() != spec.value);
    let properties = Vec::from_iter(differing.map(|((id, _), spec)| (id, spec.value)));
    (!properties.is_empty() && node.policy().required_roles().next().is_none()).then(|| {
        let node = node.id();
        Mutation::SetProperties { node, properties }
    })
}
