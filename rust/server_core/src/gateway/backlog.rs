//! The frames that wait to be sent to a client that is catching up.

use std::{
    collections::VecDeque,
    iter, mem,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use synced_protocol::{
    control, error::DecodeError, limits::MAX_FRAME_BYTES, link::UNSENT_STEP_BYTES,
    message::ServerMessage, rate_limit::TokenBucket, time::Micros,
};
use synced_world::{PlannedPart, World};

use super::ledger::price;
use crate::config::{
    BACKLOG_FRAME_OVERHEAD_BYTES, BACKLOG_TURN_BYTES, Limits, SNAPSHOT_PART_BYTES,
};

/// The number of encoded parts that are kept for the other receivers of their snapshots.
const RECENT_PARTS_MAX: usize = 32;

/// A frame in a backlog.
#[derive(Debug, Clone)]
pub(crate) enum Pending {
    Frame(Bytes),
    /// A part of a snapshot, which is encoded only when the client is ready for it.
    Part(Arc<PlannedPart>),
}

impl From<Bytes> for Pending {
    fn from(frame: Bytes) -> Self {
        Self::Frame(frame)
    }
}

impl Pending {
    /// The size of the frame, as far as it is known.
    const fn frame_bytes(&self) -> usize {
        match self {
            Self::Frame(frame) => frame.len(),
            Self::Part(_) => SNAPSHOT_PART_BYTES,
        }
    }

    /// The memory, including the handle and its allocation.
    fn memory_bytes(&self) -> usize {
        let content = match self {
            Self::Frame(frame) => frame.len(),
            Self::Part(part) => part.memory_bytes(),
        };
        content + 2 * size_of::<Bytes>()
    }
}

/// Encodes the parts of snapshots. Clients that read at the same pace share the frames.
#[derive(Debug, Default)]
pub(super) struct PartEncoder {
    recent: VecDeque<(Weak<PlannedPart>, Bytes)>,
}

impl PartEncoder {
    /// Returns the frame, and adds the price of encoding it to `work`.
    pub(super) fn encode(
        &mut self,
        part: &Arc<PlannedPart>,
        work: &mut usize,
    ) -> Result<Bytes, DecodeError> {
        self.recent.retain(|(known, _)| known.strong_count() > 0);
        if let Some((_, frame)) = self
            .recent
            .iter()
            .find(|(known, _)| known.as_ptr() == Arc::as_ptr(part))
        {
            return Ok(frame.clone());
        }
        let frame = control::encode(&ServerMessage::Snapshot(part.write()))?;
        *work += price::part(part.node_count(), SNAPSHOT_PART_BYTES);
        if Arc::strong_count(part) > 1 {
            self.recent.truncate(RECENT_PARTS_MAX - 1);
            self.recent
                .push_front((Arc::downgrade(part), frame.clone()));
        }
        Ok(frame)
    }
}

/// The memory that waits for one client, here and in the transport, in bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lag {
    /// The frames that no other client may need.
    pub(super) own: usize,
    /// The frames that went to all players of the room.
    pub(super) broadcast: usize,
    /// The nodes that the world has replaced since the client's snapshot, which still needs them.
    pub(super) retained: usize,
}

/// Frames that wait to be sent to one client.
///
/// A frame is normally sent at once. Snapshots, missed frames and any frames queued behind them are
/// paced, so that neither the transport's queue nor the live lane is flooded. Clients with a
/// backlog take turns, and get none while they do not read.
#[derive(Debug)]
pub(crate) struct Backlog {
    frames: VecDeque<Pending>,
    /// The frames that were published during a snapshot. They are held back until the snapshot is
    /// complete.
    after_snapshot: Option<VecDeque<Pending>>,
    bytes: usize,
    bytes_max: usize,
    pace: TokenBucket,
    /// When the next frames may be sent.
    next_turn_at: Micros,
    /// The cost of the frames that were added since the last turn, or after a snapshot.
    added_cost: usize,
    /// The bytes that wait in the transport.
    unsent_bytes: usize,
    /// An upper bound on [`Lag::own`].
    own_bytes: usize,
    /// The number of planned parts among the frames.
    parts: usize,
    /// The world's count of retained bytes and its memory, when the last snapshot began.
    frozen: (u64, usize),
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
            unsent_bytes: 0,
            own_bytes: 0,
            parts: 0,
            frozen: (0, 0),
        }
    }

    /// Whether frames can be sent directly.
    pub(crate) fn is_empty(&self) -> bool {
        self.frames.is_empty() && self.after_snapshot.is_none()
    }

    /// Whether the client reads more slowly than the server sends.
    pub(super) const fn is_stalled(&self) -> bool {
        self.unsent_bytes > 0
    }

    pub(super) const fn set_unsent(&mut self, bytes: usize) {
        self.unsent_bytes = bytes;
    }

    /// Records a published frame that does not go to all players.
    pub(super) const fn count_own(&mut self, frame: &Bytes) {
        self.own_bytes = self
            .own_bytes
            .saturating_add(frame.len() + 2 * size_of::<Bytes>());
    }

    /// Returns what waits for the client, given the world's current count of retained bytes.
    pub(super) fn measure(&mut self, retained_bytes: u64) -> Lag {
        let bytes = self.bytes + self.unsent_bytes;
        self.own_bytes = self.own_bytes.min(bytes + UNSENT_STEP_BYTES);
        let (retained_before, world_bytes) = self.frozen;
        let retained = retained_bytes
            .saturating_sub(retained_before)
            .min(world_bytes as u64);
        Lag {
            own: self.own_bytes.min(bytes),
            broadcast: bytes.saturating_sub(self.own_bytes),
            retained: if self.parts > 0 || self.awaits_snapshot() {
                retained as usize
            } else {
                0
            },
        }
    }

    /// Queues a published frame. The frame's size is added to the send budget, so that the client
    /// catches up however fast new commits arrive.
    pub(crate) fn push(&mut self, frame: Bytes) -> Result<(), BacklogFull> {
        self.pace.refund(frame.len());
        self.added_cost += cost(frame.len());
        let frame = Pending::Frame(frame);
        self.bytes += frame.memory_bytes();
        self.after_snapshot
            .as_mut()
            .unwrap_or(&mut self.frames)
            .push_back(frame);
        self.check_size()
    }

    /// Holds back published frames until [`Self::end_snapshot`].
    pub(crate) fn begin_snapshot(&mut self, world: &World) {
        self.frozen = (world.effort().retained_bytes, world.amount().memory_bytes);
        self.after_snapshot = Some(VecDeque::new());
    }

    pub(crate) const fn awaits_snapshot(&self) -> bool {
        self.after_snapshot.is_some()
    }

    /// Queues a missed frame or a snapshot part, ahead of the frames that were published since the
    /// snapshot began.
    pub(crate) fn push_missed(&mut self, frame: Pending) -> Result<(), BacklogFull> {
        self.bytes += frame.memory_bytes();
        self.own_bytes += frame.memory_bytes();
        self.parts += usize::from(matches!(frame, Pending::Part(_)));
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
        self.parts = 0;
    }

    const fn check_size(&self) -> Result<(), BacklogFull> {
        if self.bytes > self.bytes_max {
            return Err(BacklogFull);
        }
        Ok(())
    }

    /// Takes the frames that may be sent in this turn.
    pub(crate) fn take_due(
        &mut self,
        now: Micros,
        mut encode: impl FnMut(&Arc<PlannedPart>) -> Result<Bytes, DecodeError>,
    ) -> impl Iterator<Item = Result<Bytes, DecodeError>> {
        let mut left = 0;
        if self.next_turn_at <= now && !self.is_stalled() {
            left = BACKLOG_TURN_BYTES;
            if self.after_snapshot.is_none() && self.parts == 0 {
                left += mem::take(&mut self.added_cost);
            }
        }
        iter::from_fn(move || {
            let may_go = |next: &mut Pending| left > 0 && self.pace.has(now, next.frame_bytes());
            let next = self.frames.pop_front_if(may_go)?;
            self.bytes -= next.memory_bytes();
            left = left.saturating_sub(cost(next.frame_bytes()));
            let frame = match next {
                Pending::Frame(frame) => Ok(frame),
                Pending::Part(part) => {
                    self.parts -= 1;
                    encode(&part).inspect(|frame| self.own_bytes += frame.len())
                }
            };
            Some(frame.inspect(|frame| self.pace.overdraw(now, frame.len())))
        })
    }

    /// Schedules the next turn, unless one is already scheduled, or nothing can be sent.
    /// `after_others` returns the time of the first free turn.
    pub(crate) fn schedule_turn(
        &mut self,
        now: Micros,
        after_others: impl FnOnce() -> Micros,
    ) -> Option<Micros> {
        let next = self
            .frames
            .front()
            .filter(|_| self.next_turn_at <= now && !self.is_stalled())?;
        self.next_turn_at = self.pace.ready_at(next.frame_bytes()).max(after_others());
        Some(self.next_turn_at)
    }
}

/// The cost of a frame in a turn.
const fn cost(frame_bytes: usize) -> usize {
    frame_bytes + BACKLOG_FRAME_OVERHEAD_BYTES
}
