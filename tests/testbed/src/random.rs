//! Random numbers from one seed. Each purpose has its own stream, so that more draws for one
//! purpose do not affect the others.

use synced_protocol::{id::mix, time::Micros};

/// One stream of random numbers: SplitMix64 (Steele, Lea and Flood, 2014).
#[derive(Debug, Clone)]
pub struct Random {
    state: u64,
}

/// The purpose of a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// Delay, loss and reordering of packets.
    Network,
    /// Fault injection.
    Faults,
    /// The workload of players.
    Players,
    /// Offset and drift of clocks.
    Clocks,
    /// Sync times and lost writes.
    Disks,
    /// Seeds for the system under test.
    Logic,
}

impl Random {
    /// The stream for one purpose of one run.
    #[must_use]
    pub const fn new(seed: u64, purpose: Purpose) -> Self {
        let purpose = mix(purpose as u64 + 1);
        Self {
            state: mix(seed.wrapping_add(0x9e37_79b9_7f4a_7c15)) ^ purpose,
        }
    }

    /// Returns a uniformly distributed number.
    pub const fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        mix(self.state)
    }

    /// Returns a number below `end`, or 0 if `end` is 0. The bias is below 2^-32 if `end` is below
    /// 2^32.
    pub const fn below(&mut self, end: u64) -> u64 {
        let wide = self.next_u64() as u128 * end as u128;
        (wide >> 64) as u64
    }

    /// A number in the inclusive range.
    pub const fn between(&mut self, [from, to]: [u64; 2]) -> u64 {
        from + self.below(to.saturating_sub(from) + 1)
    }

    /// Returns an index into a list of length `len`, or 0 if the list is empty.
    pub fn index(&mut self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).unwrap_or(0)
    }

    /// An item of a list; `None` if it is empty.
    pub fn choose<'a, T>(&mut self, from: &'a [T]) -> Option<&'a T> {
        from.get(self.index(from.len()))
    }

    /// A copy of an item of a list.
    ///
    /// # Panics
    /// Panics if the list is empty.
    pub fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.index(from.len())]
    }

    /// Returns `true` with this probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        probability > 0.0 && self.unit() < probability
    }

    /// An exponentially distributed duration with this mean, capped at 20 times the mean.
    pub fn exponential(&mut self, mean: Micros) -> Micros {
        let draw = -(1.0 - self.unit()).ln();
        Micros((draw.min(20.0) * to_f64(mean.0)) as u64)
    }

    /// A number in `0.0..1.0`.
    pub fn unit(&mut self) -> f64 {
        to_f64(self.next_u64() >> 11) / to_f64(1 << 53)
    }
}

#[expect(clippy::cast_precision_loss, reason = "less than 2^53")]
const fn to_f64(number: u64) -> f64 {
    number as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn random_streams_differ_by_purpose_and_by_seed() {
        let first = |seed, purpose| Random::new(seed, purpose).next_u64();
        let draws = [
            first(1, Purpose::Network),
            first(1, Purpose::Faults),
            first(2, Purpose::Network),
        ];
        assert!(draws[0] != draws[1] && draws[0] != draws[2] && draws[1] != draws[2]);
        assert_eq!(draws[0], first(1, Purpose::Network));
    }

    #[test]
    fn a_range_includes_both_ends_and_nothing_else() {
        let mut random = Random::new(7, Purpose::Faults);
        let drawn: std::collections::BTreeSet<u64> =
            (0..1_000).map(|_| random.between([3, 6])).collect();
        assert_eq!(drawn.into_iter().collect::<Vec<_>>(), [3, 4, 5, 6]);
        assert_eq!(random.below(0), 0);
    }

    #[test]
    fn exponential_durations_have_the_given_mean() {
        let mut random = Random::new(7, Purpose::Network);
        let sum: u64 = (0..100_000)
            .map(|_| random.exponential(Micros(1_000)).0)
            .sum();
        assert!((98_000_000..102_000_000).contains(&sum), "{sum}");
    }
}
