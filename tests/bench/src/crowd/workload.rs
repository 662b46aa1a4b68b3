//! The players' workload: operations of a given rate and size, each with its creation time and a
//! sequence number.

use synced_protocol::{limits::MAX_LIVE_VALUE_BYTES, time::Micros, value::Value};

/// The smallest operation: creation time and number, 8 bytes each.
pub(crate) const OPERATION_BYTES_MIN: usize = 16;
/// The maximum payload of a live value: the protocol's limit minus the type tag and length.
const LIVE_VALUE_BYTES_MAX: usize = MAX_LIVE_VALUE_BYTES - 8;
/// The creation time that marks a player's final operation. A receiver can then count the missing
/// operations.
const LAST: Micros = Micros(u64::MAX);

/// The rate and size of each player's live and confirmed operations.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Workload {
    /// Confirmed operations per second, each a mutation of one property.
    pub(crate) confirmed_hz: f64,
    /// Live operations per second.
    pub(crate) live_hz: f64,
    /// The size of an operation in bytes, at least [`OPERATION_BYTES_MIN`]. A confirmed operation
    /// is one value; a live operation is split into as many values as needed.
    pub(crate) bytes: usize,
}

impl Workload {
    /// The sizes of the live values that an operation is split into, in bytes.
    pub(super) fn live_values(&self) -> impl Iterator<Item = usize> {
        let (bytes, values) = (self.bytes, self.bytes.div_ceil(LIVE_VALUE_BYTES_MAX).max(1));
        (0..values).map(move |value| bytes * (value + 1) / values - bytes * value / values)
    }
}

/// One write, as its receivers decode it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Operation {
    /// The creation time, in machine time.
    pub(super) made_at: Micros,
    /// Sequence number of the player's operations on this lane, from 1.
    pub(super) number: u64,
}

impl Operation {
    /// Encodes the operation, padded to `bytes`. The padding differs from that of the previous
    /// operation, or only the difference would be sent.
    pub(super) fn value(self, bytes: usize) -> Value {
        let mut value = vec![self.number as u8; bytes.max(OPERATION_BYTES_MIN)];
        value[..8].copy_from_slice(&self.made_at.0.to_le_bytes());
        value[8..OPERATION_BYTES_MIN].copy_from_slice(&self.number.to_le_bytes());
        Value::PackedByteArray(value)
    }

    /// Returns whether this is a player's final operation, which only marks the end.
    pub(super) const fn is_last(self) -> bool {
        self.made_at.0 == LAST.0
    }

    /// Returns `None` for a value that is not an operation, such as a node's initial value.
    pub(super) fn read(value: &Value) -> Option<Self> {
        let Value::PackedByteArray(bytes) = value else {
            return None;
        };
        let (made_at, rest) = bytes.split_first_chunk()?;
        let (number, _) = rest.split_first_chunk()?;
        Some(Self {
            made_at: Micros(u64::from_le_bytes(*made_at)),
            number: u64::from_le_bytes(*number),
        })
    }
}

/// Schedules a player's writes at a fixed rate.
#[derive(Debug, Clone, Copy)]
pub(super) struct WriteSchedule {
    interval_us: f64,
    due_us: Option<f64>,
    phase: f64,
    number: u64,
}

impl WriteSchedule {
    /// `hz` operations per second, the first after `phase` of an interval (0 to 1).
    pub(super) fn new(hz: f64, phase: f64) -> Self {
        Self {
            interval_us: 1e6 / hz,
            due_us: None,
            phase,
            number: 0,
        }
    }

    /// Returns the operation for the frame at `now`, if one is due. After a late frame, missed
    /// operations follow one per frame, and their latency is measured from that frame.
    pub(super) fn next(&mut self, now: Micros) -> Option<Operation> {
        if !self.interval_us.is_finite() {
            return None;
        }
        let now_us = now.0 as f64;
        let due_us = *self
            .due_us
            .get_or_insert(now_us + self.phase * self.interval_us);
        if now_us < due_us {
            return None;
        }
        self.due_us = Some(due_us + self.interval_us);
        self.number += 1;
        Some(Operation {
            made_at: now,
            number: self.number,
        })
    }

    /// The final operation.
    pub(super) const fn last(&mut self) -> Operation {
        self.number += 1;
        Operation {
            made_at: LAST,
            number: self.number,
        }
    }

    /// Returns the number of operations created so far.
    pub(super) const fn made(&self) -> u64 {
        self.number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_is_decoded_as_encoded_and_padded_to_its_size() {
        let operation = Operation {
            made_at: Micros(7),
            number: 9,
        };
        for bytes in [0, OPERATION_BYTES_MIN, 1_024] {
            let value = operation.value(bytes);
            assert_eq!(Operation::read(&value), Some(operation));
            let Value::PackedByteArray(written) = value else {
                unreachable!("always bytes");
            };
            assert_eq!(written.len(), bytes.max(OPERATION_BYTES_MIN));
        }
        assert_eq!(Operation::read(&Value::PackedByteArray(vec![0; 15])), None);
        assert_eq!(Operation::read(&Value::Int(3)), None);
    }

    #[test]
    fn live_values_add_up_to_the_size_of_their_operation() {
        for (bytes, values) in [(16, 1), (LIVE_VALUE_BYTES_MAX, 1), (1_024, 3)] {
            let workload = Workload {
                confirmed_hz: 0.0,
                live_hz: 0.0,
                bytes,
            };
            let all: Vec<_> = workload.live_values().collect();
            assert_eq!((all.len(), all.iter().sum::<usize>()), (values, bytes));
            assert!(all.iter().all(|value| *value <= LIVE_VALUE_BYTES_MAX));
        }
    }

    #[test]
    fn the_operation_rate_is_independent_of_the_frame_rate() {
        let mut schedule = WriteSchedule::new(10.0, 0.5);
        let frames = (0..900).map(|frame| Micros(1_000_000 + frame * 11_111));
        assert_eq!(frames.filter_map(|now| schedule.next(now)).count(), 100);
        assert_eq!(schedule.made(), 100);
        let last = schedule.last();
        assert!(last.is_last() && last.number == 101 && schedule.made() == 101);
        let mut never = WriteSchedule::new(0.0, 0.5);
        assert_eq!(never.next(Micros(5)), None);
    }
}
