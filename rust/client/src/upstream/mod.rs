//! Sends this player's live property values and tracker samples, and controls the send rate.
//!
//! Data is batched until the oldest item has waited for
//! [`send_interval`](crate::config::LiveConfig::send_interval) or a datagram is full. Without
//! trackers, changes are normally sent at the end of their frame. They wait if a datagram was sent
//! within the interval, or if the frame also made a proposal. The oldest data is written first, so
//! nothing starves under the rate limit.

mod delta_buffer;
mod latest_value;
mod node_names;
mod noise;
mod positions;
mod redundancy;
mod resend_buffer;
mod sample_source;
mod thinning;
mod tracker_sender;

use bytes::{Bytes, BytesMut};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    live::{Fit, LiveWriter, Loss, MAX_UP_DATAGRAM_BYTES},
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
    value::Value,
};
use synced_world::World;

pub(crate) use self::node_names::NodeNames;
use self::{
    delta_buffer::DeltaBuffer,
    positions::PositionReports,
    redundancy::{Redundancy, end_to_end_loss},
    tracker_sender::{TrackerSender, TrackerStream, WriteContext},
};
use crate::{
    clock::ClockSync,
    config::LiveConfig,
    feed::TrackerFeed,
    limits::{
        LIVE_BURST_BYTES_MAX, LIVE_BURST_DATAGRAMS_MAX, LIVE_DATAGRAMS_PER_SECOND_MAX,
        TRACKERS_MAX, UNCERTAIN_BEFORE_LOSS,
    },
    server_discovery::Interruption,
    stats::SessionMeter,
};

/// Datagrams are allocated in chunks of this size; a chunk is freed when all of its datagrams are
/// sent.
const CHUNK_BYTES: usize = 32 * 1024;

/// The live lane from this client to its server.
#[derive(Debug)]
pub(crate) struct Upstream {
    config: LiveConfig,
    deltas: DeltaBuffer,
    trackers: Vec<TrackerSender>,
    positions: PositionReports,
    redundancy: Redundancy,
    bytes: TokenBucket,
    datagrams: TokenBucket,
    /// The limit of congestion control, in bytes per second.
    rate_limit: Option<u32>,
    writer: LiveWriter,
    chunk: BytesMut,
    sequence: u32,
    /// The time at which to read the trackers next.
    tick_at: Micros,
    flushed_at: Micros,
    /// Whether the frame has ended, so that pending changes can be sent without further batching.
    has_frame_ended: bool,
}

/// The next block to write.
#[derive(Debug, Clone, Copy)]
enum NextBlock {
    Delta,
    Tracker(usize, TrackerStream),
}

impl Upstream {
    pub(crate) fn new(config: LiveConfig) -> Self {
        let config = config.within_limits();
        Self {
            redundancy: Redundancy::new(&config),
            config,
            deltas: DeltaBuffer::default(),
            trackers: Vec::new(),
            positions: PositionReports::default(),
            bytes: TokenBucket::new(
                RateLimit::new(config.bytes_per_second_max, LIVE_BURST_BYTES_MAX),
                Micros::ZERO,
            ),
            datagrams: TokenBucket::new(
                RateLimit::new(LIVE_DATAGRAMS_PER_SECOND_MAX, LIVE_BURST_DATAGRAMS_MAX),
                Micros::ZERO,
            ),
            writer: LiveWriter::with_precision(config.precision),
            chunk: BytesMut::new(),
            rate_limit: None,
            sequence: 0,
            tick_at: Micros::ZERO,
            flushed_at: Micros::ZERO,
            has_frame_ended: false,
        }
    }

    /// Sets a live value. Returns `false` if it is too large or there are too many values.
    pub(crate) fn set(
        &mut self,
        now: Micros,
        (node, property): (NodeId, PropertyId),
        stamp: Micros,
        value: Value,
    ) -> bool {
        self.deltas.set(now, (node, property), stamp, value)
    }

    /// Sets the global position of a streamed node, in meters.
    pub(crate) fn set_position(&mut self, node: NodeId, position: [f32; 3]) {
        if position.iter().all(|number| number.is_finite()) {
            self.positions.set(node, position.into());
        }
    }

    /// Stops sending live values of a node.
    pub(crate) fn forget(&mut self, node: NodeId) {
        if self.trackers.iter().all(|tracker| tracker.node() != node) {
            self.positions.remove(node);
        }
        self.deltas.forget(node);
    }

    /// Drops a live value that is not newer than a confirmed write at session time `at`.
    pub(crate) fn superseded(&mut self, key: (NodeId, PropertyId), at: Micros) {
        self.deltas.superseded(key, at);
    }

    /// Records the end of the game's frame. Only samples can arrive before the next frame.
    pub(crate) fn end_frame(&mut self, now: Micros) {
        let has_waited = now.since(self.flushed_at) >= self.config.send_interval;
        self.has_frame_ended = has_waited && self.trackers.is_empty();
    }

    /// Resends the node's values, because other players may have missed them.
    pub(crate) fn resend(&mut self, now: Micros, node: NodeId) {
        self.deltas.resend(now, node);
    }

    /// Attaches a tracker. Returns `false` if there are too many trackers.
    pub(crate) fn attach(&mut self, node: NodeId, feed: TrackerFeed) -> bool {
        if let Some(tracker) = self
            .trackers
            .iter_mut()
            .find(|tracker| tracker.node() == node)
        {
            tracker.replace(feed);
            return true;
        }
        let room = self.trackers.len() < TRACKERS_MAX;
        if room {
            self.trackers.push(TrackerSender::new(node, feed));
        }
        room
    }

    pub(crate) fn detach(&mut self, node: NodeId) {
        for tracker in &mut self.trackers {
            if tracker.node() == node {
                tracker.finish();
            }
        }
    }

    /// Removes a despawned node.
    pub(crate) fn remove(&mut self, node: NodeId) {
        self.positions.remove(node);
        self.deltas.forget(node);
        self.trackers.retain(|tracker| tracker.node() != node);
    }

    /// Handles a replaced world by dropping removed nodes and the values of nodes that this player
    /// no longer owns. Nodes in neither world are kept, because their spawn may be pending.
    pub(crate) fn replaced(&mut self, player: PlayerId, before: &World, world: &World) {
        let gone = |id: NodeId| before.node(id).is_some() && world.node(id).is_none();
        self.trackers.retain(|tracker| !gone(tracker.node()));
        self.deltas.retain(|id| match world.node(id) {
            Some(node) => {
                world.may_stream(player, node)
                    && before.node(id).is_none_or(|old| old.has_shape_of(node))
            }
            None => !gone(id),
        });
    }

    /// Handles a new connection. Values sent since the last message from the previous server, at
    /// `last_received_at`, are resent immediately. All other values are resent within
    /// `refresh_interval`. After a long interruption, old samples are dropped.
    pub(crate) fn connected(
        &mut self,
        now: Micros,
        refresh_interval: Micros,
        after: Interruption,
        last_received_at: Micros,
    ) {
        self.deltas.set_refresh_interval(refresh_interval);
        self.deltas
            .resend_since(now, last_received_at - UNCERTAIN_BEFORE_LOSS);
        for tracker in &mut self.trackers {
            tracker.connected(now, after);
        }
        self.tick_at = now;
    }

    /// Updates the redundancy from the measured loss on the uplink and on the downlinks of `others`
    /// players.
    pub(crate) fn learn_loss(&mut self, now: Micros, up: Loss, peers: Loss, others: usize) {
        self.redundancy
            .learn(now, end_to_end_loss(up, peers, others));
    }

    /// Applies the limit of congestion control, in bytes per second.
    pub(crate) fn limit_rate(&mut self, now: Micros, limit: Option<u32>) {
        self.rate_limit = limit;
        let rate = self
            .config
            .bytes_per_second_max
            .min(limit.unwrap_or(u32::MAX));
        self.bytes.set_rate(now, rate);
    }

    pub(crate) const fn rate_limit(&self) -> Option<u32> {
        self.rate_limit
    }

    /// The number of previous batches that each datagram repeats.
    pub(crate) fn redundancy(&self, now: Micros) -> u8 {
        self.redundancy.within(self.bytes.percent(now))
    }

    /// Writes all data that is due and passes each datagram to `send`.
    pub(crate) fn poll(
        &mut self,
        now: Micros,
        clock: &ClockSync,
        names: NodeNames<'_>,
        meter: &mut SessionMeter,
        mut send: impl FnMut(Bytes),
    ) {
        self.positions.poll(now, names, &mut send);
        self.deltas.refresh(now);
        let tick = !self.trackers.is_empty() && now >= self.tick_at;
        if tick || self.deltas_are_due(now) {
            self.read_trackers(now, clock, meter);
            self.flush(now, clock, names, meter, &mut send);
            self.advance_tick(now);
        }
    }

    /// Returns the time of the next poll.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let tick = (!self.trackers.is_empty()).then_some(self.tick_at);
        let waiting = self
            .deltas
            .oldest_change()
            .map(|oldest| self.flush_at(oldest));
        let due = [
            tick,
            waiting,
            self.deltas.refresh_at(),
            self.positions.deadline(),
        ];
        due.into_iter().flatten().min()
    }

    fn deltas_are_due(&self, now: Micros) -> bool {
        let Some(oldest) = self.deltas.oldest_change() else {
            return false;
        };
        let many = self.deltas.changed_count() >= self.config.send_at_once_changes
            || self.deltas.changed_bytes() >= MAX_UP_DATAGRAM_BYTES;
        now >= self.flush_at(oldest) || (many && self.can_send(now))
    }

    fn flush_at(&self, oldest: Micros) -> Micros {
        let wait = if self.has_frame_ended {
            Micros::ZERO
        } else {
            self.config.send_interval
        };
        (oldest + wait).max(self.can_send_at())
    }

    /// Whether the rate limits allow a full datagram.
    fn can_send(&self, now: Micros) -> bool {
        self.bytes.has(now, MAX_UP_DATAGRAM_BYTES) && self.datagrams.has(now, 1)
    }

    fn can_send_at(&self) -> Micros {
        let bytes_at = self.bytes.ready_at(MAX_UP_DATAGRAM_BYTES);
        bytes_at.max(self.datagrams.ready_at(1))
    }

    fn read_trackers(&mut self, now: Micros, clock: &ClockSync, meter: &mut SessionMeter) {
        let how = (self.config.send_interval, self.config.thinning);
        for tracker in &mut self.trackers {
            tracker.read(now, clock, how, meter);
        }
        self.trackers.retain(|tracker| !tracker.is_done());
    }

    /// Keeps ticks regular when the driver wakes late, unless it missed a whole tick.
    fn advance_tick(&mut self, now: Micros) {
        let pace = self.config.send_interval;
        let next = self.tick_at + pace;
        self.tick_at = if now >= self.tick_at && next > now {
            next
        } else {
            now + pace
        };
    }

    fn flush(
        &mut self,
        now: Micros,
        clock: &ClockSync,
        names: NodeNames<'_>,
        meter: &mut SessionMeter,
        send: &mut impl FnMut(Bytes),
    ) {
        let session_now = clock.session_time(now);
        self.flushed_at = now;
        self.has_frame_ended = false;
        while self.can_send(now) {
            self.writer.begin(self.sequence, session_now);
            self.trackers
                .iter_mut()
                .for_each(TrackerSender::begin_datagram);
            let context = WriteContext {
                now,
                session_now,
                redundancy: self.redundancy(now),
                thinning: self.config.thinning,
            };
            self.fill(context, names, meter);
            if self.writer.is_empty() {
                return;
            }
            let bytes = self.take_datagram();
            self.bytes.take(now, bytes.len());
            self.datagrams.take(now, 1);
            self.sequence = self.sequence.wrapping_add(1);
            send(bytes);
        }
    }

    /// Fills one datagram, the oldest data first.
    fn fill(&mut self, context: WriteContext, names: NodeNames<'_>, meter: &mut SessionMeter) {
        while let Some(next) = self.next(context.now) {
            let fit = match next {
                NextBlock::Delta => self.deltas.write(context.now, names, &mut self.writer),
                NextBlock::Tracker(index, stream) => {
                    self.trackers[index].write(stream, context, &mut self.writer, meter)
                }
            };
            match fit {
                Fit::Written => {}
                Fit::Full => return,
                Fit::TooLarge => meter.counters.live_values_too_large += 1,
            }
        }
    }

    fn next(&self, now: Micros) -> Option<NextBlock> {
        let trackers = self.trackers.iter().enumerate();
        let oldest = trackers
            .filter_map(|(index, tracker)| {
                let (since, stream) = tracker.oldest(now)?;
                Some((since, index, stream))
            })
            .min();
        match (oldest, self.deltas.oldest_change()) {
            (Some((tracker, ..)), Some(delta)) if delta < tracker => Some(NextBlock::Delta),
            (Some((_, index, stream)), _) => Some(NextBlock::Tracker(index, stream)),
            (None, Some(_)) => Some(NextBlock::Delta),
            (None, None) => None,
        }
    }

    /// Returns the finished datagram. It is copied into a shared chunk, to save allocations.
    fn take_datagram(&mut self) -> Bytes {
        if self.chunk.capacity() < MAX_UP_DATAGRAM_BYTES {
            self.chunk.reserve(CHUNK_BYTES);
        }
        self.chunk.extend_from_slice(self.writer.bytes());
        self.chunk.split().freeze()
    }
}

#[cfg(test)]
mod tests;
