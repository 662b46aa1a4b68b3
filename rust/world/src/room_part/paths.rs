//! Finds synced nodes by their path in the scene tree.

use synced_protocol::{
    id::NodeId,
    limits::{MAX_NAME_BYTES, MAX_NODES},
    mutation::{Limit, Origin, ParentRef, Rejection},
};

use crate::{node::Node, world::World};

/// The number of nodes that the lookups for one part may compare.
const COMPARISONS_MAX: usize = 2 * MAX_NODES;

/// Looks up paths within a fixed budget, because the world has no index of names.
#[derive(Debug)]
pub(super) struct PathFinder<'a> {
    world: &'a World,
    comparisons_left: usize,
}

impl<'a> PathFinder<'a> {
    pub(super) const fn new(world: &'a World) -> Self {
        Self {
            world,
            comparisons_left: COMPARISONS_MAX,
        }
    }

    /// Returns the node at a path. Any player can add a node with any name, so the nodes of
    /// exported scenes take precedence, and then authored nodes. Among equals, one with `property`
    /// is chosen.
    pub(super) fn node(
        &mut self,
        path: &str,
        property: Option<&str>,
        is_exported: impl Fn(NodeId) -> bool,
    ) -> Result<Option<&'a Node>, Rejection> {
        let path = relative(path)?;
        let has_property =
            |node: &Node| property.is_none_or(|property| node.property_at(property).is_some());
        let rank = |node: &&Node| {
            (
                !is_exported(node.id()),
                node.origin() != Origin::Authored,
                !has_property(node),
            )
        };
        let mut found: Vec<_> = self.world.authored_at(path).collect();
        if found
            .first()
            .is_none_or(|node| rank(node) != (false, false, false))
        {
            self.visit(path, |node, rest| {
                found.extend(rest.is_empty().then_some(node))
            })?;
        }
        Ok(found.into_iter().min_by_key(rank))
    }

    /// Returns the reference to the parent at a path, which need not be a synced node.
    pub(super) fn parent(&mut self, path: &str) -> Result<ParentRef, Rejection> {
        let (mut anchor, mut rest) = (None, relative(path)?);
        // An authored node is preferred, as above.
        let rank = |node: Option<&Node>, rest: &str| {
            (
                rest.len(),
                node.is_some_and(|node| node.origin() != Origin::Authored),
            )
        };
        self.visit(rest, |node, below| {
            if rank(Some(node), below) < rank(anchor, rest) {
                (anchor, rest) = (Some(node), below);
            }
        })?;
        Ok(ParentRef {
            anchor: anchor.map_or(NodeId::ROOT, Node::id),
            path: rest.to_owned(),
        })
    }

    /// Whether a child of `/root` has authored nodes. Returns `None` if no scene has any.
    pub(super) fn has_scene(&mut self, name: &str) -> Result<Option<bool>, Rejection> {
        let mut found = None;
        for node in children(self.world, NodeId::ROOT) {
            self.compare()?;
            if node.origin() == Origin::Authored {
                let path = &node.parent().path;
                let top = if path.is_empty() {
                    node.name()
                } else {
                    path.split('/').next().unwrap_or_default()
                };
                if top == name {
                    return Ok(Some(true));
                }
                found = Some(false);
            }
        }
        Ok(found)
    }

    /// Calls `found` with each synced node on a path, and the rest of the path.
    fn visit<'p>(
        &mut self,
        path: &'p str,
        mut found: impl FnMut(&'a Node, &'p str),
    ) -> Result<(), Rejection> {
        // A node is not always anchored at its nearest synced ancestor, so each match is followed.
        let mut anchors = vec![(NodeId::ROOT, path)];
        while let Some((anchor, path)) = anchors.pop() {
            for node in children(self.world, anchor) {
                self.compare()?;
                if let Some(rest) =
                    below(path, &node.parent().path).and_then(|rest| below(rest, node.name()))
                {
                    found(node, rest);
                    anchors.extend((!rest.is_empty()).then_some((node.id(), rest)));
                }
            }
        }
        Ok(())
    }

    fn compare(&mut self) -> Result<(), Rejection> {
        self.comparisons_left = self
            .comparisons_left
            .checked_sub(1)
            .ok_or(Rejection::TooLarge(Limit::TouchedNodes))?;
        Ok(())
    }
}

fn children(world: &World, anchor: NodeId) -> impl Iterator<Item = &Node> {
    world.children(anchor).filter_map(|id| world.node(id))
}

fn relative(path: &str) -> Result<&str, Rejection> {
    if path.len() > MAX_NAME_BYTES {
        return Err(Rejection::TooLarge(Limit::NameBytes));
    }
    Ok(below(path, "/root").unwrap_or(path))
}

/// Returns the rest of `path` if it starts with all names of `above`.
fn below<'p>(path: &'p str, above: &str) -> Option<&'p str> {
    match path.strip_prefix(above)? {
        rest if rest.is_empty() || above.is_empty() => Some(rest),
        rest => rest.strip_prefix('/'),
    }
}
