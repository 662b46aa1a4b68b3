//! The file with the server's statistics.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};

use synced_server_core::StatsReport;
use synced_transport::{TransportCounters, TransportStats, process_usage};

use super::monitored_server::ServerReport;
use crate::{
    exit::{Exit, Failure},
    files::with_suffix,
};

/// Replaces the file atomically with each report.
#[derive(Debug)]
pub(crate) struct StatsFile {
    path: PathBuf,
    draft: PathBuf,
    started: Instant,
    players: Arc<TransportStats>,
    /// `None` for a standalone server.
    peers: Option<Arc<TransportStats>>,
}

impl StatsFile {
    pub(crate) fn new(
        path: &Path,
        players: Arc<TransportStats>,
        peers: Option<Arc<TransportStats>>,
    ) -> Self {
        Self {
            path: path.to_owned(),
            draft: with_suffix(path, &format!(".{}.tmp", std::process::id())),
            started: Instant::now(),
            players,
            peers,
        }
    }

    pub(crate) fn write(&self, report: &ServerReport) -> Result<(), Failure> {
        let content = StatsReport {
            uptime_s: self.started.elapsed().as_secs_f64(),
            cpu_s: process_usage::cpu_s(),
            resident_bytes: process_usage::resident_bytes(),
            leader: report.leader,
            server: report.server.clone(),
            transport: self.players.counters(),
            peers: self.peers.as_ref().map(|peers| peers.counters()),
        };
        self.replace(&content).map_err(|error| {
            let message = format!("cannot write {}: {error}", self.path.display());
            Failure::new(Exit::Stats, message)
        })
    }

    fn replace(&self, content: &StatsReport<TransportCounters>) -> io::Result<()> {
        let mut text = serde_json::to_string_pretty(content)?;
        text.push('\n');
        let replaced =
            fs::write(&self.draft, text).and_then(|()| fs::rename(&self.draft, &self.path));
        if replaced.is_err() {
            let _ = fs::remove_file(&self.draft);
        }
        replaced
    }
}
