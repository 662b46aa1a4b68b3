//! Writes a recording to its file, on a dedicated thread.

use std::{
    io::{self, BufWriter, Write},
    time::Duration,
};

use rtrb::Consumer;
use synced_protocol::input::InputFrame;
use synced_transport::worker;

use super::{
    format::{HEADER, LINE_BYTES_MAX},
    line,
};

/// Samples are batched for this long before they are written. A crash may lose the last batch.
const PAUSE: Duration = Duration::from_millis(50);

/// Writes samples until the ring buffer is empty and its producer is dropped.
///
/// # Errors
/// Returns the first I/O error, and stops reading samples.
pub(super) fn write(mut samples: Consumer<InputFrame>, file: impl Write) -> io::Result<()> {
    let mut file = BufWriter::new(file);
    file.write_all(HEADER.as_bytes())?;
    let mut text = String::with_capacity(LINE_BYTES_MAX);
    loop {
        // Check this before draining the ring buffer, so that no late sample is left in it.
        let is_last = samples.is_abandoned();
        while let Ok(sample) = samples.pop() {
            text.clear();
            line::append(&sample, &mut text);
            file.write_all(text.as_bytes())?;
        }
        file.flush()?;
        if is_last {
            return Ok(());
        }
        worker::park(Some(PAUSE));
    }
}
