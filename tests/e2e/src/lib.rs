//! Outside programs that only the end-to-end tests in `tests` need. Everything that tests share
//! with the benchmarks and the demo is in [`synced_harness`].

pub mod browser;
pub mod redis;
