//! Interpolates the live values of a property.

use std::borrow::Cow;

use smallvec::SmallVec;
use synced_protocol::{time::Micros, value::Value};

use super::{interpolate::distance, meaning::Meaning};
use crate::teleport::TeleportMark;

/// The maximum time over which two values are interpolated. A longer gap means that the value did
/// not change, so the owner sent nothing.
pub const INTERPOLATION_SPAN_MAX: Micros = Micros::from_millis(100);

/// A shorter distance, in meters, is never treated as a jump.
const JUMP_M_MIN: f32 = 1.0;
/// Slower movement, in meters per second, is never treated as a jump.
const JUMP_M_PER_S_MIN: f32 = 50.0;
/// A fast step is a jump if it is this many times longer than the previous step, or reverses
/// direction. A projectile is not a jump, because it keeps its speed and direction.
const JUMP_STEPS_MIN: f32 = 4.0;
/// A number has wrapped around if it moves backwards by this many times its recent step size.
const WRAP_STEPS_MIN: f32 = 10.0;
/// The recent step size shrinks by at most this factor per value, so that a smooth change of
/// direction does not count as a wrap.
const STEP_DECAY: f32 = 0.75;

/// The latest values of one property with their times.
#[derive(Debug, Clone)]
pub struct ValueBuffer {
    /// The values, sorted by time and without duplicates. There are usually two to four, stored
    /// inline for cache locality, because a game reads about a thousand of these buffers every
    /// frame.
    values: SmallVec<TimedValue, 4>,
    capacity: usize,
    meaning: Meaning,
    /// The recent step size of a numeric value, with the sign of the last step.
    recent_step: f32,
}

#[derive(Debug, Clone)]
struct TimedValue {
    stamp: Micros,
    value: Value,
    /// Whether the value is discontinuous with the previous value, as after a teleport.
    is_jump: bool,
}

impl ValueBuffer {
    /// Creates a buffer for up to `capacity` values. The minimum capacity is two.
    #[must_use]
    pub fn new(capacity: usize) -> Self {
        Self {
            values: SmallVec::new(),
            capacity: capacity.max(2),
            meaning: Meaning::Plain,
            recent_step: 0.0,
        }
    }

    /// Sets how values are interpolated: as plain numbers, as angles or as a cycle.
    #[must_use]
    pub fn with_meaning(self, meaning: Meaning) -> Self {
        Self { meaning, ..self }
    }

    pub(super) const fn meaning(&self) -> Meaning {
        self.meaning
    }

    /// Adds a value, and drops the oldest if the buffer is full. A value that is not newer than the
    /// newest is ignored. A new [`TeleportMark`] in the timestamp makes the value a jump.
    pub fn push(&mut self, stamp: Micros, value: Value) {
        if self.newest().is_some_and(|(newest, _)| newest >= stamp) {
            return;
        }
        if self.values.len() == self.capacity {
            self.values.remove(0);
        }
        let is_teleport = self.newest().is_some_and(|(newest, _)| {
            TeleportMark::of(stamp).is_teleport_after(TeleportMark::of(newest))
        });
        let is_plain = self.meaning == Meaning::Plain;
        let is_jump =
            is_teleport || (is_plain && (self.wraps(&value) || self.is_jump(stamp, &value)));
        self.values.push(TimedValue {
            stamp,
            value,
            is_jump,
        });
    }

    /// Drops the values that [`sample_at`](Self::sample_at) does not need for this session time or
    /// a later one.
    pub fn forget_before(&mut self, session_time: Micros) {
        let older = self.index_before(session_time).unwrap_or(0);
        self.values.drain(..older);
    }

    /// Removes all values, such as when a confirmed value replaces them.
    pub fn clear(&mut self) {
        self.values.clear();
        self.recent_step = 0.0;
    }

    /// The memory that [`Self::keep_newest`] frees, in bytes.
    pub(super) fn surplus_bytes(&self) -> usize {
        let slots = usize::from(self.values.spilled()) * self.values.capacity();
        let older = self.values.iter().rev().skip(1).map(|sample| &sample.value);
        let older = older.filter(|value| value.has_variable_size());
        slots * size_of::<TimedValue>() + older.map(Value::memory_bytes).sum::<usize>()
    }

    /// Drops all values but the newest, and frees their memory.
    pub(super) fn keep_newest(&mut self) {
        self.values.drain(..self.values.len().saturating_sub(1));
        self.values.shrink_to_fit();
    }

    /// The newest value and its time.
    #[must_use]
    pub fn newest(&self) -> Option<(Micros, &Value)> {
        self.values.last().map(|last| (last.stamp, &last.value))
    }

    /// Whether a value jumped in the interval from `after` (exclusive) to `until` (inclusive).
    pub(super) fn jumped(&self, after: Micros, until: Micros) -> bool {
        let mut jumps = self.values.iter().filter(|value| value.is_jump);
        jumps.any(|jump| jump.stamp > after && jump.stamp <= until)
    }

    /// Returns the value at a session time, or `None` if the buffer is empty. Values up to
    /// [`INTERPOLATION_SPAN_MAX`] apart are interpolated, except across a jump. Otherwise the
    /// result is the last value before that time, or the first value if there is none before it.
    ///
    /// If two values are further apart, only the final part of the gap is interpolated.
    #[must_use]
    pub fn sample_at(&self, session_time: Micros) -> Option<Cow<'_, Value>> {
        let Some(before) = self.index_before(session_time) else {
            return self.values.first().map(|first| Cow::Borrowed(&first.value));
        };
        let from = self.values.get(before)?;
        let to = self.values.get(before + 1).filter(|to| !to.is_jump);
        let mixed = to.and_then(|to| {
            let span = interpolation_span(from.stamp, to.stamp);
            let left = to.stamp.since(session_time).as_secs_f64() / span.as_secs_f64();
            self.meaning
                .interpolate(&from.value, &to.value, (1.0 - left).max(0.0) as f32)
        });
        Some(mixed.map_or(Cow::Borrowed(&from.value), Cow::Owned))
    }

    /// Detects that a plain number has wrapped around, such as an angle or a timer in a script.
    fn wraps(&mut self, value: &Value) -> bool {
        let (Some((_, Value::Float(last))), Value::Float(value)) = (self.newest(), value) else {
            return false;
        };
        let (step, recent) = ((value - last) as f32, self.recent_step);
        let wraps = step * recent < 0.0 && step.abs() > WRAP_STEPS_MIN * recent.abs();
        let size = step.abs().max(STEP_DECAY * recent.abs());
        self.recent_step = if wraps { 0.0 } else { size.copysign(step) };
        wraps
    }

    fn is_jump(&self, stamp: Micros, value: &Value) -> bool {
        let [before @ .., last] = self.values.as_slice() else {
            return false;
        };
        let way = distance(&last.value, value);
        let span = interpolation_span(last.stamp, stamp).as_secs_f64() as f32;
        let flies_on = || {
            before.last().is_some_and(|before| {
                distance(&before.value, value) > way
                    && JUMP_STEPS_MIN * distance(&before.value, &last.value) >= way
            })
        };
        way > JUMP_M_MIN && way > JUMP_M_PER_S_MIN * span && !flies_on()
    }

    /// The index of the last value before a time.
    fn index_before(&self, session_time: Micros) -> Option<usize> {
        self.values
            .iter()
            .rposition(|value| value.stamp <= session_time)
    }
}

/// Returns the part of the gap between two values over which they are interpolated.
fn interpolation_span(from: Micros, to: Micros) -> Micros {
    to.since(from).min(INTERPOLATION_SPAN_MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);

    fn at_ms(ms: u64) -> Micros {
        START + Micros::from_millis(ms)
    }

    fn floats(values: &[(u64, f64)]) -> ValueBuffer {
        let mut buffer = ValueBuffer::new(8);
        for (ms, value) in values {
            buffer.push(at_ms(*ms), Value::Float(*value));
        }
        buffer
    }

    fn float(buffer: &ValueBuffer, at: Micros) -> f64 {
        match buffer.sample_at(at).as_deref() {
            Some(Value::Float(value)) => *value,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn values_are_interpolated_between_timestamps_and_clamped_outside_them() {
        let buffer = floats(&[(10, 1.0), (20, 3.0)]);
        let seen = [0, 10, 15, 20, 500].map(|ms| float(&buffer, at_ms(ms)));
        assert_eq!(seen, [1.0, 1.0, 2.0, 3.0, 3.0]);
    }

    #[test]
    fn after_a_long_gap_interpolation_starts_shortly_before_the_next_value() {
        let buffer = floats(&[(0, 0.0), (1_000, 8.0)]);
        let seen = [500, 900, 950, 1_000].map(|ms| float(&buffer, at_ms(ms)));
        assert_eq!(seen, [0.0, 0.0, 4.0, 8.0]);
    }

    #[test]
    fn discrete_values_change_at_their_timestamp_and_are_not_copied() {
        let mut buffer = ValueBuffer::new(2);
        buffer.push(at_ms(0), Value::String("red".into()));
        buffer.push(at_ms(10), Value::String("blue".into()));
        let seen = |at| match buffer.sample_at(at) {
            Some(Cow::Borrowed(Value::String(text))) => text.as_str(),
            other => panic!("{other:?}"),
        };
        assert_eq!(
            [seen(at_ms(10) - Micros(1)), seen(at_ms(10))],
            ["red", "blue"]
        );
    }

    #[test]
    fn outdated_values_are_dropped_and_a_full_buffer_drops_its_oldest() {
        let mut buffer = ValueBuffer::new(2);
        for ms in [1, 3, 2, 3, 4] {
            buffer.push(at_ms(ms), Value::Float(ms as f64));
        }
        assert_eq!(buffer.values.len(), 2);
        assert_eq!(
            [float(&buffer, START), float(&buffer, at_ms(9))],
            [3.0, 4.0]
        );
        buffer.clear();
        assert_eq!(buffer.sample_at(START), None);
    }

    #[test]
    fn jumps_are_not_interpolated_but_fast_projectiles_are() {
        let x = |x: f32| Value::Vector3([x, 0.0, 0.0]);
        let seen = |ways: &[f32]| {
            let mut buffer = ValueBuffer::new(8);
            for (index, way) in ways.iter().enumerate() {
                buffer.push(at_ms(10 * index as u64), x(*way));
            }
            let halfway = buffer.sample_at(at_ms(15)).map(Cow::into_owned);
            (halfway, buffer.jumped(at_ms(10), at_ms(20)))
        };
        assert_eq!(seen(&[0.0, 0.1, 50.0]), (Some(x(0.1)), true));
        assert_eq!(seen(&[0.0, 2.0, 4.0]), (Some(x(3.0)), false));
        assert_eq!(seen(&[0.0, 0.25, 0.75]), (Some(x(0.5)), false));
        assert_eq!(seen(&[0.0, 50.0, 0.0]), (Some(x(50.0)), true), "and back");
    }

    #[test]
    fn a_marked_teleport_is_a_jump_regardless_of_arrival_order() {
        let mark = TeleportMark::default().next();
        for first in [20, 40] {
            let mut buffer = floats(&[(0, 0.0), (10, 0.0)]);
            buffer.push(mark.stamp(at_ms(first)), Value::Float(0.25));
            buffer.push(mark.stamp(at_ms(first + 10)), Value::Float(0.5));
            assert_eq!(float(&buffer, at_ms(first - 1)), 0.0);
            assert!((float(&buffer, at_ms(first + 5)) - 0.375).abs() < 1e-3);
        }
    }

    #[test]
    fn a_number_that_wraps_around_jumps_but_one_that_reverses_does_not() {
        let wrapping = floats(&[(0, 2.75), (10, 3.0), (20, -3.0), (30, -2.75)]);
        assert_eq!(
            [15, 25].map(|ms| float(&wrapping, at_ms(ms))),
            [3.0, -2.875]
        );
        let turning = floats(&[(0, 2.0), (10, 3.0), (20, 3.0625), (30, 2.0625)]);
        assert_eq!(float(&turning, at_ms(25)), 2.5625);
    }

    #[test]
    fn discarding_old_values_does_not_affect_later_playout() {
        let whole = floats(&[(10, 1.0), (20, 3.0), (30, 4.0), (40, 9.0)]);
        for shown in 0..50 {
            let mut rest = whole.clone();
            rest.forget_before(at_ms(shown));
            for later in shown..60 {
                assert_eq!(rest.sample_at(at_ms(later)), whole.sample_at(at_ms(later)));
            }
            let before = rest
                .values
                .iter()
                .filter(|value| value.stamp < at_ms(shown));
            assert!(before.count() <= 1, "at {shown}");
        }
    }

    proptest! {
        #[test]
        fn an_increasing_value_never_decreases_when_shown(
            gaps in prop::collection::vec(1..300_000_u64, 2..8),
            steps in prop::collection::vec(0..100_000_u64, 1..50),
        ) {
            let mut buffer = ValueBuffer::new(8);
            let mut stamp = START;
            for (index, gap) in gaps.iter().enumerate() {
                stamp = stamp + Micros(*gap);
                buffer.push(stamp, Value::Float(index as f64));
            }
            let (mut at, mut before) = (START, f64::MIN);
            for step in steps {
                at = at + Micros(step);
                let seen = float(&buffer, at);
                prop_assert!(seen >= before);
                before = seen;
            }
        }
    }
}
