//! The latest input batch of each tracked node. Late joiners receive it, and the next batch is
//! validated against it.

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    id::NodeId,
    input::{InputFrame, decode_batch},
    message::LivePose,
    rate_limit::TokenBucket,
    time::Micros,
};

use super::{
    validation::{InputViolation, SamplePoint, check_batch},
    values::ChangeTick,
};
use crate::config::{InputLimits, POSES_BYTES_MAX};

/// Buffers grow in steps of this size, so that a slightly larger batch needs no allocation.
const CAPACITY_STEP_BYTES: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Trackers {
    trackers: BTreeMap<NodeId, Tracker>,
    /// The total capacity of all stored batches, in bytes.
    bytes: usize,
    tick: ChangeTick,
    /// The samples of the batch that was decoded last.
    decoded: Vec<InputFrame>,
}

#[derive(Debug)]
struct Tracker {
    samples: TokenBucket,
    newest: Option<SamplePoint>,
    sent_at: Micros,
    /// The batch with the newest sample. Empty if the memory limit was reached.
    batch: Vec<u8>,
    /// When the batch changed.
    tick: ChangeTick,
}

/// A received batch with the local time, the session time, and the time at which the player sent
/// it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct InputArrival<'a> {
    pub(crate) now: Micros,
    pub(crate) session_time: Micros,
    pub(crate) sent_at: Micros,
    pub(crate) batch: &'a [u8],
}

impl Trackers {
    /// Checks a batch, and stores it if it is valid and the newest.
    pub(crate) fn accept(
        &mut self,
        limits: &InputLimits,
        node: NodeId,
        arrival: InputArrival<'_>,
    ) -> Result<Result<(), InputViolation>, DecodeError> {
        let InputArrival { now, batch, .. } = arrival;
        let tracker = self
            .trackers
            .entry(node)
            .or_insert_with(|| Tracker::new(limits, now));
        let (sent_at, oldest) = (arrival.sent_at, arrival.session_time - limits.age_max);
        let checked = match check_batch(
            limits,
            batch,
            sent_at,
            oldest,
            tracker.newest,
            &mut self.decoded,
        )? {
            Ok(checked) => checked,
            Err(violation) => return Ok(Err(violation)),
        };
        if !tracker.samples.take(now, checked.new_samples) {
            return Ok(Err(InputViolation::Samples));
        }
        if checked.new_samples > 0 {
            tracker.newest = Some(checked.newest);
            tracker.tick = self.tick;
            self.bytes -= tracker.batch.capacity();
            tracker.store(
                arrival.sent_at,
                batch,
                POSES_BYTES_MAX.saturating_sub(self.bytes),
            );
            self.bytes += tracker.batch.capacity();
        }
        Ok(Ok(()))
    }

    /// Decodes a batch that another server has checked.
    pub(crate) fn decode(&mut self, batch: &[u8], sent_at: Micros) -> Result<(), DecodeError> {
        self.decoded.clear();
        decode_batch(batch, sent_at, |frame| self.decoded.push(frame))
    }

    /// The samples of the batch that was accepted or decoded last.
    pub(crate) fn decoded(&self) -> &[InputFrame] {
        &self.decoded
    }

    /// Stores a batch that another server relayed, if it is newer.
    pub(crate) fn insert_replicated(
        &mut self,
        limits: &InputLimits,
        now: Micros,
        pose: &LivePose,
    ) -> Result<(), DecodeError> {
        let mut newest = None;
        decode_batch(&pose.batch, pose.sent_at, |frame| {
            newest = Some(SamplePoint::trusted(newest, &frame));
        })?;
        let tracker = self
            .trackers
            .entry(pose.node)
            .or_insert_with(|| Tracker::new(limits, now));
        if pose.sent_at > tracker.sent_at {
            tracker.newest = newest;
            self.bytes -= tracker.batch.capacity();
            tracker.store(
                pose.sent_at,
                &pose.batch,
                POSES_BYTES_MAX.saturating_sub(self.bytes),
            );
            self.bytes += tracker.batch.capacity();
        }
        Ok(())
    }

    /// Keeps only the nodes for which `is_kept` holds.
    pub(crate) fn retain(&mut self, is_kept: impl Fn(NodeId) -> bool) {
        self.trackers.retain(|node, _| is_kept(*node));
        let stored = self.trackers.values();
        self.bytes = stored.map(|tracker| tracker.batch.capacity()).sum();
    }

    /// Starts the next tick. Later changes are recorded under that tick.
    pub(crate) const fn advance_tick(&mut self) {
        self.tick += 1;
    }

    /// Iterates over the nodes starting at `from`. Each node comes with its batch if that changed
    /// in `tick` or later.
    pub(crate) fn changed_since(
        &self,
        tick: ChangeTick,
        from: NodeId,
    ) -> impl Iterator<Item = (NodeId, Option<LivePose>)> + '_ {
        let trackers = self.trackers.range(from..);
        trackers.map(move |(node, tracker)| {
            let changed = (tracker.tick >= tick).then(|| tracker.pose(*node));
            (*node, changed.flatten())
        })
    }

    /// Removes a node that was despawned or has a new owner.
    pub(crate) fn remove(&mut self, node: NodeId) {
        if let Some(tracker) = self.trackers.remove(&node) {
            self.bytes -= tracker.batch.capacity();
        }
    }
}

impl Tracker {
    fn new(limits: &InputLimits, now: Micros) -> Self {
        Self {
            samples: TokenBucket::new(limits.samples, now),
            newest: None,
            sent_at: Micros::ZERO,
            batch: Vec::new(),
            tick: 0,
        }
    }

    fn pose(&self, node: NodeId) -> Option<LivePose> {
        (!self.batch.is_empty()).then(|| LivePose {
            node,
            sent_at: self.sent_at,
            batch: self.batch.clone(),
        })
    }

    /// Copies a batch into the reused buffer, so that the received datagram can be freed.
    fn store(&mut self, sent_at: Micros, batch: &[u8], bytes_max: usize) {
        self.sent_at = sent_at;
        self.batch.clear();
        let capacity = batch.len().next_multiple_of(CAPACITY_STEP_BYTES);
        if capacity <= bytes_max {
            self.batch.reserve_exact(capacity);
            self.batch.extend_from_slice(batch);
        }
    }
}

#[cfg(test)]
mod tests {
    use glam::Vec3;
    use synced_protocol::{
        id::mix,
        input::{InputFrame, MAX_BATCH_FRAMES, Precision, encode_batch},
    };

    use super::*;

    const NOW: Micros = Micros::from_secs(100);

    fn poses(trackers: &Trackers) -> impl Iterator<Item = LivePose> {
        trackers
            .changed_since(0, NodeId(0))
            .filter_map(|(_, pose)| pose)
    }

    /// A large batch with samples up to `newest`.
    fn batch(newest: Micros) -> Vec<u8> {
        let count = MAX_BATCH_FRAMES as u64;
        let noise = |index: u64| mix(index) as u16 as f32 / f32::from(u16::MAX);
        let frames: Vec<_> = (0..count)
            .map(|index| InputFrame {
                sampled_at: newest - Micros::from_millis(count - 1 - index),
                position: Vec3::X * 0.05 * noise(index),
                linear_velocity: Vec3::splat(20.0 * noise(index + count)),
                angular_velocity: Vec3::splat(20.0 * noise(index + 2 * count)),
                ..InputFrame::default()
            })
            .collect();
        let mut batch = Vec::new();
        encode_batch(&frames, Precision::Exact, newest, &mut batch);
        batch
    }

    fn accept_batch(trackers: &mut Trackers, node: u64, at: Micros, batch: &[u8]) {
        let arrival = InputArrival {
            now: at,
            session_time: at,
            sent_at: at,
            batch,
        };
        let checked = trackers.accept(&InputLimits::DEFAULT, NodeId(node), arrival);
        assert_eq!(checked, Ok(Ok(())));
    }

    #[test]
    fn batches_beyond_the_limit_are_accepted_but_not_stored() {
        let (first, later) = (NOW, NOW + Micros::from_millis(100));
        let (old, new) = (batch(first), batch(later));
        let mut trackers = Trackers::default();
        let capacity = old.len().next_multiple_of(CAPACITY_STEP_BYTES);
        let room = (POSES_BYTES_MAX / capacity) as u64;
        (0..room).for_each(|node| accept_batch(&mut trackers, node, first, &old));
        accept_batch(&mut trackers, room, first, &old);
        assert_eq!(poses(&trackers).count() as u64, room);
        assert_eq!(trackers.bytes, room as usize * capacity);

        trackers.remove(NodeId(0));
        accept_batch(&mut trackers, room, later, &new);
        assert!(poses(&trackers).any(|pose| pose.node == NodeId(room)));
    }
}
