//! When a stream's samples are due, and how far ahead of that they must be decoded.
//!
//! Each sample keeps its due time through a long frame: those that have missed it are dropped. The
//! delay therefore does not grow, and the jitter buffer never notices.

use synced_protocol::time::Micros;
use synced_voice::SAMPLE_RATE;

/// The interval at which the voice thread decodes.
pub(super) const TICK: Micros = Micros::from_millis(4);
/// The most that is decoded ahead. Below about 11 frames per second, speech has gaps.
pub(super) const LEAD_MAX: Micros = Micros::from_millis(100);
/// Covers the scheduling of the voice thread.
const LEAD_MARGIN: Micros = Micros::from_millis(2);
/// The most that waits in a generator: the lead, and the largest block that a driver mixes at once.
pub(super) const QUEUE_MAX: Micros = Micros(LEAD_MAX.0 + 50_000);
/// How long the earliest mix is remembered.
const WINDOW: Micros = Micros::from_secs(1);
/// The number of frames whose length determines the lead.
const FRAMES: usize = 64;

pub(super) const fn samples(time: Micros) -> usize {
    (time.0 * SAMPLE_RATE as u64 / 1_000_000) as usize
}

pub(super) const fn duration(samples: usize) -> Micros {
    Micros(samples as u64 * 1_000_000 / SAMPLE_RATE as u64)
}

/// The lengths of the latest frames.
#[derive(Debug)]
pub(super) struct FramePace {
    lengths: [Micros; FRAMES],
    next: usize,
}

impl Default for FramePace {
    fn default() -> Self {
        Self {
            lengths: [Micros::from_millis(17); FRAMES],
            next: 0,
        }
    }
}

impl FramePace {
    /// Records a frame. Returns how far ahead samples must be decoded to last until the next one.
    pub(super) fn lead(&mut self, length: Micros) -> Micros {
        self.lengths[self.next] = length;
        self.next = (self.next + 1) % FRAMES;
        // The longest frame is left out, because one hitch does not predict another.
        let (mut longest, mut second) = (Micros::ZERO, Micros::ZERO);
        for length in self.lengths {
            second = second.max(length.min(longest));
            longest = longest.max(length);
        }
        (second + TICK + LEAD_MARGIN).min(LEAD_MAX)
    }
}

/// What one frame does with the decoded samples, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Transfer {
    /// Zeros to play, because the first sample is not due yet.
    pub silence: usize,
    pub dropped: usize,
    pub played: usize,
}

/// Follows the clock of the audio device, by the level of one generator.
#[derive(Debug)]
pub(super) struct Timeline {
    /// Sample `n` must be in the generator at `origin + duration(n)`.
    origin: Micros,
    /// The number of samples that were played or dropped.
    taken: usize,
    /// The earliest origin that was observed in the present window. The engine mixes in blocks, so
    /// most observations are too late.
    earliest: Micros,
    window_end: Micros,
}

impl Timeline {
    pub(super) fn new(origin: Micros) -> Self {
        Self {
            origin,
            taken: 0,
            earliest: origin,
            window_end: origin + WINDOW,
        }
    }

    pub(super) const fn origin(&self) -> Micros {
        self.origin
    }

    /// Plans a frame in which the generator holds `queued` samples, and `decoded` ones are new.
    pub(super) fn advance(&mut self, now: Micros, queued: usize, decoded: usize) -> Transfer {
        let (mut silence, mut late) = (0, 0);
        if queued == 0 {
            let due = self.origin + duration(self.taken);
            silence = samples(due.since(now).min(LEAD_MAX));
            late = samples(now.since(due)).min(decoded);
            self.origin = now + duration(silence) - duration(self.taken + late);
            (self.earliest, self.window_end) = (self.origin, now + WINDOW);
        } else {
            let observed = now + duration(queued) - duration(self.taken);
            self.origin = self.origin.min(observed);
            self.earliest = self.earliest.min(observed);
            if now >= self.window_end {
                self.origin = std::mem::replace(&mut self.earliest, Micros(u64::MAX));
                self.window_end = now + WINDOW;
            }
        }
        let played = (decoded - late).min(samples(QUEUE_MAX).saturating_sub(queued + silence));
        self.taken += decoded;
        Transfer {
            silence,
            dropped: decoded - played,
            played,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(100);

    /// A game, a voice thread and an audio device, in steps of 100 µs.
    struct Playback {
        now: Micros,
        timeline: Timeline,
        pace: FramePace,
        lead: Micros,
        frame_at: Micros,
        mix_at: Micros,
        written: usize,
        decoded: usize,
        queued: usize,
        gaps: u32,
        queued_max: usize,
    }

    impl Playback {
        fn new() -> Self {
            Self {
                now: START,
                timeline: Timeline::new(START + Micros::from_millis(23)),
                pace: FramePace::default(),
                lead: Micros::from_millis(23),
                frame_at: START,
                mix_at: START,
                written: 0,
                decoded: 0,
                queued: 0,
                gaps: 0,
                queued_max: 0,
            }
        }

        /// The device mixes 512 samples in each `block`.
        fn run(&mut self, span: Micros, frame: Micros, block: Micros) {
            (self.gaps, self.queued_max) = (0, 0);
            for _ in 0..span.0 / 100 {
                self.now = self.now + Micros(100);
                if self.now.0.is_multiple_of(TICK.0) {
                    let due = self.timeline.origin() + duration(self.written);
                    let count = samples((self.now + self.lead).since(due));
                    (self.written, self.decoded) = (self.written + count, self.decoded + count);
                }
                if self.now >= self.frame_at + frame {
                    self.lead = self.pace.lead(self.now - self.frame_at);
                    self.frame_at = self.now;
                    let decoded = std::mem::take(&mut self.decoded);
                    let transfer = self.timeline.advance(self.now, self.queued, decoded);
                    self.queued += transfer.silence + transfer.played;
                    self.queued_max = self.queued_max.max(self.queued);
                }
                if self.now >= self.mix_at + block {
                    self.mix_at = self.mix_at + block;
                    self.gaps += u32::from(self.queued < 512);
                    self.queued = self.queued.saturating_sub(512);
                }
            }
        }
    }

    #[test]
    fn a_drifting_device_gets_no_gaps_and_a_short_queue_at_any_frame_rate() {
        for (fps, block) in [(60, 10_660), (72, 10_673), (90, 10_660), (90, 10_673)] {
            let (frame, block) = (Micros(1_000_000 / fps), Micros(block));
            let mut playback = Playback::new();
            playback.run(Micros::from_secs(2), frame, block);
            playback.run(Micros::from_secs(120), frame, block);
            assert_eq!(playback.gaps, 0, "{fps} fps");
            assert!(duration(playback.queued_max) < frame + block + Micros::from_millis(8));
        }
    }

    #[test]
    fn a_long_frame_does_not_delay_later_samples() {
        let (frame, block) = (Micros(11_111), Micros(10_667));
        let mut playback = Playback::new();
        playback.run(Micros::from_secs(3), frame, block);
        let origin = playback.timeline.origin();
        playback.run(Micros::from_millis(200), Micros::from_secs(1), block);
        playback.run(Micros::from_millis(300), frame, block);
        assert!(playback.timeline.origin() <= origin + Micros::from_millis(1));
        playback.run(Micros::from_secs(2), frame, block);
        assert_eq!(playback.gaps, 0);
    }

    #[test]
    fn a_generator_that_is_not_mixed_holds_a_bounded_queue() {
        let mut playback = Playback::new();
        playback.run(Micros::from_secs(9), Micros(11_111), Micros::from_secs(10));
        assert!(playback.queued_max <= samples(QUEUE_MAX));
    }
}
