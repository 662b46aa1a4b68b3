//! Limits the memory of other players' live strings, arrays and dictionaries.

use std::{collections::BTreeMap, ops::RangeBounds};

use synced_protocol::{
    id::{NodeId, PropertyId},
    value::Value,
};

use crate::limits::LIVE_HEAP_MEMORY_MAX;

/// The largest live value that each property has had, since the game may still show it. The limits
/// of the world do not count live values.
#[derive(Debug, Default)]
pub(super) struct HeapBudget {
    largest: BTreeMap<(NodeId, PropertyId), usize>,
    total: usize,
}

impl HeapBudget {
    /// Counts a value if it fits. A value of a fixed size always does.
    pub(super) fn admits(&mut self, key: (NodeId, PropertyId), value: &Value) -> bool {
        if !value.has_variable_size() {
            return true;
        }
        let (bytes, before) = (value.memory_bytes(), self.largest.get(&key));
        let more = bytes.saturating_sub(before.copied().unwrap_or(0));
        let fits = self.total + more <= LIVE_HEAP_MEMORY_MAX;
        if fits && more > 0 {
            self.total += more;
            self.largest.insert(key, bytes);
        }
        fits
    }

    /// Forgets the properties in `keys` for which `is_gone` holds.
    pub(super) fn release(
        &mut self,
        keys: impl RangeBounds<(NodeId, PropertyId)>,
        is_gone: impl Fn((NodeId, PropertyId)) -> bool,
    ) {
        let gone = self.largest.extract_if(keys, |key, _| is_gone(*key));
        self.total -= gone.map(|(_, bytes)| bytes).sum::<usize>();
    }
}
