//! Wraps the server so that the main thread can read its statistics, replace its rules and stop it.

use std::{
    fmt, mem,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use synced_api::{Monitor, Sample};
use synced_protocol::{
    latency::{LatencyHistogram, LatencySummary},
    link::{Event, Logic, Output},
    message::Game,
    peer::{PeerEvent, PeerLogic, PeerOutput},
    time::Micros,
};
use synced_server_core::{GameServerDemand, GameServerStatus, RuleFactory, Server, ServerStats};
use synced_transport::{clock, stopwatch};

use super::feed_readers::FeedReaders;

/// How often the report is updated and the wall clock checked.
const REPORT_INTERVAL: Micros = Micros::from_secs(1);
/// How often the demands for game servers are updated, if any game has game servers.
const GAME_SERVERS_INTERVAL: Micros = Micros::from_millis(50);
/// Two clock readings within this time count as simultaneous.
const CLOCK_READ_TIME_MAX: Micros = Micros::from_millis(1);

/// A server's statistics.
#[derive(Debug, Default, Clone)]
pub(crate) struct ServerReport {
    /// The time from the first frame or datagram of a batch until all its output was passed to
    /// QUIC.
    pub(crate) leader: LatencySummary,
    pub(crate) server: ServerStats,
}

/// State shared with the main thread: the latest report, new rules, and the stop request.
#[derive(Default, Clone)]
pub(crate) struct ServerControl {
    report: Arc<Mutex<ServerReport>>,
    stop_requested: Arc<AtomicBool>,
    new_rules: Arc<Mutex<Vec<(Game, RuleFactory)>>>,
    has_new_rules: Arc<AtomicBool>,
    warnings: Arc<Mutex<Vec<String>>>,
    game_servers: Arc<Mutex<(Vec<GameServerDemand>, Vec<GameServerStatus>)>>,
}

impl fmt::Debug for ServerControl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerControl").finish_non_exhaustive()
    }
}

impl ServerControl {
    pub(crate) fn read(&self) -> ServerReport {
        self.report
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Requests a graceful stop. The caller must wake the server's thread.
    pub(crate) fn request_stop(&self) {
        self.stop_requested.store(true, Ordering::Release);
    }

    /// Replaces a game's rules. The caller must wake the server's thread.
    pub(crate) fn replace_rules(&self, game: Game, rules: RuleFactory) {
        self.new_rules().push((game, rules));
        self.has_new_rules.store(true, Ordering::Release);
    }

    /// Publishes the state of the game servers, and returns the rooms that need one.
    pub(crate) fn exchange_game_servers(
        &self,
        statuses: Vec<GameServerStatus>,
    ) -> Vec<GameServerDemand> {
        let mut shared = self
            .game_servers
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        shared.1 = statuses;
        shared.0.clone()
    }

    /// Sets the warnings that the server's status lists from its next report on.
    pub(crate) fn set_warnings(&self, warnings: Vec<String>) {
        *self.warnings() = warnings;
    }

    fn warnings(&self) -> MutexGuard<'_, Vec<String>> {
        self.warnings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn new_rules(&self) -> MutexGuard<'_, Vec<(Game, RuleFactory)>> {
        self.new_rules
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn set_report(&self, report: ServerReport) {
        *self.report.lock().unwrap_or_else(PoisonError::into_inner) = report;
    }
}

#[derive(Debug)]
pub(crate) struct MonitoredServer {
    server: Server,
    control: ServerControl,
    monitor: Monitor,
    readers: FeedReaders,
    reports_at: Micros,
    game_servers_at: Option<Micros>,
    leader: LatencyHistogram,
    batch: Option<Batch>,
    has_logged_failure: bool,
}

/// The input received since the server's output queue was last empty.
#[derive(Debug)]
struct Batch {
    began_at: Micros,
    has_output: bool,
}

impl MonitoredServer {
    pub(crate) fn new(
        mut server: Server,
        control: ServerControl,
        monitor: Monitor,
        readers: FeedReaders,
        has_game_servers: bool,
    ) -> Self {
        server.observe_tasks(stopwatch::switch);
        Self {
            server,
            control,
            monitor,
            readers,
            reports_at: Micros::ZERO,
            game_servers_at: has_game_servers.then_some(Micros::ZERO),
            leader: LatencyHistogram::default(),
            batch: None,
            has_logged_failure: false,
        }
    }

    pub(crate) fn report(&self) -> ServerReport {
        ServerReport {
            leader: self.leader.summary(),
            server: self.server.stats(),
        }
    }

    fn publish(&mut self) {
        let report = self.report();
        // Raft fails without an error of the store if it finds that the disk is an old copy.
        if let Some(failure) = &report.server.failure
            && !mem::replace(&mut self.has_logged_failure, true)
        {
            tracing::error!("this server has failed: {failure}");
        }
        let sample = Sample {
            stats: report.server.clone(),
            latencies: self.server.latencies().clone(),
            processing: self.leader.clone(),
        };
        self.monitor.publish(sample, || self.server.has_caught_up());
        self.control.set_report(report);
        let warnings = self.control.warnings().clone();
        self.server.report_warnings(warnings);
    }

    /// Detects steps of the wall clock. If the process paused between the two readings, the check
    /// is skipped until next time.
    fn check_wall_clock(&mut self) {
        let (now, wall) = (clock::now(), clock::unix_now());
        if clock::now().since(now) <= CLOCK_READ_TIME_MAX {
            self.server.notice_wall_clock(now, wall);
        }
    }

    fn begin_batch(&mut self, now: Micros) {
        self.batch.get_or_insert(Batch {
            began_at: now,
            has_output: false,
        });
    }

    fn end_batch(&mut self) {
        if let Some(batch) = self.batch.take().filter(|batch| batch.has_output) {
            self.leader.record(clock::now().since(batch.began_at));
        }
    }
}

impl Logic for MonitoredServer {
    fn handle(&mut self, now: Micros, event: Event) {
        if matches!(event, Event::Frame { .. } | Event::Datagram { .. }) {
            self.begin_batch(now);
        }
        if self.control.has_new_rules.swap(false, Ordering::Acquire) {
            let new_rules = mem::take(&mut *self.control.new_rules());
            for (game, rules) in new_rules {
                self.server.set_rules(&game, rules);
            }
        }
        let is_woken = matches!(event, Event::Woken);
        self.server.handle(now, event);
        stopwatch::deliver(now, &mut self.server);
        if is_woken {
            self.readers.on_woken(now, &mut self.server);
        }
        self.readers.deliver(&mut self.server);
        if self.control.stop_requested.swap(false, Ordering::Acquire) {
            self.monitor.begin_stop();
            self.server.begin_stop(now);
        }
        if self.game_servers_at.is_some_and(|at| at <= now) {
            self.game_servers_at = Some(now + GAME_SERVERS_INTERVAL);
            let demands = self.server.game_server_demands(now);
            let mut shared = self
                .control
                .game_servers
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            shared.0 = demands;
            self.server.report_game_servers(shared.1.clone());
        }
        // Another event must not move this deadline: it is all that wakes an idle standalone
        // server, which then checks its saved rooms for damage and expiry.
        if is_woken && now >= self.reports_at {
            self.reports_at = now + REPORT_INTERVAL;
            self.check_wall_clock();
            self.publish();
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.server.poll_output();
        match (&output, &mut self.batch) {
            (Some(_), Some(batch)) => batch.has_output = true,
            (None, Some(_)) => self.end_batch(),
            (_, None) => {}
        }
        output
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let deadlines = [
            self.server.poll_deadline(),
            Some(self.reports_at),
            self.game_servers_at,
            self.readers.deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }

    fn is_finished(&self) -> bool {
        self.server.is_finished()
    }
}

impl PeerLogic for MonitoredServer {
    fn handle_peer(&mut self, now: Micros, event: PeerEvent) {
        if let PeerEvent::StoreFailed { reason } = &event {
            self.has_logged_failure = true;
            tracing::error!(
                "{reason}: this server has stopped serving; free disk space or repair the disk, \
                 then restart the server"
            );
        }
        self.server.handle_peer(now, event);
        stopwatch::deliver(now, &mut self.server);
        self.readers.deliver(&mut self.server);
    }

    fn poll_peer_output(&mut self) -> Option<PeerOutput> {
        self.server.poll_peer_output()
    }
}
