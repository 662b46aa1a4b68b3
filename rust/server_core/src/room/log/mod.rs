//! Queues changes that the log cannot append right now: too much is uncommitted, or leadership is being transferred.

use synced_protocol::{
    message::{Change, LogEntry},
    time::Micros,
};

use crate::{config::APPEND_QUEUE_MAX, server::Server};

impl Server {
    /// Timestamps a change and appends it to the log, or queues it until the log accepts it.
    pub(crate) fn append(&mut self, now: Micros, change: Change) {
        if !self.append_queue.is_empty() {
            self.append_queue.push_back(change);
        } else if let Err(entry) = self.try_append(now, change) {
            self.append_queue.push_back(entry.change);
        }
    }

    /// Appends as many queued changes as the log accepts.
    pub(crate) fn flush_append_queue(&mut self, now: Micros) {
        while let Some(change) = self.append_queue.pop_front() {
            if let Err(entry) = self.try_append(now, change) {
                return self.append_queue.push_front(entry.change);
            }
        }
    }

    /// The number of changes that wait for the log.
    pub(crate) fn queued(&self) -> usize {
        if self.append_queue.is_memory_full() {
            APPEND_QUEUE_MAX
        } else {
            self.append_queue.len()
        }
    }

    /// What was appended and is not committed may be lost, or counts no more.
    pub(crate) fn forget_appended(&mut self) {
        self.in_flight.clear();
        self.append_queue.clear();
        self.rules.forget_log();
    }

    fn try_append(&mut self, now: Micros, change: Change) -> Result<(), LogEntry> {
        let hlc = self.stamp(now);
        let entry = LogEntry { hlc, change };
        let foreseen = self.foresees().then(|| entry.clone());
        let log_index = self.log.append(entry)?;
        if let Some(entry) = foreseen {
            self.foresee(log_index, &entry);
        }
        self.in_flight.appended(log_index, hlc);
        Ok(())
    }
}
