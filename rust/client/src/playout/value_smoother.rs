//! Error smoothing: hides corrections of a live property after late values.

use std::borrow::Cow;

use synced_protocol::{time::Micros, value::Value};

use super::{meaning::Meaning, value_buffer::ValueBuffer};

/// The time that the shown value takes to converge to the corrected value.
pub const CATCH_UP: Micros = Micros::from_millis(80);

/// Shows a buffer's values without visible corrections.
///
/// A value that arrives late changes what should already have been shown. The shown value then
/// converges to the corrected value in small steps. Jumps and types that cannot be interpolated
/// change immediately.
#[derive(Debug, Clone, Default)]
pub struct ValueSmoother {
    /// The last shown state. Kept while it may still need correction, or is being corrected.
    last: Option<LastShown>,
    /// The time at which the current correction ends.
    catching_up: Option<Micros>,
}

#[derive(Debug, Clone)]
struct LastShown {
    at: Micros,
    /// The buffer's value at that time, as it was known then.
    known: Value,
    /// The shown value, if it differed from `known`.
    shown: Option<Value>,
    /// The time of the newest value that was known then.
    newest: Micros,
}

impl ValueSmoother {
    /// Creates a smoother with no history.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Resets the smoother for another value or owner.
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Whether a correction is in progress.
    #[must_use]
    pub const fn is_catching_up(&self) -> bool {
        self.catching_up.is_some()
    }

    /// Returns the value to show at session time `at`, which must not decrease between calls.
    pub fn show(&mut self, buffer: &ValueBuffer, at: Micros) -> Option<Value> {
        let known = buffer.sample_at(at).map(Cow::into_owned)?;
        let (newest, _) = buffer.newest()?;
        let last = self.last.take();
        // The shown time may have been ahead of the newest value, with a jump in between.
        let last = last.filter(|last| !buffer.jumped(last.newest.min(last.at), at));
        if last.is_none() {
            self.catching_up = None;
        }
        // Values before the newest value can no longer change.
        if let Some(last) = last.as_ref().filter(|last| last.at > last.newest) {
            self.correct(last, buffer);
        }
        let shown = last.and_then(|last| self.approach(last, &known, at, buffer.meaning()));
        if at > newest || self.is_catching_up() {
            self.last = Some(LastShown {
                at,
                known: known.clone(),
                shown: shown.clone(),
                newest,
            });
        }
        Some(shown.unwrap_or(known))
    }

    fn correct(&mut self, last: &LastShown, buffer: &ValueBuffer) {
        let is_corrected = buffer
            .sample_at(last.at)
            .is_some_and(|known| *known != last.known);
        if is_corrected {
            self.catching_up = Some(last.at + CATCH_UP);
        }
    }

    /// Moves the shown value toward the known value, at a rate that reaches it when the correction
    /// ends.
    fn approach(
        &mut self,
        last: LastShown,
        known: &Value,
        at: Micros,
        meaning: Meaning,
    ) -> Option<Value> {
        let until = self.catching_up?;
        if at >= until {
            self.catching_up = None;
            return None;
        }
        let part = at.since(last.at).as_secs_f64() / until.since(last.at).as_secs_f64();
        let shown = last.shown.unwrap_or(last.known);
        let mixed = meaning.interpolate(&shown, known, part as f32);
        if mixed.is_none() {
            self.catching_up = None;
        }
        mixed
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: Micros = Micros::from_secs(1_000_000);

    fn at_ms(ms: u64) -> Micros {
        START + Micros::from_millis(ms)
    }

    fn float(value: Option<Value>) -> f64 {
        match value {
            Some(Value::Float(value)) => value,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn values_that_arrive_in_time_are_shown_unchanged() {
        let mut buffer = ValueBuffer::new(8);
        let mut smoother = ValueSmoother::new();
        for ms in 0..200 {
            buffer.push(at_ms(ms), Value::Float(ms as f64));
            let at = at_ms(ms) - Micros(1_500);
            let shown = float(smoother.show(&buffer, at));
            let known = float(buffer.sample_at(at).map(Cow::into_owned));
            assert_eq!(shown, known);
            assert!(!smoother.is_catching_up());
        }
    }

    #[test]
    fn types_that_cannot_be_interpolated_change_at_once() {
        let mut buffer = ValueBuffer::new(8);
        let mut smoother = ValueSmoother::new();
        buffer.push(at_ms(0), Value::Int(1));
        assert_eq!(smoother.show(&buffer, at_ms(50)), Some(Value::Int(1)));
        buffer.push(at_ms(40), Value::Int(2));
        assert_eq!(smoother.show(&buffer, at_ms(51)), Some(Value::Int(2)));
        assert!(!smoother.is_catching_up());
    }

    #[test]
    fn the_latest_known_value_is_shown_after_the_catch_up_time() {
        let mut buffer = ValueBuffer::new(8);
        let mut smoother = ValueSmoother::new();
        buffer.push(at_ms(0), Value::Float(0.0));
        let _ = smoother.show(&buffer, at_ms(50));
        buffer.push(at_ms(45), Value::Float(9.0));
        assert!(float(smoother.show(&buffer, at_ms(60))) < 2.0);
        assert!(smoother.is_catching_up());
        let done = at_ms(50) + CATCH_UP;
        assert_eq!(smoother.show(&buffer, done), Some(Value::Float(9.0)));
        assert!(!smoother.is_catching_up());
    }

    #[test]
    fn a_jump_during_a_correction_is_not_interpolated() {
        let x = |x: f32| Value::Vector3([x, 0.0, 0.0]);
        let mut buffer = ValueBuffer::new(8);
        let mut smoother = ValueSmoother::new();
        buffer.push(at_ms(0), x(0.0));
        assert_eq!(smoother.show(&buffer, at_ms(20)), Some(x(0.0)));
        buffer.push(at_ms(10), x(0.5));
        buffer.push(at_ms(40), x(50.0));
        assert_ne!(smoother.show(&buffer, at_ms(30)), Some(x(0.5)));
        assert!(smoother.is_catching_up());
        assert_eq!(smoother.show(&buffer, at_ms(45)), Some(x(50.0)));
    }

    proptest! {
        #[test]
        fn late_values_never_make_the_shown_value_jump(
            lateness_ms in prop::collection::vec(0..80_u64, 60), frame_ms in 1..20_u64,
        ) {
            // Generates a value between 0 and 1 every 10 ms.
            let value = |index: usize| (index as f64 * 0.7).sin() * 0.5 + 0.5;
            let mut buffer = ValueBuffer::new(32);
            let mut smoother = ValueSmoother::new();
            let mut arrivals: Vec<_> = lateness_ms
                .iter()
                .enumerate()
                .map(|(index, late)| (index as u64 * 10 + late, index))
                .collect();
            arrivals.sort_unstable();
            let mut arrivals = arrivals.into_iter().peekable();
            let mut before: Option<f64> = None;
            for now in (80..700).step_by(frame_ms as usize) {
                while let Some((_, index)) = arrivals.next_if(|(arrival, _)| *arrival <= now) {
                    buffer.push(at_ms(index as u64 * 10), Value::Float(value(index)));
                }
                if buffer.newest().is_none() {
                    continue;
                }
                let shown = float(smoother.show(&buffer, at_ms(now - 30)));
                if let Some(before) = before {
                    // The bound is the values' own rate, at most 0.07 per millisecond, plus the
                    // last step of a correction.
                    let last_step = frame_ms as f64 / CATCH_UP.as_secs_f64() / 1e3;
                    let max = 0.07 * frame_ms as f64 + 1.5 * last_step.max(0.07);
                    prop_assert!((shown - before).abs() <= max, "{before} to {shown}");
                }
                before = Some(shown);
            }
        }
    }
}
