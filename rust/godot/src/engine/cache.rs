//! Asks the CPU to load memory that is about to be used, without waiting for it.
#![allow(unsafe_code)]

use godot::{classes::Node, prelude::*};

const LINE_BYTES: usize = 64;
/// The start of an engine object, which has its signals and its script.
const OBJECT_BYTES: usize = 4 * LINE_BYTES;

/// The address of an engine object. It is never dereferenced, so the object may have been freed.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ObjectAddress(usize);

impl ObjectAddress {
    pub(crate) fn of(node: &Gd<Node>) -> Self {
        Self(node.obj_sys().addr())
    }

    pub(crate) fn prefetch(self) {
        prefetch_range(self.0, OBJECT_BYTES);
    }
}

/// Prefetches a value, but not what it points to.
pub(crate) fn prefetch<T: ?Sized>(value: &T) {
    prefetch_range(std::ptr::from_ref(value).addr(), size_of_val(value));
}

fn prefetch_range(start: usize, bytes: usize) {
    let mut line = start - start % LINE_BYTES;
    while line < start + bytes {
        // SAFETY: a prefetch is only a hint. It accepts any address, and changes no state.
        #[cfg(target_arch = "x86_64")]
        unsafe {
            std::arch::asm!("prefetcht0 [{}]", in(reg) line, options(nostack, preserves_flags));
        }
        // SAFETY: as above.
        #[cfg(target_arch = "aarch64")]
        unsafe {
            std::arch::asm!(
                "prfm pldl1keep, [{}]",
                in(reg) line,
                options(nostack, preserves_flags)
            );
        }
        line += LINE_BYTES;
    }
}
