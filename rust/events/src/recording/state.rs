//! The state of a recorded room at one time.

use std::collections::BTreeMap;

use bytes::Bytes;
use synced_protocol::{
    id::{NodeId, PropertyId},
    limits::MAX_DATAGRAM_BYTES,
    live::{BlockKind, Datagram},
    memory::NODE_BYTES,
    message::LiveEntry,
    time::Micros,
};
use synced_world::{Effect, Node, World};

use super::{
    entry::{Content, Entry},
    error::Damage,
};

/// The most memory for the latest live values and hands, in bytes. Beyond it, the state lacks some
/// of them, but their entries are still played.
pub(super) const LIVE_MEMORY_MAX: usize = 32 << 20;
/// The memory of a player, with the longest name and all roles.
const PLAYER_BYTES: usize = 1_024;
const DATAGRAM_BYTES: usize = MAX_DATAGRAM_BYTES + 128;

/// A room's world, with the live data that is newer than its confirmed values.
#[derive(Debug, Clone, Default)]
pub struct RoomState {
    time: Micros,
    world: World,
    values: BTreeMap<(NodeId, PropertyId), LiveEntry>,
    /// The last datagram with each tracker's samples, aim and detail, and its time.
    hands: BTreeMap<(NodeId, u8), (Micros, Bytes)>,
    live_bytes: usize,
}

impl RoomState {
    /// The session time of the last entry.
    #[must_use]
    pub const fn time(&self) -> Micros {
        self.time
    }

    /// The confirmed state.
    #[must_use]
    pub const fn world(&self) -> &World {
        &self.world
    }

    /// The latest live values that no commit has replaced.
    pub fn values(&self) -> impl Iterator<Item = &LiveEntry> {
        self.values.values()
    }

    /// The datagrams that hold the latest samples of all trackers, oldest first. Some may repeat.
    #[must_use]
    pub fn hands(&self) -> Vec<&(Micros, Bytes)> {
        let mut hands: Vec<_> = self.hands.values().collect();
        hands.sort_by_key(|(time, _)| *time);
        hands
    }

    /// The memory of a copy that shares nothing with this state, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        let nodes: usize = self.world.nodes().map(Node::memory_bytes).sum();
        let tombstones = NODE_BYTES * self.world.despawned().count();
        nodes + tombstones + PLAYER_BYTES * self.world.players().len() + self.live_bytes
    }

    /// Applies the next entry. After an error, the state must be discarded.
    pub(super) fn apply(&mut self, entry: &Entry) -> Result<(), Damage> {
        self.time = self.time.max(entry.time);
        match &entry.content {
            Content::Start(_) => return Err(Damage::OutOfOrder),
            Content::Snapshot(world) => {
                *self = Self {
                    time: self.time,
                    world: World::clone(world),
                    ..Self::default()
                };
            }
            Content::Update {
                update,
                digest,
                format,
            } => {
                self.world.begin_update(update.log_index);
                let mut effects = Vec::new();
                for change in &update.changes {
                    let applied = self.world.apply_change(change, &mut effects);
                    applied.map_err(Damage::Change)?;
                    for effect in effects.drain(..) {
                        self.drop_replaced(&effect, update.hlc.physical());
                    }
                }
                if self.world.digest_in(*format) != *digest {
                    return Err(Damage::Digest);
                }
            }
            Content::Value(value) => self.keep_value(value),
            Content::Hands(datagram) => self.keep_hands(datagram)?,
            Content::Tick | Content::End => {}
        }
        Ok(())
    }

    fn keep_value(&mut self, entry: &LiveEntry) {
        let key = (entry.node, entry.property);
        let is_newer = |known: &LiveEntry| known.stamp < entry.stamp;
        if !self.world.accepts_live(key.0, key.1, &entry.value)
            || !self.values.get(&key).is_none_or(is_newer)
        {
            return;
        }
        self.drop_value(key);
        if self.live_bytes + entry.memory_bytes() <= LIVE_MEMORY_MAX {
            self.live_bytes += entry.memory_bytes();
            self.values.insert(key, entry.clone());
        }
    }

    fn keep_hands(&mut self, datagram: &Bytes) -> Result<(), Damage> {
        let Datagram::Down { live, .. } = Datagram::decode(datagram)? else {
            return Ok(());
        };
        for block in live.blocks() {
            let block = block?;
            let key = match block.kind {
                BlockKind::Input { .. } => (block.node, 0),
                BlockKind::Aim { .. } => (block.node, 1),
                BlockKind::Detail { .. } => (block.node, 2),
            };
            let more = DATAGRAM_BYTES * usize::from(!self.hands.contains_key(&key));
            if self.world.node(block.node).is_some() && self.live_bytes + more <= LIVE_MEMORY_MAX {
                self.live_bytes += more;
                self.hands.insert(key, (self.time, datagram.clone()));
            }
        }
        Ok(())
    }

    /// Drops the live data that a commit at the time `at` has made obsolete.
    fn drop_replaced(&mut self, effect: &Effect, at: Micros) {
        match *effect {
            Effect::PropertySet { node, property } => {
                let key = (node, property);
                if self.values.get(&key).is_some_and(|live| live.stamp <= at) {
                    self.drop_value(key);
                }
            }
            Effect::Despawned { node }
            | Effect::Reshaped { node }
            | Effect::Reparented { node }
            | Effect::OwnerChanged { node, .. } => {
                let properties = (node, PropertyId(0))..=(node, PropertyId(u8::MAX));
                let values = self.values.extract_if(properties, |_, _| true);
                self.live_bytes -= values.map(|(_, value)| value.memory_bytes()).sum::<usize>();
                let kinds = (node, 0)..=(node, u8::MAX);
                let hands = self.hands.extract_if(kinds, |_, _| true);
                self.live_bytes -= DATAGRAM_BYTES * hands.count();
            }
            _ => {}
        }
    }

    fn drop_value(&mut self, key: (NodeId, PropertyId)) {
        self.live_bytes -= self
            .values
            .remove(&key)
            .map_or(0, |value| value.memory_bytes());
    }
}
