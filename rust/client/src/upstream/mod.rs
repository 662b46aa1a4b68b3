//! Sends this player's live property values and tracker samples, and controls the send rate.
//!
//! Samples are sent every [`send_interval`](crate::config::LiveConfig::send_interval), and values
//! that are due share their packets. Without trackers, values are normally sent at the end of their
//! frame. They wait if a datagram was sent within the maximum age, or if the frame also made a
//! proposal. The oldest data is written first, so nothing starves under the rate limit.

mod demand;
mod details;
mod last_jump;
mod latest_value;
mod node_names;
mod noise;
mod positions;
mod redundancy;
mod resend_buffer;
mod sample_source;
mod thinning;
mod tracker_sender;
mod values;

use bytes::{Bytes, BytesMut};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::Lod,
    limits::MAX_DATAGRAM_BYTES,
    live::{Fit, LiveWriter, Loss, MAX_UP_DATAGRAM_BYTES},
    push::{Ack, ValueCheck},
    rate_limit::{RateLimit, TokenBucket},
    sketch::Epsilon,
    time::{Micros, Now},
    value::Value,
};
use synced_world::World;

pub use self::demand::TrackerDemand;
pub(crate) use self::node_names::NodeNames;
use self::{
    positions::PositionReports,
    redundancy::{Redundancy, end_to_end_loss},
    tracker_sender::{TrackerSender, TrackerStream, WriteContext},
    values::OwnValues,
};
use crate::{
    clock::ClockSync,
    config::LiveConfig,
    feed::TrackerFeed,
    limits::{
        LIVE_BURST_BYTES_MAX, LIVE_BURST_DATAGRAMS_MAX, LIVE_DATAGRAMS_PER_SECOND_MAX, TRACKERS_MAX,
    },
    server_discovery::Interruption,
    stats::SessionMeter,
};

/// Datagrams are allocated in chunks of this size; a chunk is freed when all of its datagrams are
/// sent.
const CHUNK_BYTES: usize = 32 * 1024;
/// The samples of a frame are sent at once if it ends at most this long before the interval does.
const FRAME_EARLY_MAX: Micros = Micros::from_millis(4);

/// The live lane from this client to its server.
#[derive(Debug)]
pub(crate) struct Upstream {
    config: LiveConfig,
    values: OwnValues,
    trackers: Vec<TrackerSender>,
    positions: PositionReports,
    redundancy: Redundancy,
    demand: TrackerDemand,
    bytes: TokenBucket,
    datagrams: TokenBucket,
    /// The limit of congestion control, in bytes per second.
    rate_limit: Option<u32>,
    writer: LiveWriter,
    chunk: BytesMut,
    sequence: u32,
    /// The time at which to read the trackers next.
    tick_at: Micros,
    /// The last time at which the end of a frame has caused that.
    frame_sent_at: Micros,
}

impl Upstream {
    pub(crate) fn new(config: LiveConfig) -> Self {
        let config = config.within_limits();
        Self {
            redundancy: Redundancy::new(&config),
            config,
            values: OwnValues::new(&config),
            trackers: Vec::new(),
            demand: TrackerDemand::default(),
            positions: PositionReports::default(),
            bytes: TokenBucket::new(
                RateLimit::new(config.bytes_per_second_max, LIVE_BURST_BYTES_MAX),
                Micros::ZERO,
            ),
            datagrams: TokenBucket::new(
                RateLimit::new(LIVE_DATAGRAMS_PER_SECOND_MAX, LIVE_BURST_DATAGRAMS_MAX),
                Micros::ZERO,
            ),
            writer: LiveWriter::default(),
            chunk: BytesMut::new(),
            rate_limit: None,
            sequence: 0,
            tick_at: Micros::ZERO,
            frame_sent_at: Micros::ZERO,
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
        self.values.set(now, (node, property), stamp, &value)
    }

    /// Sets the global position of a streamed node, in meters.
    pub(crate) fn set_position(&mut self, now: Micros, node: NodeId, position: [f32; 3]) {
        if position.iter().all(|number| number.is_finite()) {
            self.positions.set(now, node, position.into());
        }
    }

    /// Stops sending live values of a node.
    pub(crate) fn forget(&mut self, node: NodeId) {
        if self.trackers.iter().all(|tracker| tracker.node() != node) {
            self.positions.remove(node);
        }
        self.values.forget(node);
    }

    /// Drops a live value that is not newer than a confirmed write at session time `at`.
    pub(crate) fn superseded(&mut self, key: (NodeId, PropertyId), at: Micros) {
        self.values.superseded(key, at);
    }

    /// Records the end of the game's frame. Samples that are taken once per frame leave now. The
    /// frame's values wait only if they can share a packet with the next samples.
    pub(crate) fn end_frame(&mut self, now: Micros) {
        if now.since(self.frame_sent_at) + FRAME_EARLY_MAX >= self.pace(now)
            && self.trackers.iter().any(TrackerSender::has_sample_of_frame)
        {
            (self.tick_at, self.frame_sent_at) = (now, now);
        }
        let is_tick_near =
            !self.trackers.is_empty() && self.tick_at <= now + self.config.push.local_delta_max_age;
        if !is_tick_near {
            self.values.complete();
        }
    }

    /// Handles the server's acknowledgement of this player's values.
    pub(crate) fn on_ack(&mut self, now: Micros, ack: Ack) {
        self.values.on_ack(now, ack);
    }

    /// Handles the server's answer to a refresh, and passes any replies to `send`.
    pub(crate) fn on_answer(
        &mut self,
        now: Micros,
        answer: &ValueCheck<'_>,
        send: impl FnMut(Bytes),
    ) {
        self.values.on_answer(now, answer, send);
    }

    /// Encodes an acknowledgement of other players' values, and counts it against the rate limit.
    pub(crate) fn write_ack(&mut self, now: Micros, ack: Ack) -> Bytes {
        self.datagrams.take(now, 1);
        self.values.write_ack(ack)
    }

    /// Resends the node's values, because other players may have missed them.
    pub(crate) fn resend(&mut self, now: Micros, node: NodeId) {
        self.values.resend(now, node);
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
        self.values.forget(node);
        self.trackers.retain(|tracker| tracker.node() != node);
    }

    /// Handles a replaced world by dropping removed nodes and the values of nodes that this player
    /// no longer owns. Nodes in neither world are kept, because their spawn may be pending.
    pub(crate) fn replaced(&mut self, player: PlayerId, before: &World, world: &World) {
        let gone = |id: NodeId| before.node(id).is_some() && world.node(id).is_none();
        self.trackers.retain(|tracker| !gone(tracker.node()));
        self.values.retain(|id| match world.node(id) {
            Some(node) => {
                world.may_stream(player, node)
                    && before.node(id).is_none_or(|old| old.has_shape_of(node))
            }
            None => !gone(id),
        });
    }

    /// Handles a new connection. All values are sent again. After a long interruption, old samples
    /// are dropped.
    pub(crate) fn connected(
        &mut self,
        now: Micros,
        session_time: Micros,
        refresh_interval: Micros,
        epsilon: Epsilon,
        after: Interruption,
    ) {
        self.values
            .connected(now, session_time, refresh_interval, epsilon);
        for tracker in &mut self.trackers {
            tracker.connected(now, after);
        }
        self.demand = TrackerDemand::default();
        self.tick_at = now;
    }

    /// Updates the redundancy from the measured loss on the uplink and on the downlinks of `others`
    /// players.
    pub(crate) fn learn_loss(&mut self, now: Micros, up: Loss, peers: Loss, others: usize) {
        self.redundancy
            .learn(now, end_to_end_loss(up, peers, others));
        self.redundancy.learn_uplink(up);
    }

    /// Records the finest LOD at which any player needs this player's trackers.
    pub(crate) fn set_demand(&mut self, now: Micros, lod: Lod, phase: Micros, uplink: Micros) {
        let before = self.pace(now);
        self.demand = TrackerDemand::new(now, lod, phase, uplink);
        if self.pace(now) < before {
            self.tick_at = self.tick_at.min(now + self.pace(now));
        }
    }

    /// The interval between datagrams with samples.
    fn pace(&self, now: Micros) -> Micros {
        self.demand.interval(now, self.config.send_interval)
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
        let redundancy = self.redundancy.within(self.bytes.percent(now));
        match self.demand.lod(now) {
            Lod::EXACT => redundancy,
            _ => redundancy.min(self.redundancy.to_server()),
        }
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
        if let Some(check) = self.values.run_timers(now, clock.session_time(now)) {
            self.datagrams.take(now, 1);
            send(check);
        }
        let tick = !self.trackers.is_empty() && now >= self.tick_at;
        if tick {
            self.read_trackers(now, clock, meter);
            self.tick_at = self.next_tick(now, clock);
        }
        if tick || self.flush_at().is_some_and(|at| at <= now) {
            self.flush(now, clock, meter, &mut send);
        }
    }

    /// Returns the time of the next poll.
    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        let tick = (!self.trackers.is_empty()).then_some(self.tick_at);
        let due = [
            tick,
            self.flush_at(),
            self.values.deadline(),
            self.positions.deadline(),
        ];
        due.into_iter().flatten().min()
    }

    /// The time at which the waiting values are sent.
    fn flush_at(&self) -> Option<Micros> {
        Some(self.values.flush_at()?.max(self.can_send_at()))
    }

    /// Whether the rate limits allow a full datagram.
    fn can_send(&self, now: Micros) -> bool {
        self.bytes.has(now, MAX_DATAGRAM_BYTES) && self.datagrams.has(now, 1)
    }

    fn can_send_at(&self) -> Micros {
        let bytes_at = self.bytes.ready_at(MAX_DATAGRAM_BYTES);
        bytes_at.max(self.datagrams.ready_at(1))
    }

    fn read_trackers(&mut self, now: Micros, clock: &ClockSync, meter: &mut SessionMeter) {
        let (tick, lod) = (self.pace(now), self.demand.lod(now));
        for tracker in &mut self.trackers {
            tracker.read(now, clock, tick, self.config.thinning, lod, meter);
        }
        self.trackers.retain(|tracker| !tracker.is_done());
    }

    fn next_tick(&self, now: Micros, clock: &ClockSync) -> Micros {
        let pace = self.pace(now);
        // The next frame brings the next samples. Ticks in between would double the packets, which
        // only the short interval of the exact LOD is worth.
        if self.tick_at == self.frame_sent_at && pace > FRAME_EARLY_MAX {
            return now + pace + pace;
        }
        let times = Now {
            local: now,
            session: clock.session_time(now),
        };
        match self.demand.aligned_wait(times, self.config.send_interval) {
            Some(wait) => now + wait,
            // Ticks stay regular when the driver wakes late, unless it has missed a whole tick.
            None if self.tick_at + pace > now => self.tick_at + pace,
            None => now + pace,
        }
    }

    fn flush(
        &mut self,
        now: Micros,
        clock: &ClockSync,
        meter: &mut SessionMeter,
        send: &mut impl FnMut(Bytes),
    ) {
        let session_now = clock.session_time(now);
        while self.can_send(now) {
            self.trackers
                .iter_mut()
                .for_each(TrackerSender::begin_datagram);
            let samples = self.next(now).map(|(since, ..)| since);
            let values = self.values.oldest().filter(|since| *since <= now);
            let bytes =
                if values.is_some_and(|values| samples.is_none_or(|samples| values < samples)) {
                    // There is no datagram if all of these values have been withdrawn.
                    let inspector = meter.inspector.as_deref_mut();
                    let Some(bytes) = self.values.write(now, session_now, inspector) else {
                        continue;
                    };
                    bytes
                } else {
                    self.writer.begin(self.sequence, session_now);
                    let context = WriteContext {
                        now,
                        session_now,
                        redundancy: self.redundancy(now),
                        thinning: self.config.thinning,
                    };
                    self.fill(context, meter);
                    if self.writer.is_empty() {
                        return;
                    }
                    self.sequence = self.sequence.wrapping_add(1);
                    self.take_datagram()
                };
            if let Some(inspector) = &mut meter.inspector {
                inspector.live_sent(bytes.len());
            }
            self.bytes.take(now, bytes.len());
            self.datagrams.take(now, 1);
            send(bytes);
        }
    }

    /// Fills one datagram of trackers, the oldest data first.
    fn fill(&mut self, context: WriteContext, meter: &mut SessionMeter) {
        while let Some((_, index, stream)) = self.next(context.now) {
            let (tracker, before) = (&mut self.trackers[index], self.writer.bytes().len());
            match tracker.write(stream, context, &mut self.writer, meter) {
                Fit::Written => {
                    let bytes = self.writer.bytes().len() - before;
                    if let Some(inspector) = meter.inspector.as_mut().filter(|_| bytes > 0) {
                        inspector.add_block(tracker.node(), bytes);
                    }
                }
                Fit::Full => return,
                Fit::TooLarge => meter.counters.live_values_too_large += 1,
            }
        }
    }

    /// Returns the tracker's stream that has waited longest, and since when.
    fn next(&self, now: Micros) -> Option<(Micros, usize, TrackerStream)> {
        let is_begun = self.trackers.iter().any(TrackerSender::is_in_datagram);
        let waiting = self
            .trackers
            .iter()
            .enumerate()
            .filter_map(|(index, tracker)| {
                let (since, stream) = tracker.oldest(now, is_begun)?;
                Some((since, index, stream))
            });
        waiting.min()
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
