//! The micro-benchmarks, timed by criterion: `cargo bench -p synced-bench --features criterion
//! --bench micro -- [PART OF A NAME]`.

#[path = "../work/mod.rs"]
mod work;

use std::cell::{LazyCell, RefCell};

use criterion::{BatchSize, Criterion, criterion_group, criterion_main};
use work::{Benchmark, BenchmarkVisitor};

struct Clocked<'a>(&'a mut Criterion);

impl BenchmarkVisitor for Clocked<'_> {
    fn visit<B: Benchmark>(&mut self, name: &str, make: impl Fn() -> B) {
        let benchmark = LazyCell::new(|| RefCell::new(make()));
        let size = if B::IN_TURN {
            BatchSize::PerIteration
        } else {
            BatchSize::SmallInput
        };
        self.0.bench_function(name, |bencher| {
            bencher.iter_batched(
                || benchmark.borrow_mut().input(),
                |input| benchmark.borrow_mut().run(input),
                size,
            );
        });
    }
}

fn micro(criterion: &mut Criterion) {
    work::visit_all(&mut Clocked(criterion));
}

criterion_group!(benches, micro);
criterion_main!(benches);
