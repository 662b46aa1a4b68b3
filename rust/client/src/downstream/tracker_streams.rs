//! Receives the samples, aims and details of other players' controllers.

use std::collections::BTreeMap;

use synced_protocol::{
    error::DecodeError,
    id::NodeId,
    input::{DetailKind, InputFrame, Pose, decode_batch, decode_detail},
    time::Micros,
};
use synced_world::World;

use super::{
    continuity::{BatchTimes, Continuity},
    sample_dedup::{SampleDedup, SampleOrder},
};
use crate::{
    event::SessionEvent,
    limits::{DETAIL_SPACING_MIN, REMOTE_TRACKERS_MAX},
    stats::Counters,
};

/// The progress of each controller's streams.
#[derive(Debug, Default)]
pub(super) struct TrackerStreams {
    samples: BTreeMap<NodeId, SampleStream>,
    aims: BTreeMap<NodeId, Micros>,
    /// The earliest time of the next detail of each kind.
    details: BTreeMap<NodeId, [Micros; DetailKind::COUNT]>,
}

#[derive(Debug, Default)]
struct SampleStream {
    dedup: SampleDedup,
    continuity: Continuity,
}

/// An encoded batch of samples.
#[derive(Debug, Clone, Copy)]
pub(super) struct SampleBatch<'a> {
    pub(super) node: NodeId,
    pub(super) bytes: &'a [u8],
    pub(super) sent_at: Micros,
    /// Whether earlier datagrams are missing.
    pub(super) after_gap: bool,
}

/// The result of receiving a batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReceivedBatch {
    pub(super) newest_before: Option<Micros>,
    pub(super) newest: Option<Micros>,
    /// Whether the batch is contiguous with the previous samples.
    pub(super) connects: bool,
}

impl TrackerStreams {
    /// Emits the samples that are new.
    pub(super) fn receive_batch(
        &mut self,
        batch: SampleBatch<'_>,
        counters: &mut Counters,
        emit: &mut impl FnMut(SessionEvent),
    ) -> Result<ReceivedBatch, DecodeError> {
        let node = batch.node;
        let SampleStream { dedup, continuity } = self.stream(node);
        let newest_before = dedup.newest();
        let mut times = BatchTimes::default();
        decode_batch(batch.bytes, batch.sent_at, |frame| {
            // A jump is repeated without the samples that follow it.
            if !frame.is_jump || newest_before < Some(frame.sampled_at) {
                times.add(frame.sampled_at);
            }
            emit_if_new(node, frame, dedup, counters, emit);
        })?;
        let connects = newest_before
            .is_some_and(|before| continuity.connects(before, &times, batch.after_gap));
        Ok(ReceivedBatch {
            newest_before,
            newest: dedup.newest(),
            connects,
        })
    }

    /// Emits the samples of a bundle that are new. Returns the time of the newest sample before and
    /// after them.
    pub(super) fn receive_frames(
        &mut self,
        node: NodeId,
        frames: &[InputFrame],
        counters: &mut Counters,
        emit: &mut impl FnMut(SessionEvent),
    ) -> [Option<Micros>; 2] {
        let dedup = &mut self.stream(node).dedup;
        let before = dedup.newest();
        for frame in frames {
            emit_if_new(node, *frame, dedup, counters, emit);
        }
        [before, dedup.newest()]
    }

    fn stream(&mut self, node: NodeId) -> &mut SampleStream {
        if self.samples.len() >= REMOTE_TRACKERS_MAX && !self.samples.contains_key(&node) {
            // No real game has this many controllers. Clearing may emit some samples twice, which
            // trajectories ignore. Refusing the new node instead would let one player block
            // everyone who joins later.
            self.samples.clear();
        }
        self.samples.entry(node).or_default()
    }

    /// Emits an aim pose that has a newer timestamp, even if the pose is unchanged. The game may
    /// have dropped the previous pose when the node was reparented or unsubscribed.
    pub(super) fn receive_aim(
        &mut self,
        node: NodeId,
        stamp: Micros,
        aim: Pose,
        emit: &mut impl FnMut(SessionEvent),
    ) {
        if self.aims.get(&node).is_none_or(|newest| *newest < stamp) {
            self.aims.insert(node, stamp);
            emit(SessionEvent::Aim { node, aim });
        }
    }

    /// Emits a detail if it is sufficiently newer than the previous one of its kind.
    pub(super) fn receive_detail(
        &mut self,
        node: NodeId,
        stamp: Micros,
        packed: &[u8],
        emit: &mut impl FnMut(SessionEvent),
    ) -> Result<(), DecodeError> {
        let next = &mut self.details.entry(node).or_default()[DetailKind::of(packed)? as usize];
        if stamp >= *next {
            let detail = Box::new(decode_detail(packed, stamp)?);
            *next = stamp + DETAIL_SPACING_MIN;
            emit(SessionEvent::Detail { node, detail });
        }
        Ok(())
    }

    /// Drops the state of a node that was despawned or changed owner.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.samples.remove(&node);
        self.aims.remove(&node);
        self.details.remove(&node);
    }

    /// The nodes for which samples have arrived.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.samples.keys().copied()
    }

    /// Keeps only the nodes that exist in `world`.
    pub(super) fn retain(&mut self, world: &World) {
        self.samples.retain(|node, _| world.node(*node).is_some());
        self.aims.retain(|node, _| world.node(*node).is_some());
        self.details.retain(|node, _| world.node(*node).is_some());
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.samples.is_empty() && self.aims.is_empty() && self.details.is_empty()
    }
}

fn emit_if_new(
    node: NodeId,
    frame: InputFrame,
    dedup: &mut SampleDedup,
    counters: &mut Counters,
    emit: &mut impl FnMut(SessionEvent),
) {
    let order = dedup.insert(frame.sampled_at);
    if order != SampleOrder::Duplicate {
        counters.samples_received += 1;
        counters.samples_late += u64::from(order == SampleOrder::Late);
        emit(SessionEvent::Input { node, frame });
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::input::{InputFrame, Precision, encode_batch};

    use super::*;

    #[test]
    fn samples_of_all_nodes_are_emitted_with_bounded_state() {
        let sent_at = Micros::from_secs(100);
        let frame = InputFrame {
            sampled_at: sent_at,
            ..InputFrame::default()
        };
        let mut bytes = Vec::new();
        encode_batch(&[frame], Precision::Exact, sent_at, &mut bytes);
        let (mut streams, mut emitted) = (TrackerStreams::default(), 0);
        for node in (0..2 * REMOTE_TRACKERS_MAX as u64).map(NodeId) {
            let batch = SampleBatch {
                node,
                bytes: &bytes,
                sent_at,
                after_gap: false,
            };
            let received =
                streams.receive_batch(batch, &mut Counters::default(), &mut |_| emitted += 1);
            assert!(received.is_ok() && streams.samples.len() <= REMOTE_TRACKERS_MAX);
        }
        assert_eq!(emitted, 2 * REMOTE_TRACKERS_MAX);
    }
}
