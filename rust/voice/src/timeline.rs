//! When a stream's samples are due, and how far ahead of that they must be decoded.
//!
//! Each sample keeps its due time through a stall: those that have missed it are dropped. The
//! delay therefore does not grow, up to [`LEAD_MAX`]. The jitter buffer catches up the rest.

use synced_protocol::time::Micros;

use crate::units::SAMPLE_RATE;

/// The interval at which the voice thread decodes.
pub const TICK: Micros = Micros::from_millis(4);
/// The most that is decoded ahead.
pub const LEAD_MAX: Micros = Micros::from_millis(50);
/// Covers the time that decoding takes.
const LEAD_MARGIN: Micros = Micros::from_millis(2);
/// The most that waits in a generator: the lead, and the largest block that a driver mixes at once.
pub const QUEUE_MAX: Micros = Micros(LEAD_MAX.0 + 100_000);
/// How long the earliest mix is remembered.
const WINDOW: Micros = Micros::from_secs(1);
/// The lead follows the longest ticks in this many periods.
const PERIODS: usize = 16;
const PERIOD: Micros = Micros::from_millis(500);

/// The number of samples that last for a time.
#[must_use]
pub const fn samples(time: Micros) -> usize {
    (time.0 * SAMPLE_RATE as u64 / 1_000_000) as usize
}

const fn duration(samples: usize) -> Micros {
    Micros(samples as u64 * 1_000_000 / SAMPLE_RATE as u64)
}

/// How regularly the voice thread gets to run.
#[derive(Debug, Default)]
pub struct TickPace {
    /// The longest tick of each period, newest first.
    lengths: [Micros; PERIODS],
    period_end: Micros,
    ticked_at: Option<Micros>,
}

impl TickPace {
    /// Leaves out the time until the next tick, because the thread sleeps on purpose.
    pub const fn pause(&mut self) {
        self.ticked_at = None;
    }

    /// Records a tick. Returns how far ahead samples must be decoded to last until the next one.
    pub fn lead(&mut self, now: Micros) -> Micros {
        if now >= self.period_end {
            self.lengths.rotate_right(1);
            (self.lengths[0], self.period_end) = (Micros::ZERO, now + PERIOD);
        }
        let length = now.since(self.ticked_at.replace(now).unwrap_or(now));
        self.lengths[0] = self.lengths[0].max(length);
        // The longest tick is left out, because one hitch does not predict another.
        let (mut longest, mut second) = (Micros::ZERO, Micros::ZERO);
        for length in self.lengths {
            second = second.max(length.min(longest));
            longest = longest.max(length);
        }
        (second.max(TICK + TICK) + LEAD_MARGIN).min(LEAD_MAX)
    }
}

/// What one tick does with the decoded samples, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Transfer {
    /// Zeros to play, because the first sample is not due yet.
    pub silence: usize,
    /// Samples that are late, or that the generator has no room for.
    pub dropped: usize,
    /// The remaining samples.
    pub played: usize,
}

/// Follows the clock of the audio device, by the level of one generator.
#[derive(Debug)]
pub struct Timeline {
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
    /// Begins with a first sample that is due at the local time `origin`.
    #[must_use]
    pub fn new(origin: Micros) -> Self {
        Self {
            origin,
            taken: 0,
            earliest: origin,
            window_end: origin + WINDOW,
        }
    }

    /// When the next sample must be in the generator.
    #[must_use]
    pub fn due(&self) -> Micros {
        self.origin + duration(self.taken)
    }

    /// Plans a tick in which the generator holds `queued` samples, and `decoded` ones are new.
    pub fn advance(&mut self, now: Micros, queued: usize, decoded: usize) -> Transfer {
        let (mut silence, mut late) = (0, 0);
        if queued == 0 {
            let due = self.due();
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

    /// A voice thread and an audio device, in steps of 100 µs.
    struct Playback {
        now: Micros,
        timeline: Timeline,
        pace: TickPace,
        tick_at: Micros,
        mix_at: Micros,
        queued: usize,
        gaps: u32,
        queued_max: usize,
    }

    impl Playback {
        fn new() -> Self {
            Self {
                now: START,
                timeline: Timeline::new(START + Micros::from_millis(23)),
                pace: TickPace::default(),
                tick_at: START,
                mix_at: START,
                queued: 0,
                gaps: 0,
                queued_max: 0,
            }
        }

        /// The device mixes 512 samples in each `block`.
        fn run(&mut self, span: Micros, tick: Micros, block: Micros) {
            (self.gaps, self.queued_max) = (0, 0);
            for _ in 0..span.0 / 100 {
                self.now = self.now + Micros(100);
                if self.now >= self.tick_at + tick {
                    self.tick_at = self.now;
                    let horizon = self.now + self.pace.lead(self.now);
                    let decoded = samples(horizon.since(self.timeline.due()).min(LEAD_MAX));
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
    fn a_drifting_device_gets_no_gaps_and_a_short_queue_on_a_busy_machine_too() {
        for (ms, block) in [(4, 10_660), (4, 10_673), (14, 10_660), (25, 10_673)] {
            let (tick, block) = (Micros::from_millis(ms), Micros(block));
            let mut playback = Playback::new();
            playback.run(Micros::from_secs(2), tick, block);
            playback.run(Micros::from_secs(120), tick, block);
            assert_eq!(playback.gaps, 0, "{ms} ms");
            assert!(duration(playback.queued_max) < tick + block + Micros::from_millis(8));
        }
    }

    #[test]
    fn a_short_stall_does_not_delay_later_samples() {
        let (tick, block) = (TICK, Micros(10_667));
        let mut playback = Playback::new();
        playback.run(Micros::from_secs(3), tick, block);
        let origin = playback.timeline.origin;
        playback.run(Micros::from_millis(40), Micros::from_secs(1), block);
        playback.run(Micros::from_millis(300), tick, block);
        assert!(playback.timeline.origin <= origin + Micros::from_millis(1));
        playback.run(Micros::from_secs(2), tick, block);
        assert_eq!(playback.gaps, 0);
    }

    #[test]
    fn a_generator_that_is_not_mixed_holds_a_bounded_queue() {
        let mut playback = Playback::new();
        playback.run(Micros::from_secs(9), TICK, Micros::from_secs(10));
        assert!(playback.queued_max <= samples(QUEUE_MAX));
    }
}
