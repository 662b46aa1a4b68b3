//! This library's allocator. It measures the memory of each session, and counts allocations per
//! thread, to verify that the per-frame path does not allocate.
//!
//! One byte behind each block names the account that pays for it. A block therefore stays charged
//! to its session when it moves to another thread or buffer, until it is freed.
//!
//! The optimizer assumes that a block ends at its requested size. A caller that inlined the tag's
//! access would have undefined behavior, so no method of the allocator is ever inlined.

#![allow(unsafe_code)]

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    ptr,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use synced_client::{MemoryGauge, limits::SESSION_MEMORY_MAX};

/// A smaller session is not worth the time that trimming the heaps takes.
const TRIMMED_BYTES_MIN: usize = 32 << 20;

/// Wraps the system allocator.
struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;
static BALANCES: [Balance; 256] = [const { Balance::new() }; 256];

thread_local! {
    static COUNT: Cell<u64> = const { Cell::new(0) };
    static PAYER: Cell<MemoryAccount> = const { Cell::new(MemoryAccount::NONE) };
}

/// The memory of an account, in bytes.
struct Balance {
    allocated: AtomicUsize,
    allocated_peak: AtomicUsize,
    reported_peak: AtomicUsize,
}

impl Balance {
    const fn new() -> Self {
        Self {
            allocated: AtomicUsize::new(0),
            allocated_peak: AtomicUsize::new(0),
            reported_peak: AtomicUsize::new(0),
        }
    }
}

/// The memory of one session: what its threads allocate, and what the main thread reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MemoryAccount(u8);

impl MemoryAccount {
    /// Measures nothing.
    pub(crate) const NONE: Self = Self(0);

    /// Reuses the account of the 255th session before this one, whose blocks are long freed.
    pub(crate) fn open() -> Self {
        static OPENED: AtomicUsize = AtomicUsize::new(0);
        let account = Self(1 + (OPENED.fetch_add(1, Relaxed) % 255) as u8);
        if let Some(balance) = account.balance() {
            balance.allocated_peak.store(0, Relaxed);
            balance.reported_peak.store(0, Relaxed);
        }
        account
    }

    pub(crate) fn of_this_thread() -> Self {
        PAYER.try_with(Cell::get).unwrap_or(Self::NONE)
    }

    /// Charges all later allocations of the calling thread to this account.
    pub(crate) fn pay_for_this_thread(self) {
        PAYER.set(self);
    }

    /// Records how many bytes the main thread and the engine now hold for the session.
    pub(crate) fn report(self, bytes: usize) {
        if let Some(balance) = self.balance() {
            raise(&balance.reported_peak, bytes);
        }
    }

    pub(crate) fn has_room_for(self, bytes: usize) -> bool {
        self.peak_bytes() + bytes <= SESSION_MEMORY_MAX
    }

    /// Whether the session has freed all but a tenth of its peak, as it does when it ends.
    pub(crate) fn is_drained(self) -> bool {
        self.balance()
            .is_some_and(|it| it.allocated.load(Relaxed) < it.allocated_peak.load(Relaxed) / 10)
    }

    /// Returns the pages that a large session has freed to the system. glibc would keep them in the
    /// heap of that session's thread, which the next session may not get.
    pub(crate) fn trim(self) {
        if self.peak_bytes() >= TRIMMED_BYTES_MIN {
            #[cfg(all(target_os = "linux", target_env = "gnu"))]
            // SAFETY: `malloc_trim` takes no pointers, locks each heap, and changes only free
            // memory.
            unsafe {
                libc::malloc_trim(0);
            }
        }
    }

    /// The two peaks are added, because an allocator may keep what one thread has freed from the
    /// other threads.
    fn peak_bytes(self) -> usize {
        self.balance().map_or(0, |it| {
            it.allocated_peak.load(Relaxed) + it.reported_peak.load(Relaxed)
        })
    }

    fn balance(self) -> Option<&'static Balance> {
        if self.0 == Self::NONE.0 {
            None
        } else {
            Some(&BALANCES[self.0 as usize])
        }
    }

    fn charge(self, size: usize) {
        if let Some(balance) = self.balance() {
            let before = balance.allocated.fetch_add(cost(size), Relaxed);
            raise(&balance.allocated_peak, before + cost(size));
        }
    }

    fn refund(self, size: usize) {
        if let Some(balance) = self.balance() {
            balance.allocated.fetch_sub(cost(size), Relaxed);
        }
    }
}

impl MemoryGauge for MemoryAccount {
    fn is_exceeded(&self) -> bool {
        // The transport starts the session's thread. The first call precedes any connection.
        self.pay_for_this_thread();
        !self.has_room_for(0)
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

/// What a block takes with its tag, and with the header and the rounding of a usual allocator.
const fn cost(size: usize) -> usize {
    if size < 24 {
        32
    } else {
        (size + 9).next_multiple_of(16)
    }
}

/// Creates a block of `size` bytes and its tag by `allocate`, and charges it to the calling thread.
///
/// # Safety
/// `allocate` must return null, or a block with the layout that it is given.
unsafe fn tagged(size: usize, align: usize, allocate: impl FnOnce(Layout) -> *mut u8) -> *mut u8 {
    // The counter is already destroyed while a thread exits.
    let _ = COUNT.try_with(|count| count.set(count.get() + 1));
    let block = Layout::from_size_align(size + 1, align).map_or(ptr::null_mut(), allocate);
    if !block.is_null() {
        let payer = MemoryAccount::of_this_thread();
        payer.charge(size);
        block.expose_provenance();
        // SAFETY: the block has `size + 1` bytes.
        unsafe { block.add(size).write(payer.0) };
    }
    block
}

/// Returns the account of a block, and the pointer and the layout that include the tag. The
/// caller's pointer is valid only for the requested size.
///
/// # Safety
/// The block must be alive, and must come from [`tagged`] with this size and alignment.
unsafe fn read_tag(block: *mut u8, layout: Layout) -> (MemoryAccount, *mut u8, Layout) {
    let block = ptr::with_exposed_provenance_mut::<u8>(block.addr());

    // SAFETY: `tagged` has validated this layout and written this byte.
    unsafe {
        let whole = Layout::from_size_align_unchecked(layout.size() + 1, layout.align());
        (MemoryAccount(block.add(layout.size()).read()), block, whole)
    }
}

// SAFETY: every call is forwarded to the system allocator, with the same alignment and one more
// byte, which the caller never touches. The counters do not allocate and have no destructors.
unsafe impl GlobalAlloc for Counting {
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the size is not zero.
        unsafe { tagged(layout.size(), layout.align(), |it| System.alloc(it)) }
    }

    #[inline(never)]
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: the caller passes a block of this allocator, with its layout.
        unsafe {
            let (payer, pointer, whole) = read_tag(pointer, layout);
            payer.refund(layout.size());
            System.dealloc(pointer, whole);
        }
    }

    #[inline(never)]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the size is not zero.
        unsafe { tagged(layout.size(), layout.align(), |it| System.alloc_zeroed(it)) }
    }

    #[inline(never)]
    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        // SAFETY: the caller passes a block of this allocator, with its layout. `tagged` validates
        // the new size.
        unsafe {
            let (payer, pointer, whole) = read_tag(pointer, layout);
            tagged(new_size, layout.align(), |new| {
                let block = System.realloc(pointer, whole, new.size());
                if !block.is_null() {
                    payer.refund(layout.size());
                }
                block
            })
        }
    }
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    use super::*;

    #[test]
    fn a_block_is_charged_to_its_account_until_anyone_frees_it() {
        let account = MemoryAccount::open();
        let allocated = || account.balance().unwrap().allocated.load(Relaxed);
        account.pay_for_this_thread();
        let mut block = black_box(vec![0_u8; 100]);
        block.resize(5_000, u8::MAX);
        MemoryAccount::NONE.pay_for_this_thread();
        let _unrelated = black_box(block.clone());
        assert_eq!(allocated(), cost(5_000));
        drop(black_box(block));
        assert_eq!(allocated(), 0);

        account.report(SESSION_MEMORY_MAX - cost(5_000));
        assert!(account.has_room_for(0) && !account.has_room_for(1));
        account.report(SESSION_MEMORY_MAX - cost(5_000) + 1);
        account.report(0);
        assert!(!account.has_room_for(0) && MemoryAccount::open().has_room_for(1));
    }
}
