//! Writes a world as a snapshot, part by part.

use std::sync::Arc;

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    limits::{MAX_FRAME_BYTES, MAX_ROLE_BYTES},
    memory::frame_weight,
    message::{SnapshotPart, Tombstone},
    whereabouts::{LevelEntry, SceneKey, Whereabouts},
};

use crate::{node::Node, player::Player, world::World};

/// The maximum size of a part's index, timestamp, host, counts and tags.
const PART_OVERHEAD_BYTES: usize = 64;
/// The maximum size of an id or length.
const NUMBER_BYTES: usize = 9;

/// Iterates over the parts of a snapshot, with parents before children. There is always at least
/// one part.
///
/// A part's frame does not exceed the requested size unless a single node is larger, and never
/// exceeds [`MAX_FRAME_BYTES`].
///
/// The writer owns a copy of the world. The copy is cheap, because unchanged nodes are shared with
/// the original.
#[derive(Debug)]
pub struct SnapshotWriter {
    world: World,
    hlc: HlcTimestamp,
    budget: usize,
    /// The budget that remains in the most recent part.
    room: usize,
    next: Cursor,
}

/// A part of a snapshot that shares its nodes with the world, so that it needs little memory.
#[derive(Debug)]
pub struct PlannedPart {
    /// Everything but the nodes.
    rest: SnapshotPart,
    nodes: Vec<Arc<Node>>,
    memory_bytes: usize,
}

impl PlannedPart {
    /// Whether no part follows.
    #[must_use]
    pub const fn is_last(&self) -> bool {
        self.rest.last
    }

    /// The number of nodes in the part.
    #[must_use]
    pub const fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// The memory that only this part needed when it was planned, in bytes.
    #[must_use]
    pub const fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// Returns the part with copies of its nodes.
    #[must_use]
    pub fn write(&self) -> SnapshotPart {
        SnapshotPart {
            nodes: self.nodes.iter().map(|node| node.entry()).collect(),
            ..self.rest.clone()
        }
    }
}

/// The position in the world.
#[derive(Debug)]
enum Cursor {
    Player(PlayerId),
    /// A stack of nodes whose parents have already been written.
    Nodes(Vec<NodeId>),
    Despawned(NodeId),
    Level(SceneKey),
    Nothing,
}

impl SnapshotWriter {
    /// Creates a writer. `max_bytes` limits the frame size of each part.
    #[must_use]
    pub fn new(world: World, hlc: HlcTimestamp, max_bytes: usize) -> Self {
        let budget = max_bytes
            .min(MAX_FRAME_BYTES)
            .saturating_sub(PART_OVERHEAD_BYTES);
        Self {
            world,
            hlc,
            budget,
            room: budget,
            next: Cursor::Player(PlayerId(0)),
        }
    }

    /// The world that is being written.
    #[must_use]
    pub const fn world(&self) -> &World {
        &self.world
    }

    /// The number of unused bytes in the most recent part.
    #[must_use]
    pub const fn room(&self) -> usize {
        self.room
    }

    /// A part without content.
    #[must_use]
    pub const fn empty_part(&self) -> SnapshotPart {
        SnapshotPart {
            log_index: self.world.log_index(),
            hlc: self.hlc,
            host: self.world.host(),
            players: Vec::new(),
            nodes: Vec::new(),
            despawned: Vec::new(),
            levels: Vec::new(),
            live: Vec::new(),
            poses: Vec::new(),
            last: false,
        }
    }

    /// Advances from players to nodes, tombstones and levels as each section is completed.
    fn skip_finished(&mut self) {
        if let Cursor::Player(from) = self.next
            && self.world.first_player_from(from).is_none()
        {
            let top = self.world.tree().children(NodeId::ROOT);
            self.next = Cursor::Nodes(top.rev().collect());
        }
        if let Cursor::Nodes(stack) = &self.next
            && stack.is_empty()
        {
            self.next = Cursor::Despawned(NodeId(0));
        }
        if let Cursor::Despawned(from) = self.next
            && self.world.tree().tombstones(from..).next().is_none()
        {
            self.next = Cursor::Level(SceneKey::NONE);
        }
        if let Cursor::Level(from) = self.next
            && self.world.first_level_from(from).is_none()
        {
            self.next = Cursor::Nothing;
        }
    }

    /// The next item.
    fn item(&self) -> Option<SnapshotItem<'_>> {
        match &self.next {
            Cursor::Player(from) => {
                let (id, player) = self.world.first_player_from(*from)?;
                Some(SnapshotItem::Player(*id, player))
            }
            Cursor::Nodes(stack) => {
                let (_, node) = self.world.tree().shared_nodes(*stack.last()?).next()?;
                Some(SnapshotItem::Node(node))
            }
            Cursor::Despawned(from) => {
                let despawned = self.world.tree().tombstones(*from..).next()?;
                Some(SnapshotItem::Despawned(
                    self.world.tree().tombstone(despawned),
                ))
            }
            Cursor::Level(from) => self.world.first_level_from(*from).map(SnapshotItem::Level),
            Cursor::Nothing => None,
        }
    }

    /// Advances to the next item.
    fn advance(&mut self) {
        let world = &self.world;
        match &mut self.next {
            Cursor::Player(from) => {
                let written = world.first_player_from(*from);
                from.0 = written.map_or(from.0, |(id, _)| id.0) + 1;
            }
            Cursor::Nodes(stack) => {
                if let Some(written) = stack.pop() {
                    stack.extend(world.tree().children(written).rev());
                }
            }
            Cursor::Despawned(from) => {
                let written = world.tree().tombstones(*from..).next();
                match written.and_then(|written| written.0.checked_add(1)) {
                    Some(following) => from.0 = following,
                    None => self.next = Cursor::Level(SceneKey::NONE),
                }
            }
            Cursor::Level(from) => {
                let following = world
                    .first_level_from(*from)
                    .and_then(|(written, _)| written.0.checked_add(1));
                self.next = following.map_or(Cursor::Nothing, |key| Cursor::Level(SceneKey(key)));
            }
            Cursor::Nothing => {}
        }
    }

    /// Like [`Iterator::next`], but does not copy the nodes yet.
    pub fn plan_next(&mut self) -> Option<PlannedPart> {
        if matches!(self.next, Cursor::Nothing) {
            return None;
        }
        let mut part = PlannedPart {
            rest: self.empty_part(),
            nodes: Vec::new(),
            memory_bytes: size_of::<PlannedPart>(),
        };
        self.room = self.budget;
        self.skip_finished();
        while let Some(item) = self.item() {
            let bytes = item.bytes();
            if self.room < self.budget && bytes > self.room {
                return Some(part);
            }
            let room = self.room.saturating_sub(bytes);
            item.put(&mut part);
            self.room = room;
            self.advance();
            self.skip_finished();
        }
        part.rest.last = true;
        Some(part)
    }
}

impl Iterator for SnapshotWriter {
    type Item = SnapshotPart;

    fn next(&mut self) -> Option<SnapshotPart> {
        Some(self.plan_next()?.write())
    }
}

enum SnapshotItem<'a> {
    Player(PlayerId, &'a Player),
    Node(&'a Arc<Node>),
    Despawned(Tombstone),
    Level((SceneKey, LevelEntry)),
}

impl SnapshotItem<'_> {
    /// An upper bound on the encoded size, increased for a node with a high memory cost.
    fn bytes(&self) -> usize {
        match self {
            Self::Player(_, player) => {
                let roles = player.roles().len() * (1 + MAX_ROLE_BYTES);
                let whereabouts = player.whereabouts().map_or(0, |_| Whereabouts::BYTES_MAX);
                let fixed = 2 * NUMBER_BYTES + size_of::<Option<PlayerIdentity>>();
                fixed + player.name().len() + roles + whereabouts
            }
            Self::Node(node) => frame_weight(node.bytes(), node.memory_bytes()),
            Self::Despawned(_) => 2 * NUMBER_BYTES,
            Self::Level(_) => 4 * NUMBER_BYTES,
        }
    }

    fn put(self, part: &mut PlannedPart) {
        part.memory_bytes += match self {
            Self::Node(node) if Arc::strong_count(node) > 1 => size_of_val(node),
            Self::Node(node) => node.memory_bytes(),
            Self::Player(..) | Self::Despawned(_) | Self::Level(_) => self.bytes(),
        };
        match self {
            Self::Player(id, player) => part.rest.players.push(player.entry(id)),
            Self::Node(node) => part.nodes.push(Arc::clone(node)),
            Self::Despawned(node) => part.rest.despawned.push(node),
            Self::Level(level) => part.rest.levels.push(level),
        }
    }
}
