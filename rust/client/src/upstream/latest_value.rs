//! Sends only the newest value from a source, and repeats it.

use rtrb::Consumer;
use synced_protocol::time::Micros;

/// The newest value of a source, and when to send it.
#[derive(Debug)]
pub(super) struct LatestValue<T> {
    source: Consumer<T>,
    current: Option<Stamped<T>>,
    /// The earliest local time at which the value may be sent.
    waiting_since: Option<Micros>,
    sent_at: Option<Micros>,
    /// An unchanged value is sent again after this time.
    interval: Micros,
}

/// A value with the session time of its measurement.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stamped<T> {
    pub(super) stamp: Micros,
    pub(super) value: T,
}

impl<T> LatestValue<T> {
    pub(super) const fn new(source: Consumer<T>, interval: Micros) -> Self {
        Self {
            source,
            current: None,
            waiting_since: None,
            sent_at: None,
            interval,
        }
    }

    /// Switches to another source.
    pub(super) fn replace(&mut self, source: Consumer<T>) {
        self.source = source;
    }

    /// Reads the newest value of the source. `take` returns `None` for a value that is not worth
    /// sending.
    pub(super) fn read(&mut self, now: Micros, take: impl Fn(T, Option<&T>) -> Option<Stamped<T>>) {
        let mut newest = None;
        while let Ok(value) = self.source.pop() {
            newest = Some(value);
        }
        let current = self.current.as_ref().map(|current| &current.value);
        if let Some(changed) = newest.and_then(|newest| take(newest, current)) {
            self.current = Some(changed);
            self.schedule(now);
        }
        if self
            .sent_at
            .is_some_and(|at| now.since(at) >= self.interval)
        {
            self.schedule(now);
        }
    }

    /// Returns the time at which the value became due, or `None` if it is not due.
    pub(super) fn oldest(&self, now: Micros) -> Option<Micros> {
        self.waiting_since.filter(|since| *since <= now)
    }

    pub(super) const fn current(&self) -> Option<&Stamped<T>> {
        self.current.as_ref()
    }

    pub(super) const fn sent(&mut self, now: Micros) {
        self.waiting_since = None;
        self.sent_at = Some(now);
    }

    /// Schedules the value to be resent, because receivers may not have it.
    pub(super) fn resend(&mut self, now: Micros) {
        self.waiting_since = self.current.as_ref().map(|_| now);
        self.sent_at = None;
    }

    fn schedule(&mut self, since: Micros) {
        self.waiting_since.get_or_insert(since);
    }
}

#[cfg(test)]
mod tests {
    use rtrb::{Producer, RingBuffer};

    use super::*;

    const START: Micros = Micros::from_secs(5);
    const INTERVAL: Micros = Micros::from_millis(250);

    fn latest() -> (Producer<u64>, LatestValue<u64>) {
        let (producer, source) = RingBuffer::new(8);
        (producer, LatestValue::new(source, INTERVAL))
    }

    /// Polls every millisecond, and returns each number that was sent with its send time.
    fn sent(
        latest: &mut LatestValue<u64>,
        mut producer: Producer<u64>,
        numbers: &[(u64, u64)],
        until: u64,
    ) -> Vec<(u64, u64)> {
        let mut sent = Vec::new();
        for ms in 0..until {
            let now = START + Micros::from_millis(ms);
            for (_, number) in numbers.iter().filter(|(at, _)| *at == ms) {
                producer.push(*number).unwrap();
            }
            latest.read(now, |value, current| {
                (current != Some(&value)).then_some(Stamped { stamp: now, value })
            });
            if latest.oldest(now).is_some() {
                sent.push((ms, latest.current().unwrap().value));
                latest.sent(now);
            }
        }
        sent
    }

    #[test]
    fn the_newest_value_is_sent_at_once_and_then_repeated() {
        let (producer, mut latest) = latest();
        let numbers = [(0, 1), (0, 2), (10, 3), (20, 4), (100, 4), (200, 5)];
        let sent = sent(&mut latest, producer, &numbers, 700);
        assert_eq!(sent, [(0, 2), (10, 3), (20, 4), (200, 5), (450, 5)]);
    }

    #[test]
    fn a_resend_is_immediate() {
        let (mut producer, mut latest) = latest();
        producer.push(1).unwrap();
        latest.read(START, |value, _| {
            Some(Stamped {
                stamp: START,
                value,
            })
        });
        latest.sent(START);
        latest.resend(START);
        assert_eq!(sent(&mut latest, producer, &[], 300), [(0, 1), (250, 1)]);
    }
}
