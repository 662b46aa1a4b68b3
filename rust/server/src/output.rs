//! Writes command results to standard output.

use std::io::{self, Write as _};

use crate::exit::{Exit, Failure};

/// Prints and flushes the text.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| Failure::new(Exit::Internal, format!("standard output: {error}")))
}
