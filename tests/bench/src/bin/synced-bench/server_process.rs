//! A `synced serve` child process, and its statistics file.

use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use serde::Deserialize;
use synced_harness::{Failure, Outcome};
use synced_protocol::{id::ServerId, latency::LatencySummary};
use synced_transport::TransportCounters;

/// Environment variables that would override the settings of an individual server.
const PER_SERVER_VARIABLES: [&str; 7] = [
    "SYNCED_LISTEN",
    "SYNCED_DATA_DIR",
    "SYNCED_STATS_FILE",
    "SYNCED_CERTIFICATE_FILE",
    "SYNCED_KEY_FILE",
    "SYNCED_GAME",
    "SYNCED_CLUSTER_",
];

/// The parts of a server's statistics file that are measured.
#[derive(Debug, Deserialize)]
pub(crate) struct ServerStats {
    #[serde(skip)]
    pub(crate) server: ServerId,
    pub(crate) uptime_s: f64,
    #[serde(default)]
    pub(crate) cpu_s: f64,
    #[serde(default)]
    pub(crate) resident_bytes: u64,
    /// Processing time per batch of input.
    pub(crate) leader: LatencySummary,
    #[serde(rename = "server")]
    pub(crate) core: LogStats,
    /// Traffic with players.
    pub(crate) transport: TransportCounters,
    /// Traffic with other servers.
    pub(crate) peers: TransportCounters,
}

#[derive(Debug, Deserialize)]
pub(crate) struct LogStats {
    pub(crate) replication: LatencySummary,
    pub(crate) propagation: LatencySummary,
    /// `None` until the server's thread has published its first report.
    cluster: Option<RaftStats>,
    #[serde(default)]
    pub(crate) rooms: RoomStats,
}

#[derive(Debug, Default, Deserialize)]
pub(crate) struct RoomStats {
    /// The replicas that are in memory.
    pub(crate) loaded: usize,
}

#[derive(Debug, Deserialize)]
struct RaftStats {
    role: String,
    term: u64,
}

impl ServerStats {
    /// Returns the server's term if it claims to be the leader.
    pub(crate) fn leader_term(&self) -> Option<u64> {
        let raft = self.core.cluster.as_ref()?;
        (raft.role == "leader").then_some(raft.term)
    }
}

/// Returns the leader with the latest term.
pub(crate) fn find_leader(stats: &[ServerStats]) -> Option<&ServerStats> {
    let leaders = stats.iter().filter(|it| it.leader_term().is_some());
    leaders.max_by_key(|it| it.leader_term())
}

/// Kills the server when dropped.
pub(crate) struct ServerProcess {
    server: ServerId,
    folder: PathBuf,
    process: Child,
}

impl ServerProcess {
    /// Starts a server of the cluster that `synced cluster init` created in `cluster`.
    pub(crate) fn start(
        program: &Path,
        cluster: &Path,
        server: ServerId,
        variables: &[(&str, String)],
    ) -> Outcome<Self> {
        let folder = cluster.join(format!("server-{}", server.0));
        // A restarted server must not be mistaken for its previous process.
        let _ = fs::remove_file(folder.join("stats.json"));
        let mut command = Command::new(program);
        for (name, _) in env::vars_os() {
            let text = name.to_string_lossy();
            if PER_SERVER_VARIABLES.iter().any(|it| text.starts_with(it)) {
                command.env_remove(name);
            }
        }
        // The pipe stops the server if this process is killed.
        let process = command
            .envs(variables.iter().cloned())
            .args(["serve", "--until-input-ends", "--config"])
            .arg(folder.join("server.toml"))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(File::create(folder.join("log")).map_err(Failure::new)?)
            .spawn();
        Ok(Self {
            server,
            folder,
            process: process.map_err(Failure::new)?,
        })
    }

    /// Kills the server without waiting for it to exit.
    pub(crate) fn kill(&mut self) {
        // Fails if the process has already exited.
        let _ = self.process.kill();
    }

    /// Returns `None` until the server has written its statistics.
    pub(crate) fn stats(&self) -> Option<ServerStats> {
        let text = fs::read(self.folder.join("stats.json")).ok()?;
        Some(ServerStats {
            server: self.server,
            ..serde_json::from_slice(&text).ok()?
        })
    }

    /// # Errors
    /// Fails with the last line of the server's log if the server has exited.
    pub(crate) fn check_running(&mut self) -> Outcome {
        let Some(status) = self.process.try_wait().map_err(Failure::new)? else {
            return Ok(());
        };
        let log = fs::read_to_string(self.folder.join("log")).unwrap_or_default();
        Err(Failure::new(format_args!(
            "{} exited unexpectedly ({status}); last log line: {}",
            self.server,
            log.lines().last().unwrap_or("none")
        )))
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        self.kill();
        let _ = self.process.wait();
    }
}
