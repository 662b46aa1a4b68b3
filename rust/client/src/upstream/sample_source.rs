//! Reads samples from a capture thread, and converts and thins them for sending.

use std::ops::Range;

use rtrb::Consumer;
use synced_protocol::{
    input::{InputFrame, Lod, Precision},
    time::Micros,
};

use super::{
    demand::loosen,
    noise::{ErrorBounds, NoiseEstimator},
    thinning::mark_kept,
};
use crate::{clock::ClockSync, limits::TRACKER_BACKLOG_MAX, stats::SessionMeter};

/// A source whose samples are further apart is taken to follow the game's frames.
const FRAME_MIN: Micros = Micros::from_millis(5);
/// A sample this far ahead of `now` was taken while the reading thread was suspended. One that is
/// less ahead may have a physics tick's time, and one that is further ahead has a wrong time.
const TAKEN_MEANWHILE: Range<Micros> = Micros::from_millis(20)..Micros::from_secs(5);

/// The source of a tracker's samples.
#[derive(Debug)]
pub(super) struct SampleSource {
    source: Consumer<InputFrame>,
    precision: Precision,
    noise: NoiseEstimator,
    lod: Lod,
    /// The last sample that was returned, if any, followed by the new samples.
    read: Vec<InputFrame>,
    kept: Vec<bool>,
    newest: Micros,
    /// Whether a dropped sample was a jump, or may have been one.
    is_next_jump: bool,
    /// The time between the two newest samples.
    step: Micros,
}

impl SampleSource {
    pub(super) fn new(source: Consumer<InputFrame>, precision: Precision) -> Self {
        Self {
            source,
            precision,
            noise: NoiseEstimator::default(),
            lod: Lod::EXACT,
            read: Vec::with_capacity(TRACKER_BACKLOG_MAX),
            kept: Vec::with_capacity(TRACKER_BACKLOG_MAX),
            newest: Micros::ZERO,
            step: Micros::ZERO,
            is_next_jump: false,
        }
    }

    pub(super) const fn precision(&self) -> Precision {
        self.precision
    }

    /// The maximum error of an interpolated sample.
    pub(super) fn bounds(&self) -> ErrorBounds {
        loosen(self.noise.bounds(self.precision), self.lod)
    }

    /// Sets the finest LOD that any receiver needs.
    pub(super) const fn set_lod(&mut self, lod: Lod) {
        self.lod = lod;
    }

    pub(super) fn replace(&mut self, source: Consumer<InputFrame>, precision: Precision) {
        self.source = source;
        self.precision = precision;
        self.noise = NoiseEstimator::default();
    }

    /// Whether a sample waits, and the next one will not come before the game's next frame.
    pub(super) fn has_sample_of_frame(&self) -> bool {
        self.step > FRAME_MIN && !self.source.is_empty()
    }

    /// Whether the capture thread has ended and all its samples were read.
    pub(super) fn is_finished(&self) -> bool {
        self.source.is_abandoned() && self.source.is_empty()
    }

    /// Reads the source and returns the samples to send, in session time. Samples that are out of
    /// order or not finite are dropped. Without `thinning`, all other samples are returned.
    pub(super) fn read(
        &mut self,
        now: Micros,
        clock: &ClockSync,
        thinning: bool,
        meter: &mut SessionMeter,
    ) -> &[InputFrame] {
        let settled = self.read.len().saturating_sub(1);
        self.read.drain(..settled);
        let from = self.read.len();
        // Clamping the time of later samples would drop them, or make the hand seem to jump.
        let mut later = TAKEN_MEANWHILE;
        while self
            .source
            .peek()
            .is_ok_and(|frame| !later.contains(&frame.sampled_at.since(now)))
            && let Ok(frame) = self.source.pop()
        {
            if frame.sampled_at >= now {
                later.start = Micros(1);
            }
            self.convert(frame, now, clock);
        }
        meter.counters.samples_captured += (self.read.len() - from) as u64;
        if thinning {
            self.thin(clock.session_time(now), meter);
        }
        &self.read[from..]
    }

    /// Drops all samples, but keeps the time of the newest.
    pub(super) fn clear(&mut self) {
        while self.source.pop().is_ok() {}
        self.read.clear();
        self.is_next_jump = self.newest > Micros::ZERO;
    }

    fn convert(&mut self, mut frame: InputFrame, now: Micros, clock: &ClockSync) {
        frame.sampled_at = clock.session_time(frame.sampled_at.min(now));
        self.is_next_jump |= frame.is_jump;
        if frame.sampled_at > self.newest && is_finite(&frame) {
            frame.is_jump = std::mem::take(&mut self.is_next_jump);
            self.step = frame.sampled_at.since(self.newest);
            self.newest = frame.sampled_at;
            self.noise.learn(&frame);
            self.read.push(frame);
        }
    }

    /// Omits samples that receivers can interpolate. For the latency statistics, an omitted sample
    /// counts as sent now.
    fn thin(&mut self, session_now: Micros, meter: &mut SessionMeter) {
        mark_kept(&self.read, self.bounds(), &mut self.kept);
        let left_out = self.read.iter().zip(&self.kept).filter(|(_, kept)| !**kept);
        for (frame, _) in left_out {
            meter.counters.samples_thinned += 1;
            meter.capture.record(session_now.since(frame.sampled_at));
        }
        let mut kept = self.kept.iter();
        self.read.retain(|_| kept.next().is_none_or(|kept| *kept));
    }
}

fn is_finite(frame: &InputFrame) -> bool {
    frame.position.is_finite()
        && frame.orientation.is_finite()
        && frame.linear_velocity.is_finite()
        && frame.angular_velocity.is_finite()
}
