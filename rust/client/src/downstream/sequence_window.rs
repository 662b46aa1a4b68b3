//! A sliding window of sequence numbers, to detect lost datagrams.

use crate::stats::Counters;

/// A missing datagram is provisionally counted as lost. The loss becomes final once it is this far
/// behind the newest datagram.
const WINDOW: u32 = u64::BITS;

/// The sequence numbers received from one player.
#[derive(Debug, Clone, Copy)]
pub(super) struct SequenceWindow {
    next: u32,
    /// The number of window positions since the first received sequence number.
    known: u32,
    /// One bit per received sequence number. The lowest bit is the newest.
    received: u64,
    /// One bit per lost datagram whose samples were all recovered.
    healed: u64,
    /// The size of the gap before the newest number.
    gap: u32,
}

/// The result of receiving a sequence number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SequenceOutcome {
    /// Whether a gap precedes the sequence number.
    pub(super) after_gap: bool,
    /// The number of sequence numbers that left the window.
    pub(super) decided: u32,
    /// The number of sequence numbers that left the window without being received.
    pub(super) lost: u32,
}

impl SequenceWindow {
    /// Creates an empty window that expects `sequence` next.
    pub(super) const fn before(sequence: u32) -> Self {
        Self {
            next: sequence,
            known: 0,
            received: 0,
            healed: 0,
            gap: 0,
        }
    }

    /// Receives a sequence number.
    pub(super) fn count(&mut self, sequence: u32, counters: &mut Counters) -> SequenceOutcome {
        counters.live_received += 1;
        let ahead = sequence.wrapping_sub(self.next);
        if ahead > u32::MAX / 2 {
            self.late(self.next.wrapping_sub(sequence).wrapping_sub(1), counters);
            return SequenceOutcome {
                after_gap: false,
                decided: 0,
                lost: 0,
            };
        }
        counters.live_lost += u64::from(ahead);
        let (decided, lost) = self.advance(ahead.saturating_add(1));
        self.next = sequence.wrapping_add(1);
        self.received |= 1;
        self.gap = ahead;
        SequenceOutcome {
            after_gap: ahead > 0,
            decided,
            lost,
        }
    }

    /// Records that the latest gap lost no samples.
    pub(super) fn heal(&mut self, counters: &mut Counters) {
        counters.live_healed += u64::from(self.gap);
        let numbers = self.gap.min(WINDOW - 1);
        self.healed |= ((1 << numbers) - 1) << 1;
    }

    /// Advances the window. Returns how many sequence numbers left it, and how many of them were
    /// never received.
    fn advance(&mut self, numbers: u32) -> (u32, u32) {
        let left = (self.known.saturating_add(numbers)).saturating_sub(WINDOW);
        let shift = numbers.min(WINDOW);
        let leaving = self.received.checked_shr(WINDOW - shift).unwrap_or(0);
        let received = leaving.count_ones();
        self.received = self.received.checked_shl(shift).unwrap_or(0);
        self.healed = self.healed.checked_shl(shift).unwrap_or(0);
        self.known = self.known.saturating_add(numbers).min(WINDOW);
        (left, left - received)
    }

    /// Handles a late datagram that had been counted as lost.
    fn late(&mut self, back: u32, counters: &mut Counters) {
        let Some(bit) = 1_u64.checked_shl(back).filter(|_| back < self.known) else {
            return;
        };
        if self.received & bit != 0 {
            return;
        }
        self.received |= bit;
        counters.live_lost = counters.live_lost.saturating_sub(1);
        let healed = u64::from(self.healed & bit != 0);
        counters.live_healed = counters.live_healed.saturating_sub(healed);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// Returns the loss count after receiving `numbers` in the given order.
    fn lost(numbers: &[u32]) -> u64 {
        let mut counters = Counters::default();
        let mut window = SequenceWindow::before(numbers[0]);
        for number in numbers {
            window.count(*number, &mut counters);
        }
        assert_eq!(counters.live_received, numbers.len() as u64);
        counters.live_lost
    }

    #[test]
    fn skipped_numbers_are_lost_until_they_arrive_late() {
        assert_eq!(lost(&[7, 8, 9]), 0);
        assert_eq!(lost(&[7, 9, 12]), 3);
        assert_eq!(lost(&[7, 9, 8, 10]), 0);
        assert_eq!(lost(&[7, 9, 12, 8, 10, 11]), 0);
        assert_eq!(lost(&[7, 8, 7, 9]), 0, "a duplicate was not lost either");
        assert_eq!(lost(&[7, 9, 6]), 1, "numbers before the first do not count");
    }

    #[test]
    fn sequence_numbers_wrap() {
        assert_eq!(lost(&[u32::MAX - 1, 0, 1]), 1);
        assert_eq!(lost(&[u32::MAX, 1, 0, 2]), 0);
    }

    #[test]
    fn a_healed_gap_that_is_filled_later_counts_as_neither_lost_nor_healed() {
        let mut counters = Counters::default();
        let mut window = SequenceWindow::before(0);
        assert!(window.count(2, &mut counters).after_gap);
        window.heal(&mut counters);
        assert_eq!((counters.live_lost, counters.live_healed), (2, 2));
        for late in [1, 1, 0] {
            assert!(!window.count(late, &mut counters).after_gap);
        }
        assert_eq!((counters.live_lost, counters.live_healed), (0, 0));
    }

    proptest! {
        #[test]
        fn every_sequence_number_is_counted_once_and_only_missing_ones_as_lost(
            lateness in prop::collection::vec((0..40_u32, prop::bool::weighted(0.8)), 200..600),
        ) {
            let count = lateness.len() as u32;
            let mut arrivals: Vec<_> = (0..)
                .zip(&lateness)
                .filter(|(number, (_, comes))| *comes || *number == 0)
                .map(|(number, (late, _))| (number + if number == 0 { 0 } else { *late }, number))
                .collect();
            arrivals.sort_unstable();
            let received: BTreeSet<_> = arrivals.iter().map(|(_, number)| *number).collect();
            let mut counters = Counters::default();
            let mut window = SequenceWindow::before(0);
            let (mut decided, mut lost) = (0, 0);
            let numbers = arrivals.iter().map(|(_, number)| *number);
            for number in numbers.chain([count + WINDOW]) {
                let outcome = window.count(number, &mut counters);
                decided += outcome.decided;
                lost += outcome.lost;
            }
            let until = decided;
            prop_assert_eq!(until, count + 1);
            prop_assert_eq!(
                lost,
                (0..until).filter(|number| !received.contains(number)).count() as u32
            );
        }
    }
}
