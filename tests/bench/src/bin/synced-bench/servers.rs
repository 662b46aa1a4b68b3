//! The cluster that is started for a measurement.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use serde::Serialize;
use synced_harness::{Failure, Outcome};
use synced_protocol::{id::ServerId, latency::LatencySummary, time::Micros};
use synced_transport::{ServerAddress, clock, limits::CONNECTIONS_MAX};

use crate::{
    options::Options,
    samples::{self, Cores, ServerMemory, ServerRates, ServerSample},
    server_process::{ServerProcess, ServerStats, find_leader},
    temp_folder::TempFolder,
};

/// The timeout for the first election.
const START_TIME_MAX: Duration = Duration::from_secs(30);
/// The interval between checks for a leader.
const POLL: Duration = Duration::from_millis(100);
/// How often the statistics are sampled; servers write them once a second.
const CHECK_INTERVAL: Micros = Micros::from_secs(1);
/// The maximum age of a statistics file, with a margin.
const STATS_AGE_MAX: Duration = Duration::from_millis(1_500);
/// The largest allowed `players_max`.
const PLAYERS_MAX: usize = 10_000;
/// Seats per player, and spare seats: an aborted join keeps its seat for a while.
const SEATS_PER_PLAYER: usize = 2;
const SPARE_SEATS: usize = 64;
/// Connections per player: a player may reconnect before the old connection times out.
const CONNECTIONS_PER_PLAYER: usize = 2;
const FOLDER: &str = "servers";

pub(crate) struct Servers {
    processes: Vec<ServerProcess>,
    url: ServerAddress,
    samples: Vec<ServerSample>,
}

/// The servers' own statistics since their start.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) struct ServerFigures {
    pub(crate) servers: usize,
    /// The last leader's processing time per batch of input.
    pub(crate) leader: LatencySummary,
    /// From the leader's append until a quorum has the entry.
    pub(crate) replication: LatencySummary,
    /// The latency of live datagrams from a player to a server, on the server that received the
    /// most.
    pub(crate) propagation: LatencySummary,
    /// The CPU load during the measurement, or `None` if the measurement was too short.
    pub(crate) cores: Option<Cores>,
    /// The final Raft term. Each term after the first means a leader change.
    pub(crate) term: u64,
}

impl Servers {
    /// Creates and starts a cluster with capacity for `players` players, and waits for a leader.
    ///
    /// # Errors
    /// Fails if the cluster cannot be created or started, or elects no leader in time.
    pub(crate) fn start(
        options: &Options,
        players: usize,
        temp_folder: &TempFolder,
    ) -> Outcome<Self> {
        let (program, folder) = (server_program(options)?, temp_folder.path().join(FOLDER));
        let url = init_cluster(&program, &folder, options.servers, options)?;
        let variables = limits_for(players);
        let start = |server| ServerProcess::start(&program, &folder, ServerId(server), &variables);
        let mut servers = Self {
            processes: (1..=options.servers).map(start).collect::<Result<_, _>>()?,
            url,
            samples: Vec::new(),
        };
        let deadline = Instant::now() + START_TIME_MAX;
        while !servers.take_sample() {
            servers.check()?;
            if Instant::now() > deadline {
                let seconds = START_TIME_MAX.as_secs();
                return Err(Failure::new(format_args!(
                    "no leader was elected within {seconds} s"
                )));
            }
            thread::sleep(POLL);
        }
        Ok(servers)
    }

    pub(crate) const fn url(&self) -> &ServerAddress {
        &self.url
    }

    /// Takes a sample if one is due.
    ///
    /// # Errors
    /// Fails with the last line of a server's log if that server has exited.
    pub(crate) fn poll(&mut self) -> Outcome {
        self.check()?;
        let now = clock::unix_now();
        let is_due = |last: &ServerSample| now.since(last.at()) >= CHECK_INTERVAL;
        if self.samples.last().is_none_or(is_due) {
            self.take_sample();
        }
        Ok(())
    }

    /// Waits until the statistics are current, and takes a sample.
    pub(crate) fn refresh(&mut self) {
        thread::sleep(STATS_AGE_MAX);
        self.take_sample();
    }

    /// The memory in the last sample before `until`.
    pub(crate) fn memory(&self, until: Micros) -> Option<ServerMemory> {
        let mut samples = self.samples.iter().rev();
        samples.find(|sample| sample.at() <= until)?.memory()
    }

    /// The servers' traffic in a time span, or `None` if the span is too short.
    pub(crate) fn traffic(&self, from: Micros, until: Micros) -> Option<ServerRates> {
        samples::within(&self.samples, from, until).map(|(_, rates)| rates)
    }

    /// Stops the servers, and returns their statistics and their load in a time span. `None`
    /// without a leader.
    pub(crate) fn end(self, from: Micros, until: Micros) -> Option<ServerFigures> {
        let stats = self.stats();
        let leader = find_leader(&stats)?;
        let propagation = stats.iter().map(|it| it.core.propagation);
        Some(ServerFigures {
            servers: stats.len(),
            leader: leader.leader,
            replication: leader.core.replication,
            propagation: propagation.max_by_key(|it| it.count).unwrap_or_default(),
            cores: samples::within(&self.samples, from, until).map(|(cores, _)| cores),
            term: leader.leader_term()?,
        })
    }

    fn stats(&self) -> Vec<ServerStats> {
        self.processes
            .iter()
            .filter_map(ServerProcess::stats)
            .collect()
    }

    /// Returns false without a leader.
    fn take_sample(&mut self) -> bool {
        let sample = ServerSample::of(clock::unix_now(), &self.stats());
        let has_leader = sample.is_some();
        self.samples.extend(sample);
        has_leader
    }

    fn check(&mut self) -> Outcome {
        self.processes
            .iter_mut()
            .try_for_each(ServerProcess::check_running)
    }
}

pub(crate) fn server_program(options: &Options) -> Outcome<PathBuf> {
    if let Some(program) = &options.server_program {
        return Ok(program.clone());
    }
    let own = env::current_exe().map_err(Failure::new)?;
    Ok(own.with_file_name(format!("synced{}", env::consts::EXE_SUFFIX)))
}

/// Runs `synced cluster init`, and returns the invite URL.
pub(crate) fn init_cluster(
    program: &Path,
    folder: &Path,
    servers: u16,
    options: &Options,
) -> Outcome<ServerAddress> {
    let output = Command::new(program)
        .args(["cluster", "init", "--base-port=0"])
        .arg(format!("--servers={servers}"))
        .arg(format!("--game={}", options.game))
        .arg(format!("--game-version={}", options.game_version))
        .arg("--directory")
        .arg(folder)
        .output();
    let output = output.map_err(|error| {
        Failure::new(format_args!(
            "cannot run {}: {error}; build synced-server with the same profile, or pass \
             --server-program",
            program.display()
        ))
    })?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    match stdout.lines().find_map(|line| line.strip_prefix("invite ")) {
        Some(url) => url.parse().map_err(Failure::new),
        None => Err(Failure::new(String::from_utf8_lossy(&output.stderr).trim())),
    }
}

/// Returns the server limits for `players` players and the client that builds the world.
pub(crate) fn limits_for(players: usize) -> [(&'static str, String); 2] {
    let seats = (players * SEATS_PER_PLAYER + SPARE_SEATS).min(PLAYERS_MAX);
    let connections = (players * CONNECTIONS_PER_PLAYER).max(CONNECTIONS_MAX);
    [
        ("SYNCED_PLAYERS_MAX", seats.to_string()),
        ("SYNCED_CONNECTIONS_MAX", connections.to_string()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_limits_grow_with_the_player_count() {
        for (players, limits) in [
            (1, ["66", "1024"]),
            (800, ["1664", "1600"]),
            (10_000, ["10000", "20000"]),
        ] {
            assert_eq!(limits_for(players).map(|(_, value)| value), limits);
        }
    }
}
