//! Counts how often nodes are looked up or listed, which measures work without a clock.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

static VISITS: AtomicU64 = AtomicU64::new(0);

/// Only the main thread visits nodes, so the sum needs no locked instruction.
pub fn add(nodes: usize) {
    VISITS.store(node_visits() + nodes as u64, Relaxed);
}

/// Returns the number of visits in this process so far.
pub fn node_visits() -> u64 {
    VISITS.load(Relaxed)
}
