//! The format in which a room is stored on the device.
//!
//! A file has a header, frames with their lengths, and a checksum of all that. Each frame is a
//! snapshot part. The parts up to one that is marked as the last form a group. The first group is
//! the world without the units that have a position, and each further group is one such unit.

use std::collections::BTreeSet;

use siphasher::sip::SipHasher13;
use synced_protocol::{
    control::{PROTOCOL_VERSION, decode, encode},
    id::NodeId,
    limits::MAX_FRAME_BYTES,
    memory::frame_weight,
    message::{Game, ServerMessage, SnapshotPart},
    room::RoomCode,
    view::{Location, Observers, Sight},
};
use synced_world::{Node, World};

use crate::limits::CACHE_FILE_BYTES_MIN;

const MAGIC: [u8; 4] = *b"SYNC";
const FORMAT_VERSION: u16 = 5;
/// A file is hashed and written in blocks of this size, so that it is never in memory as a whole.
const BLOCK_BYTES: usize = 16 * 1024;
/// The number of tombstones in a frame. Each takes at most nine bytes.
const TOMBSTONES_PER_FRAME: usize = MAX_FRAME_BYTES / 16;

type Checksum = [u8; 8];

/// Whose state a file holds.
#[derive(Debug, Clone)]
pub struct CacheLabel {
    /// The game's name and version.
    pub game: Game,
    /// Any text that identifies the server or cluster.
    pub server: String,
    /// The room, or `None` for the default room.
    pub room: Option<RoomCode>,
}

impl CacheLabel {
    /// A hash of the game's name and the server.
    #[must_use]
    pub fn origin(&self) -> u64 {
        u64::from_le_bytes(checksum(
            0,
            format!("{:?}", (&self.game.name, &self.server)).as_bytes(),
        ))
    }

    fn owner(&self) -> Checksum {
        checksum(
            self.origin(),
            &self.room.map_or(u32::MAX, u32::from).to_le_bytes(),
        )
    }

    fn versions(&self) -> Vec<u8> {
        let game = checksum(0, self.game.version.as_bytes());
        [
            &FORMAT_VERSION.to_le_bytes()[..],
            &PROTOCOL_VERSION.to_le_bytes(),
            &game,
        ]
        .concat()
    }
}

/// Why a file cannot be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CacheFault {
    /// It is incomplete, has been changed, or is no cache file.
    Damaged,
    /// Another version of the game or the addon has written it.
    Outdated,
    /// It belongs to another game, server or room.
    Foreign,
}

/// Why a room gets no file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotCached {
    /// It exceeds the limit of a file or of a frame.
    TooLarge,
    /// It is not worth the round trip that a comparison with the server takes.
    TooSmall,
}

/// What a player knows of a room at one moment. It shares its nodes with the session.
#[derive(Debug)]
pub struct RoomCopy {
    world: World,
}

impl RoomCopy {
    pub(super) fn new(world: &World) -> Self {
        Self {
            world: world.clone(),
        }
    }

    /// Passes a file of at most `bytes_max` bytes to `write`, in pieces. It has no players, private
    /// nodes or owner-only values, and lacks the units that do not fit.
    ///
    /// # Errors
    /// Fails if the rest does not fit, or is too small. The pieces must then be discarded.
    pub fn encode(
        &self,
        label: &CacheLabel,
        bytes_max: usize,
        write: impl FnMut(&[u8]),
    ) -> Result<(), NotCached> {
        let world = &self.world;
        let mut file = FileWriter::new(bytes_max, write);
        file.append(&[&MAGIC[..], &label.versions(), &label.owner()].concat())?;
        for despawned in world
            .despawned()
            .collect::<Vec<_>>()
            .chunks(TOMBSTONES_PER_FRAME)
        {
            write_part(
                &mut |bytes| file.append(bytes),
                SnapshotPart {
                    despawned: despawned.iter().map(|node| (*node).into()).collect(),
                    ..SnapshotPart::default()
                },
            )?;
        }
        let (base, units) = self.split();
        write_group(&mut |bytes| file.append(bytes), base)?;
        for top in units {
            let mut unit = Vec::new();
            let mut collect = |bytes: &[u8]| {
                unit.extend_from_slice(bytes);
                Ok(())
            };
            write_group(&mut collect, subtree(world, top).collect())?;
            if file.append(&unit).is_err() {
                break;
            }
        }
        file.finish()
    }

    /// Returns the nodes that are in range everywhere, and the public units with a position.
    fn split(&self) -> (Vec<&Node>, Vec<NodeId>) {
        let (mut base, mut units) = (Vec::new(), Vec::new());
        let mut stack: Vec<_> = self.world.children(NodeId::ROOT).collect();
        while let Some(id) = stack.pop() {
            match self
                .world
                .node(id)
                .filter(|node| node.visibility().is_public)
            {
                Some(node) if place_of(node).is_some() => units.push(id),
                Some(node) if node.visibility().radius().is_some() => {
                    base.extend(subtree(&self.world, id))
                }
                Some(node) => {
                    base.push(node);
                    stack.extend(self.world.children(id));
                }
                None => {}
            }
        }
        (base, units)
    }
}

/// Limits the size of a file, and appends its checksum.
struct FileWriter<W> {
    write: W,
    unwritten: Vec<u8>,
    sum: Checksum,
    /// The size of the file so far, including the checksum.
    bytes: usize,
    bytes_max: usize,
}

impl<W: FnMut(&[u8])> FileWriter<W> {
    fn new(bytes_max: usize, write: W) -> Self {
        Self {
            write,
            unwritten: Vec::new(),
            sum: Checksum::default(),
            bytes: size_of::<Checksum>(),
            bytes_max,
        }
    }

    /// Fails, and appends nothing, if the bytes do not fit.
    fn append(&mut self, bytes: &[u8]) -> Result<(), NotCached> {
        if self.bytes + bytes.len() > self.bytes_max {
            return Err(NotCached::TooLarge);
        }
        self.bytes += bytes.len();
        self.unwritten.extend_from_slice(bytes);
        let whole = self.unwritten.len() / BLOCK_BYTES * BLOCK_BYTES;
        if whole > 0 {
            self.sum = extend_checksum(self.sum, &self.unwritten[..whole]);
            (self.write)(self.unwritten.drain(..whole).as_slice());
        }
        Ok(())
    }

    fn finish(mut self) -> Result<(), NotCached> {
        if self.bytes < CACHE_FILE_BYTES_MIN {
            return Err(NotCached::TooSmall);
        }
        let sum = extend_checksum(self.sum, &self.unwritten);
        self.unwritten.extend(sum);
        (self.write)(&self.unwritten);
        Ok(())
    }
}

/// The checksum of each block is the key for the next one.
fn extend_checksum(sum: Checksum, blocks: &[u8]) -> Checksum {
    blocks
        .chunks(BLOCK_BYTES)
        .fold(sum, |sum, block| checksum(u64::from_le_bytes(sum), block))
}

/// Appends what every player may see of some nodes, whose parents come before their children.
fn write_group(
    append: &mut impl FnMut(&[u8]) -> Result<(), NotCached>,
    nodes: Vec<&Node>,
) -> Result<(), NotCached> {
    let (mut part, mut part_bytes, mut private) = (SnapshotPart::default(), 0, BTreeSet::new());
    for node in nodes {
        if !node.visibility().is_public || private.contains(&node.parent().anchor) {
            private.insert(node.id());
            continue;
        }
        let bytes = frame_weight(node.bytes(), node.memory_bytes());
        if part_bytes + bytes > MAX_FRAME_BYTES / 8 {
            write_part(append, std::mem::take(&mut part))?;
            part_bytes = 0;
        }
        part_bytes += bytes;
        part.nodes.push(node.entry_for(Sight::Partial));
    }
    write_part(append, SnapshotPart { last: true, ..part })
}

fn write_part(
    append: &mut impl FnMut(&[u8]) -> Result<(), NotCached>,
    part: SnapshotPart,
) -> Result<(), NotCached> {
    let frame = encode(&ServerMessage::Snapshot(part)).map_err(|_| NotCached::TooLarge)?;
    append(&(frame.len() as u32).to_le_bytes())?;
    append(&frame)
}

/// The content of a file.
#[derive(Debug)]
pub struct CachedRoom {
    nodes: Vec<Node>,
    despawned: Vec<NodeId>,
    /// The nodes of each unit that has a position.
    units: Vec<Vec<Node>>,
}

impl CachedRoom {
    /// Reads a file that [`RoomCopy::encode`] has written with the same label.
    ///
    /// # Errors
    /// Returns a [`CacheFault`] for any other bytes.
    pub fn decode(file: &[u8], label: &CacheLabel) -> Result<Self, CacheFault> {
        let (content, _) = file
            .split_last_chunk()
            .filter(|(content, sum)| extend_checksum(Checksum::default(), content) == **sum)
            .ok_or(CacheFault::Damaged)?;
        let rest = content.strip_prefix(&MAGIC).ok_or(CacheFault::Damaged)?;
        let rest = rest
            .strip_prefix(&label.versions()[..])
            .ok_or(CacheFault::Outdated)?;
        let frames = rest
            .strip_prefix(&label.owner())
            .ok_or(CacheFault::Foreign)?;
        Self::read(frames).ok_or(CacheFault::Damaged)
    }

    fn read(mut frames: &[u8]) -> Option<Self> {
        let (mut groups, mut nodes, mut despawned, mut scratch) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        while !frames.is_empty() {
            let (length, rest) = frames.split_first_chunk()?;
            let (frame, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            frames = rest;
            let Ok(ServerMessage::Snapshot(part)) = decode(frame) else {
                return None;
            };
            despawned.extend(part.despawned);
            for entry in part.nodes {
                nodes.push(Node::from_entry(entry, &mut scratch).ok()?);
            }
            groups.extend(part.last.then(|| std::mem::take(&mut nodes)));
        }
        let mut groups = groups.into_iter();
        Some(Self {
            nodes: groups.next()?,
            despawned: despawned.iter().map(|tombstone| tombstone.node).collect(),
            units: groups.collect(),
        })
    }

    /// Returns the world that a player probably has in view. `observers` is `None` if every unit is
    /// in range.
    pub(super) fn into_world(self, observers: Option<Observers>) -> World {
        let is_near = |(position, radius)| {
            observers.is_none_or(|observers| {
                observers
                    .distance_to(position)
                    .is_some_and(|distance| distance <= radius)
            })
        };
        let near = self
            .units
            .into_iter()
            .filter(|unit| unit.first().and_then(place_of).is_some_and(is_near));
        World::of_cached(
            self.nodes.into_iter().chain(near.flatten()),
            &self.despawned,
        )
    }
}

fn checksum(key: u64, bytes: &[u8]) -> Checksum {
    SipHasher13::new_with_keys(key, 0).hash(bytes).to_le_bytes()
}

/// Returns a node's position and radius, in meters.
fn place_of(node: &Node) -> Option<([f32; 3], f32)> {
    let (Location::At(position) | Location::Left(position, _)) =
        node.location().filter(|_| node.attachment().is_none())?;
    Some((position, node.visibility().radius()?))
}

/// Returns a node and its descendants, in the order in which a server sends them.
fn subtree(world: &World, top: NodeId) -> impl Iterator<Item = &Node> {
    let mut stack = vec![top];
    std::iter::from_fn(move || {
        // The root is no node, and listing its children would cost as much as the world.
        let node = world.node(stack.pop()?)?;
        stack.extend(world.children(node.id()));
        Some(node)
    })
}
