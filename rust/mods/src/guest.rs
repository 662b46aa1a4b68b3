//! Reads and writes a guest's memory. No guest address can reach outside it.

use crate::{limits::MESSAGE_ADDRESSES, memory::Memory};

/// A guest's memory, starting at address 0.
#[derive(Clone, Copy)]
pub(crate) struct GuestMemory<'a>(pub(crate) &'a [u8]);

impl<'a> GuestMemory<'a> {
    pub(crate) fn bytes(self, at: u64, count: usize) -> Option<&'a [u8]> {
        self.0.get(usize::try_from(at).ok()?..)?.get(..count)
    }

    pub(crate) fn u32(self, at: u64) -> Option<u32> {
        let bytes = self.bytes(at, 4)?.first_chunk()?;
        Some(u32::from_le_bytes(*bytes))
    }

    pub(crate) fn u64(self, at: u64) -> Option<u64> {
        let bytes = self.bytes(at, 8)?.first_chunk()?;
        Some(u64::from_le_bytes(*bytes))
    }

    /// The NUL-terminated string at an address, without the NUL, truncated to `bytes_max` bytes.
    pub(crate) fn text(self, at: u64, bytes_max: usize) -> Option<&'a [u8]> {
        let at = usize::try_from(at).ok()?;
        let rest = self.0.get(at..).filter(|rest| at > 0 && !rest.is_empty())?;
        let rest = &rest[..rest.len().min(bytes_max)];
        let end = rest.iter().position(|byte| *byte == 0);
        Some(&rest[..end.unwrap_or(rest.len())])
    }
}

/// A bump allocator that writes to the server's region of a guest's memory.
pub(crate) struct GuestWriter<'a> {
    memory: &'a mut Memory,
    next: usize,
    /// A reusable buffer.
    scratch: Vec<u8>,
}

impl<'a> GuestWriter<'a> {
    pub(crate) const fn new(memory: &'a mut Memory, next: usize) -> Self {
        Self {
            memory,
            next,
            scratch: Vec::new(),
        }
    }

    /// The first free address.
    pub(crate) const fn next(&self) -> usize {
        self.next
    }

    /// Allocates `bytes` bytes, aligned for any type. Returns `None` if the region is full.
    pub(crate) fn take(&mut self, bytes: usize) -> Option<usize> {
        let at = self.next;
        let end = at.checked_add(bytes)?.checked_next_multiple_of(8)?;
        (end <= MESSAGE_ADDRESSES.end).then(|| {
            self.memory.open_message(at, end);
            self.next = end;
            at
        })
    }

    /// Writes to an address that was [allocated](Self::take).
    pub(crate) fn put(&mut self, at: usize, bytes: &[u8]) {
        self.memory.put(at, bytes);
    }

    /// Writes a NUL-terminated string, and returns its address.
    pub(crate) fn text(&mut self, text: &str) -> Option<u64> {
        let at = self.take(text.len() + 1)?;
        self.put(at, text.as_bytes());
        self.put(at + text.len(), &[0]);
        Some(at as u64)
    }

    pub(crate) fn memory(&self) -> &[u8] {
        self.memory.bytes()
    }

    /// Calls `write` with an empty buffer whose allocation is reused.
    pub(crate) fn with_scratch<R>(
        &mut self,
        write: impl FnOnce(&mut Self, &mut Vec<u8>) -> R,
    ) -> R {
        let mut scratch = std::mem::take(&mut self.scratch);
        scratch.clear();
        let result = write(self, &mut scratch);
        self.scratch = scratch;
        result
    }
}
