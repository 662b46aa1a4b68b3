//! The statistics of a set of deliveries. All times are in milliseconds.

use std::f64::consts::TAU;

use super::cluster::{Delivery, milliseconds};

pub(crate) struct Latencies {
    sorted: Vec<f64>,
    pub(crate) mean: f64,
    pub(crate) sigma: f64,
    /// The share of superseded writes, from 0 to 1.
    pub(crate) superseded: f64,
    pub(crate) lost: usize,
}

pub(crate) fn mean(values: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = values.len() as f64;
    values.sum::<f64>() / count
}

impl Latencies {
    pub(crate) fn new(deliveries: &[Delivery], filter: impl Fn(&Delivery) -> bool) -> Self {
        let chosen: Vec<_> = deliveries
            .iter()
            .filter(|delivery| filter(delivery))
            .collect();
        let mut micros: Vec<_> = chosen.iter().map(|delivery| delivery.latency).collect();
        micros.sort_unstable();
        let sorted: Vec<_> = micros.into_iter().map(milliseconds).collect();
        let average = mean(sorted.iter().copied());
        Self {
            mean: average,
            sigma: mean(sorted.iter().map(|latency| (latency - average).powi(2))).sqrt(),
            superseded: mean(
                chosen
                    .iter()
                    .map(|delivery| f64::from(delivery.is_superseded)),
            ),
            lost: chosen.iter().filter(|delivery| delivery.is_lost).count(),
            sorted,
        }
    }

    /// Returns the smallest latency that at least `percent` of the deliveries do not exceed.
    pub(crate) fn percentile(&self, percent: usize) -> f64 {
        let rank = (self.sorted.len() * percent).div_ceil(100);
        self.sorted
            .get(rank.saturating_sub(1))
            .copied()
            .unwrap_or(f64::NAN)
    }

    /// Returns the share of the deliveries that took less than `limit`.
    pub(crate) fn share_below(&self, limit: f64) -> f64 {
        self.sorted.partition_point(|latency| *latency < limit) as f64 / self.sorted.len() as f64
    }

    /// Like [`Self::share_below`], for the normal distribution with the same mean and deviation.
    pub(crate) fn normal_share_below(&self, limit: f64) -> f64 {
        // Abramowitz and Stegun, 26.2.16. The error is below 0.00002.
        let z = (limit - self.mean) / self.sigma;
        let t = 1.0 / (1.0 + 0.33267 * z.abs());
        let tail = (-z * z / 2.0).exp() / TAU.sqrt()
            * t
            * (0.436_183_6 + t * (-0.120_167_6 + t * 0.937_298));
        if z < 0.0 { tail } else { 1.0 - tail }
    }

    /// Returns the Kolmogorov-Smirnov distance from the fitted normal distribution, from 0 to 1.
    pub(crate) fn distance_from_normal(&self) -> f64 {
        let count = self.sorted.len() as f64;
        let gaps = self.sorted.iter().enumerate().map(|(rank, latency)| {
            let normal = self.normal_share_below(*latency);
            f64::max(
                normal - rank as f64 / count,
                (rank + 1) as f64 / count - normal,
            )
        });
        gaps.fold(0.0, f64::max)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::time::Micros;

    use super::*;

    #[test]
    fn superseded_and_lost_writes_count_with_their_whole_wait() {
        let delivery = |millis| Delivery {
            written: Micros::ZERO,
            latency: Micros::from_millis(millis),
            is_superseded: millis == 7,
            is_lost: millis == 9,
            is_cut_off: false,
        };
        let all = Latencies::new(&[9, 2, 4, 4, 4, 5, 5, 7].map(delivery), |_| true);
        assert_eq!(
            (all.mean, all.sigma, all.superseded, all.lost),
            (5.0, 2.0, 0.125, 1)
        );
        assert_eq!((all.percentile(50), all.percentile(99)), (4.0, 9.0));
        assert!((all.normal_share_below(7.0) - 0.8413).abs() < 1e-4);
        assert!((all.distance_from_normal() - 0.25).abs() < 1e-4);
    }
}
