//! The records of one sender at one LOD and time, which the queues of all receivers share.

use std::{collections::VecDeque, sync::Arc};

use synced_protocol::{id::NodeId, live::Group, time::Micros};

/// An update that has waited this long is replaced by the sender's next one.
const STALE: Micros = Micros::from_millis(40);
/// The same for an update with a button change or a jump.
const STALE_EVENT: Micros = Micros::from_secs(1);
/// The number of updates that a pool keeps, and that it tests to find an unused one.
const POOLED_MAX: usize = 4_096;
const SEARCHED_MAX: usize = 16;

#[derive(Debug, Clone)]
pub(super) struct Update {
    group: Group,
    encoded_at: Micros,
    has_event: bool,
    /// The node of each record, and the end of its bytes.
    ends: Vec<(NodeId, usize)>,
    bytes: Vec<u8>,
}

impl Update {
    pub(super) const fn group(&self) -> Group {
        self.group
    }

    pub(super) const fn encoded_at(&self) -> Micros {
        self.encoded_at
    }

    /// The size of all records, in bytes.
    pub(super) const fn size(&self) -> usize {
        self.bytes.len()
    }

    pub(super) fn add(&mut self, node: NodeId, record: &[u8], has_event: bool) {
        self.bytes.extend_from_slice(record);
        self.ends.push((node, self.bytes.len()));
        self.has_event |= has_event;
    }

    pub(super) fn record(&self, index: usize) -> Option<(NodeId, &[u8])> {
        let &(node, end) = self.ends.get(index)?;
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before].1);
        Some((node, &self.bytes[start..end]))
    }

    /// Whether a receiver that is short of bytes needs only the `newer` update.
    pub(super) fn is_replaced_by(&self, newer: &Self, now: Micros) -> bool {
        let is_covered = |(node, _): &(NodeId, usize)| newer.ends.iter().any(|end| end.0 == *node);
        now.since(self.encoded_at) >= if self.has_event { STALE_EVENT } else { STALE }
            && self.ends.iter().all(is_covered)
    }
}

/// Reuses the updates that no queue holds any more.
#[derive(Debug, Default)]
pub(super) struct UpdatePool(VecDeque<Arc<Update>>);

impl UpdatePool {
    /// Returns an update with the records that `write` adds.
    pub(super) fn create(
        &mut self,
        now: Micros,
        group: Group,
        write: impl FnOnce(&mut Update),
    ) -> Arc<Update> {
        let mut shared = self.take_unused().unwrap_or_else(|| {
            Arc::new(Update {
                group,
                encoded_at: now,
                has_event: false,
                ends: Vec::new(),
                bytes: Vec::new(),
            })
        });
        let update = Arc::make_mut(&mut shared);
        (update.group, update.encoded_at, update.has_event) = (group, now, false);
        update.ends.clear();
        update.bytes.clear();
        write(update);
        self.0.push_back(shared.clone());
        shared
    }

    fn take_unused(&mut self) -> Option<Arc<Update>> {
        for _ in 0..SEARCHED_MAX {
            let oldest = self.0.pop_front()?;
            if Arc::strong_count(&oldest) == 1 {
                return Some(oldest);
            }
            self.0.push_back(oldest);
        }
        // A pool that has long runs of waiting updates must not grow with each search.
        if self.0.len() >= POOLED_MAX {
            self.0.pop_back();
        }
        None
    }
}
