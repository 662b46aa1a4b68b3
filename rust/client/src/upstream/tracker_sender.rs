//! Sends the samples, aim and details of one tracked controller.

use synced_protocol::{
    id::NodeId,
    input::{InputFrame, Lod, MAX_BATCH_FRAMES, Pose},
    live::{Fit, LiveWriter},
    time::Micros,
};

use super::{
    details::DetailQueue,
    latest_value::{LatestValue, Stamped},
    resend_buffer::{ResendBuffer, SendOptions},
    sample_source::SampleSource,
};
use crate::{
    clock::ClockSync, feed::TrackerFeed, limits::AIM_RESEND_INTERVAL, playout::angle_between,
    server_discovery::Interruption, stats::SessionMeter,
};

/// The last batches are repeated only after this many flushes without a new sample, so that a slow
/// source does not cause extra datagrams.
const REPEAT_AFTER_TICKS: u64 = 5;
/// Smaller movements of the aim relative to the grip are ignored, in meters and radians.
const AIM_STEP_M: f32 = 5e-4;
const AIM_STEP_RAD: f32 = 2e-3;

/// Sends one controller's data in session time.
///
/// Each datagram repeats N previous batches, so up to N consecutive datagrams can be lost without
/// losing a sample. When the samples stop, the last batches are still repeated N times.
#[derive(Debug)]
pub(super) struct TrackerSender {
    node: NodeId,
    samples: SampleSource,
    buffer: ResendBuffer,
    aim: LatestValue<Pose>,
    details: DetailQueue,
    /// The local time at which new or repeated samples started waiting to be sent.
    waiting_since: Option<Micros>,
    sent_at: Micros,
    is_finishing: bool,
    /// Whether the current datagram already has a batch or a detail. Two batches in one datagram
    /// would be lost together.
    is_in_datagram: bool,
}

/// The kinds of data that one tracker sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TrackerStream {
    Samples,
    Aim,
    Details,
}

/// The current time and redundancy for writing samples.
#[derive(Debug, Clone, Copy)]
pub(super) struct WriteContext {
    pub(super) now: Micros,
    pub(super) session_now: Micros,
    pub(super) redundancy: u8,
    pub(super) thinning: bool,
}

impl TrackerSender {
    pub(super) fn new(node: NodeId, feed: TrackerFeed) -> Self {
        Self {
            node,
            samples: SampleSource::new(feed.samples, feed.precision),
            buffer: ResendBuffer::default(),
            aim: LatestValue::new(feed.aim, AIM_RESEND_INTERVAL),
            details: DetailQueue::new(feed.details),
            waiting_since: None,
            sent_at: Micros::ZERO,
            is_finishing: false,
            is_in_datagram: false,
        }
    }

    pub(super) const fn node(&self) -> NodeId {
        self.node
    }

    pub(super) fn has_sample_of_frame(&self) -> bool {
        self.samples.has_sample_of_frame()
    }

    /// Switches to another source.
    pub(super) fn replace(&mut self, feed: TrackerFeed) {
        self.samples.replace(feed.samples, feed.precision);
        self.aim.replace(feed.aim);
        self.details = DetailQueue::new(feed.details);
        self.is_finishing = false;
    }

    /// Marks the tracker as detached. It is done once its last samples have been sent with full
    /// redundancy.
    pub(super) const fn finish(&mut self) {
        self.is_finishing = true;
    }

    pub(super) fn is_done(&self) -> bool {
        (self.is_finishing || self.samples.is_finished()) && self.buffer.is_empty()
    }

    /// Handles a new connection. The aim is resent, because it may never change. After a long
    /// interruption, old samples and details are dropped.
    pub(super) fn connected(&mut self, now: Micros, after: Interruption) {
        self.aim.resend(now);
        if after == Interruption::Short {
            return;
        }
        self.samples.clear();
        self.buffer.clear();
        self.details.clear();
        self.waiting_since = None;
    }

    /// Reads the sources. `tick` is the interval between flushes, and `lod` the finest one that
    /// any receiver needs.
    pub(super) fn read(
        &mut self,
        now: Micros,
        clock: &ClockSync,
        tick: Micros,
        thinning: bool,
        lod: Lod,
        meter: &mut SessionMeter,
    ) {
        self.samples.set_lod(lod);
        let new = self.samples.read(now, clock, thinning, meter);
        meter.counters.samples_dropped += self.buffer.push(new) as u64;
        let quiet = Micros(tick.0 * REPEAT_AFTER_TICKS);
        let repeats = self.buffer.can_resend() && now.since(self.sent_at) >= quiet;
        self.waiting_since = self
            .oldest_new(now, clock.session_time(now))
            .or(self.waiting_since)
            .or(repeats.then_some(now));
        self.aim.read(now, |aim, current| {
            changed_aim(aim, current, clock.session_time(now))
        });
        self.details.read(now, clock);
    }

    pub(super) const fn is_in_datagram(&self) -> bool {
        self.is_in_datagram
    }

    /// Starts a new datagram.
    pub(super) const fn begin_datagram(&mut self) {
        self.is_in_datagram = false;
    }

    /// Returns the stream that has waited longest, and the time at which it started waiting.
    pub(super) fn oldest(
        &self,
        now: Micros,
        is_datagram_begun: bool,
    ) -> Option<(Micros, TrackerStream)> {
        let samples = self.waiting_since.filter(|_| !self.is_in_datagram);
        let samples = samples.map(|since| (since, TrackerStream::Samples));
        let aim = self
            .aim
            .oldest(now)
            .map(|since| (since, TrackerStream::Aim));
        // Details count as the newest data, so that they never displace a sample.
        let is_due = self.details.is_due(now, is_datagram_begun);
        let details = is_due.then_some((now + Micros(1), TrackerStream::Details));
        [samples, aim, details].into_iter().flatten().min()
    }

    pub(super) fn write(
        &mut self,
        stream: TrackerStream,
        context: WriteContext,
        writer: &mut LiveWriter,
        meter: &mut SessionMeter,
    ) -> Fit {
        match stream {
            TrackerStream::Samples => self.write_samples(context, writer, meter),
            TrackerStream::Aim => {
                let fit = self
                    .aim
                    .current()
                    .map(|aim| writer.aim(self.node, aim.stamp, &aim.value));
                written(fit, || self.aim.sent(context.now))
            }
            TrackerStream::Details => {
                let fit = self
                    .details
                    .first()
                    .map(|detail| writer.detail(self.node, detail));
                self.is_in_datagram |= fit == Some(Fit::Written);
                written(fit, || self.details.sent())
            }
        }
    }

    /// Writes repeated samples followed by new samples. If they do not fit in an empty datagram,
    /// reduces the repeated samples first and then the new samples.
    fn write_samples(
        &mut self,
        context: WriteContext,
        writer: &mut LiveWriter,
        meter: &mut SessionMeter,
    ) -> Fit {
        let precision = self.samples.precision();
        let mut options = SendOptions {
            redundancy: context.redundancy,
            new: new_max(context.redundancy),
            thinning: context.thinning.then(|| self.samples.bounds()),
        };
        loop {
            let (frames, repeated) = self.buffer.select(options);
            let before = writer.bytes().len();
            let fit = if frames.len() > MAX_BATCH_FRAMES {
                Fit::TooLarge
            } else {
                writer.input(self.node, frames, precision)
            };
            if fit == Fit::Written {
                count(meter, frames, repeated, context.session_now);
                meter.counters.sample_bytes_sent += (writer.bytes().len() - before) as u64;
                break;
            }
            let is_last_attempt = options.redundancy == 0 && options.new == 1;
            if is_last_attempt || (fit == Fit::Full && !writer.is_empty()) {
                return Fit::Full;
            }
            if options.redundancy > 0 {
                options.redundancy -= 1;
            } else {
                options.new = options.new.div_ceil(2);
            }
        }
        self.buffer.mark_sent(options);
        self.sent_at = context.now;
        self.is_in_datagram = true;
        self.waiting_since = self.oldest_new(context.now, context.session_now);
        Fit::Written
    }

    /// The local time of the oldest unsent sample.
    fn oldest_new(&self, now: Micros, session_now: Micros) -> Option<Micros> {
        let oldest = self.buffer.unsent().first()?;
        Some(now - session_now.since(oldest.sampled_at))
    }
}

/// Returns the maximum number of new samples in a batch. The limit leaves later datagrams enough
/// room to repeat the batch.
fn new_max(redundancy: u8) -> usize {
    MAX_BATCH_FRAMES / (usize::from(redundancy) + 1)
}

fn changed_aim(aim: Pose, current: Option<&Pose>, stamp: Micros) -> Option<Stamped<Pose>> {
    let moved = current.is_none_or(|current| {
        aim.position.distance(current.position) > AIM_STEP_M
            || angle_between(aim.orientation, current.orientation) > AIM_STEP_RAD
    });
    moved.then_some(Stamped { stamp, value: aim })
}

fn written(fit: Option<Fit>, sent: impl FnOnce()) -> Fit {
    let fit = fit.unwrap_or(Fit::Written);
    if fit != Fit::Full {
        sent();
    }
    fit
}

fn count(meter: &mut SessionMeter, frames: &[InputFrame], repeated: usize, session_now: Micros) {
    let new = &frames[repeated..];
    meter.counters.samples_sent += new.len() as u64;
    meter.counters.samples_repeated += repeated as u64;
    for frame in new {
        meter.capture.record(session_now.since(frame.sampled_at));
    }
}
