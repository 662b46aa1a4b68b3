//! Interpolates one kind of detail between its measurements.

use std::collections::VecDeque;

use synced_protocol::time::Micros;

/// A detail ends after this time without a measurement.
pub(super) const LIFETIME: Micros = Micros::from_secs(5);
const MEASUREMENTS_MAX: usize = 16;
/// A longer gap is a pause, and says nothing about the rate.
const INTERVAL_MAX: Micros = Micros::from_millis(300);

/// The measurements that have not been played yet, and the one before them.
///
/// The playout delay suits the rate of poses. Details are rarer, and would move in steps unless
/// they were played one of their own intervals later.
#[derive(Debug)]
pub(super) struct Timeline<T> {
    /// In chronological order. `None` is the end of tracking.
    measured: VecDeque<(Micros, Option<T>)>,
    /// The moving average of the time between measurements.
    interval: Micros,
    played_at: Micros,
    /// Whether the newest measurement has been played.
    is_at_rest: bool,
}

impl<T: Copy> Timeline<T> {
    pub(super) const fn new() -> Self {
        Self {
            measured: VecDeque::new(),
            interval: Micros::from_millis(30),
            played_at: Micros::ZERO,
            is_at_rest: false,
        }
    }

    pub(super) fn insert(&mut self, at: Micros, value: Option<T>) {
        if let Some((newest, _)) = self.measured.back_mut() {
            if at <= *newest {
                return;
            }
            let gap = at.since(*newest);
            if gap <= INTERVAL_MAX {
                self.interval = Micros((15 * self.interval.0 + gap.0) / 16);
            } else {
                // The movement began shortly before this measurement, and not during the pause.
                *newest = at - self.interval;
            }
        }
        // Dropping the oldest would leave nothing to play behind a long delay.
        if self.measured.len() == MEASUREMENTS_MAX {
            self.measured.pop_back();
        }
        self.measured.push_back((at, value));
        self.is_at_rest = false;
    }

    /// Updates `shown` for a playout time. Returns whether it was written.
    pub(super) fn play(
        &mut self,
        shown_at: Micros,
        shown: &mut Option<T>,
        blend: impl Fn(&T, &T, f32) -> T,
    ) -> bool {
        self.played_at = self.played_at.max(shown_at - self.interval);
        let at = self.played_at;
        while self.measured.get(1).is_some_and(|(next, _)| *next <= at) {
            self.measured.pop_front();
        }
        *shown = match (self.measured.front(), self.measured.get(1)) {
            (None, _) => return false,
            (Some((start, Some(from))), Some((end, Some(to)))) => {
                let weight = at.since(*start).0 as f32 / end.since(*start).0.max(1) as f32;
                Some(blend(from, to, weight))
            }
            (Some((newest, _)), None) if at.since(*newest) > LIFETIME => {
                self.measured.clear();
                None
            }
            _ if self.is_at_rest => return false,
            (Some((_, value)), _) => *value,
        };
        self.is_at_rest = self.measured.len() == 1;
        true
    }
}
