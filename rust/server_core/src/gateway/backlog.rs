//! The frames that wait to be sent to a client that is catching up.

use std::{collections::VecDeque, iter, mem};

use bytes::Bytes;
use synced_protocol::{limits::MAX_FRAME_BYTES, rate_limit::TokenBucket, time::Micros};

use crate::config::{BACKLOG_FRAME_OVERHEAD_BYTES, BACKLOG_TURN_BYTES, Limits};

/// Frames that wait to be sent to one client.
///
/// A frame is normally sent at once. Snapshots, missed frames and any frames queued behind them are
/// paced, so that neither the transport's queue nor the live lane is flooded. Clients with a
/// backlog take turns.
#[derive(Debug)]
pub(crate) struct Backlog {
    frames: VecDeque<Bytes>,
    /// The frames that were published during a snapshot. They are held back until the snapshot is
    /// complete.
    after_snapshot: Option<VecDeque<Bytes>>,
    bytes: usize,
    bytes_max: usize,
    pace: TokenBucket,
    /// When the next frames may be sent.
    next_turn_at: Micros,
    /// The cost of the frames that were added since the last turn, or after a snapshot.
    added_cost: usize,
}

/// The backlog exceeds its size limit.
#[derive(Debug)]
pub(crate) struct BacklogFull;

impl Backlog {
    pub(crate) const fn new(limits: &Limits, now: Micros) -> Self {
        Self {
            frames: VecDeque::new(),
            after_snapshot: None,
            bytes: 0,
            bytes_max: limits.backlog_bytes_max,
            pace: TokenBucket::new(
                limits.snapshot_bytes.with_burst_min(MAX_FRAME_BYTES as u32),
                now,
            ),
            next_turn_at: now,
            added_cost: 0,
        }
    }

    /// Whether frames can be sent directly.
    pub(crate) fn is_empty(&self) -> bool {
        self.frames.is_empty() && self.after_snapshot.is_none()
    }

    /// Queues a published frame. The frame's size is added to the send budget, so that the client
    /// catches up however fast new commits arrive.
    pub(crate) fn push(&mut self, frame: Bytes) -> Result<(), BacklogFull> {
        self.bytes += queued_bytes(&frame);
        self.pace.refund(frame.len());
        self.added_cost += cost(&frame);
        self.after_snapshot
            .as_mut()
            .unwrap_or(&mut self.frames)
            .push_back(frame);
        self.check_size()
    }

    /// Holds back published frames until [`Self::end_snapshot`].
    pub(crate) fn begin_snapshot(&mut self) {
        self.after_snapshot = Some(VecDeque::new());
    }

    pub(crate) const fn awaits_snapshot(&self) -> bool {
        self.after_snapshot.is_some()
    }

    /// Queues a missed frame or a snapshot part, ahead of the frames that were published since the
    /// snapshot began.
    pub(crate) fn push_missed(&mut self, frame: Bytes) -> Result<(), BacklogFull> {
        self.bytes += queued_bytes(&frame);
        self.frames.push_back(frame);
        self.check_size()
    }

    /// Queues the held-back frames behind the snapshot's last part.
    pub(crate) fn end_snapshot(&mut self) {
        self.frames
            .extend(self.after_snapshot.take().into_iter().flatten());
    }

    /// Drops all frames and any unfinished snapshot.
    pub(crate) fn clear(&mut self) {
        self.frames.clear();
        self.after_snapshot = None;
        self.bytes = 0;
    }

    const fn check_size(&self) -> Result<(), BacklogFull> {
        if self.bytes > self.bytes_max {
            return Err(BacklogFull);
        }
        Ok(())
    }

    /// Takes the frames that may be sent in this turn.
    pub(crate) fn take_due(&mut self, now: Micros) -> impl Iterator<Item = Bytes> {
        let mut left = 0;
        if self.next_turn_at <= now {
            left = BACKLOG_TURN_BYTES;
            if self.after_snapshot.is_none() {
                left += mem::take(&mut self.added_cost);
            }
        }
        iter::from_fn(move || {
            let may_go = |frame: &mut Bytes| left > 0 && self.pace.take(now, frame.len());
            let frame = self.frames.pop_front_if(may_go)?;
            self.bytes -= queued_bytes(&frame);
            left = left.saturating_sub(cost(&frame));
            Some(frame)
        })
    }

    /// Schedules the next turn, unless a turn is already scheduled or the backlog is empty.
    /// `after_others` returns the time of the first free turn.
    pub(crate) fn schedule_turn(
        &mut self,
        now: Micros,
        after_others: impl FnOnce() -> Micros,
    ) -> Option<Micros> {
        let next = self.frames.front().filter(|_| self.next_turn_at <= now)?;
        self.next_turn_at = self.pace.ready_at(next.len()).max(after_others());
        Some(self.next_turn_at)
    }
}

/// The cost of a frame in a turn.
const fn cost(frame: &Bytes) -> usize {
    frame.len() + BACKLOG_FRAME_OVERHEAD_BYTES
}

/// The memory of a queued frame, including its handle and its allocation.
const fn queued_bytes(frame: &Bytes) -> usize {
    frame.len() + 2 * size_of::<Bytes>()
}
