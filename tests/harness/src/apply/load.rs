//! The workload that a Godot process has to apply.

use std::time::Duration;

use synced_protocol::{limits::MAX_TRANSACTION_STEPS, mutation::Lane};

use super::frame_times::CountedFrames;
use crate::split::split_evenly;

/// An apply budget that no load can exhaust.
const NO_BUDGET: Duration = Duration::from_secs(1);
/// The frame rate of a game.
const FRAMES_HZ: u32 = 90;
/// The maximum commit rate. The server shares the machine with the measured process.
const COMMITS_HZ_MAX: u32 = 4_500;

/// The changes that a Godot process has to apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ApplyLoad {
    /// The lane on which the properties are written.
    pub lane: Lane,
    /// The number of properties that change at once, each on a different node.
    pub updates: u32,
    /// The number of updates per commit, at most [`MAX_TRANSACTION_STEPS`]. Ignored for live
    /// values.
    pub per_commit: u32,
    /// The frame rate. A load arrives within one frame only if the server can process it in that
    /// time.
    pub frames_hz: u32,
    /// The number of frames from one load to the next.
    pub every: u32,
    /// The apply budget of a frame.
    pub budget: Duration,
}

impl ApplyLoad {
    /// Confirmed properties with one commit each, which is the most expensive case. Large loads are
    /// sent less often than every frame, so that the server is not the bottleneck.
    #[must_use]
    pub const fn confirmed(updates: u32) -> Self {
        let loads_hz = COMMITS_HZ_MAX / updates;
        let frames_hz = if loads_hz < 30 { loads_hz } else { FRAMES_HZ };
        Self {
            lane: Lane::Confirmed,
            updates,
            per_commit: 1,
            frames_hz,
            every: frames_hz.div_ceil(loads_hz),
            budget: NO_BUDGET,
        }
    }

    /// Confirmed properties in each frame, in commits of the largest size.
    #[must_use]
    pub const fn transactions(updates: u32) -> Self {
        Self {
            lane: Lane::Confirmed,
            updates,
            per_commit: MAX_TRANSACTION_STEPS as u32,
            frames_hz: FRAMES_HZ,
            every: 1,
            budget: NO_BUDGET,
        }
    }

    /// Live values in each frame.
    #[must_use]
    pub const fn live(updates: u32) -> Self {
        Self {
            lane: Lane::Live,
            ..Self::transactions(updates)
        }
    }

    /// The same load five times a second, with this apply budget.
    #[must_use]
    pub const fn within(self, budget: Duration) -> Self {
        Self {
            budget,
            every: FRAMES_HZ / 5,
            ..self
        }
    }

    pub(super) fn counted(&self) -> CountedFrames {
        match self.lane {
            _ if self.budget < NO_BUDGET => CountedFrames::Some,
            // If every frame has a load, each may get the end of one and the start of the next.
            Lane::Confirmed | Lane::Spawn if self.every > 1 => CountedFrames::All,
            Lane::Confirmed | Lane::Spawn | Lane::Live | Lane::Body => CountedFrames::About,
        }
    }

    /// The number of events in a load: one for each change, and one for the end of each commit.
    pub(super) fn event_count(&self, writers: u32) -> u64 {
        let commits = |updates: u32| match self.lane {
            Lane::Confirmed | Lane::Spawn => updates.div_ceil(self.per_commit),
            Lane::Live | Lane::Body => 0,
        };
        let shares = split_evenly(self.updates as usize, writers as usize);
        let updates = shares.map(|share| share.len() as u32);
        updates
            .map(|updates| u64::from(updates + commits(updates)))
            .sum()
    }
}

/// Returns the name of the property that is written on a lane.
pub(super) const fn written_property(lane: Lane) -> &'static str {
    match lane {
        Lane::Confirmed | Lane::Spawn => "color",
        Lane::Live | Lane::Body => "transform",
    }
}
