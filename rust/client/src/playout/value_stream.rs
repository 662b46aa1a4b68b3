//! The playout stream of one property that another player sends.

use synced_protocol::{time::Micros, value::Value};

use super::{meaning::Meaning, value_buffer::ValueBuffer, value_smoother::ValueSmoother};

/// The number of buffered values, which is half a second at 120 frames per second.
const CAPACITY: usize = 64;

/// Buffers a property's values and plays each value at its timestamp.
#[derive(Debug, Clone)]
pub struct ValueStream {
    buffer: ValueBuffer,
    smoother: ValueSmoother,
    /// Whether the buffer still has something to show.
    is_playing: bool,
}

impl ValueStream {
    /// Creates an empty stream. `meaning` determines how its values are interpolated.
    #[must_use]
    pub fn new(meaning: Meaning) -> Self {
        Self {
            buffer: ValueBuffer::new(CAPACITY).with_meaning(meaning),
            smoother: ValueSmoother::new(),
            is_playing: false,
        }
    }

    /// Buffers a value with the session time at which it was set.
    pub fn push(&mut self, stamp: Micros, value: Value) {
        self.buffer.push(stamp, value);
        self.is_playing = true;
    }

    /// Returns the value to show at session time `shown_at`, which must not decrease between calls.
    /// Returns `None` once all values have been played.
    pub fn play(&mut self, shown_at: Micros) -> Option<Value> {
        if !self.is_playing {
            return None;
        }
        let value = self.smoother.show(&self.buffer, shown_at);
        self.buffer.forget_before(shown_at);
        let newest = self.buffer.newest();
        self.is_playing =
            newest.is_some_and(|(newest, _)| newest > shown_at) || self.smoother.is_catching_up();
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
        self.smoother.clear();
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
