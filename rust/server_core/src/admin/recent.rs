//! Recent latencies. They are derived from the totals on request, so they cost nothing while no
//! operator is watching.

use synced_protocol::time::Micros;

use crate::{requests::RecentLatencies, room::io::Latencies};

/// Requests within this time get the same answer, so that operators do not split the samples.
const WINDOW_MIN: Micros = Micros::from_millis(900);

#[derive(Debug, Default)]
pub(super) struct LatencyWindow {
    /// The totals at the end of the last window.
    totals: Option<(Micros, Box<Latencies>)>,
    summary: Option<RecentLatencies>,
}

impl LatencyWindow {
    /// Summarizes the latencies since the previous request. Returns `None` for the first request.
    pub(super) fn summarize(&mut self, now: Micros, totals: &Latencies) -> Option<RecentLatencies> {
        if let Some((at, earlier)) = &self.totals {
            let window = now.since(*at);
            if window < WINDOW_MIN {
                return self.summary;
            }
            self.summary = Some(RecentLatencies {
                window_us: window.0,
                propagation: totals.propagation.since(&earlier.propagation).summary(),
                replication: totals.replication.since(&earlier.replication).summary(),
            });
        }
        self.totals = Some((now, Box::new(totals.clone())));
        self.summary
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_latencies_do_not_count() {
        let (mut recent, mut totals) = (LatencyWindow::default(), Latencies::default());
        totals.replication.record(Micros::from_secs(5));
        assert_eq!(recent.summarize(Micros::from_secs(1), &totals), None);
        totals.replication.record(Micros(100));
        let summary = recent.summarize(Micros::from_secs(2), &totals);
        assert_eq!(summary.unwrap().replication.count, 1);
        assert_eq!(summary.unwrap().replication.max_us, 100);
        assert_eq!(recent.summarize(Micros::from_secs(2), &totals), summary);
    }
}
