//! The resource limits and memory layout of a mod.

use std::ops::Range;

/// The maximum size of an ELF file, in bytes.
pub const MAX_PROGRAM_BYTES: usize = 4 << 20;
/// The maximum combined size of a mod's code, constants and variables, in bytes.
pub(crate) const MAX_PROGRAM_MEMORY_BYTES: usize = 16 << 20;
/// The size of a mod's address space, which holds its program, 128 KiB of stack, and its input.
pub const MEMORY_BYTES: usize = 32 << 20;
/// The addresses of a program's code, constants and variables.
pub(crate) const PROGRAM_ADDRESSES: Range<usize> = 0x1_0000..0x1_0000 + MAX_PROGRAM_MEMORY_BYTES;
/// The stack, which grows downward.
pub(crate) const STACK_ADDRESSES: Range<usize> =
    MESSAGE_ADDRESSES.start - (128 << 10)..MESSAGE_ADDRESSES.start;
/// The region in which the server writes a mod's input.
pub(crate) const MESSAGE_ADDRESSES: Range<usize> = MEMORY_BYTES - (4 << 20)..MEMORY_BYTES;
/// The maximum number of instructions for deciding on one transaction: a few milliseconds.
pub const FUEL: u64 = 2_000_000;
/// The maximum number of bytes that a mod may print per transaction.
pub const MAX_PRINTED_BYTES: usize = 4096;
/// The maximum length of a rejection reason, in bytes.
pub const MAX_REASON_BYTES: usize = synced_protocol::limits::MAX_REASON_BYTES;
