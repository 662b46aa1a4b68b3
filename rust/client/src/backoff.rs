//! Reconnection attempts with exponential backoff.

use synced_protocol::{id::mix, time::Micros};

use crate::config::RetryPolicy;

/// A session that was up for this long resets the attempt count.
pub(crate) const STABLE_AFTER: Micros = Micros::from_secs(5);

/// Exponential backoff with jitter. Each delay is between 50% and 100% of its maximum, so that
/// players who lose the same server do not all reconnect at once.
#[derive(Debug)]
pub(crate) struct Backoff {
    policy: RetryPolicy,
    random: u64,
    attempt: u32,
    lost_at: Option<Micros>,
    up_since: Option<Micros>,
}

/// The next attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NextAttempt {
    /// The attempt number, starting at 1.
    pub(crate) attempt: u32,
    /// The local time of the attempt.
    pub(crate) at: Micros,
}

impl Backoff {
    pub(crate) const fn new(policy: RetryPolicy, seed: u64) -> Self {
        Self {
            policy,
            random: seed,
            attempt: 0,
            lost_at: None,
            up_since: None,
        }
    }

    /// Sets how long to keep retrying after a connection loss, and the longest delay.
    pub(crate) fn limit(&mut self, span: Option<Micros>, delay_max: Micros) {
        self.policy.give_up_after = span;
        self.policy.max = self.policy.max.min(delay_max);
    }

    /// Forgets the attempts so far.
    pub(crate) const fn restart(&mut self) {
        (self.attempt, self.lost_at, self.up_since) = (0, None, None);
    }

    /// Starts the time limit, unless it runs already. Returns its start.
    pub(crate) fn on_lost(&mut self, now: Micros) -> Micros {
        *self.lost_at.get_or_insert(now)
    }

    /// Records that the session is up.
    pub(crate) const fn connected(&mut self, now: Micros) {
        self.up_since = Some(now);
    }

    /// Returns the time at which to give up, even if an attempt is in progress. Returns `None` if
    /// the session has come up since the last loss.
    pub(crate) fn gives_up_at(&self) -> Option<Micros> {
        let lost_at = self.lost_at.filter(|_| self.up_since.is_none())?;
        Some(lost_at + self.policy.give_up_after?)
    }

    /// Schedules the next attempt after a lost connection or a failed attempt. Returns `None` if
    /// the retry policy allows no more attempts.
    pub(crate) fn next_attempt(&mut self, now: Micros) -> Option<NextAttempt> {
        if let Some(since) = self.up_since.take() {
            self.lost_at = None;
            if now.since(since) >= STABLE_AFTER {
                self.attempt = 0;
            }
        }
        let lost_at = self.on_lost(now);
        let at = now + self.wait();
        let policy = self.policy;
        let too_late = policy
            .give_up_after
            .is_some_and(|span| at.since(lost_at) > span);
        let too_often = policy.attempts_max.is_some_and(|max| self.attempt >= max);
        if too_late || too_often {
            return None;
        }
        self.attempt = self.attempt.saturating_add(1);
        Some(NextAttempt {
            attempt: self.attempt,
            at,
        })
    }

    fn wait(&mut self) -> Micros {
        let doubled = self
            .policy
            .initial
            .0
            .saturating_mul(1 << self.attempt.min(32));
        let longest = doubled.min(self.policy.max.0);
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        Micros(longest / 2 + mix(self.random) % (longest / 2 + 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: Micros = Micros::from_secs(1);

    fn policy() -> RetryPolicy {
        RetryPolicy {
            give_up_after: None,
            ..RetryPolicy::default()
        }
    }

    #[test]
    fn the_time_limit_starts_at_the_latest_disconnect() {
        let limited = RetryPolicy {
            give_up_after: Some(Micros::from_secs(10)),
            ..policy()
        };
        let mut backoff = Backoff::new(limited, 1);
        assert_eq!(backoff.gives_up_at(), None);
        let lost_at = Micros::from_secs(100);
        assert!(backoff.next_attempt(lost_at).is_some());
        assert_eq!(backoff.gives_up_at(), Some(lost_at + Micros::from_secs(10)));
        backoff.connected(lost_at + Micros::from_secs(1));
        assert_eq!(backoff.gives_up_at(), None);
    }

    #[test]
    fn delays_double_up_to_the_maximum_and_jitter_at_most_halves_them() {
        let mut backoff = Backoff::new(policy(), 7);
        for longest_ms in [250, 500, 1_000, 2_000, 4_000, 5_000, 5_000] {
            let wait = backoff.next_attempt(START).unwrap().at - START;
            let longest = Micros::from_millis(longest_ms);
            assert!(
                wait <= longest && wait.0 >= longest.0 / 2,
                "{wait:?} of {longest:?}"
            );
        }
    }

    #[test]
    fn the_jitter_depends_on_the_seed() {
        let wait = |seed| Backoff::new(policy(), seed).next_attempt(START);
        assert_ne!(wait(1), wait(2));
        assert_eq!(wait(1), wait(1));
    }

    #[test]
    fn attempts_are_limited_in_number() {
        let limited = RetryPolicy {
            attempts_max: Some(2),
            ..policy()
        };
        let mut backoff = Backoff::new(limited, 1);
        let attempts: Vec<_> = (0..3)
            .map(|_| backoff.next_attempt(START).map(|next| next.attempt))
            .collect();
        assert_eq!(attempts, [Some(1), Some(2), None]);
    }

    #[test]
    fn retries_stop_at_the_time_limit() {
        let limited = RetryPolicy {
            give_up_after: Some(Micros::from_secs(10)),
            ..policy()
        };
        let mut backoff = Backoff::new(limited, 1);
        assert!(backoff.next_attempt(START).is_some());
        assert!(backoff.next_attempt(START + Micros::from_secs(9)).is_some());
        assert_eq!(backoff.next_attempt(START + Micros::from_secs(10)), None);
    }

    #[test]
    fn even_a_short_session_restarts_the_time_limit() {
        let limited = RetryPolicy {
            give_up_after: Some(Micros::from_secs(10)),
            ..policy()
        };
        let mut backoff = Backoff::new(limited, 1);
        for minute in 1..=60 {
            let at = Micros::from_secs(60 * minute);
            assert!(backoff.next_attempt(at).is_some(), "minute {minute}");
            backoff.connected(at + Micros::from_secs(59));
        }
    }

    #[test]
    fn only_a_stable_session_resets_the_attempt_count() {
        let mut backoff = Backoff::new(policy(), 1);
        let mut attempt_after_session = |up: Micros, lost: Micros| {
            backoff.connected(up);
            backoff.next_attempt(lost).unwrap().attempt
        };
        assert_eq!(attempt_after_session(START, START), 1);
        assert_eq!(attempt_after_session(START, START + Micros(1)), 2);
        assert_eq!(attempt_after_session(START, START + STABLE_AFTER), 1);
    }
}
