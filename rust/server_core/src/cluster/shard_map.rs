//! The shard map: which subtree of the world belongs to which server's shard. It is replicated by the session's log.

use std::collections::BTreeMap;

use synced_protocol::shard::Subtree;

use super::config::SUBTREES_MAX;
use crate::node_path;

/// The subtrees that are split off, by their paths. One may lie within another.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(super) struct ShardMap(BTreeMap<String, Subtree>);

impl ShardMap {
    /// Adds a subtree if there is room, or moves it.
    pub(super) fn assign(&mut self, subtree: Subtree) {
        if self.has_room_for(&subtree.path) {
            self.0.insert(subtree.path.clone(), subtree);
        }
    }

    pub(super) fn unassign(&mut self, path: &str) {
        self.0.remove(path);
    }

    pub(super) fn has_room_for(&self, path: &str) -> bool {
        self.0.len() < SUBTREES_MAX || self.0.contains_key(path)
    }

    /// The subtree with exactly this path.
    pub(super) fn get(&self, path: &str) -> Option<&Subtree> {
        self.0.get(path)
    }

    /// The innermost subtree that has the node at this path.
    pub(super) fn containing(&self, path: &str) -> Option<&Subtree> {
        node_path::ancestors(path).find_map(|path| self.get(path))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Subtree> {
        self.0.values()
    }
}

impl FromIterator<Subtree> for ShardMap {
    fn from_iter<I: IntoIterator<Item = Subtree>>(subtrees: I) -> Self {
        Self(
            subtrees
                .into_iter()
                .map(|it| (it.path.clone(), it))
                .collect(),
        )
    }
}
