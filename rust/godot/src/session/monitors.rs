//! The session's custom performance monitors, for the game and the editor's debugger.

use godot::{
    classes::{Performance, performance::MonitorType},
    obj::Singleton,
    prelude::*,
};
use synced_client::stats::{ClientStats, LiveStats};
use synced_protocol::time::Micros;

use crate::{
    state::{SessionHandle, SessionState},
    tracker::{SamplingRate, Tracker, openxr},
};

/// One graph in the debugger. Its value is computed on demand.
#[derive(Debug)]
struct PerformanceMonitor {
    /// Starts with the group name and a `/`.
    name: &'static str,
    kind: MonitorType,
    /// Never negative. Times are in seconds, ratios from 0 to 1.
    read: fn(&mut SessionState) -> f64,
}

const fn monitor(
    name: &'static str,
    kind: MonitorType,
    read: fn(&mut SessionState) -> f64,
) -> PerformanceMonitor {
    PerformanceMonitor { name, kind, read }
}

/// In the order in which the debugger lists them.
const MONITORS: [PerformanceMonitor; 21] = [
    monitor("synced_node/ping", MonitorType::TIME, |state| {
        state.link.round_trip().as_secs_f64()
    }),
    monitor("synced_node/bandwidth_up", MonitorType::MEMORY, |state| {
        state.link.sent()
    }),
    monitor("synced_node/bandwidth_down", MonitorType::MEMORY, |state| {
        state.link.received()
    }),
    monitor("synced_node/capture_hz", MonitorType::QUANTITY, |state| {
        slowest(state).map_or(0.0, |sampling| sampling.hz)
    }),
    monitor(
        "synced_node/capture_interval_p99",
        MonitorType::TIME,
        |state| slowest(state).map_or(0.0, |sampling| sampling.interval_p99.as_secs_f64()),
    ),
    monitor(
        "synced_node/capture_skipped",
        MonitorType::QUANTITY,
        |state| (openxr::skipped() + trackers(state).map(Tracker::skipped).sum::<u64>()) as f64,
    ),
    monitor(
        "synced_node/capture_ring",
        MonitorType::PERCENTAGE,
        |state| trackers(state).map(Tracker::ring_level).fold(0.0, f64::max),
    ),
    monitor(
        "synced_node/bits_per_sample",
        MonitorType::QUANTITY,
        |state| live(state).bits_per_sample as f64,
    ),
    monitor(
        "synced_node/bits_per_captured_sample",
        MonitorType::QUANTITY,
        |state| live(state).bits_per_captured_sample as f64,
    ),
    monitor("synced_node/redundancy", MonitorType::QUANTITY, |state| {
        live(state).redundancy as f64
    }),
    monitor("synced_node/loss_up", MonitorType::PERCENTAGE, |state| {
        live(state).up_loss as f64 / LOSS_WHOLE
    }),
    monitor("synced_node/loss_down", MonitorType::PERCENTAGE, |state| {
        live(state).down_loss as f64 / LOSS_WHOLE
    }),
    monitor("synced_node/playout_delay", MonitorType::TIME, |state| {
        state.clock.delay_max().as_secs_f64()
    }),
    monitor("synced_node/playout_jitter", MonitorType::TIME, |state| {
        Micros(live(state).jitter_us_max).as_secs_f64()
    }),
    monitor("synced_node/playout_late", MonitorType::PERCENTAGE, late),
    monitor("synced_node/frame_time", MonitorType::TIME, |state| {
        state.frame_stats.take_longest().as_secs_f64()
    }),
    monitor("synced_node/updates", MonitorType::QUANTITY, |state| {
        state.frame_stats.take_updates() as f64
    }),
    monitor("synced_node/apply_latency", MonitorType::TIME, |state| {
        Micros(state.frame_stats.apply_summary().p50_us).as_secs_f64()
    }),
    monitor("synced_node/server", MonitorType::QUANTITY, |state| {
        f64::from(state.roster.server().0)
    }),
    monitor(
        "synced_node/servers_watched",
        MonitorType::QUANTITY,
        |state| client(state, |stats| stats.servers.watched) as f64,
    ),
    monitor("synced_node/failover_time", MonitorType::TIME, |state| {
        Micros(client(state, |stats| stats.failover.max_us)).as_secs_f64()
    }),
];

/// The client's value for 100 % packet loss.
const LOSS_WHOLE: f64 = 10_000.0;

/// Adds the monitors that are not registered yet.
pub(crate) fn add(session: &SessionHandle) {
    let mut performance = Performance::singleton();
    for PerformanceMonitor { name, kind, read } in MONITORS {
        if !performance.has_custom_monitor(name) {
            let session = session.clone();
            let callable = Callable::from_fn(name, move |_| session.with(read));
            performance
                .add_custom_monitor_ex(name, &callable)
                .type_(kind)
                .done();
        }
    }
}

/// Removes all monitors, so that the engine does not call them after the library is unloaded.
pub(crate) fn remove() {
    let mut performance = Performance::singleton();
    for PerformanceMonitor { name, .. } in MONITORS {
        if performance.has_custom_monitor(name) {
            performance.remove_custom_monitor(name);
        }
    }
}

fn trackers(state: &SessionState) -> impl Iterator<Item = &Tracker> {
    state.scene.trackers().map(|(.., tracker)| tracker)
}

/// The sampling rate of this player's slowest controller.
fn slowest(state: &SessionState) -> Option<SamplingRate> {
    let samplings = trackers(state).filter_map(Tracker::sampling);
    samplings.min_by(|a, b| a.hz.total_cmp(&b.hz))
}

fn live(state: &SessionState) -> LiveStats {
    client(state, |stats| stats.live)
}

fn client<T: Default>(state: &SessionState, read: impl FnOnce(&ClientStats) -> T) -> T {
    let stats = state.client_stats();
    stats.map_or_else(T::default, read)
}

/// The fraction of other players' samples that arrived out of order.
fn late(state: &mut SessionState) -> f64 {
    let Some(stats) = state.client_stats() else {
        return 0.0;
    };
    let counters = &stats.counters;
    counters.samples_late as f64 / counters.samples_received.max(1) as f64
}
