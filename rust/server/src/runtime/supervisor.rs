//! Supervises a running server from the main thread: reloads files, writes statistics, and stops
//! the server.

use std::time::Duration;

use synced_protocol::time::Micros;
use synced_transport::{
    DriverHandle, Waker, clock, lan::Announcer, limits::CLOSE_FLUSH_TIMEOUT, lockstep, worker,
};
use tokio::{runtime::Runtime, time};

use super::{
    certificates::Certificates,
    disk_metrics::DiskMetrics,
    game_servers::GameServers,
    leaderless::LeaderlessWarning,
    logging,
    mod_files::ModFiles,
    monitored_server::{MonitoredServer, ServerControl},
    stats_file::StatsFile,
    stop_requests::StopRequests,
};
use crate::exit::Failure;

/// How often statistics are written and the server's thread is checked.
const REPORT_INTERVAL: Micros = Micros::from_secs(1);
/// The timeout for a graceful stop, which includes a leadership transfer and waiting for
/// unresponsive players.
const STOP_TIME_MAX: Duration = CLOSE_FLUSH_TIMEOUT.saturating_add(Duration::from_secs(2));
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The files that a running server watches or writes.
pub(super) struct ServerFiles {
    pub(super) disk: DiskMetrics,
    pub(super) mods: Vec<ModFiles>,
    pub(super) certificates: Certificates,
    pub(super) stats: Option<StatsFile>,
}

pub(super) struct Supervisor {
    handle: DriverHandle<MonitoredServer>,
    control: ServerControl,
    waker: Waker,
    files: ServerFiles,
    game_servers: Option<GameServers>,
    announcer: Option<Announcer>,
}

impl Supervisor {
    pub(super) const fn new(
        handle: DriverHandle<MonitoredServer>,
        control: ServerControl,
        waker: Waker,
        files: ServerFiles,
        game_servers: GameServers,
        announcer: Option<Announcer>,
    ) -> Self {
        Self {
            handle,
            control,
            waker,
            files,
            game_servers: Some(game_servers),
            announcer,
        }
    }

    /// Runs until a stop is requested or the server's thread exits, then stops gracefully.
    ///
    /// # Errors
    /// Fails if the server's thread panicked, or if the final statistics cannot be written.
    pub(super) fn run_until_stopped(
        mut self,
        runtime: &Runtime,
        stops: StopRequests,
    ) -> Result<(), Failure> {
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        runtime.spawn(super::allocator::trim_periodically());
        self.supervise(runtime, stops);
        if let Some(announcer) = self.announcer.take() {
            announcer.join();
        }
        // They leave their rooms first, so that other servers replace them at once.
        self.game_servers = None;
        self.control.request_stop();
        self.waker.wake();
        let until = clock::now() + Micros(STOP_TIME_MAX.as_micros() as u64);
        while !self.handle.is_finished() {
            if clock::now() >= until {
                tracing::warn!("the graceful stop timed out; forcing the server to stop");
                break;
            }
            worker::sleep(STOP_POLL_INTERVAL);
        }
        let report = self.handle.join()?.report();
        if let Some(stats) = &self.files.stats {
            stats.write(&report)?;
        }
        tracing::info!("stopped");
        Ok(())
    }

    /// Reloads changed mods and certificates. If loading fails, the previous ones stay active.
    fn reload_files(&mut self) {
        let mut warnings = self.files.certificates.update();
        for mods in &mut self.files.mods {
            if let Some(rules) = mods.reload() {
                self.control.replace_rules(mods.game().clone(), rules);
                self.waker.wake();
                tracing::info!("the mod was replaced");
            }
            warnings.extend(mods.warning());
        }
        self.control.set_warnings(warnings);
    }

    fn supervise(&mut self, runtime: &Runtime, mut stops: StopRequests) {
        let (mut leaderless, mut pause) = (LeaderlessWarning::default(), Micros::ZERO);
        while !self.handle.is_finished() {
            let why = match lockstep::current() {
                Some(participant) => participant.wait_for_mail(clock::now() + pause),
                None => runtime.block_on(async {
                    let stop = time::timeout(Duration::from_micros(pause.0), stops.next()).await;
                    stop.ok().map(str::to_owned)
                }),
            };
            if let Some(why) = why {
                return tracing::info!("{why}: stopping");
            }
            pause = REPORT_INTERVAL;
            logging::report_suppressed_lines();
            self.files.disk.update();
            self.reload_files();
            let report = self.control.read();
            let status = report.server.cluster.as_ref();
            if let Some(advice) = status.and_then(|status| leaderless.check(status)) {
                tracing::warn!("{advice}");
            }
            if let Some(stats) = &self.files.stats
                && let Err(failure) = stats.write(&report)
            {
                tracing::warn!("{failure}");
            }
        }
    }
}
