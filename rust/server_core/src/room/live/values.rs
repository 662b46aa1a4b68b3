//! The latest live value of each property. Late joiners receive it, and it is committed when the
//! owner leaves.

use std::{collections::BTreeMap, ops::RangeInclusive};

use synced_protocol::{
    id::{NodeId, PropertyId},
    message::{LiveEntry, NetworkHash},
    time::Micros,
    value::{BodyState, Value},
};

use crate::config::LIVE_VALUES_BYTES_MAX;

pub(crate) type PropertyKey = (NodeId, PropertyId);

/// A counter of the updates to peers. It lets each update send only the values that changed since
/// the previous update.
pub(crate) type ChangeTick = u64;

#[derive(Debug, Default)]
pub(crate) struct LiveValues {
    slots: BTreeMap<PropertyKey, LatestValue>,
    bytes: usize,
    /// The part of `bytes` that each site has streamed.
    by_site: BTreeMap<NetworkHash, usize>,
    tick: ChangeTick,
}

/// The latest state of one property.
#[derive(Debug)]
struct LatestValue {
    stamp: Micros,
    /// `None` if the committed value is newer than any live one.
    value: Option<Value>,
    /// The memory of the value, in bytes.
    bytes: usize,
    site: NetworkHash,
    /// The tick of the last change.
    tick: ChangeTick,
}

impl LiveValues {
    /// Stores a local player's value, unless a newer one is known or the memory limit is reached.
    /// `may_grow` decides whether the player's site gets this many bytes more.
    pub(crate) fn insert_from(
        &mut self,
        entry: LiveEntry,
        site: NetworkHash,
        may_grow: impl FnOnce(usize) -> bool,
    ) {
        self.store(entry, self.tick, site, may_grow);
    }

    /// Stores a value from another server. That server also sends the value to all other peers.
    pub(crate) fn insert_replicated(&mut self, entry: LiveEntry) {
        /// Values with this tick are sent only in a receiver's first pass.
        const LONG_AGO: ChangeTick = 0;
        self.store(entry, LONG_AGO, NetworkHash::UNKNOWN, |_| true);
    }

    fn store(
        &mut self,
        entry: LiveEntry,
        tick: ChangeTick,
        site: NetworkHash,
        may_grow: impl FnOnce(usize) -> bool,
    ) {
        let bytes = entry.memory_bytes();
        let key = (entry.node, entry.property);
        let (stamp, bytes_before, site_before) = self
            .slots
            .get(&key)
            .map_or((Micros::ZERO, 0, site), |slot| {
                (slot.stamp, slot.bytes, slot.site)
            });
        if entry.stamp <= stamp
            || self.bytes - bytes_before + bytes > LIVE_VALUES_BYTES_MAX
            || bytes > bytes_before && !may_grow(bytes - bytes_before)
        {
            return;
        }
        if (bytes, site) != (bytes_before, site_before) {
            self.bytes += bytes;
            *self.by_site.entry(site).or_default() += bytes;
            self.free(site_before, bytes_before);
        }
        let slot = LatestValue {
            stamp: entry.stamp,
            value: Some(entry.value),
            bytes,
            site,
            tick,
        };
        self.slots.insert(key, slot);
    }

    fn free(&mut self, site: NetworkHash, bytes: usize) {
        self.bytes -= bytes;
        if let Some(held) = self.by_site.get_mut(&site) {
            *held -= bytes;
            if *held == 0 {
                self.by_site.remove(&site);
            }
        }
    }

    pub(crate) fn bytes_by_site(&self) -> impl Iterator<Item = (NetworkHash, usize)> {
        self.by_site.iter().map(|(site, bytes)| (*site, *bytes))
    }

    /// Records a confirmed write at `stamp`. The write supersedes older live values, even those
    /// that arrive later. A live value that was sent while the commit was in flight is kept.
    pub(crate) fn on_confirmed(&mut self, node: NodeId, property: PropertyId, stamp: Micros) {
        if self.latest_stamp(node, property) <= stamp {
            self.clear(node, property, stamp);
        }
    }

    /// Records that the latest live value was committed at `stamp`.
    pub(crate) fn on_final(&mut self, node: NodeId, property: PropertyId, stamp: Micros) {
        let latest_stamp = self.latest_stamp(node, property);
        self.clear(node, property, stamp.max(latest_stamp));
    }

    /// Whether a confirmed write is at least as new as a live value with this stamp.
    pub(crate) fn is_superseded(&self, key: PropertyKey, stamp: Micros) -> bool {
        self.slots
            .get(&key)
            .is_some_and(|slot| slot.value.is_none() && slot.stamp >= stamp)
    }

    /// Returns `None` if the committed value is the newest.
    pub(crate) fn get(&self, key: PropertyKey) -> Option<&Value> {
        self.slots.get(&key)?.value.as_ref()
    }

    /// Returns the newest state of a moving body, with its session time.
    pub(crate) fn body_state(&self, node: NodeId) -> Option<(Micros, &BodyState)> {
        let mut slots = self.slots.range(keys_of(node));
        slots.find_map(|(_, slot)| match &slot.value {
            Some(Value::Body(state)) => Some((slot.stamp, state)),
            _ => None,
        })
    }

    /// Removes a despawned node.
    pub(crate) fn remove_node(&mut self, node: NodeId) {
        while let Some((&key, slot)) = self.slots.range(keys_of(node)).next() {
            self.free(slot.site, slot.bytes);
            self.slots.remove(&key);
        }
    }

    /// Keeps only the nodes for which `is_kept` holds.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        let removed = self.slots.extract_if(.., |(node, _), _| !is_kept(*node));
        for (_, slot) in removed.collect::<Vec<_>>() {
            self.free(slot.site, slot.bytes);
        }
    }

    /// Starts the next tick. Later changes are recorded under that tick.
    pub(crate) const fn advance_tick(&mut self) -> ChangeTick {
        self.tick += 1;
        self.tick
    }

    /// Iterates over the properties starting at `from`. Each property comes with its value if that
    /// changed in `tick` or later.
    pub(crate) fn changed_since(
        &self,
        tick: ChangeTick,
        from: PropertyKey,
    ) -> impl Iterator<Item = (PropertyKey, Option<LiveEntry>)> + '_ {
        let slots = self.slots.range(from..);
        slots.map(move |(key, slot)| {
            let changed = (slot.tick >= tick).then(|| slot.entry(*key));
            (*key, changed.flatten())
        })
    }

    /// The live values of one node.
    pub(crate) fn of_node(&self, node: NodeId) -> impl Iterator<Item = LiveEntry> + '_ {
        let slots = self.slots.range(keys_of(node));
        slots.filter_map(|(key, slot)| slot.entry(*key))
    }

    /// Returns the node of each value that is newer than its committed one.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + '_ {
        let streamed = self.slots.iter().filter(|(_, slot)| slot.value.is_some());
        streamed.map(|(&(node, _), _)| node)
    }

    fn latest_stamp(&self, node: NodeId, property: PropertyId) -> Micros {
        let slot = self.slots.get(&(node, property));
        slot.map_or(Micros::ZERO, |slot| slot.stamp)
    }

    fn clear(&mut self, node: NodeId, property: PropertyId, stamp: Micros) {
        let slot = LatestValue {
            stamp,
            value: None,
            bytes: 0,
            site: NetworkHash::UNKNOWN,
            tick: self.tick,
        };
        if let Some(before) = self.slots.insert((node, property), slot) {
            self.free(before.site, before.bytes);
        }
    }
}

impl LatestValue {
    fn entry(&self, (node, property): PropertyKey) -> Option<LiveEntry> {
        Some(LiveEntry {
            node,
            property,
            stamp: self.stamp,
            value: self.value.clone()?,
        })
    }
}

const fn keys_of(node: NodeId) -> RangeInclusive<PropertyKey> {
    (node, PropertyId(0))..=(node, PropertyId(u8::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    impl LiveValues {
        pub(crate) fn insert(&mut self, entry: LiveEntry) {
            self.insert_from(entry, NetworkHash(1), |_| true);
        }
    }

    fn entry(property: u8, stamp: u64) -> LiveEntry {
        LiveEntry {
            node: NodeId(1),
            property: PropertyId(property),
            stamp: Micros(stamp),
            value: Value::Bool(true),
        }
    }

    fn entries(values: &LiveValues) -> Vec<LiveEntry> {
        let all = values.changed_since(0, (NodeId(0), PropertyId(0)));
        all.filter_map(|(_, entry)| entry).collect()
    }

    #[test]
    fn a_full_store_updates_existing_properties_but_adds_no_new_ones() {
        let mut values = LiveValues::default();
        let nulls = |node, stamp| LiveEntry {
            node: NodeId(node),
            value: Value::Array(vec![Value::Nil; 200]),
            ..entry(1, stamp)
        };
        let room = (LIVE_VALUES_BYTES_MAX / nulls(0, 1).memory_bytes()) as u64;
        assert!(room as usize * 200 * size_of::<Value>() < LIVE_VALUES_BYTES_MAX);
        (0..=room).for_each(|node| values.insert(nulls(node, 1)));
        values.insert(nulls(0, 2));
        let stored = entries(&values);
        assert_eq!((stored.len() as u64, &stored[0]), (room, &nulls(0, 2)));
        values.on_confirmed(NodeId(0), PropertyId(1), Micros(3));
        values.insert(nulls(room, 1));
        assert_eq!(values.of_node(NodeId(room)).count(), 1);
        (0..=room).for_each(|node| values.remove_node(NodeId(node)));
        assert_eq!((values.bytes, values.bytes_by_site().count()), (0, 0));
    }

    #[test]
    fn a_live_value_newer_than_the_committed_value_is_kept() {
        let mut values = LiveValues::default();
        let (node, property) = (NodeId(1), PropertyId(1));
        values.insert(entry(1, 5));
        values.on_confirmed(node, property, Micros(4));
        assert_eq!(values.of_node(node).collect::<Vec<_>>(), [entry(1, 5)]);
        values.on_final(node, property, Micros(4));
        values.insert(entry(1, 5));
        assert_eq!((values.of_node(node).count(), values.bytes), (0, 0));
        values.insert(entry(1, 6));
        values.on_confirmed(node, property, Micros(6));
        assert_eq!((values.of_node(node).count(), values.bytes), (0, 0));
    }
}
