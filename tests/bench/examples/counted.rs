//! Runs one benchmark, with the counted rounds in a separate function. `synced-bench instructions`
//! runs this program under callgrind.
//!
//! Usage: `counted NAME`

#[path = "../work/mod.rs"]
mod work;

use std::{env, hint::black_box, process::ExitCode};

use work::{Benchmark, BenchmarkVisitor, ROUNDS, WARM_UP_ROUNDS};

/// Callgrind finds this function by name: see `COUNTED_FUNCTION` in `src/instructions`.
#[inline(never)]
fn only_this_is_counted<B: Benchmark>(benchmark: &mut B, input: B::Input) -> B::Output {
    benchmark.run(input)
}

/// Runs the benchmark with the given name.
struct Counted {
    name: String,
    found: bool,
}

impl BenchmarkVisitor for Counted {
    fn visit<B: Benchmark>(&mut self, name: &str, make: impl Fn() -> B) {
        if name != self.name {
            return;
        }
        self.found = true;
        let mut benchmark = make();
        for _ in 0..WARM_UP_ROUNDS {
            let input = benchmark.input();
            drop(black_box(benchmark.run(input)));
        }
        for _ in 0..ROUNDS {
            let input = benchmark.input();
            drop(black_box(only_this_is_counted(&mut benchmark, input)));
        }
    }
}

fn main() -> ExitCode {
    let name = env::args().nth(1).unwrap_or_default();
    let mut counted = Counted { name, found: false };
    work::visit_all(&mut counted);
    if counted.found {
        return ExitCode::SUCCESS;
    }
    eprintln!("error: no benchmark named \"{}\"", counted.name);
    ExitCode::from(2)
}
