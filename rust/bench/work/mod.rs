//! Micro-benchmarks of the shipped code. Deterministic: data from formulas and seeds, time as an argument, one thread.

mod batches;
mod benchmark;
mod client;
mod codec;
mod consensus;
mod fixtures;
mod samples;
mod server;
mod session;
mod world;

pub(crate) use benchmark::{Benchmark, BenchmarkVisitor};

/// Rounds before the counted ones: buffers have grown by then, and no collection that grows in every round reallocates while it is counted.
#[allow(dead_code, reason = "criterion has rounds of its own")]
pub(crate) const WARM_UP_ROUNDS: usize = 70;
/// Counted rounds.
#[allow(dead_code, reason = "criterion has rounds of its own")]
pub(crate) const ROUNDS: usize = 32;

/// Visits all benchmarks. Names are `part/what/count`.
pub(crate) fn visit_all(visitor: &mut impl BenchmarkVisitor) {
    batches::visit(visitor);
    client::visit(visitor);
    codec::visit(visitor);
    consensus::visit(visitor);
    server::visit(visitor);
    world::visit(visitor);
}
