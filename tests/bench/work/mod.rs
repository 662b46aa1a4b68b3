//! Micro-benchmarks of the shipped code. Deterministic: data from formulas and seeds, time as an
//! argument, one thread.

mod batches;
mod benchmark;
mod client;
mod codec;
mod consensus;
mod fixtures;
mod samples;
mod server;
mod session;
mod sketch;
mod world;

pub(crate) use benchmark::{Benchmark, BenchmarkVisitor};

/// Rounds before the counted ones. By then buffers have grown, and collections that grow every
/// round do not reallocate during the count.
#[allow(dead_code, reason = "criterion has rounds of its own")]
pub(crate) const WARM_UP_ROUNDS: usize = 70;
/// Counted rounds.
#[allow(dead_code, reason = "criterion has rounds of its own")]
pub(crate) const ROUNDS: usize = 32;

/// Visits all benchmarks. Names have the form `component/operation/count`.
pub(crate) fn visit_all(visitor: &mut impl BenchmarkVisitor) {
    batches::visit(visitor);
    client::visit(visitor);
    codec::visit(visitor);
    consensus::visit(visitor);
    server::visit(visitor);
    sketch::visit(visitor);
    world::visit(visitor);
}
