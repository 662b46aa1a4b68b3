//! Counts the visits of nodes, so that a server can charge for them.

use std::cell::Cell;

thread_local! {
    /// One request reads several copies of a world, some of which are temporary, and other threads
    /// may read the same copies. The count therefore belongs to the thread.
    static VISITS: Cell<u64> = const { Cell::new(0) };
}

/// Returns how often this thread has looked up a node or a tombstone of any world, or has passed
/// one in an iteration. The difference between two readings depends only on the calls in between.
#[must_use]
#[inline]
pub fn visits() -> u64 {
    VISITS.get()
}

#[inline]
pub(crate) fn count_visit() {
    VISITS.with(|visits| visits.set(visits.get().wrapping_add(1)));
}

/// Counts an item of an iterator. It is passed to [`Iterator::inspect`].
#[inline]
pub(crate) fn count_item<T>(_: &T) {
    count_visit();
}
