//! The newest value of each property that a player is streaming, ready for any receiver.

use std::{
    cell::{Cell, OnceCell},
    collections::{BTreeMap, btree_map::Entry},
};

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::MAX_LIVE_VALUE_BYTES,
    live::MAX_VALUE_AGE,
    push::{LOD_MAX, Packed, ValueName, ValueUpdate},
    time::{Micros, Now},
};
use synced_world::World;

use super::memory::Allowance;
use crate::config::STREAMED_VALUES_MAX;

pub(super) type Key = (NodeId, PropertyId);

/// The most memory of one value, in bytes. The nodes of a B-tree can be half empty.
pub(super) const SOURCE_BYTES: usize = 2 * size_of::<Source>() + MAX_LIVE_VALUE_BYTES;
/// The bits of a timestamp that mark teleports.
const TELEPORT_MARK: u64 = 3;

#[derive(Debug, Default)]
pub(super) struct Sources(BTreeMap<Key, Source>);

#[derive(Debug)]
struct Source {
    player: PlayerId,
    stamp: Micros,
    is_thinned: bool,
    packed: Packed,
    /// The value at each reduced LOD, computed when the first receiver needs it.
    coarser: [OnceCell<Option<Packed>>; LOD_MAX as usize],
    /// The last log index at which the player was known to have the authority.
    checked_at: Cell<Option<LogIndex>>,
    /// The last local time at which the value was known to be current.
    alive_at: Micros,
    /// The last such time at which its player said so to this server.
    renewed_at: Option<Micros>,
    /// The timestamp for players. It follows `alive_at`, so that a value that is still streamed
    /// wins over whatever has made a receiver drop it, such as a change of owner just after
    /// `stamp`.
    renewed_stamp: Micros,
}

/// Where a value has reached this server from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    LocalPlayer,
    OtherServer,
}

impl Sources {
    /// Stores a value, and returns whether it is new. A new sender's clock may be behind.
    pub(super) fn store(
        &mut self,
        now: Now,
        update: ValueUpdate<'_>,
        origin: Origin,
        memory: &mut Allowance,
    ) -> bool {
        let ValueUpdate {
            name,
            stamp,
            is_thinned,
            packed,
        } = update;
        let source = || Source {
            player: name.player,
            stamp,
            is_thinned,
            packed: packed.clone(),
            coarser: Default::default(),
            checked_at: Cell::new(None),
            alive_at: now.local,
            renewed_at: (origin == Origin::LocalPlayer).then_some(now.local),
            renewed_stamp: stamp,
        };
        let count = self.0.len();
        match self.0.entry((name.node, name.property)) {
            Entry::Occupied(mut stored) => {
                if stored.get_mut().renew(now, name.player, stamp, origin) {
                    return false;
                }
                stored.insert(source());
            }
            Entry::Vacant(place) => {
                if count >= STREAMED_VALUES_MAX || !memory.admits(count, SOURCE_BYTES, || false) {
                    return false;
                }
                memory.take(SOURCE_BYTES);
                place.insert(source());
            }
        }
        true
    }

    pub(super) fn contains(&self, name: ValueName) -> bool {
        self.0.contains_key(&(name.node, name.property))
    }

    /// Records that receivers have not been sent the previous value.
    pub(super) fn mark_thinned(&mut self, name: ValueName) {
        if let Some(source) = self.0.get_mut(&(name.node, name.property)) {
            source.is_thinned = true;
        }
    }

    /// Iterates over the sender of each value.
    pub(super) fn players(&self) -> impl Iterator<Item = PlayerId> {
        self.0.values().map(|source| source.player)
    }

    /// Records that a value is still current. Returns `false` if neither it nor a newer one is
    /// stored.
    pub(super) fn renew(
        &mut self,
        now: Now,
        name: ValueName,
        stamp: Micros,
        origin: Origin,
    ) -> bool {
        let source = self.0.get_mut(&(name.node, name.property));
        source.is_some_and(|source| source.renew(now, name.player, stamp, origin))
    }

    /// Returns a value at an LOD, if its sender still has the authority.
    pub(super) fn get(&self, name: ValueName, lod: u8, world: &World) -> Option<ValueUpdate<'_>> {
        let source = self.0.get(&(name.node, name.property))?;
        if source.player != name.player {
            return None;
        }
        if source.checked_at.get() != Some(world.log_index()) {
            world
                .node(name.node)
                .filter(|node| world.may_stream_value(name.player, node, name.property))?;
            source.checked_at.set(Some(world.log_index()));
        }
        let cell = lod
            .checked_sub(1)
            .and_then(|index| source.coarser.get(usize::from(index)));
        let coarser =
            cell.and_then(|cell| cell.get_or_init(|| source.packed.coarser(lod)).as_ref());
        Some(ValueUpdate {
            name,
            stamp: source.renewed_stamp,
            is_thinned: source.is_thinned || source.renewed_stamp != source.stamp,
            packed: coarser.unwrap_or(&source.packed),
        })
    }

    /// Iterates over the values from a property on. Each comes with its original timestamp if its
    /// player has renewed it on this server since a local time.
    pub(super) fn starting_at(
        &self,
        from: Key,
        since: Micros,
    ) -> impl Iterator<Item = (ValueName, Option<Micros>)> {
        self.0
            .range(from..)
            .map(move |(&(node, property), source)| {
                let name = ValueName {
                    node,
                    property,
                    player: source.player,
                };
                (
                    name,
                    (source.renewed_at >= Some(since)).then_some(source.stamp),
                )
            })
    }

    pub(super) fn names_of(&self, node: NodeId) -> impl Iterator<Item = ValueName> {
        let sources = self.0.range(keys_of(node));
        sources.map(|(&(node, property), source)| ValueName {
            node,
            property,
            player: source.player,
        })
    }

    /// Drops a value that is not newer than a confirmed write at `stamp`.
    pub(super) fn supersede(&mut self, key: Key, stamp: Micros) {
        if self.0.get(&key).is_some_and(|source| source.stamp <= stamp) {
            self.0.remove(&key);
        }
    }

    pub(super) fn remove_node(&mut self, node: NodeId) {
        self.0.extract_if(keys_of(node), |_, _| true).for_each(drop);
    }

    /// Drops the values that have not been renewed since a local time.
    pub(super) fn sweep(&mut self, since: Micros) {
        self.0.retain(|_, source| source.alive_at >= since);
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        self.0.retain(|(node, _), _| is_kept(*node));
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Source {
    /// Returns `false` unless this is the player's value with that stamp, or a newer one.
    fn renew(&mut self, now: Now, player: PlayerId, stamp: Micros, origin: Origin) -> bool {
        if self.player != player || self.stamp < stamp {
            return false;
        }
        let behind = (now.session - MAX_VALUE_AGE).since(self.renewed_stamp);
        self.renewed_stamp = self.renewed_stamp + Micros(behind.0 & !TELEPORT_MARK);
        self.alive_at = now.local;
        if origin == Origin::LocalPlayer {
            self.renewed_at = Some(now.local);
        }
        true
    }
}

const fn keys_of(node: NodeId) -> std::ops::RangeInclusive<Key> {
    (node, PropertyId(0))..=(node, PropertyId(u8::MAX))
}
