//! The state that the server's thread shares with the probes and the metrics.

use std::{
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use prometheus_client::{
    encoding::text,
    registry::{Metric, Registry},
};
use synced_server_core::HealthSummary;
use synced_transport::TransportStats;

use super::{collector::ServerCollector, sample::Sample, vitals::Vitals};

/// Answers `/metrics`, `/health` and `/ready` from the server's latest [`Sample`], so that they
/// never wait for the server's thread. Clones share their state.
#[derive(Debug, Clone)]
pub struct Monitor {
    state: SharedState,
    registry: Arc<Mutex<Registry>>,
}

type SharedState = Arc<Mutex<(Arc<Sample>, Vitals)>>;

impl Monitor {
    /// Creates a monitor with the counters of the endpoints for players and for other servers.
    #[must_use]
    pub fn new(players: Arc<TransportStats>, peers: Arc<TransportStats>) -> Self {
        let state = Arc::new(Mutex::new((Arc::default(), Vitals::new(Instant::now()))));
        let shared: SharedState = Arc::clone(&state);
        let read = move || lock(&shared).clone();
        let mut registry = Registry::default();
        registry.register_collector(Box::new(ServerCollector::new(read, players, peers)));
        Self {
            state,
            registry: Arc::new(Mutex::new(registry)),
        }
    }

    /// Adds a metric of `prometheus-client`. Its name gets the prefix `synced_`, and that of a
    /// counter also the suffix `_total`. A period is added to `help`.
    pub fn register(&self, name: &str, help: &str, metric: impl Metric) {
        lock(&self.registry).register(format!("synced_{name}"), help, metric);
    }

    /// Replaces the sample. The server's thread must call this once per second. `has_caught_up` is
    /// called only until the server has rejoined its cluster.
    pub fn publish(&self, sample: Sample, has_caught_up: impl FnOnce() -> bool) {
        let has_caught_up = self.vitals().has_rejoined() || has_caught_up();
        let sample = Arc::new(sample);
        let mut state = lock(&self.state);
        state.1.update(Instant::now(), &sample.stats, has_caught_up);
        state.0 = sample;
    }

    /// Reports that the server is stopping, so that it is no longer ready.
    pub fn begin_stop(&self) {
        lock(&self.state).1.begin_stop();
    }

    pub(super) fn vitals(&self) -> Vitals {
        lock(&self.state).1
    }

    pub(super) fn room_health(&self) -> HealthSummary {
        lock(&self.state).0.stats.health.clone()
    }

    /// Returns all metrics in the OpenMetrics text format.
    pub(super) fn encode(&self) -> Result<String, fmt::Error> {
        let mut text = String::new();
        text::encode(&mut text, &lock(&self.registry))?;
        Ok(text)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use prometheus_client::metrics::counter::Counter;
    use synced_protocol::time::Micros;

    use super::*;

    fn assert_lines(monitor: &Monitor, lines: &[&str]) {
        let text = monitor.encode().unwrap();
        for line in lines {
            assert!(
                text.lines().any(|printed| printed == *line),
                "no {line} in {text}"
            );
        }
    }

    #[test]
    fn latencies_are_cumulative_histograms_in_seconds() {
        let monitor = Monitor::new(Arc::default(), Arc::default());
        let mut sample = Sample::default();
        for latency in [50, 200, 200, 30_000_000] {
            sample.latencies.replication.record(Micros(latency));
        }
        sample.processing.record(Micros(250));
        monitor.publish(sample, || true);
        assert_lines(
            &monitor,
            &[
                "synced_commit_duration_seconds_bucket{le=\"0.0001\"} 1",
                "synced_commit_duration_seconds_bucket{le=\"0.00025\"} 3",
                "synced_commit_duration_seconds_bucket{le=\"2.5\"} 3",
                "synced_commit_duration_seconds_bucket{le=\"+Inf\"} 4",
                "synced_commit_duration_seconds_count 4",
                "synced_processing_duration_seconds_bucket{le=\"0.00025\"} 1",
                "synced_processing_duration_seconds_sum 0.00025",
            ],
        );
    }

    #[test]
    fn a_registered_metric_is_served_with_the_prefix() {
        let monitor = Monitor::new(Arc::default(), Arc::default());
        let counter = Counter::<u64>::default();
        monitor.register("cups", "Cups", counter.clone());
        counter.inc();
        assert_lines(&monitor, &["synced_cups_total 1"]);
    }
}
