//! Writes a recording to its file, on a thread of its own.

use std::{
    io::{self, BufWriter, Write},
    thread,
    time::Duration,
};

use rtrb::Consumer;
use synced_protocol::input::InputFrame;

use super::{
    format::{HEADER, LINE_BYTES_MAX},
    line,
};

/// Samples of this time are written together. If the game crashes, they may be missing.
const PAUSE: Duration = Duration::from_millis(50);

/// Writes samples until the ring is empty and abandoned.
///
/// # Errors
/// Those of the disk. No more samples are read then.
pub(super) fn write(mut samples: Consumer<InputFrame>, file: impl Write) -> io::Result<()> {
    let mut file = BufWriter::new(file);
    file.write_all(HEADER.as_bytes())?;
    let mut text = String::with_capacity(LINE_BYTES_MAX);
    loop {
        // Read before the ring is emptied, so that no sample in between is left there.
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
        thread::park_timeout(PAUSE);
    }
}
