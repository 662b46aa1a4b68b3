//! An index of the nodes by their path from their anchor.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash, Hasher},
};

use synced_protocol::{id::NodeId, mutation::Origin};

use crate::node::Node;

/// Lists only public nodes, so that neither the result nor the cost of a lookup depends on a hidden
/// one. A lookup descends from the root, and so never reaches the descendants of a private node.
#[derive(Debug, Default, Clone)]
pub(crate) struct NameIndex {
    /// The hash of each path, the order among its namesakes, and the node.
    paths: BTreeSet<(u64, [bool; 2], NodeId)>,
    /// The authored children of the root, each after the hash of its top-level scene's name.
    scenes: BTreeSet<(u64, NodeId)>,
}

/// The hash of a path from an anchor, which grows by one name at a time.
#[derive(Debug)]
pub(crate) struct PathHash(DefaultHasher);

impl PathHash {
    pub(crate) fn new(anchor: NodeId) -> Self {
        let mut hasher = DefaultHasher::new();
        anchor.hash(&mut hasher);
        Self(hasher)
    }

    pub(crate) fn push(&mut self, name: &str) {
        name.hash(&mut self.0);
    }
}

impl NameIndex {
    pub(crate) fn of<'a>(nodes: impl Iterator<Item = &'a Node>) -> Self {
        let mut index = Self::default();
        nodes.for_each(|node| index.add(node));
        index
    }

    pub(crate) fn add(&mut self, node: &Node) {
        if node.visibility().is_public {
            self.paths.insert(path_entry(node));
            self.scenes.extend(scene_entry(node));
        }
    }

    pub(crate) fn remove(&mut self, node: &Node) {
        self.paths.remove(&path_entry(node));
        if let Some(entry) = scene_entry(node) {
            self.scenes.remove(&entry);
        }
    }

    /// Returns the nodes at a path, first those that [have their own name](has_own_name), and then
    /// the authored ones.
    pub(crate) fn nodes_at(&self, path: &PathHash) -> impl Iterator<Item = NodeId> {
        let hash = path.0.finish();
        let all = (hash, [false; 2], NodeId(0))..=(hash, [true; 2], NodeId(u64::MAX));
        self.paths.range(all).map(|&(.., node)| node)
    }

    /// Whether a child of `/root` has authored nodes. Returns `None` if no scene has any.
    pub(crate) fn has_scene(&self, name: &str) -> Option<bool> {
        let hash = hash_path(NodeId::ROOT, [name]);
        let mut nodes = self
            .scenes
            .range((hash, NodeId(0))..=(hash, NodeId(u64::MAX)));
        (!self.scenes.is_empty()).then(|| nodes.next().is_some())
    }
}

/// Whether a spawned node has a name that no other player can claim at its place: that of a scene
/// ends with its id, and only the player who spawns a scene adds parts to it.
pub(crate) fn has_own_name(node: &Node) -> bool {
    let (id, numbers) = (node.id(), node.name().rsplit('_').take(2));
    match id.spawner() {
        Some(player) => numbers.map(str::parse).eq([Ok(id.counter()), Ok(player.0)]),
        None => id.is_part() && node.home() == node.parent().anchor,
    }
}

fn path_entry(node: &Node) -> (u64, [bool; 2], NodeId) {
    let hash = hash_path(node.parent().anchor, names(node));
    (
        hash,
        [!has_own_name(node), node.origin() != Origin::Authored],
        node.id(),
    )
}

fn scene_entry(node: &Node) -> Option<(u64, NodeId)> {
    let is_top = node.origin() == Origin::Authored && node.parent().anchor == NodeId::ROOT;
    is_top.then(|| (hash_path(NodeId::ROOT, names(node).take(1)), node.id()))
}

fn names(node: &Node) -> impl Iterator<Item = &str> {
    node.parent()
        .path
        .split_terminator('/')
        .chain([node.name()])
}

fn hash_path<'a>(anchor: NodeId, names: impl IntoIterator<Item = &'a str>) -> u64 {
    let mut path = PathHash::new(anchor);
    names.into_iter().for_each(|name| path.push(name));
    path.0.finish()
}
