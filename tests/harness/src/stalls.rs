//! Measures scheduling stalls: how late this machine wakes a sleeping thread. A stall delays every
//! program on the machine.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

/// The duration of each sleep.
const SLEEP: Duration = Duration::from_millis(1);

/// A thread that sleeps repeatedly and records how late it wakes.
#[derive(Debug)]
pub struct Stalls {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<Stall>>,
}

/// One late wake-up.
#[derive(Debug, Clone, Copy)]
pub struct Stall {
    /// The scheduled wake-up time.
    pub at: Instant,
    /// The delay of the wake-up.
    pub late: Duration,
}

impl Stalls {
    /// Starts monitoring. Stalls shorter than `noted_min` are not recorded.
    #[must_use]
    pub fn watch(noted_min: Duration) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let should_stop = stop.clone();
        let thread = thread::spawn(move || {
            let mut noted = Vec::new();
            while !should_stop.load(Ordering::Relaxed) {
                let at = Instant::now() + SLEEP;
                thread::sleep(SLEEP);
                let late = at.elapsed();
                if late >= noted_min {
                    noted.push(Stall { at, late });
                }
            }
            noted
        });
        Self { stop, thread }
    }

    /// Stops monitoring and returns the recorded stalls.
    #[must_use]
    pub fn end(self) -> Vec<Stall> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().unwrap_or_default()
    }
}

/// Returns the longest stall that overlaps the span from `from` to `to`.
#[must_use]
pub fn longest_between(stalls: &[Stall], from: Instant, to: Instant) -> Duration {
    let between = stalls
        .iter()
        .filter(|stall| stall.at <= to && stall.at + stall.late >= from);
    between
        .map(|stall| stall.late)
        .max()
        .unwrap_or(Duration::ZERO)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_counts_for_every_span_that_it_overlaps() {
        let at = Instant::now();
        let second = Duration::from_secs(1);
        let late = 2 * second;
        let stalls = [Stall { at, late }];
        let longest = |from, to| longest_between(&stalls, at + from * second, at + to * second);
        assert_eq!(longest(1, 5), late);
        assert_eq!(longest(3, 5), Duration::ZERO);
    }

    #[test]
    fn every_late_wake_up_is_recorded() {
        let stalls = Stalls::watch(Duration::ZERO);
        thread::sleep(20 * SLEEP);
        assert!(!stalls.end().is_empty());
    }
}
