//! Estimates how often each node changes, by reservoir sampling (Vitter, 1985): at a fixed cost, however many changes there are.

use synced_protocol::{id::mix, time::Micros};

use super::config::CHANGE_SAMPLES_MAX;

/// A uniform sample of the changes since some time.
#[derive(Debug, Default)]
pub(super) struct ChangeSampler<T> {
    samples: Vec<T>,
    seen: u64,
    since: Micros,
}

impl<T: Copy + Ord> ChangeSampler<T> {
    pub(super) fn record(&mut self, changed: T) {
        self.seen += 1;
        if self.samples.len() < CHANGE_SAMPLES_MAX {
            self.samples.push(changed);
        } else if let Ok(slot) = usize::try_from(mix(self.seen ^ self.since.0) % self.seen)
            && let Some(sample) = self.samples.get_mut(slot)
        {
            *sample = changed;
        }
    }

    /// Returns the changes a second of each sampled thing, and begins anew.
    pub(super) fn take_rates(&mut self, now: Micros) -> Vec<(T, u64)> {
        let divisor = (now.since(self.since).0 * self.samples.len() as u64).max(1);
        let rate = |count: usize| (count as u64 * self.seen * 1_000_000 + divisor / 2) / divisor;
        self.samples.sort_unstable();
        let equal = self.samples.chunk_by(T::eq);
        let rates = equal.map(|it| (it[0], rate(it.len()))).collect();
        self.samples.clear();
        (self.seen, self.since) = (0, now);
        rates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_changes_count_as_much_as_early_ones() {
        let mut sampler = ChangeSampler::default();
        (0..200_000).for_each(|change| sampler.record(change >= 50_000));
        assert_eq!(sampler.samples.len(), CHANGE_SAMPLES_MAX);
        let rates = sampler.take_rates(Micros::from_secs(2));
        assert!(
            matches!(rates[..], [(false, 20_000..30_000), (true, 70_000..80_000)]),
            "{rates:?}"
        );
        assert_eq!(sampler.take_rates(Micros::from_secs(3)), []);
    }
}
