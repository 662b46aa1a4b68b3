//! The ring buffers that carry a controller's samples to the network thread and to the main thread.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use rtrb::{Consumer, Producer, RingBuffer};
use serde_json::{Value, json};
use synced_client::{TrackerFeed, playout::Curve};
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};

use crate::{handover::Handover, openxr::angle_between};

/// The capacity of the ring buffer to the network thread: a quarter of a second at 1 kHz.
const NETWORK_SAMPLES: usize = 256;
/// The capacity of the ring buffer to the main thread, which reads once per frame. No samples are
/// lost unless a frame takes more than four seconds.
const HISTORY_SAMPLES: usize = 4_096;
/// The capacity of the ring buffers for aim poses, which are infrequent.
const RARE: usize = 16;
/// An aim pose is written only if it has moved or rotated by more than these thresholds.
const AIM_M: f32 = 2e-4;
const AIM_RAD: f32 = 0.1_f32.to_radians();

/// The counters of one controller. Any thread may read them.
#[derive(Debug, Default)]
struct RingCounters {
    /// Samples taken.
    samples: AtomicU64,
    /// Samples with the same pose as the previous one, because the controller is still or the
    /// runtime has no newer data.
    repeats: AtomicU64,
    /// Samples dropped because the ring buffer to the network thread was full.
    network_overflows: AtomicU64,
    /// Samples dropped because the ring buffer to the main thread was full.
    history_overflows: AtomicU64,
    /// Samples in the ring buffer to the network thread.
    network_level: AtomicU64,
    /// How often tracking was lost.
    losses: AtomicU64,
    /// Samples whose reported velocities were replaced, because those contradict the poses.
    wrong_velocities: AtomicU64,
}

/// Writes samples to both threads.
#[derive(Debug)]
pub struct SampleWriter {
    network: RingProducers,
    main: RingProducers,
    last: Option<InputFrame>,
    last_aim: Option<Pose>,
    handover: Option<Handover>,
    /// Whether the network thread has missed a jump, because its ring buffer was full.
    is_jump_unsent: bool,
    is_next_jump: Arc<AtomicBool>,
    counters: Arc<RingCounters>,
}

/// The producer ends of the ring buffers to one thread.
#[derive(Debug)]
struct RingProducers {
    samples: Producer<InputFrame>,
    aim: Producer<Pose>,
}

/// Reads samples on the main thread.
#[derive(Debug)]
pub struct SampleReader {
    samples: Consumer<InputFrame>,
    aim: Consumer<Pose>,
    /// The number of dropped samples already reported by [`Self::take_missed`].
    missed_taken: u64,
    is_next_jump: Arc<AtomicBool>,
    counters: Arc<RingCounters>,
}

/// Creates the ring buffers for one controller. All timestamps are in local time.
pub fn sample_rings() -> (SampleWriter, TrackerFeed, SampleReader) {
    let (network, network_samples) = RingBuffer::new(NETWORK_SAMPLES);
    let (network_aim, network_aims) = RingBuffer::new(RARE);
    let (main, samples) = RingBuffer::new(HISTORY_SAMPLES);
    let (aim, aims) = RingBuffer::new(RARE);
    let counters = Arc::new(RingCounters::default());
    let is_next_jump = Arc::new(AtomicBool::new(false));
    let writer = SampleWriter {
        network: RingProducers {
            samples: network,
            aim: network_aim,
        },
        main: RingProducers { samples: main, aim },
        last: None,
        last_aim: None,
        handover: None,
        is_jump_unsent: false,
        is_next_jump: is_next_jump.clone(),
        counters: counters.clone(),
    };
    let feed = TrackerFeed {
        aim: network_aims,
        ..TrackerFeed::new(network_samples)
    };
    let reader = SampleReader {
        samples,
        aim: aims,
        missed_taken: 0,
        is_next_jump,
        counters,
    };
    (writer, feed, reader)
}

impl SampleWriter {
    /// Blends the first samples into `last`, the newest sample of the previous source. The blend
    /// takes 100 ms from the local time `since`.
    pub const fn continue_from(&mut self, last: InputFrame, since: Micros) {
        self.handover = Some(Handover::new(last, since));
    }

    /// Writes a sample. If a reader's ring buffer is full, that reader misses the sample.
    ///
    /// A step that no hand can make is marked as a jump, or the server would refuse it.
    pub fn sample(&mut self, mut frame: InputFrame) {
        frame.is_jump |= self.is_next_jump.swap(false, Relaxed);
        self.handover
            .take_if(|handover| !handover.blend(&mut frame));
        let last = self.last.replace(frame);
        frame.is_jump |= last.is_some_and(|last| Curve::between(&last, &frame).is_jump());
        let counters = &*self.counters;
        counters.samples.fetch_add(1, Relaxed);
        let pose = |frame: InputFrame| (frame.position, frame.orientation);
        if pose(last.unwrap_or_default()) == pose(frame) {
            counters.repeats.fetch_add(1, Relaxed);
        }
        let is_jump = std::mem::take(&mut self.is_jump_unsent) || frame.is_jump;
        let network = &mut self.network.samples;
        if !network.is_abandoned() && network.push(InputFrame { is_jump, ..frame }).is_err() {
            self.is_jump_unsent = is_jump;
            counters.network_overflows.fetch_add(1, Relaxed);
        }
        if self.main.samples.push(frame).is_err() {
            counters.history_overflows.fetch_add(1, Relaxed);
        }
        let level = NETWORK_SAMPLES - self.network.samples.slots();
        counters.network_level.store(level as u64, Relaxed);
    }

    /// Marks the next sample as a jump.
    pub fn mark_jump(&self) {
        self.is_next_jump.store(true, Relaxed);
    }

    /// Counts a loss of tracking.
    pub(crate) fn count_loss(&self) {
        self.counters.losses.fetch_add(1, Relaxed);
    }

    /// Counts a sample whose reported velocities were replaced.
    pub fn count_wrong_velocity(&self) {
        self.counters.wrong_velocities.fetch_add(1, Relaxed);
    }

    /// Writes an aim pose, relative to the grip pose, unless the readers already have it.
    pub fn aim(&mut self, aim: Pose) {
        let is_known = self.last_aim.is_some_and(|last| {
            last.position.distance(aim.position) <= AIM_M
                && angle_between(last.orientation, aim.orientation) <= AIM_RAD
        });
        let mut ends = [&mut self.network, &mut self.main].into_iter();
        if !is_known && ends.all(|ends| ends.aim.is_abandoned() || ends.aim.push(aim).is_ok()) {
            self.last_aim = Some(aim);
        }
    }
}

impl SampleReader {
    /// Marks the next sample as a jump, regardless of which thread writes it.
    pub fn mark_jump(&self) {
        self.is_next_jump.store(true, Relaxed);
    }

    /// Takes the samples since the last call, oldest first.
    pub fn drain(&mut self) -> impl Iterator<Item = InputFrame> {
        std::iter::from_fn(|| self.samples.pop().ok())
    }

    /// The newest sample that has not been taken yet. It stays in the ring buffer.
    pub fn peek_newest(&mut self) -> Option<InputFrame> {
        let unread = self.samples.read_chunk(self.samples.slots()).ok()?;
        let (older, newer) = unread.as_slices();
        newer.last().or(older.last()).copied()
    }

    /// The newest aim pose since the last call.
    pub fn newest_aim(&mut self) -> Option<Pose> {
        std::iter::from_fn(|| self.aim.pop().ok()).last()
    }

    /// The fill level of the ring buffer to the network thread, from 0 to 1.
    pub fn network_level(&self) -> f64 {
        self.counters.network_level.load(Relaxed) as f64 / NETWORK_SAMPLES as f64
    }

    /// Returns the statistics of this controller's ring buffers.
    pub fn report(&self) -> Value {
        let counters = &*self.counters;
        json!({
            "samples": counters.samples.load(Relaxed),
            "repeats": counters.repeats.load(Relaxed),
            "losses": counters.losses.load(Relaxed),
            "wrong_velocities": counters.wrong_velocities.load(Relaxed),
            "ring_level": counters.network_level.load(Relaxed),
            "network_overflows": counters.network_overflows.load(Relaxed),
            "history_overflows": counters.history_overflows.load(Relaxed),
        })
    }

    /// The number of samples for the main thread that were dropped since the last call.
    pub fn take_missed(&mut self) -> u64 {
        let missed = self.counters.history_overflows.load(Relaxed);
        missed - std::mem::replace(&mut self.missed_taken, missed)
    }
}

#[cfg(test)]
mod tests {
    use glam::Vec3;

    use super::*;

    #[test]
    fn a_stalled_reader_does_not_affect_the_other_reader() {
        let (mut writer, mut feed, mut reader) = sample_rings();
        (0..NETWORK_SAMPLES + 3).for_each(|_| writer.sample(InputFrame::default()));
        assert_eq!(feed.samples.pop().iter().count(), 1);
        assert_eq!(reader.drain().count(), NETWORK_SAMPLES + 3);
        let counters = &*reader.counters;
        let read = |counter: &AtomicU64| counter.load(Relaxed) as usize;
        assert_eq!(read(&counters.samples), NETWORK_SAMPLES + 3);
        assert_eq!(read(&counters.network_overflows), 3);
        assert_eq!(read(&counters.history_overflows), 0);
        assert_eq!(read(&counters.network_level), NETWORK_SAMPLES);
        assert!((reader.network_level() - 1.0).abs() < 1e-9);
    }

    #[test]
    fn missed_samples_are_returned_once() {
        let (mut writer, feed, mut reader) = sample_rings();
        drop(feed);
        (0..HISTORY_SAMPLES + 5).for_each(|_| writer.sample(InputFrame::default()));
        assert_eq!(reader.take_missed(), 5);
        assert_eq!(reader.take_missed(), 0);
        assert_eq!(reader.counters.network_overflows.load(Relaxed), 0);
    }

    #[test]
    fn samples_that_repeat_the_pose_are_counted() {
        let (mut writer, _feed, reader) = sample_rings();
        for x in [1.0, 1.0, 2.0, 1.0, 1.0, 1.0] {
            writer.sample(InputFrame {
                position: Vec3::new(x, 0.0, 0.0),
                ..InputFrame::default()
            });
        }
        assert_eq!(reader.counters.repeats.load(Relaxed), 3);
    }

    #[test]
    fn a_frame_of_250_ms_loses_no_samples() {
        let (mut writer, _feed, mut reader) = sample_rings();
        (0..250).for_each(|_| writer.sample(InputFrame::default()));
        assert_eq!(reader.drain().count(), 250);
        assert_eq!(reader.counters.history_overflows.load(Relaxed), 0);
    }
}
