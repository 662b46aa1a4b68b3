//! Decoders are safe for any input and enforce the limits.

#![expect(clippy::panic, clippy::unwrap_used, reason = "tests fail by panicking")]

mod any_bytes;
mod limits;
mod memory;
mod versions;
