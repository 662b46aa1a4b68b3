//! Marks teleports in the timestamps of live values.
//!
//! A flag on a single value would be lost with its datagram. The mark is therefore repeated on all
//! later values, so a receiver detects the teleport from whichever value arrives first. The mark
//! replaces the two lowest bits of the timestamp, which moves the timestamp by at most 3
//! microseconds.

use synced_protocol::time::Micros;

/// The number of different marks, including the default.
const MARKS: u64 = 4;

/// Identifies the last teleport of a node. The default value means that it has never been
/// teleported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct TeleportMark(u8);

impl TeleportMark {
    /// The mark in the timestamp of a live value.
    #[must_use]
    pub const fn of(stamp: Micros) -> Self {
        Self((stamp.0 % MARKS) as u8)
    }

    /// Returns the mark for the next teleport, which is never the default.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 % (MARKS as u8 - 1) + 1)
    }

    /// Whether the node was teleported between a value marked `earlier` and a value with this mark.
    #[must_use]
    pub const fn is_teleport_after(self, earlier: Self) -> bool {
        self.0 != 0 && self.0 != earlier.0
    }

    /// The latest timestamp with this mark that is not after `time`.
    #[must_use]
    pub const fn stamp(self, time: Micros) -> Micros {
        let mark = self.0 as u64;
        Micros(time.0.saturating_sub(mark) / MARKS * MARKS + mark)
    }

    /// The earliest timestamp with this mark that is after `time`.
    #[must_use]
    pub const fn stamp_after(self, time: Micros) -> Micros {
        self.stamp(Micros(time.0.saturating_add(MARKS)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_teleport_mark_is_encoded_in_a_timestamp_with_minimal_time_error() {
        let marks = std::iter::successors(Some(TeleportMark::default()), |mark| Some(mark.next()));
        for mark in marks.take(5) {
            for time in (1_000..1_008).map(Micros) {
                let (before, after) = (mark.stamp(time), mark.stamp_after(time));
                assert_eq!([before, after].map(TeleportMark::of), [mark; 2]);
                assert!(before <= time && time < after && after - before == Micros(MARKS));
            }
        }
    }

    #[test]
    fn a_teleport_is_detected_even_if_the_previous_teleport_was_missed() {
        let mut mark = TeleportMark::default();
        for _ in 0..7 {
            assert!(!mark.is_teleport_after(mark));
            assert!(mark.next().is_teleport_after(mark));
            assert!(mark.next().next().is_teleport_after(mark));
            assert!(!TeleportMark::default().is_teleport_after(mark));
            mark = mark.next();
        }
    }
}
