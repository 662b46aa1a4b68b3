//! The interface between a benchmark and the tool that measures it.

/// A routine that is measured round after round.
pub(crate) trait Benchmark {
    /// The input of a round.
    type Input;
    /// The output of a round, which is dropped outside of the measurement.
    type Output;

    /// Whether an input must be consumed before the next one is created.
    #[allow(dead_code, reason = "only criterion makes inputs ahead")]
    const IN_TURN: bool = false;

    /// Prepares the next round, not measured.
    fn input(&mut self) -> Self::Input;

    /// The measured routine.
    fn run(&mut self, input: Self::Input) -> Self::Output;
}

/// A tool that measures benchmarks.
pub(crate) trait BenchmarkVisitor {
    /// Measures a benchmark; `make` creates it.
    fn visit<B: Benchmark>(&mut self, name: &str, make: impl Fn() -> B);
}

/// A benchmark that calls a function with the same state in every round.
pub(crate) struct Repeated<T, F> {
    state: T,
    run: F,
}

impl<T, O, F: Fn(&mut T) -> O> Repeated<T, F> {
    pub(crate) const fn new(state: T, run: F) -> Self {
        Self { state, run }
    }
}

impl<T, O, F: Fn(&mut T) -> O> Benchmark for Repeated<T, F> {
    type Input = ();
    type Output = O;

    fn input(&mut self) {}

    fn run(&mut self, (): ()) -> O {
        (self.run)(std::hint::black_box(&mut self.state))
    }
}
