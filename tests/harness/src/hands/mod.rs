//! Compares hand replication by `SyncedNode` and by Godot's `MultiplayerSynchronizer` under the
//! same bad network conditions. The metric is the [accuracy](crate::accuracy) of the hands that a
//! remote player sees.
//!
//! The packets of both systems cross two equal links. `SyncedNode`'s server is between them.

mod comparison;
mod errors;
mod frames;
mod measurement;
mod truth;

pub use comparison::{HandsComparison, HandsSetup, recorded_frames};
pub use errors::Errors;
pub use frames::{HandsFrame, PAUSE_MSEC_MAX, ShownHand, longest_pause_msec};
pub use measurement::{Bandwidth, BuiltInResult, Measurement, SyncedResult};
pub use truth::GroundTruth;

/// The names of the entries of [`HandsFrame::hands`].
pub const HANDS: [&str; 2] = ["Left", "Right"];
