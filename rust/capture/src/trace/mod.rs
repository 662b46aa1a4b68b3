//! Records the samples of controllers to files, and plays them.
//!
//! A trace is a text file with one sample per line, in order of time. `addons/synced_node/docs/trace_format.md` has the fields and
//! their units.

mod format;
mod line;
mod playback;
mod recording;
mod writer;

pub use playback::TracePlayback;
pub use recording::{FinishedRecording, Recording};
