//! The error type of the tests and the demo: text for people.

use std::{
    fmt,
    io::{self, Write},
    process::ExitCode,
};

use synced_bench::BenchError;

/// An error as text of one or more lines.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure(String);

/// A result that fails with a text.
pub type Outcome<T = ()> = Result<T, Failure>;

/// The exit code of a program, after printing the error.
pub fn exit_code(outcome: Outcome) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Prints a line although the test harness captures what tests print.
///
/// # Errors
/// When standard error is closed.
pub fn print_uncaptured(text: &str) -> Outcome {
    writeln!(io::stderr(), "{text}").map_err(Failure::of("standard error"))
}

impl Failure {
    /// A failure with this text.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// A measurement that the machine disturbed too much to be judged. The test does not pass;
    /// `scripts/test` reports it as skipped if `scripts/lib/suites.sh` lists it as a measurement.
    pub fn inconclusive(reason: impl fmt::Display) -> Self {
        Self(format!("INCONCLUSIVE: {reason}"))
    }

    /// Turns an I/O error into a failure that names the `action`.
    pub fn of(action: impl fmt::Display) -> impl FnOnce(io::Error) -> Self {
        move |error| Self(format!("{action}: {error}"))
    }

    /// The same failure with lines below it that help to understand it.
    #[must_use]
    pub fn with(self, heading: &str, lines: &str) -> Self {
        Self(format!("{self}\n--- {heading} ---\n{}", lines.trim_end()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The plain text, since a test that returns a failure prints it with `Debug`.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Failure {}

impl From<BenchError> for Failure {
    fn from(error: BenchError) -> Self {
        Self::new(error.to_string())
    }
}
