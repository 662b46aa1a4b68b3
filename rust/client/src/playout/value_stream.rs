//! The playout stream of one property that another player sends.

use std::borrow::Cow;

use synced_protocol::{time::Micros, value::Value};

use super::{
    meaning::Meaning,
    stream_lag::StreamLag,
    value_buffer::{INTERPOLATION_SPAN_MAX, ValueBuffer},
};

/// The number of buffered values, which is half a second at 120 frames per second.
const CAPACITY: usize = 64;
/// A value that follows a longer pause starts a new motion, and is not late.
const PAUSE_MIN: Micros = Micros(INTERPOLATION_SPAN_MAX.0 * 3 / 2);

/// Buffers a property's values and plays each value at its timestamp.
#[derive(Debug, Clone)]
pub struct ValueStream {
    buffer: ValueBuffer,
    lag: StreamLag,
    /// Whether the buffer still has something to show.
    is_playing: bool,
}

impl ValueStream {
    /// Creates an empty stream. `meaning` determines how its values are interpolated.
    #[must_use]
    pub fn new(meaning: Meaning) -> Self {
        Self {
            buffer: ValueBuffer::new(CAPACITY).with_meaning(meaning),
            lag: StreamLag::default(),
            is_playing: false,
        }
    }

    /// Buffers a value with the session time at which it was set.
    pub fn push(&mut self, stamp: Micros, value: Value) {
        if let Some((before, last)) = self.buffer.newest().filter(|(before, _)| *before < stamp) {
            let from = before.max(stamp - INTERPOLATION_SPAN_MAX);
            // A value that changes in steps gains nothing from being shown later.
            let is_step = || {
                self.buffer
                    .meaning()
                    .interpolate(last, &value, 0.5)
                    .is_none()
            };
            if stamp.since(before) >= PAUSE_MIN || (self.lag.is_late(from) && is_step()) {
                self.lag.clear();
            } else {
                self.lag.arrived(from);
            }
        }
        self.buffer.push(stamp, value);
        self.is_playing = true;
    }

    /// Returns the value to show at the playout time `shown_at`, which must not decrease between
    /// calls. Returns `None` once all values have been played. Call it in every frame, so that late
    /// values are noticed.
    pub fn play(&mut self, shown_at: Micros) -> Option<Value> {
        let lagging = self.lag.advance(shown_at);
        if !self.is_playing {
            return None;
        }
        // A teleport is shown on time, together with the confirmed writes of its frame.
        let at = if lagging < shown_at && self.buffer.jumped(lagging, shown_at) {
            self.lag.clear();
            shown_at
        } else {
            lagging
        };
        let value = self.buffer.sample_at(at).map(Cow::into_owned);
        self.buffer.forget_before(at);
        self.is_playing = self.buffer.newest().is_some_and(|(newest, _)| newest > at);
        value
    }

    pub(super) const fn buffer_mut(&mut self) -> &mut ValueBuffer {
        &mut self.buffer
    }

    /// Clears the stream. Returns the newest value unless it has already been played.
    pub fn end(&mut self) -> Option<Value> {
        let newest = self.buffer.newest().filter(|_| self.is_playing);
        let newest = newest.map(|(_, value)| value.clone());
        self.buffer.clear();
        self.lag.clear();
        self.is_playing = false;
        newest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_ms(ms: u64) -> Micros {
        Micros::from_secs(1_000_000) + Micros::from_millis(ms)
    }

    #[test]
    fn a_stream_plays_until_its_last_timestamp_and_then_stops() {
        let mut stream = ValueStream::new(Meaning::Plain);
        assert_eq!(stream.play(at_ms(0)), None);
        stream.push(at_ms(0), Value::Float(0.0));
        stream.push(at_ms(20), Value::Float(2.0));
        assert_eq!(stream.play(at_ms(10)), Some(Value::Float(1.0)));
        assert_eq!(stream.play(at_ms(20)), Some(Value::Float(2.0)));
        assert_eq!(stream.play(at_ms(30)), None);
    }

    /// Plays a value that equals its timestamp in milliseconds, in frames of 10 ms with a playout
    /// delay of 20 ms. `arrival` maps a timestamp to its arrival time, or to `None` if it is not
    /// sent. Returns how far the shown value is behind the playout time in each frame.
    fn lags(arrival: impl Fn(u64) -> Option<u64>) -> Vec<f64> {
        let mut stream = ValueStream::new(Meaning::Plain);
        stream.push(at_ms(0), Value::Float(0.0));
        let mut shown = 0.0;
        let frame = |now: u64| {
            for stamp in (10..=now).step_by(10) {
                if arrival(stamp).is_some_and(|at| at.next_multiple_of(10) == now) {
                    stream.push(at_ms(stamp), Value::Float(stamp as f64));
                }
            }
            if let Some(Value::Float(value)) = stream.play(at_ms(now - 20)) {
                shown = value;
            }
            ((now - 20) as f64 - shown).round()
        };
        (20..1_000).step_by(10).map(frame).collect()
    }

    #[test]
    fn a_late_value_delays_the_motion_by_no_more_than_its_lateness() {
        assert!(lags(|stamp| Some(stamp + 20)).iter().all(|lag| *lag == 0.0));
        let lags = lags(|stamp| {
            Some(if (200..260).contains(&stamp) {
                260
            } else {
                stamp + 10
            })
        });
        assert_eq!(lags.iter().copied().fold(0.0, f64::max), 40.0);
        // The value neither jumps nor moves backwards.
        let is_smooth = |pair: &[f64]| (-5.0..=10.0).contains(&(pair[1] - pair[0]));
        assert!(lags.windows(2).all(is_smooth), "{lags:?}");
        assert!(lags[40..].iter().all(|lag| *lag == 0.0), "{lags:?}");
    }

    #[test]
    fn a_stream_with_a_lower_rate_moves_evenly_until_its_rate_rises() {
        let lags = lags(|stamp| (stamp % 80 == 0 || stamp > 640).then_some(stamp + 10));
        assert!(lags[16..60].iter().all(|lag| *lag == 60.0), "{lags:?}");
        assert_eq!(lags.last(), Some(&0.0));
    }

    #[test]
    fn late_steps_and_jumps_are_shown_at_once() {
        let x = |x| Value::Vector3([x, 0.0, 0.0]);
        for (from, to) in [(Value::Int(1), Value::Int(2)), (x(0.0), x(50.0))] {
            let mut stream = ValueStream::new(Meaning::Plain);
            stream.push(at_ms(0), from.clone());
            assert_eq!(stream.play(at_ms(50)), Some(from));
            stream.push(at_ms(40), to.clone());
            assert_eq!(stream.play(at_ms(51)), Some(to));
        }
    }

    #[test]
    fn ending_a_stream_returns_the_unplayed_value() {
        let mut stream = ValueStream::new(Meaning::Plain);
        stream.push(at_ms(0), Value::Float(0.0));
        stream.push(at_ms(20), Value::Float(2.0));
        assert_eq!(stream.end(), Some(Value::Float(2.0)));
        assert_eq!(stream.play(at_ms(20)), None);
        stream.push(at_ms(30), Value::Float(3.0));
        assert_eq!(stream.play(at_ms(30)), Some(Value::Float(3.0)));
        assert_eq!(stream.end(), None);
    }
}
