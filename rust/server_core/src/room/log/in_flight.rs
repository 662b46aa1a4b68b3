//! Log entries that are appended but not committed yet.

use std::collections::VecDeque;

use synced_protocol::{hlc::HlcTimestamp, id::LogIndex, time::Micros};

/// The indexes and timestamps of the entries, both ascending.
#[derive(Debug, Default)]
pub(crate) struct InFlight(VecDeque<(LogIndex, HlcTimestamp)>);

impl InFlight {
    pub(crate) fn appended(&mut self, log_index: LogIndex, hlc: HlcTimestamp) {
        self.0.push_back((log_index, hlc));
    }

    /// Removes all entries up to `hlc`, and calls `record` with the time at which each was
    /// appended.
    pub(crate) fn committed(&mut self, hlc: HlcTimestamp, mut record: impl FnMut(Micros)) {
        while let Some((_, appended)) = self.0.pop_front_if(|entry| entry.1 <= hlc) {
            record(appended.physical());
        }
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// The last entry that was proposed before `moment`.
    pub(crate) fn last_before(&self, moment: Micros) -> Option<LogIndex> {
        let count = self.0.partition_point(|entry| entry.1.physical() < moment);
        Some(self.0.get(count.checked_sub(1)?)?.0)
    }
}
