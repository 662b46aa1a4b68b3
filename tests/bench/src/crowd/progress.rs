//! Progress reports of a running crowd.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::result::ErrorCounts;

/// The phase of a measurement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CrowdPhase {
    /// Players join until every player sees all others.
    #[default]
    Gather,
    /// Players write; nothing is measured yet.
    WarmUp,
    /// Players write and latency is measured.
    Counted,
    /// Players have stopped writing, and receive the operations still in flight.
    CoolDown,
}

impl fmt::Display for CrowdPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Gather => "while joining",
            Self::WarmUp => "during warm-up",
            Self::Counted => "during the measurement",
            Self::CoolDown => "during cool-down",
        })
    }
}

/// The progress of one process, or the sum of several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The current phase.
    #[serde(rename = "part")]
    pub(crate) phase: CrowdPhase,
    /// Players in the session.
    pub(crate) joined: usize,
    /// The fewest players that any player sees, including itself; `None` before the first join.
    pub(crate) sees_min: Option<usize>,
    /// Confirmed operations written in the measured phase.
    pub(crate) confirmed_made: u64,
    /// Confirmed operations received from others.
    pub(crate) confirmed_seen: u64,
    /// Live operations received from others.
    pub(crate) live_seen: u64,
    /// Errors so far.
    pub(crate) broken: ErrorCounts,
}

impl Progress {
    /// Adds the progress of another process.
    pub(crate) fn merge(&mut self, other: &Self) {
        self.phase = self.phase.min(other.phase);
        self.joined += other.joined;
        self.sees_min = match (self.sees_min, other.sees_min) {
            (Some(mine), Some(others)) => Some(mine.min(others)),
            (mine, others) => mine.or(others),
        };
        self.confirmed_made += other.confirmed_made;
        self.confirmed_seen += other.confirmed_seen;
        self.live_seen += other.live_seen;
        self.broken.merge(&other.broken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_progress_has_the_phase_of_the_slowest_process() {
        let ahead = Progress {
            phase: CrowdPhase::Counted,
            joined: 4,
            sees_min: Some(7),
            ..Progress::default()
        };
        let behind = Progress {
            phase: CrowdPhase::Gather,
            joined: 3,
            sees_min: Some(5),
            ..Progress::default()
        };
        let mut both = ahead;
        both.merge(&behind);
        assert_eq!((both.phase, both.sees_min), (CrowdPhase::Gather, Some(5)));
        assert_eq!(both.joined, 7);
        let mut with_empty = ahead;
        with_empty.merge(&Progress::default());
        assert_eq!(with_empty.sees_min, Some(7));
    }
}
