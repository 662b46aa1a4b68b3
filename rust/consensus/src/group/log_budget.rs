//! [`LogBudget`]: divides a server's memory for log entries among its groups.

use crate::config::RaftConfig;

/// Up to this many groups may each keep a log of the configured size. More groups share that total.
const FULL_LOGS_MAX: usize = 16;
/// The smallest share of a group, in bytes.
const SHARE_BYTES_MIN: usize = 64 * 1024;

/// The log sizes at which groups take snapshots.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LogBudget {
    /// The bytes of entries that each group may keep.
    pub(crate) share_bytes: usize,
    /// A group with new entries takes a snapshot once all groups together have written this many
    /// bytes since its last snapshot.
    pub(crate) span_bytes: u64,
}

impl LogBudget {
    pub(crate) fn new(config: &RaftConfig, groups: usize) -> Self {
        let (kept_max, groups) = (config.log_bytes_kept_max, groups.max(1));
        let share = kept_max.saturating_mul(FULL_LOGS_MAX) / groups;
        Self {
            share_bytes: share.max(SHARE_BYTES_MIN).min(kept_max),
            span_bytes: kept_max.saturating_mul(2 * groups.min(FULL_LOGS_MAX)) as u64,
        }
    }
}
