//! Sends live values and poses to a client or a peer: first all of them, then only the changes.

use synced_protocol::{
    id::{NodeId, PropertyId},
    message::{LiveEntry, LivePose},
    replica::LiveSnapshot,
};

use super::{
    trackers::Trackers,
    values::{ChangeTick, LiveValues, PropertyKey},
};
use crate::config::{LIVE_CATCH_UP_FRAME_BYTES, LIVE_CATCH_UP_SCAN_MAX};

/// The maximum size of an entry's node, property, timestamp and lengths.
const ENTRY_OVERHEAD_BYTES: usize = 32;

/// The progress of one receiver. A pass over all values may take several calls. Values that change
/// meanwhile are sent in the next pass.
#[derive(Debug)]
pub(crate) struct LiveCatchUp {
    /// The next pass sends the values that changed in this tick or later.
    since: ChangeTick,
    /// The tick in which the current pass began.
    started_at_tick: ChangeTick,
    position: CatchUpPosition,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CatchUpPosition {
    Value(PropertyKey),
    Pose(NodeId),
}

impl Default for LiveCatchUp {
    fn default() -> Self {
        Self {
            since: 0,
            started_at_tick: 0,
            position: CatchUpPosition::START,
        }
    }
}

impl CatchUpPosition {
    const START: Self = Self::Value((NodeId(0), PropertyId(0)));
}

impl LiveCatchUp {
    /// Returns the next frames, at most `bytes_max` bytes in total. `tick` is the tick that has
    /// just started.
    pub(crate) fn next_frames(
        &mut self,
        tick: ChangeTick,
        bytes_max: usize,
        values: &LiveValues,
        trackers: &Trackers,
    ) -> Vec<LiveSnapshot> {
        if self.position == CatchUpPosition::START {
            self.started_at_tick = tick;
        }
        let mut packer = FramePacker::new(bytes_max);
        if let CatchUpPosition::Value(from) = self.position {
            for (key, entry) in values.changed_since(self.since, from) {
                if !packer.push_value(entry) {
                    self.position = CatchUpPosition::Value(key);
                    return packer.frames;
                }
            }
            self.position = CatchUpPosition::Pose(NodeId(0));
        }
        if let CatchUpPosition::Pose(from) = self.position {
            for (node, pose) in trackers.changed_since(self.since, from) {
                if !packer.push_pose(pose) {
                    self.position = CatchUpPosition::Pose(node);
                    return packer.frames;
                }
            }
        }
        self.since = self.started_at_tick;
        self.position = CatchUpPosition::START;
        packer.frames
    }

    /// Whether the last pass is complete.
    pub(crate) fn is_complete(&self) -> bool {
        self.position == CatchUpPosition::START
    }
}

/// Packs entries into frames.
#[derive(Debug)]
struct FramePacker {
    frames: Vec<LiveSnapshot>,
    bytes_max: usize,
    scanned: usize,
    bytes: usize,
    last_frame_bytes: usize,
}

impl FramePacker {
    const fn new(bytes_max: usize) -> Self {
        Self {
            frames: Vec::new(),
            bytes_max,
            scanned: 0,
            bytes: 0,
            last_frame_bytes: 0,
        }
    }

    /// Returns `false` without adding the value if the size or scan limit is reached.
    fn push_value(&mut self, entry: Option<LiveEntry>) -> bool {
        let Some(entry) = entry else {
            return self.count_scanned();
        };
        let frame = self.frame_for(entry.value.frame_weight());
        frame.map(|frame| frame.live.push(entry)).is_some()
    }

    /// Returns `false` without adding the pose if the size or scan limit is reached.
    fn push_pose(&mut self, pose: Option<LivePose>) -> bool {
        let Some(pose) = pose else {
            return self.count_scanned();
        };
        let frame = self.frame_for(pose.batch.len());
        frame.map(|frame| frame.poses.push(pose)).is_some()
    }

    const fn count_scanned(&mut self) -> bool {
        self.scanned += 1;
        self.scanned <= LIVE_CATCH_UP_SCAN_MAX
    }

    /// Returns the frame that has room for an entry of this size, or `None` if a limit is reached.
    fn frame_for(&mut self, bytes: usize) -> Option<&mut LiveSnapshot> {
        let bytes = ENTRY_OVERHEAD_BYTES + bytes;
        if !self.count_scanned() || self.bytes + bytes > self.bytes_max {
            return None;
        }
        self.bytes += bytes;
        if self.frames.is_empty() || self.last_frame_bytes + bytes > LIVE_CATCH_UP_FRAME_BYTES {
            self.frames.push(LiveSnapshot::default());
            self.last_frame_bytes = 0;
        }
        self.last_frame_bytes += bytes;
        self.frames.last_mut()
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{control, limits::MAX_LIVE_VALUE_BYTES, time::Micros, value::Value};

    use super::*;

    const CALL_BYTES_MAX: usize = 8 * LIVE_CATCH_UP_FRAME_BYTES;

    fn entry(node: u64, stamp: u64, bytes: usize) -> LiveEntry {
        LiveEntry {
            node: NodeId(node),
            property: PropertyId(0),
            stamp: Micros(stamp),
            value: Value::PackedByteArray(vec![7; bytes]),
        }
    }

    fn stamps(frames: &[LiveSnapshot]) -> Vec<(u64, u64)> {
        let live = frames.iter().flat_map(|frame| &frame.live);
        live.map(|entry| (entry.node.0, entry.stamp.0)).collect()
    }

    #[test]
    fn all_values_are_sent_once_in_bounded_batches_and_then_only_changes() {
        let bytes = MAX_LIVE_VALUE_BYTES - 3;
        let count = (2 * CALL_BYTES_MAX / bytes) as u64;
        let (mut values, trackers) = (LiveValues::default(), Trackers::default());
        let mut catch_up = LiveCatchUp::default();
        (0..count).for_each(|node| values.insert(entry(node, 1, bytes)));
        let mut all = Vec::new();
        for _ in 0..4 {
            let tick = values.advance_tick();
            let frames = catch_up.next_frames(tick, CALL_BYTES_MAX, &values, &trackers);
            for frame in &frames {
                let frame = control::encode(frame).unwrap();
                assert!(frame.len() <= LIVE_CATCH_UP_FRAME_BYTES);
            }
            let items: usize = frames.iter().map(|frame| frame.live.len()).sum();
            assert!(items * bytes <= CALL_BYTES_MAX);
            all.extend(stamps(&frames));
        }
        assert!(all.iter().map(|(node, _)| *node).eq(0..count));
        values.insert(entry(5, 2, bytes));
        let tick = values.advance_tick();
        assert_eq!(
            stamps(&catch_up.next_frames(tick, CALL_BYTES_MAX, &values, &trackers)),
            [(5, 2)]
        );
        let tick = values.advance_tick();
        assert_eq!(
            catch_up.next_frames(tick, CALL_BYTES_MAX, &values, &trackers),
            []
        );
    }

    #[test]
    fn each_call_scans_a_bounded_number_of_values_and_the_next_call_resumes() {
        let (mut values, trackers) = (LiveValues::default(), Trackers::default());
        let mut catch_up = LiveCatchUp::default();
        let count = LIVE_CATCH_UP_SCAN_MAX as u64 + 10;
        (0..count).for_each(|node| values.insert(entry(node, 1, 1)));
        let mut is_caught_up = false;
        while !(is_caught_up && catch_up.is_complete()) {
            let tick = values.advance_tick();
            is_caught_up = catch_up
                .next_frames(tick, CALL_BYTES_MAX, &values, &trackers)
                .is_empty();
        }
        values.insert(entry(count - 1, 2, 1));
        let tick = values.advance_tick();
        assert_eq!(
            catch_up.next_frames(tick, CALL_BYTES_MAX, &values, &trackers),
            []
        );
        assert_eq!(
            stamps(&catch_up.next_frames(tick, CALL_BYTES_MAX, &values, &trackers)),
            [(count - 1, 2)]
        );
    }
}
