//! The demo's server: either standalone, or a cluster of five whose leader is killed.

use std::{net::SocketAddr, path::Path, process::Command, time::Duration};

use synced_harness::{
    Failure, Outcome,
    cluster::{ClusterOptions, SyncedCluster},
    folder,
    process::Process,
    relay::Relay,
    server::{self, ServerOptions, Stats, SyncedServer},
    workload::{Workload, counters::Counters},
};
use synced_protocol::time::Micros;
use synced_transport::{NetworkConditions, clock};

/// The packet loss in each direction, per mille, for the last of the initial players.
const LOSS: f64 = 0.02;
/// The write interval of the workload that measures the failover.
const WRITE_INTERVAL: Duration = Duration::from_millis(4);

/// The game's mods, in the order in which the server runs them.
const MODS: [&str; 2] = ["cards", "score"];

/// The game's name and version.
pub(crate) type Game = (String, String);

/// The server or cluster that the demo's players connect to.
pub(crate) enum DemoServer {
    /// A standalone server, and a relay in front of it that drops packets.
    Standalone {
        server: SyncedServer,
        bad_network: Relay,
    },
    /// A cluster, with a workload that verifies its confirmations.
    Cluster {
        cluster: Box<SyncedCluster>,
        game: Game,
        workload: Option<Workload<Counters>>,
        history: Option<Outcome<Counters>>,
        kill: Option<KilledLeader>,
    },
}

/// A leader that was killed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KilledLeader {
    server: u16,
    at: Micros,
}

/// The result of a failover.
#[derive(Debug)]
pub(crate) struct Failover {
    pub(crate) killed: u16,
    pub(crate) leads_now: u16,
    /// From the last confirmation before the kill to the first after it.
    pub(crate) gap: Option<Micros>,
    /// What the workload has observed, or the fault that it has found.
    pub(crate) history: Outcome<Counters>,
    pub(crate) servers: ServerDigests,
}

/// The digests of the remaining servers' worlds.
#[derive(Debug)]
pub(crate) struct ServerDigests {
    pub(crate) digests: Vec<(u16, String)>,
}

/// Returns the project's mod files in the format of the server's environment variable.
fn mods() -> String {
    let folder = folder::repository().join("godot_project/mods");
    let files = MODS.map(|name| {
        folder
            .join(name)
            .with_extension("elf")
            .display()
            .to_string()
    });
    files.join(",")
}

impl DemoServer {
    pub(crate) fn standalone(folder: &Path, (name, version): &Game, seed: u64) -> Outcome<Self> {
        let options = ServerOptions::new(name, version).set("mods", mods());
        let server = SyncedServer::start(folder, &options)?;
        let bad_network = Relay::start(server.address(), NetworkConditions::losing(LOSS), seed)?;
        Ok(Self::Standalone {
            server,
            bad_network,
        })
    }

    pub(crate) fn cluster(folder: &Path, (name, version): &Game) -> Outcome<Self> {
        let options = ClusterOptions::new(name, version).set("mods", mods());
        let cluster = SyncedCluster::start(folder, &options)?;
        Ok(Self::Cluster {
            cluster: Box::new(cluster),
            game: (name.clone(), version.clone()),
            workload: None,
            history: None,
            kill: None,
        })
    }

    /// Returns the first line of the demo's output.
    pub(crate) fn announcement(&self) -> String {
        match self {
            Self::Standalone { server, .. } => {
                format!("A server is listening on {}", server.address())
            }
            Self::Cluster { cluster, .. } => {
                format!(
                    "A cluster of five servers is running; players connect to {}",
                    cluster.url()
                )
            }
        }
    }

    /// Returns the end of the sentence that announces the players.
    pub(crate) fn remark(&self) -> String {
        match self {
            Self::Standalone { .. } => format!(
                ", the last one with {} % packet loss in each direction",
                100.0 * LOSS
            ),
            Self::Cluster { .. } => ", and the leader is killed halfway through".to_owned(),
        }
    }

    /// The URL for a player.
    pub(crate) fn url(&self, has_bad_network: bool) -> String {
        match self {
            Self::Standalone {
                server,
                bad_network,
            } => {
                let address: SocketAddr = if has_bad_network {
                    bad_network.address()
                } else {
                    server.address()
                };
                server.url_by(address)
            }
            Self::Cluster { cluster, .. } => cluster.url().to_owned(),
        }
    }

    /// Records the room with this code, or the default room of a cluster, in `folder`.
    pub(crate) fn record(&self, folder: &Path, code: &str) -> Outcome<Process> {
        let mut command = match self {
            Self::Standalone { .. } => {
                let mut command = Command::new(server::program()?);
                command.args(["rooms", "record", "--room", code, "--directory"]);
                command.arg(folder.join("server"));
                command
            }
            Self::Cluster { cluster, .. } => cluster.command(&["rooms", "record"]),
        };
        command.arg("--live").arg(folder.join("demo.synrec"));
        Process::spawn(
            "synced rooms record",
            &mut command,
            &folder.join("record.log"),
        )
    }

    /// Starts the workload that measures the failover. Does nothing for a standalone server.
    pub(crate) fn start_workload(&mut self) -> Outcome {
        if let Self::Cluster {
            cluster,
            game: (name, version),
            workload,
            ..
        } = self
        {
            let urls = [cluster.url(), cluster.url()];
            *workload = Some(Counters::start_pair(urls, (name, version), WRITE_INTERVAL)?);
        }
        Ok(())
    }

    /// Kills the leader. Does nothing for a standalone server.
    pub(crate) fn kill_leader(&mut self) -> Outcome {
        let Self::Cluster { cluster, kill, .. } = self else {
            return Ok(());
        };
        let server = cluster.leader()?;
        *kill = Some(KilledLeader {
            server,
            at: clock::now(),
        });
        cluster.kill(server)?;
        println!("  killed the leader, server {server}");
        Ok(())
    }

    /// Stops the workload, so that the players' state can settle.
    pub(crate) fn stop_workload(&mut self) {
        if let Self::Cluster {
            workload, history, ..
        } = self
            && let Some(workload) = workload.take()
        {
            *history = Some(workload.end());
        }
    }

    /// Stops all servers, and returns the last leader's statistics.
    pub(crate) fn end(self) -> Outcome<(Stats, Option<Failover>)> {
        match self {
            Self::Standalone { server, .. } => Ok((server.stop_with_stats()?, None)),
            Self::Cluster {
                mut cluster,
                history,
                kill,
                ..
            } => {
                let missing = || Failure::new("the run ended before a leader was killed");
                let (kill, history) = kill.zip(history).ok_or_else(missing)?;
                let leads_now = cluster.leader()?;
                let (stats, servers) = stop_all(*cluster, leads_now)?;
                let failover = Failover {
                    killed: kill.server,
                    leads_now,
                    gap: history
                        .as_ref()
                        .ok()
                        .and_then(|history| history.gap_at(kill.at)),
                    history,
                    servers,
                };
                Ok((stats, Some(failover)))
            }
        }
    }
}

/// Stops all servers, and reads their final statistics.
fn stop_all(mut cluster: SyncedCluster, leader: u16) -> Outcome<(Stats, ServerDigests)> {
    let mut running = cluster.running();
    running.sort_by_key(|server| *server == leader);
    let mut digests = Vec::new();
    for server in running {
        cluster.stop(server)?;
        let digest = cluster.stats(server)?.server.digest;
        digests.push((server, digest));
    }
    Ok((cluster.stats(leader)?, ServerDigests { digests }))
}
