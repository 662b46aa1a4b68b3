//! A running server, supervised from the main thread: writes its statistics, and stops it.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use synced_transport::{
    DriverHandle, Fingerprint, ServerAddress, TransportStats, Waker, limits::CLOSE_FLUSH_TIMEOUT,
};
use tokio::{runtime::Runtime, time};

use super::{
    ban_file::BanFile,
    certificate_files::CertificateFiles,
    leaderless::LeaderlessWarning,
    logging,
    mod_files::ModFiles,
    monitored_server::{MonitoredServer, ServerControl, ServerReport},
    stats_file::StatsFile,
    stop_requests::StopRequests,
};
use crate::{exit::Failure, output};

/// How often statistics are written and the server's thread is checked.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// How long an orderly stop may take; a leader transfers the leadership meanwhile, and players who have vanished are waited for.
const STOP_TIME_MAX: Duration = CLOSE_FLUSH_TIMEOUT.saturating_add(Duration::from_secs(2));
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(2);

pub(crate) struct RunningServer {
    pub(crate) handle: DriverHandle<MonitoredServer>,
    pub(crate) control: ServerControl,
    pub(crate) waker: Waker,
    pub(crate) meters: TransportMeters,
    pub(crate) stats_file: Option<StatsFile>,
    pub(crate) mod_files: ModFiles,
    pub(crate) certificate_files: Option<CertificateFiles>,
    pub(crate) ban_file: BanFile,
}

/// The counters of the server's sockets.
pub(crate) struct TransportMeters {
    pub(crate) players: Arc<TransportStats>,
    /// In a cluster, of the socket for the other servers.
    pub(crate) peers: Option<Arc<TransportStats>>,
}

impl TransportMeters {
    pub(crate) fn write(
        &self,
        file: Option<&StatsFile>,
        report: &ServerReport,
    ) -> Result<(), Failure> {
        let peers = self.peers.as_ref().map(|peers| peers.counters());
        file.map_or(Ok(()), |file| {
            file.write(report, self.players.counters(), peers)
        })
    }
}

impl RunningServer {
    /// Prints the address, the fingerprint and the invitation, for scripts.
    ///
    /// # Errors
    /// When the standard output is closed.
    pub(crate) fn print_addresses(
        &self,
        local: SocketAddr,
        fingerprint: Fingerprint,
        invitation: &ServerAddress,
    ) -> Result<(), Failure> {
        output::print(&format!(
            "listening on {local} fingerprint sha256={fingerprint}\ninvite {invitation}\n"
        ))
    }

    /// Runs until a stop is requested or the server's thread ends, then stops in an orderly way.
    ///
    /// # Errors
    /// When the thread panicked, or the last statistics cannot be written.
    pub(crate) fn until_stopped(
        mut self,
        runtime: &Runtime,
        stops: StopRequests,
    ) -> Result<(), Failure> {
        runtime.block_on(async {
            self.supervise(stops).await;
            self.control.request_stop();
            self.waker.wake();
            let finished = async {
                while !self.handle.is_finished() {
                    time::sleep(STOP_POLL_INTERVAL).await;
                }
            };
            if time::timeout(STOP_TIME_MAX, finished).await.is_err() {
                tracing::warn!("the server did not come to an orderly end in time, and is ended");
            }
        });
        let report = self.handle.join()?.report();
        self.ban_file.keep(report.bans.clone());
        self.meters.write(self.stats_file.as_ref(), &report)?;
        tracing::info!("stopped");
        Ok(())
    }

    /// A mod that cannot be loaded leaves the former one in force.
    fn take_new_mod(&mut self) {
        match self.mod_files.load_new() {
            Ok(Some(rules)) => {
                self.control.replace_rules(rules);
                self.waker.wake();
                tracing::info!("the mod was replaced");
            }
            Err(failure) => tracing::warn!("{failure}; the former one stays"),
            Ok(None) => {}
        }
    }

    /// One that cannot be used leaves the former one in force.
    fn take_new_certificate(&mut self) {
        match self
            .certificate_files
            .as_mut()
            .map(CertificateFiles::take_new)
        {
            Some(Ok(true)) => tracing::info!("the certificate was replaced"),
            Some(Err(error)) => tracing::warn!("{error}; the former certificate stays"),
            Some(Ok(false)) | None => {}
        }
    }

    async fn supervise(&mut self, mut stops: StopRequests) {
        let mut ticks = time::interval(REPORT_INTERVAL);
        let mut leaderless = LeaderlessWarning::default();
        while !self.handle.is_finished() {
            tokio::select! {
                why = stops.next() => {
                    tracing::info!("{why}: stopping");
                    return;
                }
                _ = ticks.tick() => {}
            }
            logging::tell_of_omissions();
            self.take_new_mod();
            self.take_new_certificate();
            let report = self.control.read();
            self.ban_file.keep(report.bans.clone());
            let status = report.server.cluster.as_ref();
            if let Some(advice) = status.and_then(|status| leaderless.check(status)) {
                tracing::warn!("{advice}");
            }
            let written = self.meters.write(self.stats_file.as_ref(), &report);
            if let Err(failure) = written {
                tracing::warn!("{failure}");
            }
        }
    }
}
