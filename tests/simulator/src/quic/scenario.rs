//! The fixed scenario of a run over QUIC.

use std::{collections::BTreeMap, sync::Arc};

use synced_protocol::{
    id::ServerId,
    store::{Members, StoredGroup},
    time::Micros,
};
use synced_testbed::{NetworkConditions, NetworkPath};
use synced_transport::{
    ServerAddress, clock,
    cluster::{CertificateAuthority, ClusterId},
};
use tokio::{
    task::JoinHandle,
    time::{Duration, sleep},
};

use super::{
    checker::{SharedChecker, replica},
    network::SimulatedPacketNetwork,
    player::QuicPlayer,
    report::QuicReport,
    server::{QuicServer, address, ip, player_address},
};
use crate::{
    bug::InjectedBug,
    checker::{Invariant, Violation},
    plan::ppm,
    system::GROUP,
};

const SERVERS: u16 = 5;
const PLAYERS: u16 = 2;
/// Minimum and mean one-way delay, in microseconds.
const DELAY_US: [u64; 2] = [1_000, 2_000];
const LOSS: f64 = 0.01;
const DUPLICATION: f64 = 0.005;
const REORDERING: f64 = 0.005;
/// Time for the first election, before players join.
const ELECTION_TIME: Duration = Duration::from_millis(500);
/// Downtime of a killed server.
const DOWNTIME: Duration = Duration::from_millis(700);
/// Duration of the partition: longer than the idle timeout between servers.
const PARTITION_TIME: Duration = Duration::from_millis(600);
/// Time limit for convergence at the end.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The state of a run.
pub(super) struct QuicScenario {
    seed: u64,
    bug: Option<InjectedBug>,
    authority: CertificateAuthority,
    network: Arc<SimulatedPacketNetwork>,
    checker: SharedChecker,
    servers: BTreeMap<u16, JoinHandle<Result<(), String>>>,
    players: Vec<JoinHandle<Result<(), String>>>,
}

impl QuicScenario {
    pub(super) fn new(seed: u64, bug: Option<InjectedBug>) -> Result<Self, String> {
        let cluster = "simulated".parse().map_err(|error| format!("{error}"));
        let cluster: ClusterId = cluster?;
        let authority =
            CertificateAuthority::seeded(&cluster, seed).map_err(|error| error.to_string())?;
        let members = members();
        let conditions = NetworkConditions {
            loss_ppm: ppm(LOSS),
            duplication_ppm: ppm(DUPLICATION),
            reordering_ppm: ppm(REORDERING),
            ..NetworkConditions::CALM
        };
        Ok(Self {
            seed,
            bug,
            authority,
            network: SimulatedPacketNetwork::new(seed, NetworkPath::new(DELAY_US), conditions),
            checker: SharedChecker::new(&members, &StoredGroup::new(GROUP, members.clone())),
            servers: BTreeMap::new(),
            players: Vec::new(),
        })
    }

    pub(super) async fn run(mut self, time: Duration) -> Result<QuicReport, String> {
        let started = clock::now();
        let network = tokio::spawn(self.network.clone().run());
        for host in 1..=SERVERS {
            self.start_server(host)?;
        }
        sleep(ELECTION_TIME).await;
        self.start_players()?;
        sleep(time / 3).await;
        let killed = self.kill_leader().await?;
        sleep((time / 3).saturating_sub(DOWNTIME)).await;
        let isolated = self.isolate_leader().await;
        sleep((time / 3).saturating_sub(PARTITION_TIME)).await;
        self.converge().await;
        network.abort();
        let state = self.checker.lock();
        Ok(QuicReport {
            packets: self.network.packets(),
            entries: state.last_applied().0,
            resolved: state.resolved(),
            leaders: [killed, isolated],
            time: clock::now() - started,
            violation: state.violation(),
        })
    }

    fn start_server(&mut self, host: u16) -> Result<(), String> {
        let server = QuicServer::new(&self.authority, host, self.network.host(ip(host)));
        let server = server.map_err(|error| error.to_string())?;
        let running = tokio::spawn(server.run(self.checker.clone()));
        self.servers.insert(host, running);
        Ok(())
    }

    fn start_players(&mut self) -> Result<(), String> {
        let addresses: Vec<_> = (1..=SERVERS)
            .map(|host| player_address(host).to_string())
            .collect();
        let servers: Result<ServerAddress, _> = addresses.join(",").parse();
        let servers = servers.map_err(|error| error.to_string())?;
        for number in 1..=PLAYERS {
            let player =
                QuicPlayer::new(self.seed, u64::from(number), self.bug, self.checker.clone());
            let network = self.network.host(ip(SERVERS + number));
            let running = player.run(network, servers.clone(), self.authority.fingerprint());
            self.players.push(tokio::spawn(running));
        }
        Ok(())
    }

    /// Kills the leader, and restarts it with its disk after a while.
    async fn kill_leader(&mut self) -> Result<Option<u16>, String> {
        let leader = self.checker.lock().leader();
        if let Some(host) = leader {
            self.network.kill(ip(host));
            if let Some(running) = self.servers.remove(&host) {
                if running.is_finished() {
                    let ended = Violation::new(Invariant::Sanity, "a server stopped unexpectedly");
                    self.checker.lock().note(Err(ended));
                }
                running.abort();
            }
            self.checker.lock().server_killed(host);
            sleep(DOWNTIME).await;
            self.start_server(host)?;
        }
        Ok(leader)
    }

    async fn isolate_leader(&self) -> Option<u16> {
        let leader = self.checker.lock().leader();
        if let Some(host) = leader {
            self.network.isolate(ip(host), true);
            sleep(PARTITION_TIME).await;
            self.network.isolate(ip(host), false);
        }
        leader
    }

    async fn converge(&self) {
        self.checker.lock().stop_playing();
        let deadline = clock::now() + Micros::from_millis(CONVERGENCE_TIMEOUT.as_millis() as u64);
        loop {
            sleep(CHECK_INTERVAL).await;
            let mut state = self.checker.lock();
            let has_ended = self
                .servers
                .values()
                .chain(&self.players)
                .any(JoinHandle::is_finished);
            let not_converged = state.not_converged().filter(|_| !has_ended);
            match not_converged {
                None if has_ended => {
                    let ended = Violation::new(
                        Invariant::Sanity,
                        "a server or client stopped unexpectedly",
                    );
                    return state.note(Err(ended));
                }
                None => return state.check_final(),
                Some(what) if clock::now() > deadline => {
                    return state.note(Err(Violation::new(Invariant::Progress, what)));
                }
                Some(_) => {}
            }
        }
    }
}

fn members() -> Members {
    let servers = || (1..=SERVERS).map(ServerId);
    Members {
        voters: servers().map(|server| replica(server.0)).collect(),
        addresses: servers().map(address).collect(),
        ..Members::default()
    }
}
