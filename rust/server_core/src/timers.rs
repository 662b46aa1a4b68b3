//! A queue of timers.

use std::collections::BTreeSet;

use synced_protocol::time::Micros;

/// Timers cannot be cancelled: the handler checks whether a timer still applies.
#[derive(Debug)]
pub(crate) struct Timers<T>(BTreeSet<(Micros, T)>);

impl<T: Ord> Timers<T> {
    pub(crate) const fn new() -> Self {
        Self(BTreeSet::new())
    }

    pub(crate) fn set(&mut self, at: Micros, timer: T) {
        self.0.insert((at, timer));
    }

    pub(crate) fn deadline(&self) -> Option<Micros> {
        self.0.first().map(|(at, _)| *at)
    }

    pub(crate) fn pop_due(&mut self, now: Micros) -> Option<T> {
        if self.deadline()? > now {
            return None;
        }
        self.0.pop_first().map(|(_, timer)| timer)
    }
}

/// Returns the earliest of several optional deadlines.
#[inline]
pub(crate) fn earliest<const N: usize>(deadlines: [Option<Micros>; N]) -> Option<Micros> {
    let mut earliest = None;
    for deadline in &deadlines {
        earliest = match (earliest, *deadline) {
            (Some(one), Some(other)) => Some(other.min(one)),
            (one, other) => one.or(other),
        };
    }
    earliest
}
