//! The error type of the tests, the benchmarks and the demo: a human-readable message.

use std::{
    fmt,
    io::{self, Write},
    process::ExitCode,
};

/// An error message of one or more lines.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure(String);

/// A result whose error is a [`Failure`].
pub type Outcome<T = ()> = Result<T, Failure>;

/// Prints the error, if any, and returns the program's exit code.
pub fn exit_code(outcome: Outcome) -> ExitCode {
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// Prints a line, bypassing the test harness's output capture.
///
/// # Errors
/// Fails if standard error is closed.
pub fn print_uncaptured(text: &str) -> Outcome {
    writeln!(io::stderr(), "{text}").map_err(Failure::of("standard error"))
}

impl Failure {
    /// Creates a failure with this message.
    pub fn new(text: impl fmt::Display) -> Self {
        Self(text.to_string())
    }

    /// Creates the failure for a measurement that machine load has invalidated. The test does not
    /// pass. `scripts/test` reports it as skipped if `scripts/lib/suites.sh` lists it as a
    /// measurement.
    pub fn inconclusive(reason: impl fmt::Display) -> Self {
        Self(format!("INCONCLUSIVE: {reason}"))
    }

    /// Turns an I/O error into a failure that names the `action`.
    pub fn of(action: impl fmt::Display) -> impl FnOnce(io::Error) -> Self {
        move |error| Self(format!("{action}: {error}"))
    }

    /// Appends a section with diagnostic details to the message.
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

/// Shows the plain message, because the test harness prints a returned error with `Debug`.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Failure {}
