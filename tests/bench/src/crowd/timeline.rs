//! Regular readings of the servers' usage. The players decide when the measured phase begins, so
//! the readings within it can only be chosen afterwards.

use std::ops::RangeInclusive;

use synced_harness::cluster::SyncedCluster;
use synced_protocol::time::Micros;
use synced_transport::clock;

use crate::usage::{ClusterLoad, ClusterUsage};

/// Servers write their statistics once a second.
const INTERVAL: Micros = Micros::from_secs(1);

/// The readings that show a leader, with their Unix times.
#[derive(Debug, Default)]
pub(super) struct Timeline(Vec<(Micros, ClusterUsage)>);

impl Timeline {
    /// Takes a reading if one is due.
    pub(super) fn poll(&mut self, cluster: &SyncedCluster) {
        let now = clock::unix_now();
        if self
            .0
            .last()
            .is_none_or(|(at, _)| now.since(*at) >= INTERVAL)
        {
            let usage = ClusterUsage::read(cluster);
            if usage.leader().is_some() {
                self.0.push((now, usage));
            }
        }
    }

    /// Returns the last reading up to a Unix time.
    pub(super) fn at(&self, time: Micros) -> Option<&ClusterUsage> {
        let last = self.0.iter().rfind(|(at, _)| *at <= time);
        last.map(|(_, usage)| usage)
    }

    /// Returns the load in a span of Unix time, or `None` if it has too few readings.
    pub(super) fn load(&self, span: &RangeInclusive<Micros>) -> Option<ClusterLoad> {
        let mut within = self.0.iter().filter(|(at, _)| span.contains(at));
        let ((_, first), (_, last)) = (within.next()?, within.next_back()?);
        last.load_since(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::usage::tests::usage_at;

    #[test]
    fn only_readings_within_the_time_span_count() {
        // Outside of the span, the statistics stand still.
        let reading = |second: u64| (Micros::from_secs(second), usage_at(second.clamp(2, 6)));
        let timeline = Timeline((0..10).map(reading).collect());
        let of = |from, until| timeline.load(&(Micros::from_secs(from)..=Micros::from_secs(until)));
        assert_eq!(of(2, 6).unwrap().cores, 1.0);
        assert!(of(2, 2).is_none() && of(6, 9).is_none() && of(20, 30).is_none());
    }
}
