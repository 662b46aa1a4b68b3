//! Samples, stores and records VR controller input, independently of the engine.
//!
//! ```text
//! openxr::SampledSession --+                 +--> TrackerFeed (network thread)
//! CaptureThread -----------+-> SampleWriter -+
//! the engine's own input --+                 +--> SampleReader -> ControllerHistory, Recording
//! ```
//! The sampling threads run at 1 kHz. Samples reach their readers through lock-free ring buffers.

pub mod buttons;
mod capture_thread;
mod controller_history;
pub mod details;
mod gestures;
mod handover;
mod histogram;
mod monotonic_clock;
pub mod openxr;
mod pace_meter;
mod pacing;
mod rings;
mod sampling_check;
mod sampling_rate;
mod synthetic;
mod target;
#[cfg(test)]
mod test_motion;
mod trace;
mod velocity_check;

pub use capture_thread::{CaptureThread, SampleSource, join_all};
pub use controller_history::ControllerHistory;
pub use gestures::{Gestures, Joints};
pub use rings::{SampleReader, SampleWriter, sample_rings};
pub use sampling_check::{RetrySchedule, SamplingCheck, SamplingFault};
pub use sampling_rate::SamplingRate;
pub use synthetic::Synthetic;
pub use target::{TrackerSource, TrackerTarget};
pub use trace::{FinishedRecording, Recording, TracePlayback};
pub use velocity_check::VelocityCheck;
