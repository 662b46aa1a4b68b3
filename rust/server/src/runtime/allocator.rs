//! Makes glibc return freed memory to the system.
//!
//! By default, glibc raises its threshold for separate mappings whenever a large buffer is freed.
//! Later buffers of up to 32 MiB then extend the heap, which rarely shrinks. See `mallopt(3)`.
//! A heap also shrinks only at its top, so a server would stay as large as its highest peak.

#![allow(unsafe_code)]

use std::time::{Duration, Instant};

/// Allocations of at least this size get their own mapping.
const MAPPED_BYTES_MIN: libc::c_int = 1 << 20;
/// The free memory that may stay at the top of a heap. The default would cause system calls in
/// steady operation.
const SPARE_BYTES_MAX: libc::c_int = 4 << 20;
/// Trimming blocks the allocations of other threads, so a pause this many times as long follows.
const PAUSE_FACTOR: u32 = 5_000;
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(300);

pub(crate) fn configure() {
    // SAFETY: `mallopt` takes no pointers and locks the allocator. It ignores invalid values.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
        libc::mallopt(libc::M_TRIM_THRESHOLD, SPARE_BYTES_MAX);
    }
}

/// Returns the free pages inside the heaps to the system, now and at intervals. Never ends.
pub(super) async fn trim_periodically() {
    loop {
        let began = Instant::now();
        // SAFETY: `malloc_trim` takes no pointers, locks each heap, and changes only free memory.
        unsafe { libc::malloc_trim(0) };
        tokio::time::sleep((began.elapsed() * PAUSE_FACTOR).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    use synced_transport::process_usage::resident_bytes;

    use super::*;

    #[tokio::test]
    async fn memory_that_is_freed_between_live_blocks_returns_to_the_system() {
        let blocks: Vec<_> = (0..2_048).map(|_| vec![1_u8; 64 << 10]).collect();
        let live: Vec<_> = black_box(blocks).into_iter().step_by(16).collect();
        let before = resident_bytes().unwrap();
        let _ = tokio::time::timeout(Duration::ZERO, trim_periodically()).await;
        assert!(resident_bytes().unwrap() + (64 << 20) < before);
        black_box(live);
    }
}
