//! Token bucket rate limits.

use crate::time::Micros;

/// A sustained rate and a burst.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateLimit {
    /// The sustained rate, per second.
    pub per_second: u32,
    /// The maximum burst size, which is available after an idle period.
    pub burst: u32,
}

impl RateLimit {
    /// Creates a limit of `per_second` with bursts of up to `burst`.
    #[must_use]
    pub const fn new(per_second: u32, burst: u32) -> Self {
        Self { per_second, burst }
    }

    /// The same rate, with a burst of at least `burst_min`.
    #[must_use]
    pub const fn with_burst_min(self, burst_min: u32) -> Self {
        let burst = if self.burst < burst_min {
            burst_min
        } else {
            self.burst
        };
        Self { burst, ..self }
    }

    /// Returns a limit with both the rate and the burst multiplied by `factor`.
    #[must_use]
    pub const fn multiplied_by(self, factor: u32) -> Self {
        Self {
            per_second: self.per_second.saturating_mul(factor),
            burst: self.burst.saturating_mul(factor),
        }
    }
}

/// Tokens are counted in millionths, so a rate of one token per second adds exactly one unit per
/// microsecond.
const TOKEN: i64 = 1_000_000;

/// A token bucket that starts full.
#[derive(Debug, Clone)]
pub struct TokenBucket {
    rate: RateLimit,
    /// The fill level, in millionths of a token.
    level: i64,
    filled_at: Micros,
}

impl TokenBucket {
    /// Creates a bucket that is full at `now`.
    #[must_use]
    pub const fn new(rate: RateLimit, now: Micros) -> Self {
        Self {
            rate,
            level: rate.burst as i64 * TOKEN,
            filled_at: now,
        }
    }

    /// Changes the sustained rate from `now` on.
    pub fn set_rate(&mut self, now: Micros, per_second: u32) {
        self.fill(now);
        self.rate.per_second = per_second;
    }

    /// Whether at least `tokens` tokens are available.
    #[must_use]
    pub fn has(&self, now: Micros, tokens: usize) -> bool {
        micro_tokens(tokens) <= self.level_at(now)
    }

    /// The number of tokens by which the bucket is [overdrawn](Self::overdraw).
    #[must_use]
    pub fn debt(&self, now: Micros) -> u64 {
        (self.level_at(now).min(0) / TOKEN).unsigned_abs()
    }

    /// The fill level in percent.
    #[must_use]
    pub fn percent(&self, now: Micros) -> u64 {
        let burst = i64::from(self.rate.burst).max(1);
        (self.level_at(now).max(0) / (burst * TOKEN / 100)).unsigned_abs()
    }

    /// Takes `tokens` tokens if that many are available, and returns whether it did.
    pub fn take(&mut self, now: Micros, tokens: usize) -> bool {
        self.fill(now);
        let wanted = micro_tokens(tokens);
        let enough = wanted <= self.level;
        if enough {
            self.level -= wanted;
        }
        enough
    }

    /// Takes `tokens` tokens for something that has already happened. The bucket may go into debt.
    pub fn overdraw(&mut self, now: Micros, tokens: usize) {
        self.fill(now);
        self.level = self.level.saturating_sub(micro_tokens(tokens));
    }

    /// Returns `tokens` to the bucket, up to the burst.
    pub fn refund(&mut self, tokens: usize) {
        let full = i64::from(self.rate.burst) * TOKEN;
        self.level = self.level.saturating_add(micro_tokens(tokens)).min(full);
    }

    /// Returns the time at which `tokens` tokens will be available, assuming that none are taken
    /// before then. The bucket never holds more than the burst size.
    #[must_use]
    pub fn ready_at(&self, tokens: usize) -> Micros {
        let missing = micro_tokens(tokens).saturating_sub(self.level).max(0);
        let per_us = i64::from(self.rate.per_second).max(1);
        let wait = missing.saturating_add(per_us - 1) / per_us;
        self.filled_at + Micros(wait.unsigned_abs())
    }

    fn fill(&mut self, now: Micros) {
        self.level = self.level_at(now);
        self.filled_at = self.filled_at.max(now);
    }

    fn level_at(&self, now: Micros) -> i64 {
        let elapsed = i64::try_from(now.since(self.filled_at).0).unwrap_or(i64::MAX);
        let gained = elapsed.saturating_mul(self.rate.per_second.into());
        let full = i64::from(self.rate.burst) * TOKEN;
        self.level.saturating_add(gained).min(full)
    }
}

fn micro_tokens(tokens: usize) -> i64 {
    i64::try_from(tokens).map_or(i64::MAX, |tokens| tokens.saturating_mul(TOKEN))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const T0: Micros = Micros::from_secs(100);

    #[test]
    fn a_burst_is_available_at_once_and_refills_at_the_rate() {
        let mut bucket = TokenBucket::new(RateLimit::new(10, 3), T0);
        assert!((0..3).all(|_| bucket.take(T0, 1)));
        assert!(!bucket.take(T0, 1));
        assert_eq!(bucket.ready_at(1), T0 + Micros(100_000));
        assert!(!bucket.take(T0 + Micros(99_999), 1));
        assert!(bucket.take(T0 + Micros(100_000), 1));
    }

    proptest! {
        #[test]
        fn consumption_never_exceeds_burst_plus_rate(
            per_second in 0..5_000_u32, burst in 0..5_000_u32,
            takes in prop::collection::vec((0..20_000_u64, 0..40_usize), 0..300),
        ) {
            let mut bucket = TokenBucket::new(RateLimit::new(per_second, burst), T0);
            let (mut now, mut taken) = (T0, 0);
            for (pause, tokens) in takes {
                now = now + Micros(pause);
                if bucket.take(now, tokens) {
                    taken += tokens as u64;
                }
            }
            let allowed = u64::from(burst) + u64::from(per_second) * now.since(T0).0 / 1_000_000;
            prop_assert!(taken <= allowed, "{taken} of {allowed}");
        }

        #[test]
        fn token_arithmetic_never_overflows(
            rate in any::<(u32, u32)>(), now in any::<u64>(), tokens in any::<usize>(),
        ) {
            let mut bucket = TokenBucket::new(RateLimit::new(rate.0, rate.1), Micros::ZERO);
            let _ = bucket.take(Micros(now), tokens);
            let _ = bucket.ready_at(tokens);
        }
    }
}
