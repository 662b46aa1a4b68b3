//! Counts the allocations of all benchmarks. Prints one line per benchmark: the name, the number of
//! counted rounds, and the allocations and allocated bytes of those rounds.

#[path = "../work/mod.rs"]
mod work;

use std::hint::black_box;

use allocation_counter::{AllocationInfo, measure};
use work::{Benchmark, BenchmarkVisitor, ROUNDS, WARM_UP_ROUNDS};

struct AllocationPrinter;

impl BenchmarkVisitor for AllocationPrinter {
    fn visit<B: Benchmark>(&mut self, name: &str, make: impl Fn() -> B) {
        let mut benchmark = make();
        for _ in 0..WARM_UP_ROUNDS {
            let input = benchmark.input();
            drop(black_box(benchmark.run(input)));
        }
        let mut all = AllocationInfo::default();
        for _ in 0..ROUNDS {
            let mut input = Some(benchmark.input());
            let mut output = None;
            all += measure(|| output = input.take().map(|input| benchmark.run(input)));
            drop(black_box(output));
        }
        let (count, bytes) = (all.count_total, all.bytes_total);
        println!("{name} {ROUNDS} {count} {bytes}");
    }
}

fn main() {
    work::visit_all(&mut AllocationPrinter);
}
