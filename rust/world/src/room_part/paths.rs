//! Finds the synced nodes that a visitor sees by their path in the scene tree.

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::{MAX_NAME_BYTES, MAX_TRANSACTION_STEPS},
    mutation::{Limit, Origin, ParentRef, Rejection},
    view::Sight,
};

use crate::{
    name_index::{PathHash, has_own_name},
    node::Node,
    world::World,
};

/// The number of times that the lookups for one part may consult the index.
const PROBES_MAX: usize = 32 * MAX_TRANSACTION_STEPS;
/// The number of nodes with the same path that a lookup considers. An honest game has one for each
/// `SyncedNode` of a root.
const NAMESAKES_MAX: usize = 8;

/// Looks up paths at a cost that does not depend on the size of the world.
#[derive(Debug)]
pub(super) struct PathFinder<'a, F> {
    world: &'a World,
    /// Whether a node is in the exported scenes.
    is_exported: F,
    probes_left: usize,
}

impl<'a, F: Fn(NodeId) -> bool> PathFinder<'a, F> {
    pub(super) const fn new(world: &'a World, is_exported: F) -> Self {
        Self {
            world,
            is_exported,
            probes_left: PROBES_MAX,
        }
    }

    /// Returns the node at a path. The nodes of exported scenes take precedence, and then authored
    /// nodes. Among equals, one with `property` is chosen.
    pub(super) fn node(
        &mut self,
        path: &str,
        property: Option<&str>,
    ) -> Result<Option<&'a Node>, Rejection> {
        let (world, path) = (self.world, relative(path)?);
        let mut found: Vec<_> = world
            .authored_at(path)
            .filter(|node| is_visible(world, node))
            .collect();
        if found
            .first()
            .is_none_or(|node| self.rank(node, property) != [false; 4])
        {
            let at_path = self
                .nodes_on(path)?
                .into_iter()
                .filter(|(_, rest)| rest.is_empty());
            found.extend(at_path.map(|(node, _)| node));
        }
        Ok(found
            .into_iter()
            .min_by_key(|node| self.rank(node, property)))
    }

    /// Returns the reference to the parent at a path, which need not be a synced node.
    pub(super) fn parent(&mut self, path: &str) -> Result<ParentRef, Rejection> {
        let path = relative(path)?;
        let (world, mut found) = (self.world, self.nodes_on(path)?);
        // A hidden node of the scene must hide or refuse the arrival. Its existence is no secret.
        for end in path
            .match_indices('/')
            .map(|(at, _)| at)
            .chain([path.len()])
        {
            self.probe()?;
            let hidden = world
                .authored_at(&path[..end])
                .filter(|node| !is_visible(world, node));
            found.extend(hidden.map(|node| (node, path[end..].trim_start_matches('/'))));
        }
        let nearest = found
            .into_iter()
            .filter(|(node, _)| self.is_genuine(node))
            .min_by_key(|(node, rest)| (rest.len(), self.rank(node, None)));
        let (anchor, rest) = nearest.map_or((NodeId::ROOT, path), |(node, rest)| (node.id(), rest));
        Ok(ParentRef {
            anchor,
            path: rest.to_owned(),
        })
    }

    /// Any player can add a node with any name. The lowest rank is the most trustworthy.
    fn rank(&self, node: &Node, property: Option<&str>) -> [bool; 4] {
        [
            !self.is_genuine(node),
            !(self.is_exported)(node.id()),
            node.origin() != Origin::Authored,
            property.is_some_and(|property| node.property_at(property).is_none()),
        ]
    }

    /// Whether neither a node nor an ancestor can be posing as another one, to receive the payments
    /// or the arrivals that are meant for that.
    fn is_genuine(&self, node: &Node) -> bool {
        self.world
            .lineage(node.id())
            .all(|ancestor| (self.is_exported)(ancestor.id()) || has_own_name(ancestor))
    }

    /// Returns each synced node on a path, with the rest of the path.
    fn nodes_on<'p>(&mut self, path: &'p str) -> Result<Vec<(&'a Node, &'p str)>, Rejection> {
        let (world, mut found) = (self.world, Vec::new());
        // A node is not always anchored at its nearest synced ancestor, so each match is followed.
        let mut anchors = vec![(NodeId::ROOT, path)];
        while let Some((anchor, mut rest)) = anchors.pop() {
            let mut hash = PathHash::new(anchor);
            while !rest.is_empty() {
                self.probe()?;
                let name;
                (name, rest) = rest.split_once('/').unwrap_or((rest, ""));
                hash.push(name);
                for id in world.tree().names().nodes_at(&hash).take(NAMESAKES_MAX) {
                    found.extend(world.node(id).map(|node| (node, rest)));
                    anchors.push((id, rest));
                }
            }
        }
        Ok(found)
    }

    fn probe(&mut self) -> Result<(), Rejection> {
        let left = self.probes_left.checked_sub(1);
        self.probes_left = left.ok_or(Rejection::TooLarge(Limit::TouchedNodes))?;
        Ok(())
    }
}

fn is_visible(world: &World, node: &Node) -> bool {
    world.sight(PlayerId::VISITOR, node.id()) != Sight::Hidden
}

fn relative(path: &str) -> Result<&str, Rejection> {
    match path {
        _ if path.len() > MAX_NAME_BYTES => Err(Rejection::TooLarge(Limit::NameBytes)),
        "/root" => Ok(""),
        _ => Ok(path.strip_prefix("/root/").unwrap_or(path)),
    }
}
