//! Compares hand replication by `SyncedNode` and by Godot's `MultiplayerSynchronizer` under the
//! same bad network conditions. The metric is the error of the hands that a remote player sees.
//!
//! Every difference between the setups favors `MultiplayerSynchronizer`. Its packets cross one bad
//! link, while `SyncedNode`'s cross two, one on each side of the server. Its sender has the true
//! pose in every frame. Its errors are computed with the constant lag that minimizes each metric,
//! while `SyncedNode`'s are computed at the session time that it reports.

mod comparison;
mod errors;
mod frames;
mod measurement;
mod truth;

pub use comparison::{HandsComparison, recorded_frames, round};
pub use errors::{Errors, best_errors, errors_at};
pub use frames::{HandsFrame, PAUSE_MSEC_MAX, ShownHand, longest_pause_msec};
pub use measurement::{Bandwidth, BuiltInResult, Measurement, SyncedResult};
pub use truth::GroundTruth;

/// The names of the entries of [`HandsFrame::hands`].
pub const HANDS: [&str; 2] = ["Left", "Right"];

/// The settings of `SyncedNode`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tuning {
    /// The name shown in tables.
    pub name: &'static str,
    /// `SyncedSession.batch_interval_msec`.
    pub batch_interval_msec: u32,
    /// `SyncedSession.tracker_redundancy`.
    pub redundancy: u32,
    /// `SyncedNode.tracker_precision`.
    pub precision: u32,
    /// `SyncedSession.playout_delay_min_msec`.
    pub playout_delay_min_msec: u32,
}

impl Tuning {
    /// The addon's default settings.
    pub const DEFAULT: Self = Self {
        name: "defaults",
        batch_interval_msec: 4,
        redundancy: 2,
        precision: 1,
        playout_delay_min_msec: 10,
    };
    /// Uses no more bandwidth than `MultiplayerSynchronizer` for the same hands. The playout delay
    /// covers two consecutive lost datagrams.
    pub const THRIFTY: Self = Self {
        name: "thrifty",
        batch_interval_msec: 33,
        redundancy: 3,
        precision: 2,
        playout_delay_min_msec: 110,
    };
}
