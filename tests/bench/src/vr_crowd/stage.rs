//! Where a scenario runs: on real server processes, or in virtual time.

use std::{net::Ipv4Addr, process, thread, time::Duration};

use synced_consensus::RaftConfig;
use synced_harness::{
    Failure, Outcome,
    bot::file_limit::raise_file_limit,
    cluster::SyncedCluster,
    meter::{CpuTime, idle_time},
    traffic::{Traffic, TrafficRates},
};
use synced_protocol::{id::ReplicaId, time::Micros};
use synced_server_core::{ClusterConfig, Server, ServerConfig};
use synced_testbed::{EventLoop, NetworkConditions, Timeouts, initial_group};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ClientThread, DriverHandle, NetworkConditioner, Waker,
    clock,
};

use super::{generator::Generator, options::VrLink, player::VrPlayer, virtual_link::LinkedPlayer};
use crate::{
    report::samples::Sample,
    setup::{Setup, admitting},
    usage::ClusterUsage,
};

/// The name of a [`ClientThread`]. The other threads of this process are not the players' cost.
const CLIENT_THREAD_NAME: &str = "synced-clients";
/// One-way delays in virtual time. Jitter would hide which datagrams share a packet.
const LOOPBACK_DELAY: Micros = Micros(100);
const CLUSTER_DELAY: Micros = Micros::from_millis(10);
const PEER_DELAY: Micros = Micros(500);
const TIMEOUTS: Timeouts = Timeouts {
    idle: Micros::from_secs(5),
    connect: Micros::from_secs(1),
};
const ELECTION_TIME: Micros = Micros::from_secs(2);

/// The servers of a scenario.
#[derive(Debug, Clone, Copy)]
pub(super) struct ServerSetup {
    pub(super) servers: u16,
    pub(super) players: usize,
    /// In bytes per second, or `None` for the default.
    pub(super) player_bandwidth: Option<u32>,
}

pub(super) trait Stage {
    /// Returns the approximate session time.
    fn session_time(&self) -> Micros;
    fn add(&mut self, player: VrPlayer) -> Outcome;
    fn run(&mut self, span: Micros);
    /// Runs for `span`. The samples get this subject.
    fn measure(&mut self, span: Micros, subject: &str) -> Outcome<Measured>;
}

pub(super) struct Measured {
    /// Each player's received bytes per second, with IP headers.
    pub(super) received: Vec<f64>,
    /// The figures that only this stage has.
    pub(super) samples: Vec<Sample>,
}

pub(super) struct RealStage {
    /// `None` for a player of the generator.
    players: Vec<Option<DriverHandle<VrPlayer>>>,
    /// The viewers have their own thread, so that they never queue behind the other players.
    viewers: ClientThread,
    others: Generator<VrPlayer>,
    cluster: SyncedCluster,
    first_link: Option<NetworkConditioner>,
}

impl RealStage {
    /// `first_link` emulates the network of the first player.
    pub(super) fn start(
        setup: &Setup,
        size: ServerSetup,
        first_link: Option<NetworkConditioner>,
    ) -> Outcome<Self> {
        raise_file_limit(size.players)?;
        let mut cluster = admitting(size.players, setup.cluster_for_rooms()?).servers(size.servers);
        if let Some(rate) = size.player_bandwidth {
            cluster = cluster.set("player_bandwidth", rate);
        }
        let cluster = SyncedCluster::start_temporary(&cluster)?;
        Ok(Self {
            players: Vec::new(),
            first_link,
            viewers: ClientThread::start().map_err(Failure::new)?,
            others: Generator::start(CLIENT_THREAD_NAME, cluster.address()?)?,
            cluster,
        })
    }

    fn traffic(&mut self) -> Outcome<Vec<Traffic>> {
        let mut others = self.others.traffic()?.into_iter();
        let players = self.players.iter().filter_map(|player| match player {
            Some(viewer) => Some(viewer.stats().counters().into()),
            None => others.next(),
        });
        Ok(players.collect())
    }
}

impl Stage for RealStage {
    fn session_time(&self) -> Micros {
        clock::unix_now()
    }

    fn add(&mut self, player: VrPlayer) -> Outcome {
        if !player.has_screen() {
            self.players.push(None);
            return self.others.add(player);
        }
        let endpoint = ClientEndpoint::new(ClientEndpointConfig {
            conditioner: self.first_link.take(),
            ..ClientEndpointConfig::new(self.cluster.address()?)
        });
        let handle =
            endpoint.and_then(|endpoint| endpoint.spawn_in(&self.viewers, player, Waker::new()));
        self.players.push(Some(handle.map_err(Failure::new)?));
        Ok(())
    }

    fn run(&mut self, span: Micros) {
        thread::sleep(Duration::from_micros(span.0));
    }

    fn measure(&mut self, span: Micros, subject: &str) -> Outcome<Measured> {
        let players_cpu = || CpuTime::of_threads_named(process::id(), CLIENT_THREAD_NAME);
        let usage = ClusterUsage::of_all(&mut self.cluster)?;
        let (traffic, cpu, began_at) = (self.traffic()?, players_cpu()?, clock::now());
        let idle_seconds = || idle_time().map_or(f64::NAN, |idle| idle.as_secs_f64());
        let idle_before = idle_seconds();
        self.run(span);
        let idle = idle_seconds() - idle_before;
        let seconds = clock::now().since(began_at).as_secs_f64();
        let pairs = self.traffic()?.into_iter().zip(traffic);
        let rates: Vec<_> = pairs
            .map(|(now, before)| (now - before).rates(seconds))
            .collect();
        let mean =
            |of: fn(&TrafficRates) -> f64| rates.iter().map(of).sum::<f64>() / rates.len() as f64;
        let players_cores = players_cpu()?.0.saturating_sub(cpu.0).as_secs_f64() / seconds;
        let server_cores = ClusterUsage::of_all(&mut self.cluster)?.cores_since(&usage);
        let figures = [
            ("players' CPU", "cores", players_cores),
            ("server CPU", "cores", server_cores),
            ("machine busy", "%", 100.0 * (1.0 - idle / seconds)),
            (
                "sent mean",
                "IP kB/s",
                mean(|rates| rates.ip_bytes_sent_per_s) / 1e3,
            ),
            (
                "sent mean",
                "packets/s",
                mean(|rates| rates.datagrams_sent_per_s),
            ),
            (
                "received mean",
                "packets/s",
                mean(|rates| rates.datagrams_received_per_s),
            ),
        ];
        Ok(Measured {
            received: rates
                .iter()
                .map(|rates| rates.ip_bytes_received_per_s)
                .collect(),
            samples: Sample::list(subject, &figures),
        })
    }
}

pub(super) struct VirtualStage {
    event_loop: EventLoop<Server, LinkedPlayer>,
    link: Option<VrLink>,
}

impl VirtualStage {
    pub(super) fn start(setup: &Setup, size: ServerSetup, link: Option<VrLink>) -> Outcome<Self> {
        let mut event_loop = EventLoop::new(
            1,
            NetworkConditions {
                delay: PEER_DELAY,
                ..NetworkConditions::CALM
            },
            TIMEOUTS,
        );
        event_loop.client_conditions_mut().delay = if size.servers > 1 {
            CLUSTER_DELAY
        } else {
            LOOPBACK_DELAY
        };
        let mut config = ServerConfig::new(setup.game());
        config.players_max = config.players_max.max(size.players as u32);
        if let Some(rate) = size.player_bandwidth {
            config.limits.player_bandwidth = rate;
        }
        let groups = vec![initial_group(size.servers)];
        let ids: Vec<_> = (0..size.servers)
            .map(|_| event_loop.add_server(groups.clone()))
            .collect();
        for id in ids {
            let cluster = ClusterConfig::new("bench", RaftConfig::new(ReplicaId::new(id, 0)));
            let server = Server::clustered(
                config.clone(),
                cluster,
                groups.clone(),
                [7; 32],
                event_loop.local(id),
            )
            .map_err(Failure::new)?;
            event_loop.start_with(id, |_, _| server);
        }
        event_loop.run(ELECTION_TIME);
        Ok(Self { event_loop, link })
    }

    fn players(&self) -> impl Iterator<Item = &VrPlayer> {
        self.event_loop.clients().map(LinkedPlayer::player)
    }
}

impl Stage for VirtualStage {
    fn session_time(&self) -> Micros {
        self.event_loop.now()
    }

    fn add(&mut self, player: VrPlayer) -> Outcome {
        let seed = self.event_loop.clients().len() as u64;
        let player = LinkedPlayer::new(player, self.link.map(VrLink::conditions), seed);
        self.event_loop
            .add_client(player, Ipv4Addr::LOCALHOST, Micros::ZERO);
        Ok(())
    }

    fn run(&mut self, span: Micros) {
        self.event_loop.run(span);
    }

    fn measure(&mut self, span: Micros, subject: &str) -> Outcome<Measured> {
        let before: Vec<_> = self.players().map(VrPlayer::received_bytes).collect();
        let sent = |stage: &Self| stage.players().map(VrPlayer::sent_bytes).sum::<u64>();
        let sent_before = sent(self);
        self.run(span);
        let sent_kb = (sent(self) - sent_before) as f64 / 1e3 / before.len() as f64;
        let pairs = self.players().zip(before);
        let received = pairs
            .map(|(player, before)| (player.received_bytes() - before) as f64 / span.as_secs_f64());
        Ok(Measured {
            received: received.collect(),
            samples: vec![Sample::new(
                subject,
                "sent payload",
                "kB/s",
                sent_kb / span.as_secs_f64(),
            )],
        })
    }
}
