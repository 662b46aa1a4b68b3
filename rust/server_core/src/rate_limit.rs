//! Rate limits that first drop messages and then disconnect their sender.

use synced_protocol::{
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use crate::config::FLOOD_FACTOR;

/// The result of checking a message against a rate limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RateVerdict {
    /// The message is within the limit.
    Allowed,
    /// The message exceeds the limit and is dropped.
    Throttled,
    /// The sender has far exceeded the limit for some time and is disconnected.
    Flooding,
}

/// A soft limit that drops messages, and a hard limit that disconnects the sender.
#[derive(Debug, Clone)]
pub(crate) struct RateLimiter {
    soft: TokenBucket,
    hard: TokenBucket,
}

impl RateLimiter {
    pub(crate) const fn new(rate: RateLimit, now: Micros) -> Self {
        Self {
            soft: TokenBucket::new(rate, now),
            hard: TokenBucket::new(rate.multiplied_by(FLOOD_FACTOR), now),
        }
    }

    pub(crate) fn check(&mut self, now: Micros) -> RateVerdict {
        if !self.hard.take(now, 1) {
            RateVerdict::Flooding
        } else if self.soft.take(now, 1) {
            RateVerdict::Allowed
        } else {
            RateVerdict::Throttled
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const T0: Micros = Micros::from_secs(100);

    #[test]
    fn excess_messages_are_first_throttled_and_then_treated_as_a_flood() {
        let mut limiter = RateLimiter::new(RateLimit::new(1, 2), T0);
        let mut check = |count: usize| (0..count).map(|_| limiter.check(T0)).collect::<Vec<_>>();
        assert_eq!(check(2), [RateVerdict::Allowed; 2]);
        assert_eq!(check(6), [RateVerdict::Throttled; 6]);
        assert_eq!(check(1), [RateVerdict::Flooding]);
    }
}
