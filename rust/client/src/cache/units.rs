//! Keeps the units that have left the player's range, and claims them when the player approaches.
//!
//! Claims are sent ahead of the observers' positions on the same stream, so the server has them
//! before it searches the range, even after a teleport.

use std::{collections::BTreeMap, mem, sync::Arc};

use bytes::Bytes;
use synced_protocol::{
    cache::{CLAIM_OVERHEAD, Claim},
    control::encode,
    id::NodeId,
    limits::{MAX_CLAIMED_NODES, MAX_FRAME_BYTES},
    message::ClientMessage,
    time::Micros,
    view::{Location, Observers, Sight},
};
use synced_world::{Node, World};

use crate::limits::{CACHED_UNITS_MAX, CACHED_UNITS_MEMORY_MAX};

/// A unit is claimed within this multiple of its radius. That allows for a unit that has moved a
/// little, and is less than the distance at which it leaves.
const CLAIM_WITHIN: f32 = 1.1;
/// A claim is withdrawn beyond this multiple of the radius.
const WITHDRAW_BEYOND: f32 = 2.0;
/// The cost of the claims in one frame. Of a larger unit, only the first nodes are claimed.
const FRAME_COST_MAX: usize = MAX_FRAME_BYTES / 9;
/// The interval at which claims that exceeded the server's limit are tried again.
const RETRY_INTERVAL: Micros = Micros::from_millis(100);

/// A copy of a unit that has a position.
#[derive(Debug, Clone)]
pub(super) struct CachedUnit {
    /// The node that has the radius, and whose id names the unit.
    top: NodeId,
    position: [f32; 3],
    radius: f32,
    /// Whether no ancestor of the unit is private.
    is_public: bool,
    /// Stays set after a withdrawal, because a recall may be under way.
    was_claimed: bool,
    /// In the order in which a server sends them, so that unchanged nodes form long runs.
    nodes: Arc<Vec<Node>>,
}

impl CachedUnit {
    /// Copies a unit of `world`. Returns `None` unless it has a radius and a position.
    fn of(world: &World, top: NodeId) -> Option<Self> {
        Some(Self {
            is_public: world.lineage(top).all(|node| node.visibility().is_public),
            ..Self::public(subtree(world, top).cloned().collect())?
        })
    }

    /// Creates a unit without a private ancestor. Returns `None` unless the first node has a radius
    /// and a position.
    pub(super) fn public(mut nodes: Vec<Node>) -> Option<Self> {
        nodes.shrink_to_fit();
        let top = nodes.first()?;
        let (position, radius) = place_of(top)?;
        Some(Self {
            top: top.id(),
            position,
            radius,
            is_public: true,
            was_claimed: false,
            nodes: Arc::new(nodes),
        })
    }

    pub(super) const fn top(&self) -> NodeId {
        self.top
    }

    pub(super) fn public_nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|_| self.is_public)
    }

    pub(super) fn into_nodes(self) -> Vec<Node> {
        Arc::unwrap_or_clone(self.nodes)
    }

    /// The distance from the nearest observer, as a multiple of the radius.
    pub(super) fn distance(&self, observers: &Observers) -> f32 {
        observers
            .distance_to(self.position)
            .map_or(f32::INFINITY, |it| it / self.radius)
    }

    fn claimed_nodes(&self) -> &[Node] {
        &self.nodes[..self.nodes.len().min(FRAME_COST_MAX - CLAIM_OVERHEAD)]
    }

    fn cost(&self) -> usize {
        CLAIM_OVERHEAD + self.claimed_nodes().len()
    }

    fn memory_bytes(&self) -> usize {
        self.nodes.iter().map(Node::memory_bytes).sum()
    }
}

/// Returns a node's position and radius, in meters.
pub(super) fn place_of(node: &Node) -> Option<([f32; 3], f32)> {
    match node.location()? {
        Location::At(position) => Some((position, node.visibility().radius()?)),
        Location::With(_) | Location::InHand(..) => None,
    }
}

/// Returns a node and its descendants, in the order in which a server sends them.
pub(super) fn subtree(world: &World, top: NodeId) -> impl Iterator<Item = &Node> {
    let mut stack = vec![top];
    std::iter::from_fn(move || {
        // The root is no node, and listing its children would cost as much as the world.
        let node = world.node(stack.pop()?)?;
        stack.extend(world.children(node.id()));
        Some(node)
    })
}

/// The cached units of a session.
#[derive(Debug)]
pub(crate) struct CachedUnits {
    /// The copies by their numbers, which ascend with each departure.
    copies: BTreeMap<u32, CachedUnit>,
    numbers: BTreeMap<NodeId, u32>,
    last_number: u32,
    memory_bytes: usize,
    memory_max: usize,
    /// The cost of each copy that the server may recall, and that is therefore never evicted.
    claimed: BTreeMap<u32, usize>,
    /// The key of the checksums, which other players do not know.
    key: u64,
    /// When the claims must be updated even if no observer moves.
    outdated_at: Option<Micros>,
    /// The copy from which the current update recalls, and how many more nodes it may take.
    recalling: Option<(u32, usize)>,
    recalled_nodes: u64,
}

impl CachedUnits {
    pub(crate) fn new(memory_max: usize, key: u64) -> Self {
        Self {
            copies: BTreeMap::new(),
            numbers: BTreeMap::new(),
            last_number: 0,
            memory_bytes: 0,
            memory_max: memory_max.min(CACHED_UNITS_MEMORY_MAX),
            claimed: BTreeMap::new(),
            key,
            outdated_at: None,
            recalling: None,
            recalled_nodes: 0,
        }
    }

    /// The number of nodes that have entered the view from this cache.
    pub(crate) const fn recalled_nodes(&self) -> u64 {
        self.recalled_nodes
    }

    /// Changes whenever a unit is added.
    pub(super) const fn version(&self) -> u32 {
        self.last_number
    }

    pub(super) fn newest_first(&self) -> Vec<CachedUnit> {
        self.copies.values().rev().cloned().collect()
    }

    /// Handles a new connection, whose server knows no claims.
    pub(crate) fn connected(&mut self) {
        self.claimed.clear();
        (self.outdated_at, self.recalling) = (Some(Micros::ZERO), None);
    }

    /// Copies a unit that is about to leave the range.
    pub(crate) fn keep(&mut self, world: &World, unit: NodeId) {
        self.remove(unit);
        if self.memory_max > 0
            && let Some(copy) = CachedUnit::of(world, unit)
        {
            self.add(copy);
        }
    }

    /// Adds a unit, and evicts those that have left longest ago.
    pub(super) fn add(&mut self, unit: CachedUnit) {
        self.remove(unit.top);
        let bytes = unit.memory_bytes();
        let Some(number) = self
            .last_number
            .checked_add(1)
            .filter(|_| bytes <= self.memory_max)
        else {
            return;
        };
        (self.last_number, self.memory_bytes) = (number, self.memory_bytes + bytes);
        self.numbers.insert(unit.top, number);
        self.copies.insert(number, unit);
        while (self.memory_bytes > self.memory_max || self.copies.len() > CACHED_UNITS_MAX)
            && let Some((_, oldest)) = self
                .copies
                .iter()
                .find(|(number, _)| !self.claimed.contains_key(number))
        {
            self.remove(oldest.top);
        }
    }

    fn remove(&mut self, unit: NodeId) {
        if let Some(number) = self.numbers.remove(&unit)
            && let Some(unit) = self.copies.remove(&number)
        {
            self.memory_bytes -= unit.memory_bytes();
            self.claimed.remove(&number);
        }
    }

    /// Returns nodes of a copy that was claimed. An update can take no more nodes than one copy
    /// has, so a server cannot cause much work with a few bytes.
    pub(crate) fn recall(&mut self, copy: u32, first: usize, count: usize) -> Option<&[Node]> {
        let unit = self.copies.get(&copy).filter(|unit| unit.was_claimed)?;
        let (current, left) = self.recalling.get_or_insert((copy, unit.nodes.len()));
        *left = left.checked_sub(count).filter(|_| *current == copy)?;
        self.recalled_nodes += count as u64;
        unit.nodes.get(first..)?.get(..count)
    }

    /// Drops the copy of a unit that has come into range, which has used up its claim.
    pub(crate) fn entered(&mut self, unit: NodeId) {
        self.remove(unit);
    }

    /// Drops the copy from which an update has recalled, even if it names another unit.
    pub(crate) fn end_update(&mut self) {
        if let Some(unit) = self
            .recalling
            .take()
            .and_then(|(copy, _)| self.copies.get(&copy))
        {
            self.remove(unit.top);
        }
    }

    /// Returns the frames that claim the units near the observers, and withdraw the other claims.
    /// `has_moved` is true if the observers are about to be reported.
    pub(crate) fn poll_frames(
        &mut self,
        now: Micros,
        observers: &Observers,
        has_moved: bool,
        world: &World,
    ) -> Vec<Bytes> {
        if !has_moved && self.outdated_at.is_none_or(|at| at > now) {
            return Vec::new();
        }
        self.outdated_at = None;
        let mut claims = Vec::new();
        self.claimed.retain(|&copy, _| {
            let unit = &self.copies[&copy];
            let stays =
                unit.distance(observers) <= WITHDRAW_BEYOND && world.node(unit.top).is_none();
            claims.extend((!stays).then(|| Claim {
                unit: unit.top,
                copy,
                nodes: Vec::new(),
            }));
            stays
        });
        let near = self
            .copies
            .iter_mut()
            .map(|(copy, unit)| (unit.distance(observers), *copy, unit));
        let mut near: Vec<_> = near
            .filter(|(distance, copy, unit)| {
                *distance <= CLAIM_WITHIN
                    && !self.claimed.contains_key(copy)
                    && world.node(unit.top).is_none()
            })
            .collect();
        near.sort_by(|one, other| one.0.total_cmp(&other.0));
        let mut cost: usize = self.claimed.values().sum();
        for (_, copy, unit) in near {
            cost += unit.cost();
            if cost > MAX_CLAIMED_NODES {
                self.outdated_at = Some(now + RETRY_INTERVAL);
                break;
            }
            self.claimed.insert(copy, unit.cost());
            unit.was_claimed = true;
            let nodes = unit
                .claimed_nodes()
                .iter()
                .map(|node| node.checksum_for(Sight::Full, self.key));
            claims.push(Claim {
                unit: unit.top,
                copy,
                nodes: nodes.collect(),
            });
        }
        self.frames(claims)
    }

    fn frames(&self, mut claims: Vec<Claim>) -> Vec<Bytes> {
        let mut frames = Vec::new();
        while !claims.is_empty() {
            let mut cost = 0;
            let count = claims
                .iter()
                .take_while(|claim| {
                    cost += claim.cost();
                    cost <= FRAME_COST_MAX
                })
                .count();
            let rest = claims.split_off(count);
            frames.extend(encode(&ClientMessage::Cached {
                key: self.key,
                claims: mem::replace(&mut claims, rest),
            }));
        }
        frames
    }
}
