//! The simulator finds injected bugs, and replays its runs.

#![expect(clippy::panic, clippy::unwrap_used, reason = "tests fail by panicking")]

mod injected_bugs;
mod quic;
mod runs;
