//! This library's allocator. It measures the library's memory, whose growth during a session is
//! limited, and counts allocations per thread, to verify that the per-frame path does not allocate.

#![allow(unsafe_code)]

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use synced_client::{MemoryGauge, limits::SESSION_MEMORY_MAX};

/// A smaller session is not worth the time that trimming the heaps takes.
const TRIMMED_BYTES_MIN: usize = 32 << 20;

#[global_allocator]
static HEAP: Heap = Heap::new();

thread_local! {
    static COUNT: Cell<u64> = const { Cell::new(0) };
}

/// Wraps the system allocator.
#[derive(Debug)]
struct Heap {
    /// The [`cost`] of all blocks, in bytes.
    allocated: AtomicUsize,
    /// The least value of `allocated` that was seen since there was last no session.
    baseline: AtomicUsize,
    /// The number of sessions that still hold memory.
    sessions: AtomicUsize,
    /// The sum of all [`Exemption`]s, in bytes.
    exempt: AtomicUsize,
}

impl Heap {
    const fn new() -> Self {
        Self {
            allocated: AtomicUsize::new(0),
            baseline: AtomicUsize::new(0),
            sessions: AtomicUsize::new(0),
            exempt: AtomicUsize::new(0),
        }
    }

    /// The growth that must be the newest session's, in bytes. Each earlier session that has not
    /// been freed may hold up to its own limit.
    fn growth(&self) -> usize {
        let earlier = self.sessions.load(Relaxed).saturating_sub(1);
        let (allocated, baseline) = (self.allocated.load(Relaxed), self.baseline.load(Relaxed));
        if allocated < baseline {
            self.baseline.fetch_min(allocated, Relaxed);
        }
        allocated
            .saturating_sub(baseline + self.exempt.load(Relaxed) + earlier * SESSION_MEMORY_MAX)
    }

    /// Counts a block of `size` bytes, unless it is null. `replaced` is the cost of its
    /// predecessor.
    fn count(&self, block: *mut u8, size: usize, replaced: usize) -> *mut u8 {
        // The counter is already destroyed while a thread exits.
        let _ = COUNT.try_with(|count| count.set(count.get() + 1));
        if !block.is_null() {
            self.allocated
                .fetch_add(cost(size).wrapping_sub(replaced), Relaxed);
        }
        block
    }
}

// SAFETY: every call is forwarded unchanged to the system allocator. The counters do not allocate
// and have no destructors.
unsafe impl GlobalAlloc for Heap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller has the same obligations.
        self.count(unsafe { System.alloc(layout) }, layout.size(), 0)
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        self.allocated.fetch_sub(cost(layout.size()), Relaxed);
        // SAFETY: the caller has the same obligations.
        unsafe { System.dealloc(pointer, layout) };
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller has the same obligations.
        self.count(unsafe { System.alloc_zeroed(layout) }, layout.size(), 0)
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        // SAFETY: the caller has the same obligations.
        let block = unsafe { System.realloc(pointer, layout, new_size) };
        self.count(block, new_size, cost(layout.size()))
    }
}

/// The memory of one session: the library's growth, and what the main thread reports. Whatever
/// holds the session's data keeps a clone, and drops it after that data.
#[derive(Debug, Clone)]
pub(crate) struct SessionMemory(Arc<Usage>);

/// All sizes are in bytes.
#[derive(Debug)]
struct Usage {
    heap: &'static Heap,
    limit: usize,
    growth_peak: AtomicUsize,
    engine_peak: AtomicUsize,
}

impl SessionMemory {
    /// Starts to measure a session, which may take `limit` bytes.
    pub(crate) fn open(limit: usize) -> Self {
        Self::open_in(&HEAP, limit)
    }

    fn open_in(heap: &'static Heap, limit: usize) -> Self {
        // A baseline that included an earlier session would raise the limit with each reconnection.
        if heap.sessions.fetch_add(1, Relaxed) == 0 {
            heap.baseline.store(heap.allocated.load(Relaxed), Relaxed);
        }
        Self(Arc::new(Usage {
            heap,
            limit,
            growth_peak: AtomicUsize::new(0),
            engine_peak: AtomicUsize::new(0),
        }))
    }

    /// Records how many bytes the engine holds for the session.
    pub(crate) fn report(&self, in_engine: usize) {
        raise(&self.0.engine_peak, in_engine);
    }
}

impl MemoryGauge for SessionMemory {
    fn is_exceeded(&self) -> bool {
        let usage = &*self.0;
        raise(&usage.growth_peak, usage.heap.growth());
        usage.peak() > usage.limit
    }
}

impl Usage {
    /// The two peaks are added, because an allocator may keep what one thread has freed from the
    /// other threads.
    fn peak(&self) -> usize {
        self.growth_peak.load(Relaxed) + self.engine_peak.load(Relaxed)
    }
}

impl Drop for Usage {
    /// Returns the pages that a large session has freed to the system. glibc would keep them in the
    /// heap of that session's thread, which the next session may not get.
    fn drop(&mut self) {
        self.heap.sessions.fetch_sub(1, Relaxed);
        if self.peak() >= TRIMMED_BYTES_MIN {
            #[cfg(all(target_os = "linux", target_env = "gnu"))]
            // SAFETY: `malloc_trim` takes no pointers, locks each heap, and changes only free
            // memory.
            unsafe {
                libc::malloc_trim(0);
            }
        }
    }
}

/// While it exists, this many bytes of the library count against no session's limit.
#[derive(Debug)]
pub(crate) struct Exemption(usize);

impl Exemption {
    pub(crate) fn new(bytes: usize) -> Self {
        HEAP.exempt.fetch_add(bytes, Relaxed);
        Self(bytes)
    }
}

impl Drop for Exemption {
    fn drop(&mut self) {
        HEAP.exempt.fetch_sub(self.0, Relaxed);
    }
}

/// Returns the number of allocations made by this thread so far.
pub(crate) fn allocations() -> u64 {
    COUNT.with(Cell::get)
}

/// Avoids a write in the usual case, because two threads read the peaks for each event.
fn raise(peak: &AtomicUsize, bytes: usize) {
    if bytes > peak.load(Relaxed) {
        peak.fetch_max(bytes, Relaxed);
    }
}

/// What a block takes with the header and the rounding of a usual allocator.
const fn cost(size: usize) -> usize {
    if size <= 24 {
        32
    } else {
        (size + 8).next_multiple_of(16)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: usize = SESSION_MEMORY_MAX;

    #[test]
    fn a_block_counts_with_its_present_size_until_it_is_freed() {
        let heap = Heap::new();
        // SAFETY: each call gets the previous one's block, which is not null, with its layout.
        unsafe {
            let block = heap.alloc(Layout::new::<[u8; 5_000]>());
            assert_eq!(heap.growth(), cost(5_000));
            let block = heap.realloc(block, Layout::new::<[u8; 5_000]>(), 100);
            assert_eq!(heap.growth(), cost(100));
            heap.dealloc(block, Layout::new::<[u8; 100]>());
        }
        assert_eq!(heap.growth(), 0);
    }

    #[test]
    fn the_limit_applies_to_the_peaks_of_the_growth_and_of_the_engine() {
        static HEAP: Heap = Heap::new();
        HEAP.allocated.store(1_000, Relaxed);
        let memory = SessionMemory::open_in(&HEAP, LIMIT);
        HEAP.allocated.fetch_add(500, Relaxed);
        HEAP.exempt.store(200, Relaxed);
        memory.report(LIMIT - 300);
        assert!(!memory.is_exceeded());
        HEAP.allocated.fetch_sub(500, Relaxed);
        memory.report(LIMIT - 299);
        memory.report(0);
        assert!(memory.is_exceeded());
    }

    #[test]
    fn an_earlier_session_neither_uses_nor_raises_the_limit() {
        static HEAP: Heap = Heap::new();
        let earlier = SessionMemory::open_in(&HEAP, LIMIT);
        HEAP.allocated.store(LIMIT, Relaxed);
        let memory = SessionMemory::open_in(&HEAP, LIMIT);
        HEAP.allocated.store(2 * LIMIT, Relaxed);
        assert!(!memory.is_exceeded());
        HEAP.allocated.store(LIMIT + 1, Relaxed);
        drop(earlier);
        assert!(memory.is_exceeded());
    }
}
