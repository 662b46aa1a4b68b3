//! Adapts scene rules to the names and paths that files had when a world first saw them.
//!
//! Ids derive from those, and the world cannot derive other ones.

use std::{collections::HashMap, sync::Arc};

use synced_protocol::{
    id::{NodeId, PathHash, SpawnerId},
    scene_file::{LevelName, SceneFile},
};
use synced_world::World;

use super::{Renames, SceneRules, SceneRulesFile, rename};

impl SceneRules {
    /// Gives the levels their names in `world`, and adds the spawners of moved files.
    pub(crate) fn adapt_to(&mut self, world: &World) {
        let renames = renames(&self.source, world.level_names());
        if renames != *self.renames {
            *self = Self::index(Arc::clone(&self.source), renames);
        }
        let mut previous = SceneFile::UNKNOWN;
        for file in world.nodes().map(|node| node.origin().file()) {
            if std::mem::replace(&mut previous, file) != file {
                self.follow_move(file);
            }
        }
    }

    /// Adds the spawners of a spawned scene under the ids that its former path gives them.
    pub(crate) fn follow_move(&mut self, former: SceneFile) {
        let source = Arc::clone(&self.source);
        let Some(key) = self.keys_by_uid.get(&former.uid).cloned() else {
            return;
        };
        if PathHash::of_file(&key) != former.path {
            for spawner in source
                .scenes
                .get(&key)
                .iter()
                .flat_map(|scene| &scene.spawners)
            {
                let id = SpawnerId::in_file(NodeId::ROOT, former.path, &spawner.path);
                self.add_spawner(id.spawner, spawner);
            }
        }
    }

    /// Returns the levels with their names in the world. The first one with a name counts.
    pub(super) fn levels(&self) -> impl Iterator<Item = LevelName> {
        levels(&self.source).map(|level| LevelName {
            name: rename(&self.renames, &level.name),
            ..level
        })
    }

    /// Lets mods and operators use the paths of the running game too.
    pub(super) fn add_present_paths(&mut self) {
        for (present, former) in self.renames.iter() {
            add_paths(Arc::make_mut(&mut self.by_path), former, present);
            add_paths(Arc::make_mut(&mut self.opened_spawners), former, present);
        }
    }
}

fn levels(file: &SceneRulesFile) -> impl Iterator<Item = LevelName> {
    let levels = file
        .opened
        .iter()
        .filter(|opened| !opened.path.contains('/'));
    levels.map(|opened| LevelName {
        name: opened.path.clone(),
        file: file.identify(&opened.scene),
    })
}

fn renames(file: &SceneRulesFile, saved: &[LevelName]) -> Renames {
    if saved.is_empty() {
        return Renames::new();
    }
    let levels = Vec::from_iter(levels(file));
    let name_of = |uid| {
        let level = levels.iter().find(|level| level.file.uid == uid);
        level.map(|level| level.name.clone())
    };
    let pairs = levels
        .iter()
        .map(|level| (level.name.clone(), level.in_world(saved, name_of)));
    pairs
        .filter(|(present, former)| present != former)
        .collect()
}

fn add_paths<T: Clone>(by_path: &mut HashMap<String, T>, former: &str, present: &str) {
    let moved = by_path.iter().filter_map(|(path, item)| {
        let rest = path.strip_prefix(former)?;
        let is_below = rest.is_empty() || rest.starts_with('/');
        is_below.then(|| (format!("{present}{rest}"), item.clone()))
    });
    for (path, item) in Vec::from_iter(moved) {
        by_path.entry(path).or_insert(item);
    }
}
