//! Rate limits: one token bucket, and one table of buckets that forgets its idle keys.

use std::collections::BTreeMap;

use crate::time::Micros;

/// A table with fewer keys keeps its idle ones, which saves allocating them again.
pub const KEPT_KEYS: usize = 64;
/// The shortest time between two searches for idle keys, each of which visits the whole table.
const EVICTION_INTERVAL: Micros = Micros::from_secs(1);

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

    /// A limit of one event per `interval`, with bursts of up to `burst` events. A token is one
    /// microsecond, so an event costs `interval`. A burst spans at most 71 minutes.
    #[must_use]
    pub const fn of_interval(interval: Micros, burst: u32) -> Self {
        let span = interval.0.saturating_mul(burst as u64);
        let fits = span <= u32::MAX as u64;
        Self::new(1_000_000, if fits { span as u32 } else { u32::MAX })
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
#[derive(Debug, Clone, Copy)]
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

    /// Adopts a limit as of the last use, and fills the bucket up to `now`. Returns the tokens that
    /// it has earned but cannot hold.
    #[inline]
    pub fn refill(&mut self, now: Micros, limit: RateLimit) -> usize {
        self.rate = limit;
        self.level = self.level.min(self.capacity());
        let level = self.unbounded_level_at(now);
        (self.level, self.filled_at) = (level.min(self.capacity()), self.filled_at.max(now));
        whole_tokens(level.saturating_sub(self.level))
    }

    /// The number of tokens that can be taken.
    #[must_use]
    pub fn available(&self, now: Micros) -> usize {
        whole_tokens(self.level_at(now))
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
    #[inline]
    pub fn overdraw(&mut self, now: Micros, tokens: usize) {
        self.fill(now);
        self.level = self.level.saturating_sub(micro_tokens(tokens));
    }

    /// Returns `tokens` to the bucket, up to the burst.
    #[inline]
    pub fn refund(&mut self, tokens: usize) {
        self.level = self
            .level
            .saturating_add(micro_tokens(tokens))
            .min(self.capacity());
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

    #[inline]
    fn fill(&mut self, now: Micros) {
        self.level = self.level_at(now);
        self.filled_at = self.filled_at.max(now);
    }

    const fn capacity(&self) -> i64 {
        self.rate.burst as i64 * TOKEN
    }

    #[inline]
    fn level_at(&self, now: Micros) -> i64 {
        self.unbounded_level_at(now).min(self.capacity())
    }

    #[inline]
    fn unbounded_level_at(&self, now: Micros) -> i64 {
        let elapsed = i64::try_from(now.since(self.filled_at).0).unwrap_or(i64::MAX);
        let gained = elapsed.saturating_mul(self.rate.per_second.into());
        self.level.saturating_add(gained)
    }
}

/// One or more token buckets, as an entry of [`Buckets`].
pub trait Idle {
    /// Whether a new entry would allow the same, so that this one can be forgotten.
    fn is_idle(&self, now: Micros) -> bool;
}

impl Idle for TokenBucket {
    fn is_idle(&self, now: Micros) -> bool {
        self.level_at(now) == self.capacity()
    }
}

impl<const N: usize> Idle for [TokenBucket; N] {
    fn is_idle(&self, now: Micros) -> bool {
        self.iter().all(|bucket| bucket.is_idle(now))
    }
}

/// The token buckets of each key. Beyond [`KEPT_KEYS`], an [idle](Idle) key is forgotten within a
/// second of further use.
#[derive(Debug)]
pub struct Buckets<K, V = TokenBucket> {
    entries: BTreeMap<K, V>,
    evict_at: Micros,
}

impl<K: Ord, V: Idle> Buckets<K, V> {
    /// Creates an empty table.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            entries: BTreeMap::new(),
            evict_at: Micros::ZERO,
        }
    }

    /// Returns the entry of a key, which `full` creates if the key is unknown or forgotten.
    pub fn entry(&mut self, now: Micros, key: K, full: impl FnOnce() -> V) -> &mut V {
        self.evict(now, KEPT_KEYS);
        self.entries.entry(key).or_insert_with(full)
    }

    /// Whether an [entry](Self::entry) for this key keeps the table within `keys_max` keys, or adds
    /// none. Keys that cost their sender nothing need such a bound.
    pub fn has_room(&mut self, now: Micros, key: &K, keys_max: usize) -> bool {
        self.evict(now, keys_max);
        self.entries.len() < keys_max || self.entries.contains_key(key)
    }

    /// Returns `None` for a key that has used nothing recently.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key)
    }

    /// Returns `None` for a key that has used nothing recently.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.entries.get_mut(key)
    }

    /// The number of keys that are remembered.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.entries.len()
    }

    fn evict(&mut self, now: Micros, keys_min: usize) {
        if self.entries.len() >= keys_min && now >= self.evict_at {
            self.evict_at = now + EVICTION_INTERVAL;
            self.entries.retain(|_, entry| !entry.is_idle(now));
        }
    }
}

impl<K: Ord, V: Idle> Default for Buckets<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K, V: Idle> Idle for Buckets<K, V> {
    fn is_idle(&self, now: Micros) -> bool {
        self.entries.values().all(|entry| entry.is_idle(now))
    }
}

#[inline]
fn whole_tokens(level: i64) -> usize {
    usize::try_from(level.max(0) / TOKEN).unwrap_or(usize::MAX)
}

#[inline]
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

    #[test]
    fn a_table_forgets_only_idle_keys() {
        let mut table = Buckets::new();
        let full = |now| move || TokenBucket::new(RateLimit::new(1, 1), now);
        table.entry(T0, 0, full(T0)).overdraw(T0, 2_000);
        for key in 1..1_000 {
            let now = T0 + Micros::from_secs(key);
            assert!(table.entry(now, key, full(now)).take(now, 1));
            assert!(!table.entry(now, 0, full(now)).take(now, 1));
            assert!(table.key_count() <= KEPT_KEYS);
        }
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
