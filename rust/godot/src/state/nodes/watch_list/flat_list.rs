//! The properties of resting nodes, side by side in memory. Cache misses limit how fast they are
//! read, so a pass follows no pointer but those to the nodes.

use std::{collections::BTreeMap, ops::Range, time::Duration, time::Instant};

use synced_protocol::id::NodeId;
use synced_scene::{NodeMap, visits};

use crate::engine::{property::PropertyReader, raw::EngineValue};

/// How many properties ahead a node is prefetched.
const PREFETCH_DISTANCE: usize = 12;

/// A property, and the value that it had when its node came to rest.
#[derive(Debug)]
pub(super) struct Entry {
    pub reader: PropertyReader,
    pub value: EngineValue,
    pub node: NodeId,
}

impl Entry {
    /// Runs a getter.
    pub(super) fn has_changed(&self) -> bool {
        let value = self.reader.read();
        value.is_some_and(|value| !value.is_same(&self.value))
    }
}

#[derive(Debug, Default)]
pub(super) struct FlatList {
    /// A node that wakes leaves a gap, until the gaps are a quarter of the list.
    entries: Vec<Option<Entry>>,
    gaps: usize,
    ranges: NodeMap<Range<usize>>,
    /// The index at which the next turn begins.
    next: usize,
}

impl FlatList {
    /// Appends a property. Those of one node must follow each other.
    pub(super) fn push(&mut self, entry: Entry) {
        let index = self.entries.len();
        self.ranges.entry(entry.node).or_insert(index..index).end = index + 1;
        self.entries.push(Some(entry));
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        let range = self.ranges.remove(&id).unwrap_or_default();
        self.gaps += range.len();
        self.entries[range].fill_with(|| None);
        if 4 * self.gaps > self.entries.len() {
            let all = std::mem::take(self);
            self.entries.reserve(all.entries.len() - all.gaps);
            self.next = all.next;
            (all.entries.into_iter().flatten()).for_each(|entry| self.push(entry));
        }
    }

    /// Lists the nodes that have changed, each once. Runs getters.
    pub(super) fn read_all(&self, changed: &mut Vec<NodeId>) {
        visits::add(self.ranges.len());
        self.read(0..self.entries.len(), changed);
    }

    /// Like [`Self::read_all`], for the next of `turns` parts, of at most `count_max` properties.
    pub(super) fn read_turn(&mut self, turns: usize, count_max: usize, changed: &mut Vec<NodeId>) {
        let start = if self.next < self.entries.len() {
            self.next
        } else {
            0
        };
        let count = self.entries.len().div_ceil(turns).min(count_max);
        self.next = self.entries.len().min(start + count);
        visits::add((self.next - start) * self.ranges.len() / self.entries.len().max(1));
        self.read(start..self.next, changed);
    }

    fn read(&self, range: Range<usize>, changed: &mut Vec<NodeId>) {
        for index in range {
            if let Some([Some(before), Some(ahead), ..]) =
                self.entries.get(index + PREFETCH_DISTANCE..)
                && before.node != ahead.node
            {
                ahead.reader.prefetch_node();
            }
            if let Some(entry) = &self.entries[index]
                && entry.has_changed()
                && changed.last() != Some(&entry.node)
            {
                changed.push(entry.node);
            }
        }
    }

    /// Times each read. Returns the script whose properties take longest, and their share of the
    /// time. Runs getters.
    pub(super) fn costliest_script(&self) -> Option<(String, f32)> {
        let mut times = BTreeMap::<String, Duration>::new();
        for entry in self.entries.iter().flatten() {
            let start = Instant::now();
            entry.has_changed();
            let time = start.elapsed();
            *times.entry(entry.reader.origin()).or_default() += time;
        }
        let all: Duration = times.values().sum();
        let (script, time) = times.into_iter().max_by_key(|(_, time)| *time)?;
        Some((script, time.div_duration_f32(all)))
    }
}
