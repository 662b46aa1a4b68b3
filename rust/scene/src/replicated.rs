//! The session's nodes with their confirmed state, whether or not they are in the local scene.

use std::collections::BTreeSet;

use synced_client::event::SpawnedNode;
use synced_protocol::{
    attachment::Attachment,
    id::{LogIndex, NodeId, PlayerId, SpawnerId},
    limits::MAX_TREE_DEPTH,
    mutation::{Origin, ParentRef, Spawn},
    simulation::Simulator,
    value::Value,
    view::{Audience, Location, Visibility},
    whereabouts::{Round, SceneKey},
};
use synced_world::Possession;

use crate::{node_map::NodeMap, property_key::PropertyKey, values::engine_bytes, visits};

/// A node of the session.
#[derive(Debug)]
pub struct ReplicatedNode {
    spawned: Box<SpawnedNode>,
    /// False for this player's pending spawn, which holds the proposed state.
    is_confirmed: bool,
}

impl ReplicatedNode {
    fn memory_bytes(&self) -> usize {
        let properties = self.spawn().properties.iter();
        properties.map(|spec| engine_bytes(&spec.value)).sum()
    }

    /// The node's settings, with its present parent, owner and values.
    pub const fn spawn(&self) -> &Spawn {
        &self.spawned.spawn
    }

    /// The owner, or [`PlayerId::SERVER`].
    pub const fn owner(&self) -> PlayerId {
        self.spawned.spawn.owner
    }

    /// Whether the owner has not asked for the node.
    pub const fn is_gift(&self) -> bool {
        self.spawned.is_gift
    }

    /// Who simulates the node while it is an unowned body.
    pub const fn simulator(&self) -> Simulator {
        self.spawned.simulator
    }

    /// The player of the body's last confirmed touch, or [`PlayerId::SERVER`].
    pub const fn last_toucher(&self) -> PlayerId {
        self.spawned.last_toucher
    }

    /// The round that the node ends with.
    pub const fn round(&self) -> Round {
        self.spawned.round
    }

    /// Whether the log has the node, and not only this player's proposal.
    pub const fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    /// The settings that are in effect.
    pub fn visibility(&self) -> Visibility {
        self.spawned
            .audience
            .as_ref()
            .map_or(self.spawn().policy.visibility, |audience| {
                audience.visibility
            })
    }

    /// Who sees the node.
    pub fn audience(&self) -> Audience {
        let listed = self
            .spawned
            .audience
            .as_ref()
            .map(|audience| audience.players.clone());
        Audience {
            visibility: self.visibility(),
            players: listed.unwrap_or_default(),
        }
    }

    /// What holds the node.
    pub fn attachment(&self) -> Option<&Attachment> {
        self.spawned.attachment.as_deref()
    }

    /// The last reported location.
    pub const fn location(&self) -> Option<Location> {
        self.spawned.location
    }

    /// The spawner and the scene index of the spawn, if the node is the root of a spawned scene.
    pub const fn scene(&self) -> Option<(SpawnerId, u16)> {
        match self.spawned.spawn.origin {
            Origin::Scene { spawner, scene, .. } => Some((spawner, scene)),
            _ => None,
        }
    }

    /// The log index of each property's last change.
    pub fn versions(&self) -> &[LogIndex] {
        &self.spawned.versions
    }
}

/// A mutable reference to a property's confirmed value and version.
#[derive(Debug)]
pub struct ConfirmedValue<'a> {
    value: &'a mut Value,
    version: &'a mut LogIndex,
    memory_bytes: &'a mut usize,
}

impl ConfirmedValue<'_> {
    /// Returns whether the value has changed.
    pub fn replace(self, value: Value, version: LogIndex) -> bool {
        let is_other = *self.value != value;
        *self.memory_bytes += engine_bytes(&value);
        *self.memory_bytes -= engine_bytes(self.value);
        *self.value = value;
        *self.version = version;
        is_other
    }
}

/// All nodes of the session.
#[derive(Debug, Default)]
pub struct ReplicatedNodes {
    nodes: NodeMap<ReplicatedNode>,
    /// The nodes that wait for their next declaration. They count as missing, but have descendants.
    vacant: NodeMap<ReplicatedNode>,
    /// `(anchor, node)` pairs, so that walking a subtree does not scan the whole world.
    children: BTreeSet<(NodeId, NodeId)>,
    /// `(spawner, root)` pairs of spawned scenes.
    spawned: BTreeSet<(SpawnerId, NodeId)>,
    /// `(owner, node)` pairs of the nodes that have an owner.
    owned: BTreeSet<(PlayerId, NodeId)>,
    /// The nodes whose attachment has changed since it was last read.
    reattached: BTreeSet<NodeId>,
    revision: u64,
    log_index: LogIndex,
    memory_bytes: usize,
}

impl ReplicatedNodes {
    /// Returns a node, unless it is vacant.
    pub fn get(&self, id: NodeId) -> Option<&ReplicatedNode> {
        self.nodes.get(&id)
    }

    /// Like [`Self::get`], but also returns a [vacant](Round::VACANT) node.
    pub fn get_any(&self, id: NodeId) -> Option<&ReplicatedNode> {
        self.get(id).or_else(|| self.vacant.get(&id))
    }

    /// An estimate of the engine's copies of the values, in bytes. It includes the nodes that are
    /// not in the scene, because they can all enter it in one frame.
    pub const fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Increases when a node is added or gets another parent.
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// The last commit that was applied.
    pub const fn log_index(&self) -> LogIndex {
        self.log_index
    }

    /// Records the end of a commit.
    pub const fn set_log_index(&mut self, log_index: LogIndex) {
        self.log_index = log_index;
    }

    /// Whether [`Self::get`] finds the node.
    pub fn contains(&self, id: NodeId) -> bool {
        self.nodes.contains_key(&id)
    }

    /// Returns who has a node, and where it is.
    pub fn possession(&self, id: NodeId) -> Option<Possession<'_>> {
        self.get(id).map(|node| Possession {
            id,
            owner: node.owner(),
            policy: node.spawn().policy,
            parent: &node.spawn().parent,
            attachment: node.attachment(),
        })
    }

    /// Whether the node exists, and has this owner.
    pub fn is_owned_by(&self, id: NodeId, player: PlayerId) -> bool {
        self.get(id).is_some_and(|node| node.owner() == player)
    }

    /// All nodes that are not vacant, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &ReplicatedNode)> {
        visits::add(self.nodes.len());
        self.nodes.iter().map(|(id, node)| (*id, node))
    }

    /// Adds a node from the log, in place of any with its id.
    pub fn add_confirmed(&mut self, spawned: Box<SpawnedNode>) {
        let node = ReplicatedNode {
            spawned,
            is_confirmed: true,
        };
        self.insert(node);
    }

    /// Adds this player's pending spawn.
    pub fn add_proposed(&mut self, spawn: Spawn) {
        let level = spawn.level(|anchor| Some(self.get_any(anchor)?.round().level));
        let versions = vec![LogIndex::ZERO; spawn.properties.len()];
        let node = ReplicatedNode {
            spawned: Box::new(SpawnedNode {
                spawn,
                versions,
                simulator: Simulator::default(),
                audience: None,
                location: None,
                attachment: None,
                is_gift: false,
                last_toucher: PlayerId::SERVER,
                round: Round {
                    level,
                    number: Round::UNKNOWN,
                },
            }),
            is_confirmed: false,
        };
        self.insert(node);
    }

    /// Marks this player's pending spawn as confirmed.
    pub fn confirm(&mut self, id: NodeId, round: Round) {
        if let Some(node) = self.nodes.get_mut(&id) {
            (node.is_confirmed, node.spawned.round) = (true, round);
        }
    }

    fn insert(&mut self, node: ReplicatedNode) {
        let id = node.spawn().node;
        self.remove(id);
        self.children.insert((node.spawn().parent.anchor, id));
        self.spawned
            .extend(node.scene().map(|(spawner, _)| (spawner, id)));
        self.memory_bytes += node.memory_bytes();
        if node.round().is_vacant() {
            self.vacant.insert(id, node);
            return;
        }
        self.reattached.extend(node.attachment().map(|_| id));
        self.owned.extend(owner_entry(node.owner(), id));
        self.nodes.insert(id, node);
        self.revision += 1;
    }

    /// Removes a node, but not its descendants.
    pub fn remove(&mut self, id: NodeId) {
        let Some(node) = self.nodes.remove(&id).or_else(|| self.vacant.remove(&id)) else {
            return;
        };
        self.memory_bytes -= node.memory_bytes();
        self.reattached.extend(node.attachment().map(|_| id));
        self.owned.remove(&(node.owner(), id));
        self.children.remove(&(node.spawn().parent.anchor, id));
        if let Some((spawner, _)) = node.scene() {
            self.spawned.remove(&(spawner, id));
        }
    }

    /// The number of nodes, including the vacant ones.
    pub fn count(&self) -> usize {
        self.nodes.len() + self.vacant.len()
    }

    /// The scenes that a player has spawned with a spawner, whoever owns them now.
    pub fn spawned_by_player(
        &self,
        spawner: SpawnerId,
        player: PlayerId,
    ) -> impl Iterator<Item = NodeId> {
        let [first, last] =
            [0, u32::MAX].map(|counter| (spawner, NodeId::spawned(player, counter)));
        self.spawned.range(first..=last).map(|(_, id)| *id)
    }

    /// Records a confirmed parent.
    pub fn set_parent(&mut self, id: NodeId, parent: ParentRef) {
        if let Some(node) = self.nodes.get_mut(&id) {
            self.children.remove(&(node.spawn().parent.anchor, id));
            self.children.insert((parent.anchor, id));
            node.spawned.spawn.parent = parent;
            self.revision += 1;
        }
    }

    /// Records a confirmed owner.
    pub fn set_owner(&mut self, id: NodeId, owner: PlayerId) {
        if let Some(node) = self.nodes.get_mut(&id) {
            self.owned.remove(&(node.owner(), id));
            self.owned.extend(owner_entry(owner, id));
            node.spawned.spawn.owner = owner;
        }
    }

    /// Records whether the owner has not asked for the node.
    pub fn set_gift(&mut self, id: NodeId, is_gift: bool) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.spawned.is_gift = is_gift;
        }
    }

    /// Records a confirmed touch.
    pub fn set_last_toucher(&mut self, id: NodeId, player: PlayerId) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.spawned.last_toucher = player;
        }
    }

    /// Records a confirmed simulator.
    pub fn set_simulator(&mut self, id: NodeId, simulator: Simulator) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.spawned.simulator = simulator;
        }
    }

    /// Records a confirmed audience. With `None`, the node's policy applies.
    pub fn set_audience(&mut self, id: NodeId, audience: Option<Box<Audience>>) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.spawned.audience = audience;
        }
    }

    /// Records a confirmed location.
    pub fn set_location(&mut self, id: NodeId, location: Option<Location>) {
        if let Some(node) = self.nodes.get_mut(&id) {
            node.spawned.location = location;
        }
    }

    /// Records a confirmed holder, for [`Self::next_reattached`].
    pub fn set_attachment(&mut self, id: NodeId, attachment: Option<Box<Attachment>>) {
        if let Some(node) = self
            .nodes
            .get_mut(&id)
            .filter(|node| node.spawned.attachment != attachment)
        {
            node.spawned.attachment = attachment;
            self.reattached.insert(id);
        }
    }

    /// Has [`Self::next_reattached`] return a node, as if its attachment had changed.
    pub(crate) fn reattach(&mut self, id: NodeId) {
        self.reattached.insert(id);
    }

    /// Returns each node once after its attachment has changed.
    pub fn next_reattached(&mut self) -> Option<NodeId> {
        self.reattached.pop_first()
    }

    /// Returns the level that contains a node's parent.
    pub fn level_around(&self, id: NodeId) -> SceneKey {
        // An ancestor may have left the level of its round.
        self.ancestry(id).last().map_or(SceneKey::NONE, |node| {
            node.spawn()
                .level(|anchor| Some(self.get_any(anchor)?.round().level))
        })
    }

    /// Whether a node is in another level than that of its round, or in transit.
    pub fn has_left_level(&self, id: NodeId) -> bool {
        let own = self
            .get(id)
            .map_or(SceneKey::NONE, |node| node.round().level);
        let levels = [own, self.level_around(id)];
        levels[0] != levels[1] && !levels.contains(&SceneKey::NONE) && !id.is_part()
    }

    /// The nodes with this anchor, in ascending order.
    pub fn children(&self, id: NodeId) -> impl Iterator<Item = NodeId> {
        values_of(&self.children, id)
    }

    /// A node and its ancestors, nearest first.
    pub fn ancestry(&self, id: NodeId) -> impl Iterator<Item = &ReplicatedNode> {
        let anchor = |node: &&ReplicatedNode| self.get(node.spawn().parent.anchor);
        std::iter::successors(self.get(id), anchor).take(MAX_TREE_DEPTH)
    }

    /// A property's confirmed value.
    pub fn value(&self, at: PropertyKey) -> Option<&Value> {
        let properties = &self.nodes.get(&at.node)?.spawned.spawn.properties;
        let spec = properties.get(usize::from(at.property.0))?;
        Some(&spec.value)
    }

    /// Like [`Self::value`], for replacing it.
    pub fn value_mut(&mut self, at: PropertyKey) -> Option<ConfirmedValue<'_>> {
        let spawned = &mut self.nodes.get_mut(&at.node)?.spawned;
        let index = usize::from(at.property.0);
        Some(ConfirmedValue {
            value: &mut spawned.spawn.properties.get_mut(index)?.value,
            version: spawned.versions.get_mut(index)?,
            memory_bytes: &mut self.memory_bytes,
        })
    }

    /// A node and its descendants, parents first. The node itself is omitted if it is not in the
    /// session.
    pub fn subtree(&self, top: NodeId) -> Vec<NodeId> {
        let mut nodes = vec![top];
        let mut next = 0;
        while let Some(&parent) = nodes.get(next) {
            // A pending spawn could create a cycle, which would pass through `top`.
            nodes.extend(values_of(&self.children, parent).filter(|child| *child != top));
            next += 1;
        }
        if self.get_any(top).is_none() {
            nodes.remove(0);
        }
        nodes
    }

    /// The nodes that a player owns, in ascending order.
    pub fn owned_by(&self, player: PlayerId) -> impl Iterator<Item = NodeId> {
        values_of(&self.owned, player)
    }

    /// The roots of the scenes that a spawner has spawned.
    pub fn spawned_by(&self, spawner: SpawnerId) -> impl Iterator<Item = NodeId> {
        values_of(&self.spawned, spawner)
    }

    /// The path of a node's root according to the session, escaped for logging.
    pub fn path(&self, id: NodeId) -> Option<String> {
        let chain = self.contains(id).then(|| self.ancestry(id))?;
        let names = chain.flat_map(|node| [&*node.spawn().name, &*node.spawn().parent.path]);
        let mut names: Vec<_> = names.filter(|name| !name.is_empty()).collect();
        names.push("/root");
        names.reverse();
        Some(names.join("/").escape_debug().to_string())
    }
}

fn owner_entry(owner: PlayerId, id: NodeId) -> Option<(PlayerId, NodeId)> {
    (owner != PlayerId::SERVER).then_some((owner, id))
}

/// The nodes stored under `key` in an index.
fn values_of<K: Ord + Copy>(index: &BTreeSet<(K, NodeId)>, key: K) -> impl Iterator<Item = NodeId> {
    let entries = index.range((key, NodeId(0))..=(key, NodeId(u64::MAX)));
    entries.map(|(_, node)| *node)
}
