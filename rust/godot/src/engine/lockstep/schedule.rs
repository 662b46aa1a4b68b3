//! Chooses from a seed when a game's frames begin, and when it hitches or sleeps.

use std::ops::Range;

use synced_protocol::{id::mix, time::Micros};
use synced_transport::lockstep::Pace;

/// For each kind of trouble: the time until it comes again, and how long it lasts, in milliseconds.
const STALLS: [Range<u64>; 2] = [100..3_000, 50..300];
const HALF_RATE: [Range<u64>; 2] = [1_000..15_000, 500..3_000];
const SLEEPS: [Range<u64>; 2] = [2_000..30_000, 500..4_000];

#[derive(Debug)]
pub(super) struct Schedule {
    fixed_fps: u16,
    /// The start of the current frame in microseconds. The fraction keeps the rate exact.
    frame_at: f64,
    stalls: Trouble,
    half_rate: Trouble,
    half_rate_until: Micros,
    sleeps: Trouble,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct NextFrame {
    pub begins_at: Micros,
    /// The time since the start of the previous frame.
    pub seconds: f64,
    /// Whether the previous frame has lasted longer than the frame rate allows.
    pub is_late: bool,
}

#[derive(Debug)]
struct Trouble {
    ranges: [Range<u64>; 2],
    random_state: u64,
    /// `None` if it never comes.
    due_at: Option<Micros>,
}

impl Schedule {
    pub(super) fn new(seed: u64, pace: Pace, now: Micros) -> Self {
        let hitches_from = pace.has_hitches.then_some(now);
        Self {
            fixed_fps: pace.fixed_fps,
            frame_at: now.0 as f64,
            stalls: Trouble::new(STALLS, seed ^ 1, hitches_from),
            half_rate: Trouble::new(HALF_RATE, seed ^ 2, hitches_from),
            half_rate_until: Micros::ZERO,
            sleeps: Trouble::new(SLEEPS, seed ^ 3, pace.has_sleeps.then_some(now)),
        }
    }

    /// Returns the length of a stall that is due. It is put off at every other call on average, so
    /// that it can hit each of the places that ask.
    pub(super) fn stall(&mut self, now: Micros) -> Option<Micros> {
        (self.stalls.draw(0..2) == Micros::ZERO).then(|| self.stalls.take(now))?
    }

    /// Returns the length of a sleep that is due.
    pub(super) fn sleep(&mut self, now: Micros) -> Option<Micros> {
        self.sleeps.take(now)
    }

    /// Ends the current frame. `max_fps` is the game's own limit, or zero.
    pub(super) fn next_frame(&mut self, now: Micros, max_fps: i32) -> NextFrame {
        if let Some(span) = self.half_rate.take(now) {
            self.half_rate_until = now + span;
        }
        let fps = if max_fps > 0 {
            max_fps
        } else {
            self.fixed_fps.into()
        };
        let frames = if now < self.half_rate_until { 2.0 } else { 1.0 };
        let (usual, spent) = (frames * 1e6 / f64::from(fps), now.0 as f64 - self.frame_at);
        self.frame_at += usual.max(spent);
        NextFrame {
            begins_at: Micros(self.frame_at as u64),
            seconds: usual.max(spent) / 1e6,
            is_late: spent > usual,
        }
    }
}

impl Trouble {
    fn new(ranges: [Range<u64>; 2], seed: u64, from: Option<Micros>) -> Self {
        let mut trouble = Self {
            ranges,
            random_state: seed,
            due_at: None,
        };
        trouble.due_at = from.map(|from| from + trouble.draw(trouble.ranges[0].clone()));
        trouble
    }

    fn take(&mut self, now: Micros) -> Option<Micros> {
        self.due_at.filter(|at| *at <= now)?;
        let [pause, span] = self.ranges.clone().map(|range| self.draw(range));
        self.due_at = Some(now + span + pause);
        Some(span)
    }

    fn draw(&mut self, msec: Range<u64>) -> Micros {
        self.random_state = mix(self.random_state.wrapping_add(1));
        Micros::from_millis(msec.start + self.random_state % (msec.end - msec.start))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lengths of a minute's frames in milliseconds.
    fn minute(seed: u64, has_hitches: bool) -> Vec<u64> {
        let pace = Pace {
            fixed_fps: 72,
            has_hitches,
            has_sleeps: false,
        };
        let (mut schedule, mut now) = (Schedule::new(seed, pace, Micros::ZERO), Micros::ZERO);
        let frames = std::iter::from_fn(|| {
            let stall = schedule.stall(now).unwrap_or_default();
            let next = schedule.next_frame(now + stall, 0);
            now = next.begins_at;
            (now < Micros(60_001_000)).then_some((next.seconds * 1e3).round() as u64)
        });
        frames.collect()
    }

    #[test]
    fn frames_keep_their_rate_without_hitches() {
        assert_eq!(minute(1, false), [14; 72 * 60]);
    }

    #[test]
    fn a_seed_decides_the_long_frames_and_the_low_rates() {
        let frames = minute(1, true);
        assert!(frames == minute(1, true) && frames != minute(2, true));
        let is_long = |msec: &u64| (50..=300).contains(msec);
        assert!(frames.iter().any(is_long) && frames.contains(&28));
        let is_known = |msec| is_long(msec) || [14, 28].contains(msec);
        assert!(frames.iter().all(is_known));
    }
}
