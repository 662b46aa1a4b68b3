//! A local cluster whose servers can be killed and restarted.

use std::{
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use synced_harness::{Failure, Outcome};
use synced_protocol::id::ServerId;
use synced_transport::ServerAddress;

use crate::{
    options::Options,
    server_process::{ServerProcess, ServerStats, find_leader},
    servers::{init_cluster, server_program},
    temp_folder::TempFolder,
};

const WAIT_MAX: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);
const UNLOAD_SOON_MS: u32 = 1_000;
const UNLOAD_NEVER_MS: u32 = 24 * 3_600_000;
/// Enough for the players' standby connections.
const CONNECTIONS_MAX: u32 = 8_192;

pub(crate) struct RoomCluster {
    /// Dropped before the folder that they use.
    processes: Vec<ServerProcess>,
    folder: TempFolder,
    program: PathBuf,
    url: ServerAddress,
    unload_after_ms: u32,
    /// Further settings of the servers, as environment variables.
    settings: Vec<(&'static str, String)>,
}

/// The resources that all servers use.
pub(crate) struct Usage {
    /// Each server's uptime and CPU time, in seconds.
    times_s: Vec<(f64, f64)>,
    pub(crate) resident_bytes: u64,
    /// The replicas of rooms that are in memory.
    pub(crate) replicas: usize,
}

impl Usage {
    pub(crate) fn cores_since(&self, before: &Self) -> f64 {
        let pairs = self.times_s.iter().zip(&before.times_s);
        pairs
            .map(|(now, before)| (now.1 - before.1) / (now.0 - before.0))
            .sum()
    }
}

impl RoomCluster {
    pub(crate) fn start(options: &Options) -> Outcome<Self> {
        Self::start_with(options, options.servers, Vec::new())
    }

    pub(crate) fn start_with(
        options: &Options,
        servers: u16,
        settings: Vec<(&'static str, String)>,
    ) -> Outcome<Self> {
        let (program, folder) = (server_program(options)?, TempFolder::new()?);
        let url = init_cluster(&program, &folder.path().join("servers"), servers, options)?;
        let mut cluster = Self {
            processes: Vec::new(),
            folder,
            program,
            url,
            unload_after_ms: UNLOAD_SOON_MS,
            settings,
        };
        cluster.start_all(servers)?;
        Ok(cluster)
    }

    fn start_all(&mut self, servers: u16) -> Outcome {
        self.processes.clear();
        self.processes = (1..=servers)
            .map(|id| self.spawn(ServerId(id)))
            .collect::<Result<_, _>>()?;
        self.wait_until("no leader was elected", |stats| {
            find_leader(stats).is_some()
        })
        .map(drop)
    }

    fn spawn(&self, server: ServerId) -> Outcome<ServerProcess> {
        let variables = [
            (
                "SYNCED_ROOMS_UNLOAD_AFTER_MS",
                self.unload_after_ms.to_string(),
            ),
            ("SYNCED_CONNECTIONS_MAX", CONNECTIONS_MAX.to_string()),
        ];
        ServerProcess::start(
            &self.program,
            &self.folder.path().join("servers"),
            server,
            &[&variables[..], &self.settings].concat(),
        )
    }

    pub(crate) const fn url(&self) -> &ServerAddress {
        &self.url
    }

    pub(crate) const fn size(&self) -> u16 {
        self.processes.len() as u16
    }

    pub(crate) fn kill(&mut self, server: ServerId) {
        self.processes[usize::from(server.0) - 1].kill();
    }

    /// Starts a server that was killed.
    pub(crate) fn restart(&mut self, server: ServerId) -> Outcome {
        self.processes[usize::from(server.0) - 1] = self.spawn(server)?;
        Ok(())
    }

    /// Restarts all servers, which from then on keep empty rooms in memory.
    pub(crate) fn restart_without_unloading(&mut self) -> Outcome {
        self.unload_after_ms = UNLOAD_NEVER_MS;
        self.start_all(self.size())
    }

    /// Waits until at most the default room is loaded.
    pub(crate) fn await_unloading(&mut self) -> Outcome {
        self.wait_until("the empty rooms were not unloaded", |stats| {
            stats.iter().all(|it| it.core.rooms.loaded <= 1)
        })
        .map(drop)
    }

    pub(crate) fn usage(&mut self) -> Outcome<Usage> {
        let stats = self.wait_until("a server wrote no statistics", |_| true)?;
        Ok(Usage {
            times_s: stats.iter().map(|it| (it.uptime_s, it.cpu_s)).collect(),
            resident_bytes: stats.iter().map(|it| it.resident_bytes).sum(),
            replicas: stats.iter().map(|it| it.core.rooms.loaded).sum(),
        })
    }

    /// Returns the statistics of all servers once they meet a condition.
    fn wait_until(
        &mut self,
        failure: &str,
        is_met: impl Fn(&[ServerStats]) -> bool,
    ) -> Outcome<Vec<ServerStats>> {
        let deadline = Instant::now() + WAIT_MAX;
        while Instant::now() < deadline {
            self.processes
                .iter_mut()
                .try_for_each(ServerProcess::check_running)?;
            let stats: Option<Vec<_>> = self.processes.iter().map(ServerProcess::stats).collect();
            if let Some(stats) = stats.filter(|stats| is_met(stats)) {
                return Ok(stats);
            }
            thread::sleep(POLL);
        }
        Err(Failure::new(format_args!(
            "{failure} within {} s",
            WAIT_MAX.as_secs()
        )))
    }
}
