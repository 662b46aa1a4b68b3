//! A guest's memory: page permissions, and the reset before each call.

use std::ops::Range;

use crate::{
    fault::Fault,
    limits::{MEMORY_BYTES, MESSAGE_ADDRESSES, STACK_ADDRESSES},
    program::MemoryPart,
};

pub(crate) const PAGE_BYTES: usize = 4096;
const PAGES: usize = MEMORY_BYTES / PAGE_BYTES;

/// The guest's memory, starting at address 0. Unwritten bytes are zero.
#[derive(Debug)]
pub(crate) struct Memory {
    bytes: Vec<u8>,
    pages: Vec<Page>,
    written: Box<WrittenPages>,
    /// The initial contents.
    parts: Vec<MemoryPart>,
}

/// A page's state, with one bit each for readable, writable and dirty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Page {
    /// Not mapped.
    Missing = 0,
    Readable = 0b001,
    /// Readable and writable, with its initial contents.
    Fresh = 0b011,
    /// Readable, writable and dirty.
    Written = 0b111,
}

/// The list of pages that are [`Page::Written`], without duplicates. JIT-compiled code depends on
/// this layout.
#[derive(Debug)]
#[repr(C)]
struct WrittenPages {
    count: u32,
    /// Has one spare slot: JIT-compiled code always stores the page after the last entry, and
    /// increments `count` only if the page is new.
    pages: [u32; PAGES + 1],
}

impl WrittenPages {
    fn push(&mut self, page: usize) {
        self.pages[self.count as usize] = page as u32;
        self.count += 1;
    }
}

impl Memory {
    /// Creates a memory with the given code, constants and variables.
    pub(crate) fn new(parts: Vec<MemoryPart>) -> Self {
        let mut bytes = vec![0; MEMORY_BYTES];
        let mut pages = vec![Page::Missing; PAGES];
        for part in &parts {
            let access = if part.is_writable {
                Page::Fresh
            } else {
                Page::Readable
            };
            pages[pages_of(part.addresses.start, part.addresses.end)].fill(access);
            bytes[part.addresses.clone()][..part.initial.len()].copy_from_slice(&part.initial);
        }
        pages[pages_of(STACK_ADDRESSES.start, STACK_ADDRESSES.end)].fill(Page::Fresh);
        Self {
            bytes,
            pages,
            written: Box::new(WrittenPages {
                count: 0,
                pages: [0; PAGES + 1],
            }),
            parts,
        }
    }

    /// Undoes all writes.
    pub(crate) fn reset(&mut self) {
        let count = std::mem::take(&mut self.written.count);
        for page in &self.written.pages[..count as usize] {
            let page = *page as usize;
            let start = page * PAGE_BYTES;
            self.bytes[start..start + PAGE_BYTES].fill(0);
            let is_message = MESSAGE_ADDRESSES.contains(&start);
            self.pages[page] = if is_message {
                Page::Missing
            } else {
                Page::Fresh
            };
            for part in self.parts.iter().filter(|part| part.is_writable) {
                let from = part.addresses.start.max(start);
                let to = (part.addresses.start + part.initial.len()).min(start + PAGE_BYTES);
                if from < to {
                    let initial =
                        &part.initial[from - part.addresses.start..to - part.addresses.start];
                    self.bytes[from..to].copy_from_slice(initial);
                }
            }
        }
    }

    /// The pages written since the last reset, with their addresses.
    #[cfg(test)]
    pub(crate) fn written(&self) -> impl Iterator<Item = (usize, &[u8])> {
        let pages = &self.written.pages[..self.written.count as usize];
        pages.iter().map(|page| {
            let start = *page as usize * PAGE_BYTES;
            (start, &self.bytes[start..start + PAGE_BYTES])
        })
    }

    /// The total size of the pages written since the last reset, in bytes.
    pub(crate) const fn written_bytes(&self) -> usize {
        self.written.count as usize * PAGE_BYTES
    }

    /// The initial contents.
    #[cfg(feature = "jit")]
    pub(crate) fn parts(&self) -> &[MemoryPart] {
        &self.parts
    }

    /// Raw pointers for JIT-compiled code, which must uphold this module's invariant: a page is
    /// marked as written before it is modified.
    #[cfg(feature = "jit")]
    pub(crate) fn raw(&mut self) -> RawMemory {
        RawMemory {
            bytes: self.bytes.as_mut_ptr(),
            pages: self.pages.as_mut_ptr().cast(),
            written: (&raw mut *self.written).cast(),
        }
    }

    /// All bytes.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Performs a guest's load.
    #[inline]
    pub(crate) fn load<const N: usize>(&self, at: u64) -> Option<[u8; N]> {
        let at = usize::try_from(at).ok()?;
        let bytes = self.bytes.get(at..)?.first_chunk()?;
        let is_there =
            |address: usize| self.pages.get(address / PAGE_BYTES) != Some(&Page::Missing);
        (is_there(at) && is_there(at + N - 1)).then_some(*bytes)
    }

    /// Performs a guest's store.
    #[inline]
    pub(crate) fn store<const N: usize>(&mut self, at: u64, bytes: [u8; N]) -> Result<(), Fault> {
        let at = usize::try_from(at).map_err(|_| Fault::Memory)?;
        let is_written =
            |address: usize| self.pages.get(address / PAGE_BYTES) == Some(&Page::Written);
        if !is_written(at) || !is_written(at.checked_add(N - 1).ok_or(Fault::Memory)?) {
            self.writable(at, N).ok_or(Fault::Memory)?;
        }
        let place = self.bytes.get_mut(at..).and_then(<[u8]>::first_chunk_mut);
        *place.ok_or(Fault::Memory)? = bytes;
        Ok(())
    }

    /// Returns a range for writing, or `None` if the guest may not write all of it.
    pub(crate) fn writable(&mut self, at: usize, count: usize) -> Option<&mut [u8]> {
        let end = at.checked_add(count)?;
        let pages = pages_of(at, end);
        let is_writable = |page: &Page| matches!(page, Page::Fresh | Page::Written);
        if !self.pages.get(pages.clone())?.iter().all(is_writable) {
            return None;
        }
        self.open(pages);
        self.bytes.get_mut(at..end)
    }

    /// Maps a range of the input region as readable and writable.
    pub(crate) fn open_message(&mut self, at: usize, end: usize) {
        self.open(pages_of(at, end));
    }

    fn open(&mut self, pages: Range<usize>) {
        for page in pages {
            if self.pages[page] != Page::Written {
                self.pages[page] = Page::Written;
                self.written.push(page);
            }
        }
    }

    /// Writes the server's data to a range that is already marked as written.
    pub(crate) fn put(&mut self, at: usize, bytes: &[u8]) {
        if let Some(place) = self.bytes.get_mut(at..at + bytes.len()) {
            place.copy_from_slice(bytes);
        }
    }
}

/// Pointers to a memory's `MEMORY_BYTES` bytes, its table of [`Page`]s, and its [`WrittenPages`].
#[cfg(feature = "jit")]
#[derive(Debug, Clone, Copy)]
pub(crate) struct RawMemory {
    pub(crate) bytes: *mut u8,
    pub(crate) pages: *mut u8,
    pub(crate) written: *mut u32,
}

const fn pages_of(start: usize, end: usize) -> Range<usize> {
    start / PAGE_BYTES..end.div_ceil(PAGE_BYTES)
}
