//! Limits the memory of other players' live strings, arrays and dictionaries.

use std::{collections::BTreeMap, ops::RangeBounds};

use synced_protocol::{
    id::{NodeId, PropertyId},
    value::Value,
};

use crate::limits::LIVE_HEAP_MEMORY_MAX;

/// Tracks the largest live value that each property has had, because the game may still hold it.
/// The world's limits do not cover live values.
#[derive(Debug, Default)]
pub(super) struct HeapBudget {
    largest: BTreeMap<(NodeId, PropertyId), usize>,
    total: usize,
}

impl HeapBudget {
    /// Charges a value to the budget and returns whether it fits. Fixed-size values always fit.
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

    /// Releases the properties in `keys` for which `is_gone` returns true.
    pub(super) fn release(
        &mut self,
        keys: impl RangeBounds<(NodeId, PropertyId)>,
        is_gone: impl Fn((NodeId, PropertyId)) -> bool,
    ) {
        let gone = self.largest.extract_if(keys, |key, _| is_gone(*key));
        self.total -= gone.map(|(_, bytes)| bytes).sum::<usize>();
    }
}
