//! Adds, removes and frees objects, and reports that as the extension's nodes do.

use synced_protocol::{
    id::{NodeId, SpawnerId},
    whereabouts::SceneKey,
};
use synced_scene::SessionQueries;
use synced_scene::{Departure, Game, LifeEvent, Presence, Tree, tree};

use super::TreeGame;
use crate::{
    checker::Invariant,
    levels::objects::{Key, TOP},
};

impl TreeGame {
    /// Opens a level, in place of the instance that is open. If that `lingers`, it is freed only at
    /// the end of the frame.
    pub(super) fn load(&mut self, name: &'static str, lingers: bool) {
        let level = SceneKey::of(name);
        match self.open.get(name) {
            Some(&former) if lingers => {
                self.objects[former].name.push('~');
                self.queue_free(former);
            }
            Some(&former) => self.free(former),
            None => {}
        }
        self.order.take_if(|ordered| *ordered == name);
        self.ready.remove(&level);
        let root = self.objects.load(name, self.crates);
        self.open.insert(name, root);
        let is_reload = self.levels.rounds().standing(level).is_some();
        self.run(LifeEvent::SceneLoaded {
            path: name,
            is_reload,
        });
        self.add_child(TOP, root);
        self.run(LifeEvent::SpawnerEntered(SpawnerId::opened(name)));
    }

    pub(super) fn add_child(&mut self, parent: Key, top: Key) {
        self.objects.set_parent(top, Some(parent));
        if !self.objects.is_inside(parent) {
            return;
        }
        self.revision += 1;
        for key in self.objects.subtree(top) {
            self.objects[key].presence = Presence::Inside;
            if let Some(id) = self.objects[key].synced.as_ref().map(|synced| synced.id) {
                self.unbind(id);
                let replaced = self.instances.insert(id, key);
                self.run(LifeEvent::Entered { id, replaced });
            }
        }
    }

    /// Takes an object out of its parent. The travelers and the cargo below it are taken out too.
    pub(super) fn remove_child(&mut self, top: Key) {
        let mut saved = Vec::new();
        let keys = self.objects.subtree(top);
        for &key in keys.iter().rev() {
            let Some(id) = self.id_of(&key) else { continue };
            let departure = self.departure(id, key);
            if key == top
                && self.objects[key].is_dismissed
                && self.replicated.contains(id)
                && !self.lives.is_gone(id)
            {
                let what = format!("{} seems to be freed by a script", departure.path);
                self.fail(Invariant::SameTree, what);
            }
            let refuge = self.refuge(id, key).filter(|_| !departure.may_travel);
            if key != top && (departure.may_travel || refuge.is_some()) {
                saved.push((id, key, refuge));
            }
            self.unbind(id);
            self.instances.remove(&id);
            self.run(LifeEvent::Left {
                id,
                departure: Some(departure),
            });
        }
        keys.into_iter()
            .for_each(|key| self.objects[key].presence = Presence::Outside);
        self.objects.set_parent(top, None);
        if self.open.extract_if(.., |_, root| *root == top).count() > 0 {
            self.levels.outdate_report();
        }
        for (id, root, refuge) in saved {
            if let Some(parent) = refuge {
                self.rescue(id, root, parent);
            } else {
                self.objects.set_parent(root, None);
                self.objects[root].has_traveled = true;
                self.run(LifeEvent::Parked { id, root });
            }
        }
    }

    fn departure(&self, id: NodeId, root: Key) -> Box<Departure<Self>> {
        let (path, synced) = (self.objects.path(root), self.objects[root].synced.as_ref());
        let home = synced.and_then(|synced| synced.home.clone());
        let is_undeclared = home.is_some() && !self.lives.is_bound(id);
        let declaration = is_undeclared.then(|| tree::declaration(self, id, Self::properties()));
        Box::new(Departure {
            id,
            instance: root as u64,
            root,
            parent: tree::parent_of(self, &root),
            root_path: format!("{path}/"),
            path,
            home,
            is_held: self.replicated.is_owned_by(id, self.link.me),
            may_despawn: self.may_despawn(id, false),
            was_queued: self.objects[root].is_queued,
            is_opened_scene: self.is_scene_root(&root),
            may_travel: (self.followed_player(id).is_some() || self.objects[root].has_traveled)
                && !self.objects[root].is_queued,
            listed: 1,
            last_values: Vec::new(),
            carried_at: synced
                .and_then(|own| own.carried_from.and(own.home.as_ref()))
                .map(|_| ()),
            declaration: declaration.flatten().map(Box::new),
        })
    }

    /// Where a reparented authored node drops when a queued ancestor is freed.
    fn refuge(&self, id: NodeId, root: Key) -> Option<Key> {
        let objects = &self.objects;
        let topmost = objects
            .lineage(root)
            .filter(|key| objects[*key].is_queued)
            .last()?;
        let home = objects[root].synced.as_ref()?.carried_from?;
        let outlasts = objects.is_inside(home) && objects.lineage(home).all(|key| key != topmost);
        let is_kept = id.is_derived() && !objects[root].is_queued && outlasts;
        objects[topmost]
            .parent
            .filter(|parent| is_kept && *parent != TOP)
    }

    pub(super) fn rescue(&mut self, id: NodeId, root: Key, parent: Key) {
        if self.objects.is_inside(parent) {
            self.add_child(parent, root);
            self.run(LifeEvent::Rescued(id));
            self.events.push("rescued nodes");
        }
    }

    /// Reparents an object without a departure.
    pub(super) fn move_to(&mut self, root: Key, parent: Key) {
        let object = &mut self.objects[root];
        if let Some(synced) = &mut object.synced {
            synced.carried_from = synced.carried_from.or(object.parent);
        }
        self.objects.set_parent(root, Some(parent));
        self.revision += 1;
    }

    pub(super) fn queue_free(&mut self, key: Key) {
        self.objects[key].is_queued = true;
        self.queued.push(key);
    }

    pub(super) fn free(&mut self, top: Key) {
        if self.objects[top].presence != Presence::Freed {
            self.remove_child(top);
            for key in self.objects.subtree(top) {
                self.objects[key].presence = Presence::Freed;
                self.objects.set_parent(key, None);
            }
        }
    }

    pub(super) fn free_queued(&mut self) {
        while !self.queued.is_empty() {
            std::mem::take(&mut self.queued)
                .into_iter()
                .for_each(|key| self.free(key));
        }
    }
}
