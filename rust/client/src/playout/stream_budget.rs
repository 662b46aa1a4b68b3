//! Limits the memory of all value streams together.

use synced_protocol::value::Value;

use super::value_stream::ValueStream;
use crate::limits::PLAYOUT_MEMORY_MAX;

/// The total is checked each time this many bytes have been pushed. Between checks, a buffer's
/// capacity grows by at most twice this amount.
const CHECK_INTERVAL_BYTES: usize = PLAYOUT_MEMORY_MAX / 4;

/// Keeps streams within [`PLAYOUT_MEMORY_MAX`]. Values with timestamps in the future are never
/// played, so a server could otherwise fill the buffer of every property.
#[derive(Debug, Default)]
pub struct StreamBudget {
    pushed_bytes: usize,
}

impl StreamBudget {
    /// Charges a value that is about to be pushed to one of `streams`. Periodically shrinks the
    /// largest streams if the total exceeds the limit. `stream_of` returns the stream of an item.
    pub fn charge<T>(
        &mut self,
        value: &Value,
        streams: &mut [T],
        stream_of: impl Fn(&mut T) -> &mut ValueStream,
    ) {
        self.pushed_bytes += value.memory_bytes();
        if self.pushed_bytes < CHECK_INTERVAL_BYTES {
            return;
        }
        self.pushed_bytes = 0;
        let surplus = |item: &mut T| stream_of(item).buffer_mut().surplus_bytes();
        if streams.iter_mut().map(surplus).sum::<usize>() <= PLAYOUT_MEMORY_MAX {
            return;
        }
        let share = PLAYOUT_MEMORY_MAX / streams.len();
        for item in streams {
            let buffer = stream_of(item).buffer_mut();
            if buffer.surplus_bytes() > share {
                buffer.keep_newest();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use super::*;
    use crate::playout::Meaning;

    /// Pushes 64 values to each stream without playing any. Returns the peak memory use, excluding
    /// the newest values.
    fn fill(streams: &mut [ValueStream], value_of: impl Fn(usize) -> Value) -> usize {
        let (mut budget, mut most) = (StreamBudget::default(), 0);
        for stamp in (1..=64).map(Micros) {
            for index in 0..streams.len() {
                let value = value_of(index);
                budget.charge(&value, streams, |stream| stream);
                streams[index].push(stamp, value);
            }
            let surplus = streams
                .iter_mut()
                .map(|stream| stream.buffer_mut().surplus_bytes());
            most = most.max(surplus.sum());
        }
        most
    }

    #[test]
    fn unplayed_values_stay_within_the_limit_without_shrinking_small_streams() {
        let mut streams = vec![ValueStream::new(Meaning::Plain); 100];
        let most = fill(&mut streams, |index| match index {
            0 => Value::Int(7),
            _ => Value::Array(vec![Value::Nil; 200]),
        });
        assert!(most <= 3 * PLAYOUT_MEMORY_MAX / 2, "{most}");
        assert!(streams[0].buffer_mut().surplus_bytes() >= 64 * size_of::<Value>());
        assert!(streams.iter_mut().all(|stream| stream.end().is_some()));

        let mut many = vec![ValueStream::new(Meaning::Plain); 8_000];
        let most = fill(&mut many, |_| Value::Int(7));
        assert!(most <= 3 * PLAYOUT_MEMORY_MAX / 2, "{most}");
    }
}
