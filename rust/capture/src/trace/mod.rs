//! Records controller samples to files, and plays them back.
//!
//! A trace is a text file with one sample per line, in chronological order.
//! `addons/synced_node/docs/trace_format.md` describes the fields and their units.

mod format;
mod line;
mod playback;
mod recording;
mod writer;

pub use playback::TracePlayback;
pub use recording::{FinishedRecording, Recording};
