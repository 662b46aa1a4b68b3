//! Recent latencies. They are derived from the totals on request, so they cost nothing while no
//! operator is watching.

use serde_json::{Value, json};
use synced_protocol::time::Micros;

use crate::room::io::Latencies;

/// Requests within this time get the same answer, so that operators do not split the samples.
const WINDOW_MIN: Micros = Micros::from_millis(900);

#[derive(Debug, Default)]
pub(super) struct RecentLatencies {
    /// The totals at the end of the last window.
    totals: Option<(Micros, Box<Latencies>)>,
    summary: Value,
}

impl RecentLatencies {
    /// Summarizes the latencies since the previous request. Returns null for the first request.
    pub(super) fn summarize(&mut self, now: Micros, totals: &Latencies) -> Value {
        if let Some((at, earlier)) = &self.totals {
            let window = now.since(*at);
            if window < WINDOW_MIN {
                return self.summary.clone();
            }
            self.summary = json!({
                "window_us": window.0,
                "propagation": totals.propagation.since(&earlier.propagation).summary(),
                "replication": totals.replication.since(&earlier.replication).summary(),
            });
        }
        self.totals = Some((now, Box::new(totals.clone())));
        self.summary.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_latencies_do_not_count() {
        let (mut recent, mut totals) = (RecentLatencies::default(), Latencies::default());
        totals.replication.record(Micros::from_secs(5));
        assert_eq!(recent.summarize(Micros::from_secs(1), &totals), Value::Null);
        totals.replication.record(Micros(100));
        let summary = recent.summarize(Micros::from_secs(2), &totals);
        assert_eq!(summary["replication"]["count"], 1);
        assert_eq!(summary["replication"]["max_us"], 100);
        assert_eq!(recent.summarize(Micros::from_secs(2), &totals), summary);
    }
}
