//! Random scripts, which use the tree and the addon only as the manual allows.

use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    mutation::{Mutation, OnOwnerLeft, Origin, ParentRef, Policy, Spawn},
    whereabouts::LevelText,
};
use synced_scene::{
    Game, LifeEvent, OptimisticChange, Proposal, SessionQueries, Tree, levels, tree,
};
use synced_testbed::builders;

use super::TreeGame;
use crate::levels::{
    objects::{Key, LID},
    places::{FOLDERS, LEVELS},
};

const SCENES_PER_LEVEL: usize = 8;
/// All players reach for the same few things of a level, so that their requests conflict.
const THINGS_IN_REACH: usize = 7;

impl TreeGame {
    /// Has the next frame run a script, and lets another one run inside a later command.
    pub fn act(&mut self) {
        (self.actions, self.reactions) = (self.actions + 1, 2);
    }

    pub(super) fn run_scripts(&mut self) {
        for _ in 0..std::mem::take(&mut self.actions) {
            self.script(NodeId::ROOT);
        }
    }

    /// Sometimes runs a script, as a signal or a setter of the node `id` would.
    pub(super) fn react(&mut self, id: NodeId) {
        if self.reactions > 0 && self.random.chance(0.05) {
            self.reactions -= 1;
            self.events.push("scripts inside commands");
            self.script(id);
        }
    }

    fn script(&mut self, own: NodeId) {
        let (name, choice) = (self.random.pick(&LEVELS), self.random.below(100));
        tracing::trace!(name, choice, %own, "script");
        let level = self
            .open
            .get(name)
            .copied()
            .filter(|root| !self.objects[*root].is_queued);
        match (choice, level) {
            (..20, None) | (..4, _) => self.load(name, choice % 2 == 0),
            (4..6, Some(root)) => self.queue_free(root),
            (6..9, Some(root)) => self.free(root),
            (9..11, _) if self.myself().acts_as_server => {
                levels::send_all_to(self, LevelText::new(name))
            }
            _ if !self.link.is_joined() => {}
            (11..30, Some(root)) => self.spawn(name, root),
            (30..36, Some(root)) => self.reuse(root),
            (36.., Some(root)) => {
                let mut things = self.objects.subtree(root);
                things.retain(|key| *key != root && self.id_of(key).is_some());
                things.sort_by_key(|key| {
                    (
                        self.objects[*key].name.starts_with("Crate"),
                        self.id_of(key),
                    )
                });
                things.truncate(if self.random.chance(0.9) {
                    THINGS_IN_REACH
                } else {
                    usize::MAX
                });
                let own = self
                    .instances
                    .get(&own)
                    .copied()
                    .filter(|key| !self.is_scene_root(key));
                let other = self.random.choose(&things).copied();
                if let Some((key, other)) = own.or(self.random.choose(&things).copied()).zip(other)
                {
                    self.use_thing(choice, key, other, name);
                }
            }
            _ => {}
        }
    }

    fn use_thing(&mut self, choice: u64, key: Key, other: Key, level: &str) {
        let is_usable = |key: &Key| !self.objects.is_doomed(*key);
        let Some(id) = self
            .id_of(&key)
            .filter(|id| is_usable(&key) && !id.is_part())
        else {
            return;
        };
        let is_own = self.replicated.is_owned_by(id, self.link.me);
        let is_free = self
            .replicated
            .get(id)
            .is_none_or(|node| node.owner() == PlayerId::SERVER);
        let may_free = self.has_write_access(id, is_own) || id.is_derived() && is_free;
        match choice {
            ..40 if may_free => self.queue_free(key),
            40..43 if may_free => self.free(key),
            43..50
                if may_free && !id.is_derived() && self.objects[key].name.starts_with("Thing") =>
            {
                self.remove_child(key);
                self.removed.push(key);
                if self.random.chance(0.3)
                    && let Some(&root) = self.open.get(level)
                {
                    self.reuse(root);
                }
            }
            50..65 => {
                let root = self
                    .objects
                    .lineage(key)
                    .find(|above| self.is_scene_root(above));
                let shelf =
                    root.and_then(|root| self.objects.find(root, self.random.pick(&FOLDERS)));
                let is_near = self.objects.lineage(other).any(|above| Some(above) == root);
                let parent = if is_near && self.random.chance(0.7) {
                    Some(other)
                } else {
                    shelf
                };
                parent
                    .into_iter()
                    .for_each(|parent| self.reparent(id, key, parent));
            }
            65.. => {
                self.run(LifeEvent::Needed(id));
                if let Some(other) = self.id_of(&other).filter(|_| self.bound.contains(&id)) {
                    self.handle_thing(id, other, level);
                }
            }
            _ => {}
        }
    }

    /// Like `reparent_synced()`.
    fn reparent(&mut self, id: NodeId, key: Key, parent: Key) {
        self.run(LifeEvent::DeparturesDue { only_final: true });
        self.run(LifeEvent::Needed(id));
        self.id_of(&parent)
            .into_iter()
            .for_each(|anchor| self.run(LifeEvent::Needed(anchor)));
        let is_possible = self.objects.is_inside(parent)
            && self.objects.lineage(parent).all(|above| above != key);
        let is_known = self
            .id_of(&parent)
            .is_none_or(|anchor| self.bound.contains(&anchor));
        if is_possible && is_known && self.id_of(&key) == Some(id) && self.bound.contains(&id) {
            if !self.objects.is_doomed(parent) {
                self.move_to(key, parent);
            }
            self.propose_parent(id, parent);
        }
    }

    fn spawn(&mut self, name: &str, level: Key) {
        let spawner = SpawnerId::opened(name);
        if self.replicated.spawned_by(spawner).count() >= SCENES_PER_LEVEL {
            return;
        }
        let policy = Policy {
            on_owner_left: self.random.pick(&[
                OnOwnerLeft::Release,
                OnOwnerLeft::Despawn,
                OnOwnerLeft::DespawnWithMaker,
            ]),
            saved: if self.random.chance(0.01) {
                Policy::SAVED_NODE
            } else {
                0
            },
            ..Policy::default()
        };
        let scene = self.random.pick(&[0, 0, 1]);
        let root = self.objects.instantiate(NodeId::ROOT, scene, policy);
        self.pooled.insert(root, scene);
        self.add_scenes(level, root);
    }

    /// Adds a scene to the tree again that a script has removed.
    fn reuse(&mut self, level: Key) {
        self.run(LifeEvent::DeparturesDue { only_final: true });
        let root = self
            .removed
            .pop_if(|root| self.pooled.contains_key(root) || !self.lives.has_changes());
        let Some(root) = root else { return };
        let pooled = self
            .objects
            .subtree(root)
            .into_iter()
            .filter(|key| self.pooled.contains_key(key));
        let mut ids = pooled.filter_map(|key| Some(self.objects[key].synced.as_ref()?.id));
        let was_kept = ids.any(|id| self.instances.contains_key(&id));
        drop(ids);
        if self.pooled.contains_key(&root) && !was_kept && self.objects.is_inside(level) {
            self.add_scenes(level, root);
            self.events.push("reused scenes");
        } else {
            self.queue_free(root);
        }
    }

    /// Gives the pooled scenes at and below `top` new ids, adds them to a level, and proposes them.
    fn add_scenes(&mut self, level: Key, top: Key) {
        // The extension keeps the ids of nested spawns in order, which is not under test.
        let reactions = std::mem::take(&mut self.reactions);
        let (mut scenes, spawner) = (Vec::new(), SpawnerId::opened(&self.name(&level)));
        for root in self.objects.subtree(top) {
            let Some(scene) = self.pooled.remove(&root) else {
                continue;
            };
            self.last_spawned += 1;
            let id = NodeId::spawned(self.link.me, self.last_spawned);
            let lid = self
                .objects
                .find(root, LID)
                .map(|key| (key, NodeId::derived(id, LID)));
            let nodes = Vec::from_iter([(root, id)].into_iter().chain(lid));
            for &(key, own) in &nodes {
                if let Some(synced) = &mut self.objects[key].synced {
                    (synced.id, synced.spawned_with, synced.carried_from) = (own, Some(id), None);
                }
            }
            self.objects[root].has_traveled = false;
            self.objects[root].name = format!("Thing{}", id.0);
            scenes.push((id, Origin::listed(spawner, scene), nodes));
        }
        let parent = self.objects.find(level, FOLDERS[0]).unwrap_or(level);
        self.add_child(parent, top);
        for (id, origin, nodes) in &scenes {
            self.propose_scene(*id, *origin, nodes);
        }
        self.reactions = reactions;
        for (_, id) in scenes.into_iter().flat_map(|(.., nodes)| nodes) {
            self.run(LifeEvent::OwnSpawn(id));
        }
    }

    fn propose_scene(&mut self, id: NodeId, origin: Origin, nodes: &[(Key, NodeId)]) {
        self.run(LifeEvent::Spawning(id));
        let owner = self.random.pick(&[self.link.me, PlayerId::SERVER]);
        let spawns = Vec::from_iter(nodes.iter().filter_map(|&(_, node)| {
            let spawn = Spawn {
                origin,
                owner,
                ..tree::declaration(self, node, Self::properties())?
            };
            Some(if node == id {
                spawn
            } else {
                Spawn {
                    origin: Origin::Part,
                    parent: ParentRef::at(id),
                    ..spawn
                }
            })
        }));
        let transaction = builders::steps(spawns.iter().cloned().map(Mutation::Spawn));
        self.propose(Proposal::with_changes(
            transaction,
            vec![OptimisticChange::Spawn(id)],
        ));
        spawns
            .into_iter()
            .for_each(|spawn| self.replicated.add_proposed(spawn));
    }
}
