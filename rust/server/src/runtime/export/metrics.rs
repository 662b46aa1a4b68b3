//! The metrics of the export, labeled by sink.

use prometheus_client::metrics::{counter::Counter, family::Family, gauge::Gauge};
use synced_api::Monitor;

type BySink<M> = Family<[(&'static str, &'static str); 1], M>;

#[derive(Debug, Default)]
pub(super) struct ExportMetrics {
    events: BySink<Counter>,
    failures: BySink<Counter>,
    gaps: BySink<Counter>,
    backlog: BySink<Gauge>,
}

#[derive(Debug)]
pub(super) struct SinkMetrics {
    pub(super) events: Counter,
    pub(super) failures: Counter,
    pub(super) gaps: Counter,
    pub(super) backlog: Gauge,
}

impl ExportMetrics {
    pub(super) fn register(monitor: &Monitor) -> Self {
        let all = Self::default();
        monitor.register(
            "export_events",
            "Events that this server has exported",
            all.events.clone(),
        );
        monitor.register(
            "export_failures",
            "Failed attempts to reach a sink or write to it",
            all.failures.clone(),
        );
        monitor.register(
            "export_gaps",
            "Times that a room's events were lost before they were exported",
            all.gaps.clone(),
        );
        monitor.register(
            "export_backlog_entries",
            "Log entries that wait to be exported",
            all.backlog.clone(),
        );
        all
    }

    pub(super) fn of(&self, sink: &'static str) -> SinkMetrics {
        let label = [("sink", sink)];
        SinkMetrics {
            events: self.events.get_or_create(&label).clone(),
            failures: self.failures.get_or_create(&label).clone(),
            gaps: self.gaps.get_or_create(&label).clone(),
            backlog: self.backlog.get_or_create(&label).clone(),
        }
    }
}
