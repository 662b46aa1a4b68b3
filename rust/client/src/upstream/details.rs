//! The details of one tracker that wait for a datagram.

use rtrb::Consumer;
use synced_protocol::{input::Detail, time::Micros};

use crate::{clock::ClockSync, limits::DETAIL_WAIT_MAX};

/// The newest unsent detail of each kind. The source decides how often they are sent.
#[derive(Debug)]
pub(super) struct DetailQueue {
    source: Consumer<Detail>,
    /// Each with the local time since which its kind has waited, the longest first.
    waiting: Vec<(Micros, Detail)>,
}

impl DetailQueue {
    pub(super) const fn new(source: Consumer<Detail>) -> Self {
        Self {
            source,
            waiting: Vec::new(),
        }
    }

    pub(super) fn read(&mut self, now: Micros, clock: &ClockSync) {
        while let Ok(detail) = self.source.pop() {
            let since = detail.sampled_at().min(now);
            let detail = detail.at(clock.session_time(since));
            match self
                .waiting
                .iter_mut()
                .find(|(_, waiting)| waiting.kind() == detail.kind())
            {
                Some((_, older)) => *older = detail,
                None => self.waiting.push((since, detail)),
            }
        }
    }

    /// Whether to write a detail now. A packet of its own would double its cost.
    pub(super) fn is_due(&self, now: Micros, is_datagram_begun: bool) -> bool {
        self.waiting
            .first()
            .is_some_and(|(since, _)| is_datagram_begun || now.since(*since) >= DETAIL_WAIT_MAX)
    }

    pub(super) fn first(&self) -> Option<&Detail> {
        self.waiting.first().map(|(_, detail)| detail)
    }

    /// Removes the [first](Self::first) detail.
    pub(super) fn sent(&mut self) {
        self.waiting.drain(..self.waiting.len().min(1));
    }

    pub(super) fn clear(&mut self) {
        while self.source.pop().is_ok() {}
        self.waiting.clear();
    }
}
