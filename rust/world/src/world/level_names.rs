//! Records the file of each level, so that games find its state after the file was renamed.

use std::{collections::BTreeSet, slice, sync::Arc};

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_LEVEL_NAMES_BYTES,
    scene_file::LevelName,
};

use super::World;

impl World {
    /// The names of the levels. Only servers have them, and tell each joining game.
    #[must_use]
    pub fn level_names(&self) -> &[LevelName] {
        &self.level_names
    }

    /// Replaces the names of the levels.
    pub fn restore_level_names(&mut self, names: Vec<LevelName>) {
        self.level_names = Arc::new(names);
    }

    /// Returns the name of the level around each child of the root.
    pub fn used_level_names(&self) -> impl Iterator<Item = &str> {
        let tops = self.children(NodeId::ROOT).filter_map(|id| self.node(id));
        tops.map(|top| {
            let mut names = top.parent().path.split_terminator('/');
            names.next().unwrap_or(top.name())
        })
    }

    pub(super) fn name_level(&mut self, author: PlayerId, level: &LevelName) {
        let is_trusted = author == PlayerId::SERVER || self.acts_as_server(author);
        let position = |name: &str| self.level_names.iter().position(|known| known.name == name);
        if let Some(index) = position(&level.name) {
            if is_trusted {
                Arc::make_mut(&mut self.level_names)[index].file = level.file;
            }
            return;
        }
        let bytes = LevelName::bytes(&self.level_names) + LevelName::bytes(slice::from_ref(level));
        if bytes > MAX_LEVEL_NAMES_BYTES / if is_trusted { 1 } else { 2 } {
            return;
        }
        // A false name could lead every game away from the state of a level that has no name yet.
        let root = LevelName::root_of(&level.name);
        let mut checked = BTreeSet::new();
        let is_at_risk = |name| {
            LevelName::root_of(name) == root && checked.insert(name) && position(name).is_none()
        };
        if is_trusted || !self.used_level_names().any(is_at_risk) {
            Arc::make_mut(&mut self.level_names).push(level.clone());
        }
    }
}
