//! Throttles repeated log lines. Players cause most of them, for example by joining repeatedly.

use std::sync::{
    Mutex, PoisonError,
    atomic::{AtomicU64, Ordering},
};

use synced_api::AUDIT_TARGET;
use synced_protocol::{log_throttle::LogThrottle, time::Micros};
use synced_transport::clock;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::{Layer, layer::Context};

/// How many lines one call site may log at once. All players of a full server may join together.
const LINE_BURST: u32 = 1_000;
/// After its burst, a call site may log one line per interval.
const LINE_INTERVAL: Micros = Micros::from_secs(1);

/// The log target for the output of game servers, which is throttled per process instead.
pub(crate) const GAME_OUTPUT: &str = "game_server";

static SUPPRESSED: AtomicU64 = AtomicU64::new(0);
static REPORTS: Mutex<LogThrottle> = Mutex::new(LogThrottle::new(1));

/// Throttles log lines per call site. Debug, trace and audit lines are not throttled.
#[derive(Debug)]
pub(super) struct LineLimit(Mutex<LogThrottle<&'static str>>);

impl Default for LineLimit {
    fn default() -> Self {
        // The number of call sites is fixed at compile time, so it needs no limit.
        let throttle = LogThrottle::with_rate(usize::MAX, LINE_INTERVAL, LINE_BURST);
        Self(Mutex::new(throttle))
    }
}

impl LineLimit {
    /// `call_site` is the name of an event, which consists of its file and its line.
    fn allows(&self, now: Micros, call_site: &'static str) -> bool {
        let mut throttle = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        throttle.check(now, call_site).is_some()
    }
}

impl<S: Subscriber> Layer<S> for LineLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        let is_allowed = *metadata.level() > Level::INFO
            || [GAME_OUTPUT, AUDIT_TARGET].contains(&metadata.target())
            || self.allows(clock::now(), metadata.name());
        if !is_allowed {
            SUPPRESSED.fetch_add(1, Ordering::Relaxed);
        }
        is_allowed
    }
}

/// Logs the number of lines suppressed since the last report, at most once per minute.
pub(crate) fn report_suppressed_lines() {
    let mut reports = REPORTS.lock().unwrap_or_else(PoisonError::into_inner);
    if SUPPRESSED.load(Ordering::Relaxed) > 0 && reports.allows(clock::now()) {
        let lines = SUPPRESSED.swap(0, Ordering::Relaxed);
        tracing::warn!("suppressed {lines} repeated log lines");
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    /// Counts the lines that pass the throttle.
    #[derive(Default)]
    struct Count(std::sync::Arc<AtomicU64>);

    impl<S: Subscriber> Layer<S> for Count {
        fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[test]
    fn a_flooding_call_site_is_throttled_without_affecting_others() {
        let count = std::sync::Arc::<AtomicU64>::default();
        let log = tracing_subscriber::registry()
            .with(Count(count.clone()))
            .with(LineLimit::default());
        tracing::subscriber::with_default(log, || {
            for player in 0..5_000 {
                tracing::info!(player, "joins");
            }
            let flood = count.load(Ordering::Relaxed);
            assert!((1_000..1_100).contains(&flood), "{flood}");
            tracing::warn!("the disk is full");
            assert_eq!(count.load(Ordering::Relaxed), flood + 1);
            for _ in 0..5_000 {
                tracing::info!(target: AUDIT_TARGET, "an action");
            }
            assert_eq!(count.load(Ordering::Relaxed), flood + 5_001);
        });
    }
}
