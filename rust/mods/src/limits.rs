//! What a mod may use.

use std::ops::Range;

/// The bytes of an ELF file.
pub const MAX_PROGRAM_BYTES: usize = 4 << 20;
/// The bytes of a mod's code, constants and variables together.
pub(crate) const MAX_PROGRAM_MEMORY_BYTES: usize = 16 << 20;
/// The address space of a mod: its program, 128 KiB of stack, and its input.
pub const MEMORY_BYTES: usize = 32 << 20;
/// Where a program and its variables lie.
pub(crate) const PROGRAM_ADDRESSES: Range<usize> = 0x1_0000..0x1_0000 + MAX_PROGRAM_MEMORY_BYTES;
/// The stack, which grows towards lower addresses.
pub(crate) const STACK_ADDRESSES: Range<usize> =
    MESSAGE_ADDRESSES.start - (128 << 10)..MESSAGE_ADDRESSES.start;
/// Where a mod is told what it is to decide on.
pub(crate) const MESSAGE_ADDRESSES: Range<usize> = MEMORY_BYTES - (4 << 20)..MEMORY_BYTES;
/// The instructions that a mod may take to decide on one transaction: a few milliseconds.
pub const FUEL: u64 = 2_000_000;
/// The bytes of what a mod prints about one transaction.
pub const MAX_PRINTED_BYTES: usize = 4096;
/// The bytes of the reason for which a mod rejects a transaction.
pub const MAX_REASON_BYTES: usize = synced_protocol::limits::MAX_REASON_BYTES;
