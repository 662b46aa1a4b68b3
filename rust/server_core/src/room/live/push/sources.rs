//! The newest value of each property that a player is streaming, ready for any receiver.

use std::{
    cell::{Cell, OnceCell},
    collections::BTreeMap,
};

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    push::{LEVEL_MAX, Packed, ValueName, ValueUpdate},
    time::Micros,
};
use synced_world::World;

use crate::config::STREAMED_VALUES_MAX;

type Key = (NodeId, PropertyId);

#[derive(Debug, Default)]
pub(super) struct Sources(BTreeMap<Key, Source>);

#[derive(Debug)]
struct Source {
    player: PlayerId,
    stamp: Micros,
    is_thinned: bool,
    packed: Packed,
    /// The value at each reduced level, computed when the first receiver needs it.
    coarser: [OnceCell<Option<Packed>>; LEVEL_MAX as usize],
    /// The last log index at which the player was known to have the authority.
    checked_at: Cell<Option<LogIndex>>,
    /// Whether the player has sent or refreshed the value since the last sweep.
    is_alive: bool,
}

impl Sources {
    /// Stores a value, and returns whether it is new. A new sender's clock may be behind.
    pub(super) fn store(&mut self, update: ValueUpdate<'_>) -> bool {
        let ValueUpdate {
            name,
            stamp,
            is_thinned,
            packed,
        } = update;
        let (key, is_full) = (
            (name.node, name.property),
            self.0.len() >= STREAMED_VALUES_MAX,
        );
        let source = || Source {
            player: name.player,
            stamp,
            is_thinned,
            packed: packed.clone(),
            coarser: Default::default(),
            checked_at: Cell::new(None),
            is_alive: true,
        };
        match self.0.get_mut(&key) {
            Some(old) if old.player == name.player && old.stamp >= stamp => {
                old.is_alive = true;
                return false;
            }
            Some(old) => *old = source(),
            None if is_full => return false,
            None => drop(self.0.insert(key, source())),
        }
        true
    }

    /// Returns a value at a level of precision, if its sender still has the authority.
    pub(super) fn get(&self, name: ValueName, level: u8, world: &World) -> Option<ValueUpdate<'_>> {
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
        let cell = level
            .checked_sub(1)
            .and_then(|index| source.coarser.get(usize::from(index)));
        let coarser =
            cell.and_then(|cell| cell.get_or_init(|| source.packed.coarser(level)).as_ref());
        let Source {
            stamp, is_thinned, ..
        } = *source;
        Some(ValueUpdate {
            name,
            stamp,
            is_thinned,
            packed: coarser.unwrap_or(&source.packed),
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

    /// Drops the values that their senders have stopped refreshing.
    pub(super) fn sweep(&mut self) {
        self.0
            .retain(|_, source| std::mem::take(&mut source.is_alive));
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

const fn keys_of(node: NodeId) -> std::ops::RangeInclusive<Key> {
    (node, PropertyId(0))..=(node, PropertyId(u8::MAX))
}
