//! The state of one client's connection: handshake, rate limits and send backlog.

use std::{collections::VecDeque, iter, mem, net::SocketAddr};

use bytes::Bytes;
use synced_protocol::{
    id::PlayerId,
    limits::MAX_FRAME_BYTES,
    message::{JoinKeyHash, NetworkHash},
    time::Micros,
};

use crate::{
    config::{BACKLOG_FRAME_OVERHEAD_BYTES, BACKLOG_TURN_BYTES, LEADER_QUERIES, Limits},
    interest::UnwantedNodes,
    packet_loss::{LossReport, UplinkLossMeter},
    rate_limit::{RateLimiter, TokenBucket},
};

#[derive(Debug)]
pub(crate) struct Connection {
    /// The client's address.
    pub(crate) remote: SocketAddr,
    pub(crate) network: NetworkHash,
    pub(crate) state: ConnectionState,
    /// Whether it was ever [`Watching`](ConnectionState::Watching): it may not know yet that its hello was answered.
    pub(crate) has_watched: bool,
    /// Whether it was sent the first frame, the only one with a preface.
    pub(crate) has_sent_first_frame: bool,
    pub(crate) limiters: RateLimiters,
    pub(crate) unwanted: UnwantedNodes,
    pub(crate) uplink_loss: UplinkLossMeter,
    pub(crate) loss_report: Option<LossReport>,
    pub(crate) backlog: Backlog,
    /// Datagrams to be sent with the next relay batch.
    pub(crate) batched: Vec<Bytes>,
}

/// The progress of a client's handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionState {
    /// It has not sent its first frame.
    AwaitingHello,
    /// It is told who leads, and every change of that.
    Watching,
    /// It waits until its player's join is committed.
    AwaitingJoin(JoinKeyHash),
    /// It waits for the world, or until this server has all that it has.
    Joining(PlayerId),
    /// It was welcomed and receives every commit.
    Joined(PlayerId),
}

impl Connection {
    pub(crate) fn new(
        (remote, network): (SocketAddr, NetworkHash),
        limits: &Limits,
        now: Micros,
    ) -> Self {
        Self {
            remote,
            network,
            state: ConnectionState::AwaitingHello,
            has_watched: false,
            has_sent_first_frame: false,
            limiters: RateLimiters::new(limits, now),
            unwanted: UnwantedNodes::default(),
            uplink_loss: UplinkLossMeter::new(),
            loss_report: None,
            backlog: Backlog::new(limits, now),
            batched: Vec::new(),
        }
    }

    /// Whether this server serves or will serve it.
    pub(crate) const fn is_of_player(&self) -> bool {
        !matches!(
            self.state,
            ConnectionState::AwaitingHello | ConnectionState::Watching
        )
    }

    pub(crate) const fn is_joined(&self) -> bool {
        matches!(self.state, ConnectionState::Joined(_))
    }
}

/// The rate limits of what a client sends.
#[derive(Debug)]
pub(crate) struct RateLimiters {
    pub(crate) bytes: TokenBucket,
    pub(crate) proposals: RateLimiter,
    pub(crate) interests: TokenBucket,
    pub(crate) leader_queries: TokenBucket,
    pub(crate) datagrams: RateLimiter,
}

impl RateLimiters {
    const fn new(limits: &Limits, now: Micros) -> Self {
        Self {
            bytes: TokenBucket::new(limits.bytes, now),
            proposals: RateLimiter::new(limits.proposals, now),
            interests: TokenBucket::new(limits.interests, now),
            leader_queries: TokenBucket::new(LEADER_QUERIES, now),
            datagrams: RateLimiter::new(limits.datagrams, now),
        }
    }
}

/// Frames that wait to be sent to one client.
///
/// Normally a frame is sent at once. A snapshot, what a returning player missed, and all that is published after them are
/// paced, and clients take turns, so that neither the transport's queue nor the live lane is flooded.
#[derive(Debug)]
pub(crate) struct Backlog {
    frames: VecDeque<Bytes>,
    /// Frames to be sent after the snapshot, while parts of that are still to come.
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
    const fn new(limits: &Limits, now: Micros) -> Self {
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

    /// Queues a published frame. It raises the pace by its own size, so that a client catches up however much is published
    /// meanwhile.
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

    /// Lets published frames wait until [`Self::end_snapshot`].
    pub(crate) fn begin_snapshot(&mut self) {
        self.after_snapshot = Some(VecDeque::new());
    }

    pub(crate) const fn awaits_snapshot(&self) -> bool {
        self.after_snapshot.is_some()
    }

    /// Queues what a client has missed, or the next part of its snapshot, ahead of what was published since the snapshot was
    /// begun.
    pub(crate) fn push_missed(&mut self, frame: Bytes) -> Result<(), BacklogFull> {
        self.bytes += queued_bytes(&frame);
        self.frames.push_back(frame);
        self.check_size()
    }

    /// Queues the published frames behind the last part.
    pub(crate) fn end_snapshot(&mut self) {
        self.frames
            .extend(self.after_snapshot.take().into_iter().flatten());
    }

    /// Drops everything, with an unfinished snapshot.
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

    /// Schedules the next turn, unless one is scheduled already or nothing waits. `after_others` returns the first free turn.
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

/// How much of a turn a frame uses up.
const fn cost(frame: &Bytes) -> usize {
    frame.len() + BACKLOG_FRAME_OVERHEAD_BYTES
}

/// The memory that a queued frame takes: a short one is mostly its handle and its allocation.
const fn queued_bytes(frame: &Bytes) -> usize {
    frame.len() + 2 * size_of::<Bytes>()
}
