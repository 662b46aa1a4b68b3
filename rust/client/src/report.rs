//! Keeps the server informed of a value, at a limited rate.

use synced_protocol::time::Micros;

/// The shortest time between two reports. Faster changes are merged, so that no script can exceed
/// the server's rate limit.
const INTERVAL_MIN: Micros = Micros::from_millis(100);

/// A value that is sent when it changes, and again on each new connection.
#[derive(Debug, Default)]
pub(crate) struct Report<T> {
    /// `None` until there is something to report.
    current: Option<T>,
    /// The last report on the current connection.
    sent: Option<T>,
    is_due: bool,
    next_at: Micros,
}

impl<T: Clone> Report<T> {
    pub(crate) const fn current(&self) -> Option<&T> {
        self.current.as_ref()
    }

    /// `is_same` tells whether the server need not learn of the difference between two values.
    pub(crate) fn set(&mut self, value: T, is_same: impl FnOnce(&T, &T) -> bool) {
        self.is_due = !self.sent.as_ref().is_some_and(|sent| is_same(sent, &value));
        self.current = Some(value);
    }

    /// Handles a new connection. The last report may have been lost with the previous one.
    pub(crate) fn connected(&mut self) {
        (self.sent, self.is_due) = (None, self.current.is_some());
    }

    /// Returns the value if it must be sent now.
    pub(crate) fn poll(&mut self, now: Micros) -> Option<T> {
        if self.poll_deadline()? > now {
            return None;
        }
        (self.is_due, self.next_at) = (false, now + INTERVAL_MIN);
        self.sent.clone_from(&self.current);
        self.current.clone()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.is_due.then_some(self.next_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_are_merged_within_the_interval_and_repeated_on_a_new_connection() {
        let mut report = Report::default();
        report.set(1, u8::eq);
        assert_eq!(report.poll(Micros::ZERO), Some(1));
        report.set(2, u8::eq);
        report.set(3, u8::eq);
        assert_eq!(report.poll(Micros(1)), None);
        assert_eq!(report.poll(INTERVAL_MIN), Some(3));
        report.set(4, u8::eq);
        report.set(3, u8::eq);
        assert_eq!(report.poll_deadline(), None);
        report.connected();
        assert_eq!(report.poll(Micros::from_secs(1)), Some(3));
    }
}
