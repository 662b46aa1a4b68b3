//! Paths of nodes in the scene tree, below its root: `Main/Kitchen/Cup`.

use synced_protocol::{id::NodeId, limits::MAX_NAME_BYTES, mutation::ParentRef};
use synced_world::World;

/// A path as an operator writes it, with or without `/root/`.
pub(crate) fn below_root(path: &str) -> &str {
    path.strip_prefix("/root/")
        .unwrap_or(path)
        .trim_matches('/')
}

/// A path and those of all nodes above it, the longest first.
pub(crate) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    let above = path.rmatch_indices('/').map(|(end, _)| &path[..end]);
    [path]
        .into_iter()
        .chain(above)
        .filter(|it| (1..=MAX_NAME_BYTES).contains(&it.len()))
}

/// The path of a node; empty if that is not in the world.
pub(crate) fn of(world: &World, node: NodeId) -> String {
    let mut path = String::new();
    write(world, node, &mut path);
    path
}

/// As [`of`], into a buffer. To bound the work, a path ends with the first name that takes it beyond [`MAX_NAME_BYTES`].
pub(crate) fn write(world: &World, node: NodeId, path: &mut String) {
    match world.node(node) {
        Some(node) => write_child(world, node.parent(), node.name(), path),
        None => path.clear(),
    }
}

/// As [`write()`], for a node that need not be spawned yet.
pub(crate) fn write_child(world: &World, parent: &ParentRef, name: &str, path: &mut String) {
    write(world, parent.anchor, path);
    for part in [&parent.path, name] {
        if (1..=MAX_NAME_BYTES).contains(&part.len()) && path.len() <= MAX_NAME_BYTES {
            if !path.is_empty() {
                path.push('/');
            }
            path.push_str(part);
        }
    }
}
