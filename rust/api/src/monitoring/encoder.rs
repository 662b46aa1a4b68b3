//! Writes one metric with one call.

use std::fmt;

use prometheus_client::{
    encoding::{DescriptorEncoder, EncodeCounterValue, EncodeGaugeValue, NoLabelSet},
    metrics::MetricType,
};
use synced_protocol::latency::LatencyHistogram;

/// The upper bounds of the buckets of every histogram, in microseconds.
const BUCKETS_US: [u32; 14] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000,
];

pub(super) struct Encoder<'a>(DescriptorEncoder<'a>);

impl<'a> Encoder<'a> {
    pub(super) const fn new(encoder: DescriptorEncoder<'a>) -> Self {
        Self(encoder)
    }

    pub(super) fn gauge(
        &mut self,
        name: &str,
        help: &str,
        value: impl EncodeGaugeValue,
    ) -> fmt::Result {
        self.0
            .encode_descriptor(name, help, None, MetricType::Gauge)?
            .encode_gauge(&value)
    }

    /// Writes a counter, whose name gets the suffix `_total`.
    pub(super) fn counter(
        &mut self,
        name: &str,
        help: &str,
        value: impl EncodeCounterValue,
    ) -> fmt::Result {
        self.0
            .encode_descriptor(name, help, None, MetricType::Counter)?
            .encode_counter::<NoLabelSet, _, u64>(&value, None)
    }

    /// Writes a gauge for each value of one label.
    pub(super) fn gauges<L: AsRef<str>>(
        &mut self,
        name: &str,
        label: &str,
        help: &str,
        series: impl IntoIterator<Item = (L, impl EncodeGaugeValue)>,
    ) -> fmt::Result {
        let mut metric = self
            .0
            .encode_descriptor(name, help, None, MetricType::Gauge)?;
        series.into_iter().try_for_each(|(key, value)| {
            metric
                .encode_family(&[(label, key.as_ref())])?
                .encode_gauge(&value)
        })
    }

    /// Writes a counter for each value of one label.
    pub(super) fn counters(
        &mut self,
        name: &str,
        label: &str,
        help: &str,
        series: &[(&str, u64)],
    ) -> fmt::Result {
        let mut metric = self
            .0
            .encode_descriptor(name, help, None, MetricType::Counter)?;
        series.iter().try_for_each(|(key, value)| {
            metric
                .encode_family(&[(label, *key)])?
                .encode_counter::<NoLabelSet, _, u64>(value, None)
        })
    }

    /// Writes the value 1 with these labels. The name gets the suffix `_info`.
    pub(super) fn info(&mut self, name: &str, help: &str, labels: &[(&str, &str)]) -> fmt::Result {
        self.0
            .encode_descriptor(name, help, None, MetricType::Info)?
            .encode_info(&labels)
    }

    /// Writes a histogram in seconds. Its values and their sum are exact to 1%.
    pub(super) fn histogram(
        &mut self,
        name: &str,
        help: &str,
        latencies: &LatencyHistogram,
    ) -> fmt::Result {
        let bounds = BUCKETS_US.iter().map(|bound| f64::from(*bound) / 1e6);
        let mut buckets: Vec<_> = bounds
            .chain([f64::INFINITY])
            .map(|bound| (bound, 0))
            .collect();
        let (mut sum_us, mut total) = (0.0, 0);
        for (value_us, count) in Vec::<(u64, u64)>::from(latencies.clone()) {
            buckets[BUCKETS_US.partition_point(|bound| u64::from(*bound) < value_us)].1 += count;
            sum_us += value_us as f64 * count as f64;
            total += count;
        }
        self.0
            .encode_descriptor(name, help, None, MetricType::Histogram)?
            .encode_histogram::<NoLabelSet>(sum_us / 1e6, total, &buckets, None)
    }
}
