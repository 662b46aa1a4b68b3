//! Executes the commands of the state machine.

use synced_protocol::{
    id::{NodeId, PropertyId},
    mutation::{Lane, Mutation, PropertySpec},
    time::Micros,
    value::Value,
    whereabouts::SceneKey,
};
use synced_scene::{
    Fault, Game, Home, Label, LevelSignal, LifeEvent, OptimisticChange, Presence, Proposal,
    TreeCommand, Work, handle, poll, tree,
};
use synced_testbed::builders;

use super::TreeGame;
use crate::{
    bug::InjectedBug,
    checker::Invariant,
    levels::{
        objects::{Key, TOP},
        places::{LEVELS, id_at, paths_in},
    },
};

/// The virtual time that binding a node takes.
const BIND_COST: Micros = Micros(50);

impl TreeGame {
    pub(super) fn properties() -> Vec<PropertySpec> {
        vec![builders::property("score", Lane::Confirmed, Value::Int(0))]
    }

    pub(super) fn run(&mut self, event: LifeEvent<'_, Self>) {
        if !matches!(
            event,
            LifeEvent::Tick
                | LifeEvent::Frame { .. }
                | LifeEvent::DeparturesDue { .. }
                | LifeEvent::ReturnsDue { .. }
        ) {
            tracing::trace!(?event);
        }
        let work = handle(self, event);
        self.finish(work);
    }

    fn finish(&mut self, mut work: Work<Self>) {
        while let Some(command) = poll(self, &mut work) {
            tracing::trace!(?command);
            self.execute(command);
        }
    }

    fn execute(&mut self, command: TreeCommand<Self>) {
        match command {
            TreeCommand::Instantiate { id, parent } => self.instantiate(id, parent.unwrap_or(TOP)),
            TreeCommand::Search(id) => return self.searches.extend([id]),
            TreeCommand::Defer(_) => return self.events.push("deferred bindings"),
            TreeCommand::Read(id) => {
                // A getter runs before the result is reported.
                self.react(id);
                return self.run(LifeEvent::Read {
                    id,
                    properties: Self::properties(),
                });
            }
            TreeCommand::Anchor(id) => return self.anchor(id),
            TreeCommand::Bind(id) => return self.bind(id),
            TreeCommand::Confirm(node) => {
                self.replicated.set_owner(node.spawn.node, node.spawn.owner)
            }
            TreeCommand::Move { root, parent, .. } => self.move_to(root, parent),
            TreeCommand::Rehome(id) => return self.rehome(id),
            TreeCommand::Prepare(id)
            | TreeCommand::Hide(id)
            | TreeCommand::Show(id)
            | TreeCommand::Emit(id, _) => {
                return self.react(id);
            }
            TreeCommand::Announce(level, LevelSignal::Ready) => _ = self.ready.insert(level),
            TreeCommand::Announce(level, LevelSignal::RoundStarted) => self.set_up(level),
            TreeCommand::Free(key) => {
                self.objects[key].is_dismissed |= !self.objects[key].is_queued;
                return self.queue_free(key);
            }
            TreeCommand::Remove(key)
                if self.has_bug(InjectedBug::PooledStranger) && self.is_in_pool(key) => {}
            TreeCommand::Remove(key) if self.objects[key].presence == Presence::Freed => return,
            // No script notices a change outside the tree.
            TreeCommand::Remove(key) if !self.objects.is_inside(key) => {
                return self.remove_child(key);
            }
            TreeCommand::Remove(key) => self.remove_child(key),
            TreeCommand::Park { id, root } => self.park(id, root),
            TreeCommand::Add { root, parent } => self.add_child(parent, root),
            TreeCommand::Pool { id, root, .. } => {
                let scene = self.replicated.get(id).and_then(|node| node.scene());
                return self.pooled.extend(scene.map(|(_, scene)| (root, scene)));
            }
            TreeCommand::Rescue {
                id, root, parent, ..
            } => self.rescue(id, root, parent),
            TreeCommand::Restore(homes) => homes.iter().for_each(|(_, home)| self.restore(home)),
            TreeCommand::Reset(nodes) => nodes.into_iter().for_each(|id| self.reset(id)),
            TreeCommand::Rename(key) => self.objects[key].name.push('2'),
            TreeCommand::Reload => {}
            TreeCommand::Report(id, fault) => return self.report(id, &fault),
        }
        self.react(NodeId::ROOT);
    }

    fn is_in_pool(&self, key: Key) -> bool {
        self.objects
            .lineage(key)
            .any(|above| self.removed.contains(&above))
    }

    fn instantiate(&mut self, id: NodeId, parent: Key) {
        if let Some(node) = self.replicated.get(id) {
            let scene = node.scene().map_or(0, |(_, scene)| scene);
            let root = self.objects.instantiate(id, scene, node.spawn().policy);
            self.add_child(parent, root);
        }
    }

    fn bind(&mut self, id: NodeId) {
        self.now = self.now + BIND_COST;
        if !self.bound.insert(id) {
            self.fail(Invariant::OneInstance, format!("{id} is bound twice"));
        }
        let work = handle(self, LifeEvent::Bound(id));
        // A setter runs before the node is announced.
        self.react(id);
        self.finish(work);
    }

    fn anchor(&mut self, id: NodeId) {
        let spawn = tree::declaration(self, id, Self::properties());
        if let Some(spawn) = spawn.filter(|_| !self.has_bug(InjectedBug::StaleAnchor)) {
            self.propose(Proposal::new(
                Mutation::Spawn(spawn),
                OptimisticChange::Anchor(id),
            ));
        }
    }

    fn rehome(&mut self, id: NodeId) {
        if let Some(parent) = self
            .instances
            .get(&id)
            .and_then(|root| self.objects[*root].parent)
        {
            self.propose_parent(id, parent);
        }
    }

    pub(super) fn propose_parent(&mut self, node: NodeId, parent: Key) {
        let step = Mutation::Reparent {
            node,
            parent: tree::parent_ref(self, &parent),
        };
        self.propose(Proposal::new(step, OptimisticChange::Reparent(node)));
    }

    /// Writes the round's number to the level's root, so that the referee sees it in the log.
    fn set_up(&mut self, level: SceneKey) {
        let name = LEVELS.into_iter().find(|name| SceneKey::of(name) == level);
        if let Some((name, entry)) = name.zip(self.levels.rounds().level(level)) {
            let step = builders::set(
                id_at(name),
                PropertyId(0),
                Value::Int(entry.round.cast_signed()),
            );
            self.propose(Proposal::labeled(step, Label::CatchUp));
        }
    }

    fn park(&mut self, id: NodeId, root: Key) {
        self.remove_child(root);
        self.adopt(id, root);
    }

    /// Gives an authored instance the ids of the scene that has replaced it.
    fn adopt(&mut self, id: NodeId, root: Key) {
        self.objects[root].has_traveled = true;
        let home = self.objects[root]
            .synced
            .as_ref()
            .and_then(|synced| synced.home.clone());
        let Some(home) = home.filter(|_| !id.is_derived()) else {
            return;
        };
        for key in self.objects.subtree(root) {
            if let Some(synced) = &mut self.objects[key].synced
                && synced.home.take_if(|own| own.starts_with(&home)).is_some()
            {
                synced.id = if key == root {
                    id
                } else {
                    synced.id.as_part_of(id)
                };
                (synced.spawned_with, synced.carried_from) = (Some(id), None);
            }
        }
    }

    /// Takes a node or its spawner from the files of the levels.
    pub(super) fn search(&mut self, id: NodeId) {
        let Some(node) = self.replicated.get(id) else {
            return;
        };
        let authored = node.spawn().origin.taken_from().unwrap_or(id);
        let mut paths = LEVELS
            .into_iter()
            .flat_map(|level| paths_in(level, self.crates));
        if let Some(path) = paths.find(|path| id_at(path) == authored) {
            let root = self.objects.load(&path, self.crates);
            self.adopt(id, root);
            self.run(LifeEvent::Found { id, root });
            self.events.push("searches");
        } else {
            self.found_spawners
                .extend(node.scene().map(|(spawner, _)| spawner));
            self.revision += 1;
        }
    }

    fn restore(&mut self, home: &Home) {
        let is_open = home
            .level
            .is_some_and(|level| self.objects.is_inside(level as Key));
        let (above, _) = home.path.rsplit_once('/').unwrap_or_default();
        let is_free = is_open && self.objects.find(TOP, &home.path).is_none();
        if let Some(parent) = self.objects.find(TOP, above).filter(|_| is_free) {
            let root = self.objects.load(&home.path, self.crates);
            self.add_child(parent, root);
            self.events.push("restored nodes");
        }
    }

    /// Moves a node back to the parent that its file gives it.
    fn reset(&mut self, id: NodeId) {
        let Some(&root) = self.instances.get(&id) else {
            return;
        };
        let home = self.objects[root]
            .synced
            .as_ref()
            .and_then(|synced| synced.carried_from);
        let is_free = |home: &Key| {
            self.objects.is_inside(*home) && self.objects.lineage(*home).all(|key| key != root)
        };
        if let Some(home) = home.filter(is_free) {
            self.move_to(root, home);
        }
        self.events.push("resets in place");
    }

    fn report(&mut self, id: NodeId, fault: &Fault) {
        match fault {
            // The right was lost between the script and the end of the frame.
            Fault::Freed { .. } | Fault::Removed { .. } => _ = self.excused.insert(id),
            // The parent may be in a level that this game has closed.
            Fault::NoParent => {}
            _ => self.fail(
                Invariant::SameTree,
                format!("{id} gets {fault:?} without a mistake"),
            ),
        }
    }
}
