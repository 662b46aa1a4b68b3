//! Makes glibc return large buffers, such as those of snapshots, to the system.
//!
//! By default, glibc raises its threshold for separate mappings whenever a large buffer is freed.
//! Later buffers of up to 32 MiB then extend the heap, which rarely shrinks. See `mallopt(3)`.

#![allow(unsafe_code)]

/// Allocations of at least this size get their own mapping.
const MAPPED_BYTES_MIN: libc::c_int = 1 << 20;
/// The free memory that may stay at the top of a heap. The default would cause system calls in
/// steady operation.
const SPARE_BYTES_MAX: libc::c_int = 4 << 20;

pub(crate) fn configure() {
    // SAFETY: `mallopt` takes no pointers and locks the allocator. It ignores invalid values.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
        libc::mallopt(libc::M_TRIM_THRESHOLD, SPARE_BYTES_MAX);
    }
}
