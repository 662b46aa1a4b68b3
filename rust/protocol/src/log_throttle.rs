//! Rate limiting for log messages that a remote peer can trigger repeatedly.

use std::mem;

use crate::{
    rate_limit::{Buckets, RateLimit, TokenBucket},
    time::Micros,
};

/// The default minimum interval between two log messages with the same key.
pub const LOG_THROTTLE_INTERVAL: Micros = Micros::from_secs(60);

/// Decides which messages are logged, so that a flood of messages cannot fill a disk.
///
/// Messages are grouped by a key of type `K`, and each key has its own rate limit. The default
/// throttle has a single key and allows one message per [`LOG_THROTTLE_INTERVAL`].
#[derive(Debug)]
pub struct LogThrottle<K = ()> {
    interval: Micros,
    limit: RateLimit,
    keys_max: usize,
    recent: Buckets<K>,
    suppressed: u64,
}

impl<K: Ord> LogThrottle<K> {
    /// Allows one message per key and [`LOG_THROTTLE_INTERVAL`]. While `keys_max` keys are being
    /// throttled, messages with other keys are suppressed too.
    #[must_use]
    pub const fn new(keys_max: usize) -> Self {
        Self::with_rate(keys_max, LOG_THROTTLE_INTERVAL, 1)
    }

    /// Like [`new`](Self::new), but allows `burst` messages at once, then one per `interval`.
    #[must_use]
    pub const fn with_rate(keys_max: usize, interval: Micros, burst: u32) -> Self {
        Self {
            interval,
            limit: RateLimit::of_interval(interval, burst),
            keys_max,
            recent: Buckets::new(),
            suppressed: 0,
        }
    }

    /// Returns `None` if a message with this key must be suppressed. Otherwise returns the number
    /// of messages, with any key, that were suppressed since the last logged message.
    pub fn check(&mut self, now: Micros, key: K) -> Option<u64> {
        let (full, cost) = (
            || TokenBucket::new(self.limit, now),
            self.interval.0 as usize,
        );
        if !self.recent.has_room(now, &key, self.keys_max)
            || !self.recent.entry(now, key, full).take(now, cost)
        {
            self.suppressed += 1;
            return None;
        }
        Some(mem::take(&mut self.suppressed))
    }
}

impl LogThrottle {
    /// Returns whether a message may be logged at `now`.
    pub fn allows(&mut self, now: Micros) -> bool {
        self.check(now, ()).is_some()
    }
}

impl Default for LogThrottle {
    fn default() -> Self {
        Self::new(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Micros = Micros::from_secs(100);
    const LATER: Micros = Micros(NOW.0 + LOG_THROTTLE_INTERVAL.0);

    #[test]
    fn one_message_is_allowed_per_interval() {
        let mut throttle = LogThrottle::default();
        let times = [NOW, NOW, Micros(LATER.0 - 1), LATER, LATER];
        let allowed = times.map(|time| throttle.allows(time));
        assert_eq!(allowed, [true, false, false, true, false]);
    }

    #[test]
    fn keys_are_throttled_independently() {
        let mut throttle = LogThrottle::new(2);
        assert_eq!(throttle.check(NOW, "timeout"), Some(0));
        assert_eq!(throttle.check(NOW, "timeout"), None);
        assert_eq!(throttle.check(NOW, "refused"), Some(1));
        assert_eq!(throttle.check(LATER, "timeout"), Some(0));
    }

    #[test]
    fn keys_beyond_the_limit_are_counted_but_not_logged() {
        let mut throttle = LogThrottle::new(8);
        let logged = (0..100).filter_map(|key| throttle.check(NOW, key));
        assert_eq!(logged.count(), 8);
        assert_eq!(throttle.check(LATER, 99), Some(92));
    }

    #[test]
    fn a_burst_is_allowed_at_once_and_refills_at_the_rate() {
        let mut throttle = LogThrottle::with_rate(1, Micros::from_secs(1), 10);
        let mut flood = |at| (0..100).filter(|_| throttle.allows(at)).count();
        assert_eq!(flood(NOW), 10);
        assert_eq!(flood(NOW + Micros::from_secs(3)), 3);
        assert_eq!(flood(LATER), 10);
    }
}
