//! Writes command results to standard output.

use std::{
    io::{self, Write as _},
    time::SystemTime,
};

use jiff::Timestamp;

use crate::exit::{Exit, Failure};

/// Prints and flushes the text.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| Failure::new(Exit::Internal, format!("standard output: {error}")))
}

/// Formats a time as RFC 3339, in UTC and with whole seconds.
pub(crate) fn date(time: SystemTime) -> String {
    format!("{:.0}", Timestamp::try_from(time).unwrap_or(Timestamp::MAX))
}
