//! Finds synced nodes by their path in the scene tree, for visitors and for mods.

use std::fmt;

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

/// What a server with scene rules knows about the nodes of a game's scenes.
pub trait ExportedNodes: fmt::Debug {
    /// Whether a node is in a scene that the game opens.
    fn contains(&self, node: NodeId) -> bool;

    /// Returns the `SyncedNode` at a path relative to `/root`, or those that replicate the node at
    /// that path, the preferred one first. The list is empty if no scene has any.
    fn at_path(&self, path: &str) -> &[NodeId];
}

/// Looks up paths at a cost that does not depend on the size of the world.
#[derive(Debug)]
pub struct PathFinder<'a> {
    world: &'a World,
    viewer: PlayerId,
    exported: Option<&'a dyn ExportedNodes>,
    probes: usize,
}

impl<'a> PathFinder<'a> {
    /// Creates a lookup of the nodes that `viewer` sees, which is [`PlayerId::VISITOR`] or
    /// [`PlayerId::SERVER`]. `exported` is `None` without scene rules.
    #[must_use]
    pub const fn new(
        world: &'a World,
        viewer: PlayerId,
        exported: Option<&'a dyn ExportedNodes>,
    ) -> Self {
        Self {
            world,
            viewer,
            exported,
            probes: 0,
        }
    }

    /// The number of steps that the lookups have taken so far, beyond those by id.
    #[must_use]
    pub const fn probes(&self) -> usize {
        self.probes
    }

    /// Returns the node at a path, which is absolute or relative to `/root`. Among equals, one with
    /// `property` is chosen.
    ///
    /// With scene rules, the path of an exported node leads to that node or to none, and no path
    /// leads to a node whose name a player has chosen. Without them, authored nodes come first.
    ///
    /// # Errors
    /// Returns [`Rejection::TooLarge`] if the path is too long, or the lookups take too many steps.
    pub fn node(
        &mut self,
        path: &str,
        property: Option<&str>,
    ) -> Result<Option<&'a Node>, Rejection> {
        let (world, path) = (self.world, relative(path)?);
        let ids = self.ids_at(path);
        let is_despawned = |id: &NodeId| self.exported.is_none() && world.tree().is_tombstone(*id);
        let by_id = ids
            .iter()
            .take_while(|id| !is_despawned(id))
            .filter_map(|id| world.node(*id))
            .filter(|node| self.is_visible(node))
            .min_by_key(|node| rank(node, property));
        let is_decided = match self.exported {
            Some(_) => !ids.is_empty(),
            None => {
                by_id.is_some_and(|node| rank(node, property) == [false; 2])
                    || ids.iter().any(is_despawned)
            }
        };
        if is_decided {
            return Ok(by_id);
        }
        let by_name = self.nodes_on(path)?.into_iter();
        let by_name = by_name.filter_map(|(node, rest)| rest.is_empty().then_some(node));
        Ok(by_id
            .into_iter()
            .chain(by_name)
            .min_by_key(|node| rank(node, property)))
    }

    /// Returns the reference to the parent at a path, which need not be a synced node.
    pub(crate) fn parent(&mut self, path: &str) -> Result<ParentRef, Rejection> {
        let path = relative(path)?;
        let (world, mut found) = (self.world, self.nodes_on(path)?);
        // A hidden node of the scene must hide or refuse the arrival. Its existence is no secret.
        for end in path
            .match_indices('/')
            .map(|(at, _)| at)
            .chain([path.len()])
        {
            self.probe()?;
            let hidden = self
                .ids_at(&path[..end])
                .into_iter()
                .filter_map(|id| world.node(id))
                .filter(|node| !self.is_visible(node) && self.is_genuine(node));
            found.extend(hidden.map(|node| (node, path[end..].trim_start_matches('/'))));
        }
        let nearest = found
            .into_iter()
            .min_by_key(|(node, rest)| (rest.len(), rank(node, None)));
        let (anchor, rest) = nearest.map_or((NodeId::ROOT, path), |(node, rest)| (node.id(), rest));
        Ok(ParentRef {
            anchor,
            path: rest.to_owned(),
        })
    }

    /// Returns the ids of the authored nodes at a path. Without scene rules, these are the ids of a
    /// child named `SyncedNode`, and of a `SyncedNode` at the path itself.
    fn ids_at(&self, path: &str) -> Vec<NodeId> {
        match self.exported {
            Some(exported) => exported.at_path(path).to_vec(),
            None => [&format!("{path}/SyncedNode"), path]
                .map(|path| NodeId::derived(NodeId::ROOT, path))
                .into(),
        }
    }

    fn is_visible(&self, node: &Node) -> bool {
        self.viewer == PlayerId::SERVER || self.world.sight(self.viewer, node.id()) != Sight::Hidden
    }

    /// Whether neither a node nor an ancestor can be posing as another one, to receive the payments
    /// or the arrivals that are meant for that.
    fn is_genuine(&self, node: &Node) -> bool {
        self.world
            .lineage(node.id())
            .all(|ancestor| self.has_true_name(ancestor))
    }

    /// Without scene rules, every name has to be believed.
    fn has_true_name(&self, node: &Node) -> bool {
        self.exported
            .is_none_or(|exported| exported.contains(node.id()) || has_own_name(node))
    }

    /// Returns each public node on a path that is not posing as another, with the rest of the path.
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
                    // The search descends, so the ancestors have passed the same check.
                    if let Some(node) = world.node(id).filter(|node| self.has_true_name(node)) {
                        found.push((node, rest));
                        anchors.push((id, rest));
                    }
                }
            }
        }
        Ok(found)
    }

    fn probe(&mut self) -> Result<(), Rejection> {
        self.probes += 1;
        if self.probes > PROBES_MAX {
            return Err(Rejection::TooLarge(Limit::TouchedNodes));
        }
        Ok(())
    }
}

/// Orders the nodes at one path. The lowest rank is chosen.
fn rank(node: &Node, property: Option<&str>) -> [bool; 2] {
    [
        node.origin() != Origin::Authored,
        property.is_some_and(|property| node.property_at(property).is_none()),
    ]
}

fn relative(path: &str) -> Result<&str, Rejection> {
    match path {
        _ if path.len() > MAX_NAME_BYTES => Err(Rejection::TooLarge(Limit::NameBytes)),
        "/root" => Ok(""),
        _ => Ok(path.strip_prefix("/root/").unwrap_or(path)),
    }
}
