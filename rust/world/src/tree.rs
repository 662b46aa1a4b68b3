//! The nodes of a world, with rollback.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{Bound, RangeFrom, RangeInclusive},
    sync::{Arc, OnceLock},
};

use synced_protocol::{
    attachment::{Attachment, HolderKind},
    dormant::DormantValue,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::{
        MAX_NODES, MAX_TOUCHED_NODES, MAX_TREE_DEPTH, MAX_WORLD_BYTES, MAX_WORLD_MEMORY_BYTES,
        Size, Sizes,
    },
    message::{NetworkHash, Tombstone},
    mutation::{Limit, ParentRef, Rejection, Reshape},
    simulation::Simulator,
    value::Value,
    versions::Format,
    view::{Audience, Location, Team},
    whereabouts::{Round, SceneKey},
};

use crate::{
    digest,
    name_index::NameIndex,
    node::{Node, VersionedValue},
    reshape,
    shares::{Amount, Shares},
    spawn_counts::SpawnCounts,
    visits::{count_item, count_visit},
};

/// Visiting this many nodes costs about as much as despawning one node.
const VISITS_PER_TOUCHED_NODE: usize = 8;

/// Sending this many bytes to the players who gain sight of a node counts as one touched node.
const BYTES_PER_TOUCHED_NODE: usize = 256;

/// An upper bound on the size of a parent's path and an audience.
const VIEW_EXCESS_BYTES: usize = 4 * 1024;

/// Formats 8 and 9 have counted this many bytes less for each node.
const NODE_BYTES_SINCE_22: usize = 5;

const TOMBSTONE: Amount = Amount {
    nodes: 1,
    bytes: 0,
    memory_bytes: 0,
};

/// The nodes of a world.
///
/// Invariants: every anchor is the root or a node; there are no cycles; `children` has each node
/// with its anchor; `bytes`, `memory_bytes` and `digest` are the sums over all nodes (and
/// tombstones, for the digest).
///
/// A failed change may be partially applied, so the caller must [roll back](Tree::roll_back).
#[derive(Debug, Default, Clone)]
pub(crate) struct Tree {
    /// Nodes are copy-on-write and shared between clones of the world.
    nodes: BTreeMap<NodeId, Arc<Node>>,
    children: BTreeSet<(NodeId, NodeId)>,
    /// Each attached node, by the anchor of its holder and the path of its socket.
    held: BTreeSet<(NodeId, SceneKey, NodeId)>,
    /// Only visitors and mods look up paths, so the index is built on first use.
    names: OnceLock<NameIndex>,
    /// Only spawners with a limit need these, so they are counted on first use.
    spawn_counts: OnceLock<SpawnCounts>,
    /// The children of the root, by the level that their paths lead into. Built on first use.
    tops: OnceLock<BTreeSet<(SceneKey, NodeId)>>,
    /// Each tombstone, with the network that spawned the node and [its level](Tombstone::level).
    tombstones: BTreeMap<NodeId, (NetworkHash, SceneKey)>,
    shares: Shares,
    bytes: usize,
    memory_bytes: usize,
    digest: u64,
    undo: Vec<Undo>,
    scratch: Vec<u8>,
    touched: usize,
    touched_max: Option<usize>,
    waives_quotas: bool,
    /// The format of the entry that is being applied.
    format: Format,
    /// Whether nodes may be as large as in any format, whatever [`format`](Self::format) allows.
    takes_any_size: bool,
    /// The nodes that are not public.
    private_nodes: BTreeSet<NodeId>,
    /// The nodes that have dormant values.
    dormant_nodes: BTreeSet<NodeId>,
    /// Whether this is a client's copy, which may exceed some limits in the middle of an update.
    is_view: bool,
    effort: Effort,
}

/// What the changes to one copy of a world have cost so far, including those that were rolled back.
/// It is not replicated.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Effort {
    /// The number of nodes that were touched indirectly.
    pub touched_nodes: u64,
    /// The memory of the nodes that were changed or removed while a snapshot or another copy of the
    /// world still needed them, in bytes.
    pub retained_bytes: u64,
}

/// A node with its descendants.
pub(crate) struct Subtree {
    /// Parents before children.
    pub(crate) nodes: Vec<NodeId>,
    /// The number of levels: 1 for a leaf.
    height: usize,
}

/// A state to [roll back](Tree::roll_back) to.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Savepoint {
    bytes: usize,
    memory_bytes: usize,
    digest: u64,
}

/// Reverts one change.
#[derive(Debug, Clone)]
enum Undo {
    Inserted(NodeId),
    Removed(Arc<Node>),
    TombstoneAdded(NodeId),
    TombstoneRemoved(NodeId, (NetworkHash, SceneKey)),
    Reparented(NodeId, ParentRef),
    OwnerChanged(NodeId, (PlayerId, bool)),
    SimulatorChanged(NodeId, Simulator),
    Touched(NodeId, PlayerId),
    Located(NodeId, Option<Location>),
    InvitationChanged(NodeId, bool),
    PropertySet(NodeId, PropertyId, VersionedValue),
}

impl Tree {
    pub(crate) fn nodes(&self) -> impl ExactSizeIterator<Item = &Node> {
        self.nodes.values().inspect(count_item).map(AsRef::as_ref)
    }

    pub(crate) fn node(&self, id: NodeId) -> Option<&Node> {
        count_visit();
        self.nodes.get(&id).map(AsRef::as_ref)
    }

    /// The nodes from this id on. A node that two trees share is the same in both. They
    /// count as no visits, because sketches and snapshots pay by the step.
    pub(crate) fn shared_nodes(&self, from: NodeId) -> impl Iterator<Item = (&NodeId, &Arc<Node>)> {
        self.nodes.range(from..)
    }

    /// Replaces a node with that of `other` if the two are equal, so that it is stored only once.
    pub(crate) fn share_node(&mut self, id: NodeId, other: &Self) {
        let summary = |node: &Node| (node.hash(), node.creator(), node.amount());
        if let Some(theirs) = other.nodes.get(&id)
            && let Some(own) = self.nodes.get_mut(&id)
            && summary(own) == summary(theirs)
            && own.entry() == theirs.entry()
        {
            *own = Arc::clone(theirs);
        }
    }

    /// An upper bound on the size of all nodes in a snapshot.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the node whose id is in this range, if there is exactly one such node.
    pub(crate) fn only_node_in(&self, ids: RangeInclusive<NodeId>) -> Option<NodeId> {
        let mut within = self.nodes.range(ids);
        let (id, _) = within.next()?;
        within.next().is_none().then_some(*id)
    }

    pub(crate) fn last_node_in(&self, ids: RangeInclusive<NodeId>) -> Option<NodeId> {
        self.nodes.range(ids).next_back().map(|(id, _)| *id)
    }

    pub(crate) fn count_nodes_in(&self, ids: RangeInclusive<NodeId>) -> usize {
        self.nodes.range(ids).inspect(count_item).count()
    }

    pub(crate) fn amount(&self) -> Amount {
        Amount {
            nodes: self.nodes.len() + self.tombstones.len(),
            bytes: self.bytes,
            memory_bytes: self.memory_bytes,
        }
    }

    pub(crate) const fn effort(&self) -> Effort {
        self.effort
    }

    /// Returns the space that is free.
    pub(crate) fn left(&self) -> Amount {
        Amount {
            nodes: MAX_NODES.saturating_sub(self.nodes.len() + self.tombstones.len()),
            bytes: self.bytes_max().saturating_sub(self.bytes),
            memory_bytes: MAX_WORLD_MEMORY_BYTES.saturating_sub(self.memory_bytes),
        }
    }

    fn bytes_max(&self) -> usize {
        MAX_WORLD_BYTES + uncounted_bytes(self.nodes.len(), self.format)
    }

    /// The format whose rules apply, so that an old entry keeps the effect that was confirmed.
    pub(crate) const fn format(&self) -> Format {
        self.format
    }

    pub(crate) const fn follow_rules_of(&mut self, format: Format) {
        self.format = format;
        self.takes_any_size = false;
    }

    /// Accepts the worlds of every format: the first counts least, and the last has the largest
    /// nodes.
    pub(crate) const fn follow_loosest_rules(&mut self) {
        self.format = Format::ALL[0];
        self.takes_any_size = true;
    }

    /// Sets whether changes may exceed the quota of a network.
    pub(crate) const fn set_waives_quotas(&mut self, waives_quotas: bool) {
        self.waives_quotas = waives_quotas;
    }

    /// Returns the tombstones in this id range, in order.
    pub(crate) fn tombstones(&self, ids: RangeFrom<NodeId>) -> impl Iterator<Item = NodeId> + '_ {
        self.tombstones
            .range(ids)
            .inspect(count_item)
            .map(|(id, _)| *id)
    }

    pub(crate) fn tombstone(&self, node: NodeId) -> Tombstone {
        count_visit();
        let level = self
            .tombstones
            .get(&node)
            .map_or(SceneKey::NONE, |(_, level)| *level);
        Tombstone { node, level }
    }

    /// Returns the children of the root whose paths lead into a level.
    pub(crate) fn tops_of(&self, level: SceneKey) -> impl Iterator<Item = NodeId> {
        let tops = self
            .tops
            .get_or_init(|| self.nodes().filter_map(top_key).collect());
        tops.range((level, NodeId(0))..=(level, NodeId(u64::MAX)))
            .inspect(count_item)
            .map(|(_, node)| *node)
    }

    pub(crate) fn is_tombstone(&self, id: NodeId) -> bool {
        self.tombstones.contains_key(&id)
    }

    pub(crate) fn count_tombstones(&self) -> usize {
        self.tombstones.len()
    }

    pub(crate) const fn shares(&self) -> &Shares {
        &self.shares
    }

    /// Returns each site's share as this format counts it.
    pub(crate) fn shares_in(&self, format: Format) -> impl Iterator<Item = (NetworkHash, Amount)> {
        let counted = move |(site, own)| (site, self.counted_in(format, site, own));
        self.shares.iter().map(counted)
    }

    pub(crate) fn names(&self) -> &NameIndex {
        self.names.get_or_init(|| NameIndex::of(self.nodes()))
    }

    pub(crate) fn spawn_counts(&self) -> &SpawnCounts {
        self.spawn_counts
            .get_or_init(|| SpawnCounts::of(self.nodes()))
    }

    /// Returns the creator of each node or tombstone with an id greater than `after`. Nodes spawned
    /// by the host are omitted.
    pub(crate) fn creators(&self, after: NodeId) -> impl Iterator<Item = (NodeId, NetworkHash)> {
        let later = (Bound::Excluded(after), Bound::Unbounded);
        let nodes = self
            .nodes
            .range(later)
            .map(|(id, node)| (*id, node.creator()));
        let tombstones = self
            .tombstones
            .range(later)
            .map(|(id, (creator, _))| (*id, *creator));
        let known = |(_, creator): &(NodeId, NetworkHash)| *creator != NetworkHash::default();
        merge(nodes.filter(known), tombstones.filter(known))
    }

    /// Restores the creator of a node or tombstone. Returns `false` if the id is unknown.
    pub(crate) fn restore_creator(&mut self, id: NodeId, creator: NetworkHash) -> bool {
        self.spawn_counts.take();
        let mut amount = TOMBSTONE;
        if let Some(node) = self.get_mut(id) {
            node.set_creator(creator);
            amount = node.amount();
        } else if let Some((known, _)) = self.tombstones.get_mut(&id) {
            *known = creator;
        } else {
            return false;
        }
        self.shares.change(creator, Amount::default(), amount);
        self.shares.commit();
        true
    }

    pub(crate) const fn digest(&self) -> u64 {
        self.digest
    }

    /// The number of nodes touched indirectly since the last [`Tree::limit_touched`].
    pub(crate) const fn touched(&self) -> usize {
        self.touched
    }

    /// Resets the count of touched nodes and sets its limit.
    pub(crate) const fn limit_touched(&mut self, touched_max: Option<usize>) {
        self.touched = 0;
        self.touched_max = touched_max;
    }

    pub(crate) const fn scratch(&mut self) -> &mut Vec<u8> {
        &mut self.scratch
    }

    pub(crate) fn get(&self, id: NodeId) -> Result<&Node, Rejection> {
        self.node(id).ok_or(Rejection::NodeMissing(id))
    }

    pub(crate) fn children(&self, id: NodeId) -> impl DoubleEndedIterator<Item = NodeId> + '_ {
        let all = (id, NodeId(0))..=(id, NodeId(u64::MAX));
        self.children
            .range(all)
            .inspect(count_item)
            .map(|&(_, child)| child)
    }

    /// The node and its descendants, breadth first, within the limit of touched nodes.
    pub(crate) fn subtree(&mut self, id: NodeId) -> Result<Subtree, Rejection> {
        self.subtree_where(id, |_, _| true)
    }

    /// Like [`Tree::subtree`], but skips the descendants of nodes for which `descends` returns
    /// false. `descends` is called once for each node in the result, in order.
    pub(crate) fn subtree_where(
        &mut self,
        id: NodeId,
        mut descends: impl FnMut(&Self, NodeId) -> bool,
    ) -> Result<Subtree, Rejection> {
        let mut nodes = vec![id];
        let (mut level, mut height) = (0..1, 0);
        while !level.is_empty() {
            height += 1;
            for index in level.clone() {
                if !descends(self, nodes[index]) {
                    continue;
                }
                let before = nodes.len();
                let left = self.touched_max.map(|max| max - self.touched);
                let one_too_many = left.map_or(usize::MAX, |left| left + 1);
                nodes.extend(self.children(nodes[index]).take(one_too_many));
                if let Err(refused) = self.touch(nodes.len() - before) {
                    // Charge only the cost of the visits, so that a retry eventually succeeds.
                    self.touched -= nodes.len() - 1;
                    self.touched += nodes.len() / VISITS_PER_TOUCHED_NODE;
                    return Err(refused);
                }
            }
            level = level.end..nodes.len();
        }
        Ok(Subtree { nodes, height })
    }

    /// Checks that the id is neither in use nor a tombstone.
    pub(crate) fn check_unused(&self, id: NodeId) -> Result<(), Rejection> {
        if self.nodes.contains_key(&id) {
            return Err(Rejection::NodeExists(id));
        }
        if self.tombstones.contains_key(&id) {
            return Err(Rejection::NodeDespawned(id));
        }
        Ok(())
    }

    /// Checks that there is capacity for another node or tombstone.
    pub(crate) fn check_capacity(&self) -> Result<(), Rejection> {
        if self.nodes.len() + self.tombstones.len() >= MAX_NODES {
            return Err(Rejection::TooLarge(Limit::Nodes));
        }
        Ok(())
    }

    /// Checks that `anchor` exists and is not a descendant of `node`, and that the tree would not
    /// become too deep. The descendants count as touched, because every client's engine must move
    /// them.
    pub(crate) fn check_parent(&mut self, node: NodeId, anchor: NodeId) -> Result<(), Rejection> {
        let depth = self.depth(node, anchor)?;
        let height = match self.node(node) {
            Some(_) => self.subtree(node)?.height,
            None => 1,
        };
        if depth + height > MAX_TREE_DEPTH * (1 + usize::from(self.is_view)) + 1 {
            return Err(Rejection::TooLarge(Limit::TreeDepth));
        }
        Ok(())
    }

    /// Starts a group of changes that can be rolled back.
    pub(crate) const fn savepoint(&self) -> Savepoint {
        Savepoint {
            bytes: self.bytes,
            memory_bytes: self.memory_bytes,
            digest: self.digest,
        }
    }

    /// Makes the changes since the savepoint permanent.
    pub(crate) fn commit(&mut self) {
        for undo in self.undo.drain(..) {
            if let Undo::Removed(node) = undo {
                self.effort.retained_bytes += retained_bytes(&node);
            }
        }
        self.shares.commit();
    }

    pub(crate) fn roll_back(&mut self, savepoint: Savepoint) {
        while let Some(undo) = self.undo.pop() {
            self.revert(undo);
        }
        self.shares.roll_back();
        self.bytes = savepoint.bytes;
        self.memory_bytes = savepoint.memory_bytes;
        self.digest = savepoint.digest;
    }

    pub(crate) fn insert(&mut self, node: Node) -> Result<(), Rejection> {
        self.check_capacity()?;
        let (id, creator) = (node.id(), node.creator());
        let amount = node.amount();
        self.undo.push(Undo::Inserted(id));
        self.digest = self.digest.wrapping_add(node.hash());
        self.put(Arc::new(node));
        self.resize(creator, Amount::default(), amount)
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        if let Some(node) = self.take(id) {
            self.digest = self.digest.wrapping_sub(node.hash());
            self.bytes -= node.bytes();
            self.memory_bytes -= node.memory_bytes();
            let nothing = Amount::default();
            self.shares.change(node.creator(), node.amount(), nothing);
            self.undo.push(Undo::Removed(node));
        }
    }

    /// Replaces a node with its reshaped copy. Its children stay where they are.
    pub(crate) fn reshape(
        &mut self,
        reshape: &Reshape,
        version: LogIndex,
        may_reveal: bool,
    ) -> Result<(), Rejection> {
        let id = reshape.node;
        let node = self.nodes.get(&id).ok_or(Rejection::NodeMissing(id))?;
        let values = reshape::exchange(node, reshape, may_reveal)?;
        let node = node.reshaped(reshape, values, (version, self.format), &mut self.scratch)?;
        // Each player who sees the node receives all of it again, even if its values are kept.
        if node.visibility() == self.get(id)?.visibility() {
            self.touch(node.bytes().div_ceil(BYTES_PER_TOUCHED_NODE))?;
        } else {
            self.charge_reveal(id)?;
        }
        self.remove(id);
        self.insert(node)
    }

    /// Returns the nodes that have dormant values, ordered by id.
    pub(crate) fn dormant_nodes(&self) -> impl Iterator<Item = &Node> {
        self.dormant_nodes.iter().filter_map(|id| self.node(*id))
    }

    /// Replaces a node with a copy that has these dormant values.
    pub(crate) fn set_dormant(
        &mut self,
        id: NodeId,
        values: Vec<DormantValue>,
    ) -> Result<(), Rejection> {
        let mut node = self.get(id)?.clone();
        node.set_dormant(values, &mut self.scratch)?;
        self.exchange(node)
    }

    /// Replaces a node with a copy that has this audience.
    pub(crate) fn set_audience(&mut self, id: NodeId, audience: Audience) -> Result<(), Rejection> {
        let mut node = self.get(id)?.clone();
        node.set_audience(Some(Box::new(audience)))?;
        self.exchange(node)
    }

    /// Replaces a node with a changed copy, and charges for its size.
    pub(crate) fn replace(&mut self, node: Node) -> Result<(), Rejection> {
        self.touch(node.bytes().div_ceil(BYTES_PER_TOUCHED_NODE))?;
        self.exchange(node)
    }

    pub(crate) fn set_attachment(
        &mut self,
        id: NodeId,
        attachment: Option<Box<Attachment>>,
    ) -> Result<(), Rejection> {
        let mut node = self.get(id)?.clone();
        node.set_attachment(attachment)?;
        if node.attachment().is_some() {
            return self.replace(node);
        }
        // Attaching has paid for this copy. A few large nodes must not make their holder too costly
        // to despawn.
        self.touch(1)?;
        self.exchange(node)
    }

    /// Returns each attached node once for each of its holders.
    pub(crate) fn held(&self) -> impl Iterator<Item = NodeId> {
        self.held.iter().inspect(count_item).map(|(.., node)| *node)
    }

    /// Returns the nodes whose holder has this anchor.
    pub(crate) fn held_by(&self, anchor: NodeId) -> impl Iterator<Item = NodeId> {
        let later = self.held.range((anchor, SceneKey::NONE, NodeId(0))..);
        later
            .inspect(count_item)
            .map_while(move |&(holder, _, node)| (holder == anchor).then_some(node))
    }

    /// Returns the node in a socket.
    pub(crate) fn content_of(&self, socket: &ParentRef) -> Option<NodeId> {
        let key = |node| (socket.anchor, SceneKey::of(&socket.path), NodeId(node));
        self.held
            .range(key(0)..=key(u64::MAX))
            .next()
            .map(|(.., node)| *node)
    }

    pub(crate) fn set_round(&mut self, id: NodeId, round: Round) -> Result<(), Rejection> {
        let mut node = self.get(id)?.clone();
        node.set_round(round);
        self.replace(node)
    }

    fn exchange(&mut self, node: Node) -> Result<(), Rejection> {
        let (id, creator, now) = (node.id(), node.creator(), node.amount());
        let before = self.get(id)?.amount();
        // Only growth is checked against the quotas, because a player's departure cannot be
        // rejected.
        if let Some(old) = self.take(id) {
            self.digest = self
                .digest
                .wrapping_sub(old.hash())
                .wrapping_add(node.hash());
            self.undo.push(Undo::Removed(old));
        }
        self.undo.push(Undo::Inserted(id));
        self.put(Arc::new(node));
        self.resize(creator, before, now)
    }

    pub(crate) fn set_location(
        &mut self,
        id: NodeId,
        location: Option<Location>,
    ) -> Result<(), Rejection> {
        let before = self.change(id, |node| node.set_location(location))?;
        self.undo.push(Undo::Located(id, before));
        Ok(())
    }

    /// Sets [`Node::is_uninvited`].
    pub(crate) fn set_uninvited(
        &mut self,
        id: NodeId,
        is_uninvited: bool,
    ) -> Result<(), Rejection> {
        if self.get(id)?.is_uninvited() != is_uninvited {
            self.change(id, |node| node.set_uninvited(is_uninvited))?;
            self.undo.push(Undo::InvitationChanged(id, !is_uninvited));
        }
        Ok(())
    }

    /// Charges for sending a node and its descendants to the players who come to see them.
    pub(crate) fn charge_reveal(&mut self, id: NodeId) -> Result<(), Rejection> {
        let nodes = self.subtree(id)?.nodes;
        let bytes: usize = nodes
            .iter()
            .filter_map(|id| self.node(*id))
            .map(Node::bytes)
            .sum();
        self.touch(bytes.div_ceil(BYTES_PER_TOUCHED_NODE))
    }

    /// Charges for sending a team's nodes to a new member.
    pub(crate) fn charge_team(&mut self, team: Team) -> Result<(), Rejection> {
        self.visit(self.private_nodes.len())?;
        let is_shown = |id: &NodeId| {
            team != Team::NONE
                && self
                    .node(*id)
                    .is_some_and(|node| node.visibility().team == team)
        };
        let nodes: Vec<_> = self
            .private_nodes
            .iter()
            .copied()
            .filter(is_shown)
            .collect();
        nodes
            .into_iter()
            .try_for_each(|node| self.charge_reveal(node))
    }

    /// Allows the excess of an update in which nodes move before others are removed or shrink.
    pub(crate) const fn relax_limits(&mut self) {
        self.is_view = true;
    }

    /// Whether any node is not public.
    pub(crate) fn has_private_nodes(&self) -> bool {
        !self.private_nodes.is_empty()
    }

    /// Returns a copy with the nodes that `select` returns, and without the state of quotas.
    pub(crate) fn filtered(
        &self,
        mut select: impl FnMut(NodeId, &Arc<Node>) -> Option<Arc<Node>>,
    ) -> Self {
        let digest = self
            .tombstones
            .keys()
            .map(|id| digest::hash_tombstone(*id))
            .fold(0, u64::wrapping_add);
        let mut tree = Self {
            tombstones: self.tombstones.clone(),
            digest,
            ..Self::default()
        };
        for node in self
            .nodes
            .iter()
            .inspect(count_item)
            .filter_map(|(id, node)| select(*id, node))
        {
            tree.digest = tree.digest.wrapping_add(node.hash());
            tree.bytes += node.bytes();
            tree.memory_bytes += node.memory_bytes();
            tree.put(node);
        }
        tree
    }

    /// Prevents an authored node from being spawned again. The tombstone counts toward the quota of
    /// `creator`.
    pub(crate) fn add_tombstone(&mut self, tombstone: Tombstone, creator: NetworkHash) {
        let id = tombstone.node;
        if self
            .tombstones
            .insert(id, (creator, tombstone.level))
            .is_none()
        {
            self.shares.change(creator, Amount::default(), TOMBSTONE);
            self.digest = self.digest.wrapping_add(digest::hash_tombstone(id));
            self.undo.push(Undo::TombstoneAdded(id));
        }
    }

    /// Allows all despawned authored nodes to be spawned again.
    pub(crate) fn clear_tombstones(&mut self) -> Result<(), Rejection> {
        self.visit(self.tombstones.len())?;
        while let Some((id, creator)) = self.tombstones.pop_first() {
            self.tombstone_removed(id, creator);
        }
        Ok(())
    }

    /// Allows a despawned authored node to be spawned again. Returns whether it had a tombstone.
    pub(crate) fn clear_tombstone(&mut self, id: NodeId) -> bool {
        let creator = self.tombstones.remove(&id);
        creator
            .map(|creator| self.tombstone_removed(id, creator))
            .is_some()
    }

    fn tombstone_removed(&mut self, id: NodeId, (creator, level): (NetworkHash, SceneKey)) {
        self.digest = self.digest.wrapping_sub(digest::hash_tombstone(id));
        self.shares.change(creator, TOMBSTONE, Amount::default());
        self.undo.push(Undo::TombstoneRemoved(id, (creator, level)));
    }

    pub(crate) fn reparent(&mut self, id: NodeId, parent: ParentRef) -> Result<(), Rejection> {
        let (creator, before, now) = self.set_parent(id, parent)?;
        self.resize(creator, before, now)
    }

    /// Moves a node up to `parent` without checking limits, because a player's departure cannot be
    /// rejected. The path is dropped if it would exceed the size limit of the node or the world,
    /// less the `reserved` space. Returns the new parent.
    pub(crate) fn detach(
        &mut self,
        id: NodeId,
        mut parent: ParentRef,
        reserved: Amount,
    ) -> Result<ParentRef, Rejection> {
        let node = self.get(id)?;
        let growth = parent.path.len().saturating_sub(node.parent().path.len());
        if !(self.node_size_max()).holds(node.bytes() + growth, node.memory_bytes() + growth)
            || self.bytes + reserved.bytes + growth > self.bytes_max()
            || self.memory_bytes + reserved.memory_bytes + growth > MAX_WORLD_MEMORY_BYTES
        {
            parent.path.clear();
        }
        let (creator, before, now) = self.set_parent(id, parent.clone())?;
        self.account(creator, before, now);
        Ok(parent)
    }

    /// Returns the node's creator, and the node's amounts before and after the change.
    fn set_parent(
        &mut self,
        id: NodeId,
        parent: ParentRef,
    ) -> Result<(NetworkHash, Amount, Amount), Rejection> {
        let anchor = parent.anchor;
        if let Some((names, node)) = self.names.get_mut().zip(self.nodes.get(&id)) {
            names.remove(node);
        }
        if let Some(tops) = self.tops.get_mut()
            && let Some(key) = self.nodes.get(&id).and_then(|node| top_key(node))
        {
            tops.remove(&key);
        }
        let (before, resized) = self.change(id, |node| {
            let amount = node.amount();
            let before = node.set_parent(parent);
            (before, (node.creator(), amount, node.amount()))
        })?;
        self.children.remove(&(before.anchor, id));
        self.children.insert((anchor, id));
        if let Some((names, node)) = self.names.get_mut().zip(self.nodes.get(&id)) {
            names.add(node);
        }
        if let Some(tops) = self.tops.get_mut() {
            tops.extend(self.nodes.get(&id).and_then(|node| top_key(node)));
        }
        self.undo.push(Undo::Reparented(id, before));
        Ok(resized)
    }

    /// Returns the previous owner, and whether the node was a gift.
    pub(crate) fn set_owner(
        &mut self,
        id: NodeId,
        owner: PlayerId,
        is_gift: bool,
    ) -> Result<(PlayerId, bool), Rejection> {
        let before = self.change(id, |node| node.set_owner(owner, is_gift))?;
        self.undo.push(Undo::OwnerChanged(id, before));
        Ok(before)
    }

    pub(crate) fn set_simulator(
        &mut self,
        id: NodeId,
        simulator: Simulator,
    ) -> Result<(), Rejection> {
        let before = self.change(id, |node| node.set_simulator(simulator))?;
        self.undo.push(Undo::SimulatorChanged(id, before));
        Ok(())
    }

    pub(crate) fn set_last_toucher(
        &mut self,
        id: NodeId,
        player: PlayerId,
    ) -> Result<(), Rejection> {
        let before = self.change(id, |node| node.set_last_toucher(player))?;
        self.undo.push(Undo::Touched(id, before));
        Ok(())
    }

    pub(crate) fn set_property(
        &mut self,
        id: NodeId,
        property: PropertyId,
        value: &Value,
        version: LogIndex,
    ) -> Result<(), Rejection> {
        let missing = Rejection::PropertyMissing { node: id, property };
        let versioned =
            VersionedValue::build((id, property), value.clone(), version, &mut self.scratch)?;
        let node = self.get_mut(id).ok_or(Rejection::NodeMissing(id))?;
        let (amount_before, hash) = (node.amount(), versioned.hash);
        let before = node.replace_value(property, versioned).ok_or(missing)?;
        let (creator, amount) = (node.creator(), node.amount());
        self.digest = self.digest.wrapping_sub(before.hash).wrapping_add(hash);
        self.undo.push(Undo::PropertySet(id, property, before));
        self.resize(creator, amount_before, amount)
    }

    /// Changes a node's header and updates the digest.
    fn change<T>(
        &mut self,
        id: NodeId,
        change: impl FnOnce(&mut Node) -> T,
    ) -> Result<T, Rejection> {
        let node = self.get_mut(id).ok_or(Rejection::NodeMissing(id))?;
        let before = node.hash();
        let result = change(node);
        let now = node.hash();
        self.digest = self.digest.wrapping_sub(before).wrapping_add(now);
        Ok(result)
    }

    /// A view does not know the format of its server's log.
    const fn node_size_max(&self) -> Size {
        Sizes::of(if self.is_view || self.takes_any_size {
            Format::NEWEST
        } else {
            self.format()
        })
        .node
    }

    /// Accounts for a node that was added or has changed size.
    fn resize(
        &mut self,
        creator: NetworkHash,
        before: Amount,
        now: Amount,
    ) -> Result<(), Rejection> {
        if now == before {
            return Ok(());
        }
        self.account(creator, before, now);
        let excess = usize::from(self.is_view) * VIEW_EXCESS_BYTES;
        let max = self.node_size_max();
        if now.bytes > max.bytes + excess || now.memory_bytes > max.memory_bytes + excess {
            return Err(Rejection::TooLarge(Limit::NodeBytes));
        }
        // A world that an earlier format has filled can be above the limit, and must still shrink.
        if now.bytes <= before.bytes && now.memory_bytes <= before.memory_bytes {
            return Ok(());
        }
        if self.bytes > self.bytes_max() || self.memory_bytes > MAX_WORLD_MEMORY_BYTES {
            return Err(Rejection::TooLarge(Limit::WorldBytes));
        }
        if !self.waives_quotas && !self.is_fair(creator) {
            return Err(Rejection::TooLarge(Limit::Share));
        }
        Ok(())
    }

    fn is_fair(&self, network: NetworkHash) -> bool {
        let (own, left) = (self.shares.of(network), self.left());
        own.is_fair_share(left)
            || self
                .counted_in(self.format, network.site(), own)
                .is_fair_share(left)
    }

    /// Returns a site's share as this format counts it.
    fn counted_in(&self, format: Format, site: NetworkHash, mut own: Amount) -> Amount {
        if !format.includes(22) {
            let despawned = self
                .tombstones
                .values()
                .filter(|(creator, _)| creator.site() == site);
            own.bytes -= uncounted_bytes(own.nodes - despawned.count(), format);
        }
        own
    }

    fn account(&mut self, creator: NetworkHash, before: Amount, now: Amount) {
        self.bytes = self.bytes - before.bytes + now.bytes;
        self.memory_bytes = self.memory_bytes - before.memory_bytes + now.memory_bytes;
        self.shares.change(creator, before, now);
    }

    /// Returns the ancestors of a node, the nearest first.
    pub(crate) fn ancestors(&self, id: NodeId) -> impl Iterator<Item = NodeId> {
        self.lineage(id).skip(1).map(Node::id)
    }

    /// Returns a node, followed by its ancestors.
    pub(crate) fn lineage(&self, id: NodeId) -> impl Iterator<Item = &Node> {
        let parent = |node: &&Node| self.node(node.parent().anchor);
        std::iter::successors(self.node(id), parent)
    }

    /// Returns the depth that `node` would have as a child of `anchor`. Children of the root have
    /// depth 1.
    fn depth(&mut self, node: NodeId, anchor: NodeId) -> Result<usize, Rejection> {
        let (mut depth, mut at) = (1, anchor);
        while at != NodeId::ROOT {
            if at == node {
                return Err(Rejection::WouldCycle(node));
            }
            at = self.get(at)?.parent().anchor;
            depth += 1;
        }
        self.touch(depth / VISITS_PER_TOUCHED_NODE)?;
        Ok(depth)
    }

    /// Charges for nodes that are only visited, which is cheaper than despawning them.
    pub(crate) fn visit(&mut self, nodes: usize) -> Result<(), Rejection> {
        self.touch(nodes.div_ceil(VISITS_PER_TOUCHED_NODE))
    }

    /// Charges for touched nodes. A count that exceeds the bucket's whole capacity is rejected as
    /// too large, because a retry cannot succeed.
    pub(crate) fn touch(&mut self, nodes: usize) -> Result<(), Rejection> {
        self.touched += nodes;
        self.effort.touched_nodes += nodes as u64;
        if self.touched_max.is_none_or(|max| self.touched <= max) {
            Ok(())
        } else if self.touched > MAX_TOUCHED_NODES {
            Err(Rejection::TooLarge(Limit::TouchedNodes))
        } else {
            Err(Rejection::TooMany)
        }
    }

    fn get_mut(&mut self, id: NodeId) -> Option<&mut Node> {
        count_visit();
        let node = self.nodes.get_mut(&id)?;
        self.effort.retained_bytes += retained_bytes(node);
        Some(Arc::make_mut(node))
    }

    fn put(&mut self, node: Arc<Node>) {
        if !node.visibility().is_public {
            self.private_nodes.insert(node.id());
        }
        if !node.dormant().is_empty() {
            self.dormant_nodes.insert(node.id());
        }
        if let Some(names) = self.names.get_mut() {
            names.add(&node);
        }
        if let Some(tops) = self.tops.get_mut() {
            tops.extend(top_key(&node));
        }
        if let Some(counts) = self.spawn_counts.get_mut() {
            counts.add(&node);
        }
        if node.attachment().is_some() {
            self.held.extend(held_keys(&node));
        }
        self.children.insert((node.parent().anchor, node.id()));
        self.nodes.insert(node.id(), node);
    }

    fn take(&mut self, id: NodeId) -> Option<Arc<Node>> {
        let node = self.nodes.remove(&id)?;
        self.private_nodes.remove(&id);
        self.dormant_nodes.remove(&id);
        if node.attachment().is_some() {
            held_keys(&node).for_each(|key| _ = self.held.remove(&key));
        }
        if let Some(names) = self.names.get_mut() {
            names.remove(&node);
        }
        if let Some(tops) = self.tops.get_mut()
            && let Some(key) = top_key(&node)
        {
            tops.remove(&key);
        }
        if let Some(counts) = self.spawn_counts.get_mut() {
            counts.remove(&node);
        }
        self.children.remove(&(node.parent().anchor, id));
        Some(node)
    }

    fn revert(&mut self, undo: Undo) {
        match undo {
            Undo::Inserted(id) => {
                self.take(id);
            }
            Undo::Removed(node) => self.put(node),
            Undo::TombstoneAdded(id) => {
                self.tombstones.remove(&id);
            }
            Undo::TombstoneRemoved(id, creator) => {
                self.tombstones.insert(id, creator);
            }
            Undo::Reparented(id, parent) => {
                if let Some(mut node) = self.take(id) {
                    Arc::make_mut(&mut node).set_parent(parent);
                    self.put(node);
                }
            }
            Undo::OwnerChanged(id, (owner, is_gift)) => {
                if let Some(node) = self.get_mut(id) {
                    node.set_owner(owner, is_gift);
                }
            }
            Undo::SimulatorChanged(id, simulator) => {
                if let Some(node) = self.get_mut(id) {
                    node.set_simulator(simulator);
                }
            }
            Undo::Touched(id, player) => {
                if let Some(node) = self.get_mut(id) {
                    node.set_last_toucher(player);
                }
            }
            Undo::Located(id, location) => {
                if let Some(node) = self.get_mut(id) {
                    node.set_location(location);
                }
            }
            Undo::InvitationChanged(id, is_uninvited) => {
                if let Some(node) = self.get_mut(id) {
                    node.set_uninvited(is_uninvited);
                }
            }
            Undo::PropertySet(id, property, versioned) => {
                if let Some(node) = self.get_mut(id) {
                    node.replace_value(property, versioned);
                }
            }
        }
    }
}

fn held_keys(node: &Node) -> impl Iterator<Item = (NodeId, SceneKey, NodeId)> {
    node.attachment()
        .into_iter()
        .flat_map(Attachment::mounts)
        .map(|mount| {
            let socket =
                (mount.kind == HolderKind::Socket).then(|| SceneKey::of(&mount.holder.path));
            (
                mount.holder.anchor,
                socket.unwrap_or(SceneKey::NONE),
                node.id(),
            )
        })
}

fn top_key(node: &Node) -> Option<(SceneKey, NodeId)> {
    let parent = node.parent();
    (parent.anchor == NodeId::ROOT)
        .then(|| (SceneKey::around(&parent.path, node.name()), node.id()))
}

/// Returns the memory that stays in use when a tree lets go of a node.
fn retained_bytes(node: &Arc<Node>) -> u64 {
    u64::from(Arc::strong_count(node) > 1) * node.memory_bytes() as u64
}

/// Merges two iterators that are sorted by id.
fn merge<T>(
    one: impl Iterator<Item = (NodeId, T)>,
    other: impl Iterator<Item = (NodeId, T)>,
) -> impl Iterator<Item = (NodeId, T)> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || match (one.peek(), other.peek()) {
        (Some((first, _)), Some((second, _))) if second < first => other.next(),
        (None, _) => other.next(),
        _ => one.next(),
    })
}

const fn uncounted_bytes(nodes: usize, format: Format) -> usize {
    if format.includes(22) {
        0
    } else {
        nodes * NODE_BYTES_SINCE_22
    }
}
