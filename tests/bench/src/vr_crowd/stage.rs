//! Where a scenario runs: on real server processes, or in virtual time.

use std::{net::Ipv4Addr, thread, time::Duration};

use synced_consensus::RaftConfig;
use synced_harness::{
    Failure, Outcome,
    bot::file_limit::raise_file_limit,
    traffic::{Traffic, TrafficRates},
};
use synced_protocol::{id::ReplicaId, time::Micros};
use synced_server_core::{ClusterConfig, Server, ServerConfig};
use synced_testbed::{EventLoop, NetworkConditions, Timeouts, initial_group};
use synced_transport::{
    ClientEndpoint, ClientEndpointConfig, ClientThread, DriverHandle, NetworkConditioner, Waker,
    clock, process_usage,
};

use super::player::VrPlayer;
use crate::{
    figure_list::FigureList, options::Options, room_cluster::RoomCluster, servers::limits_for,
};

/// The network threads of all players. Fewer threads wake up less often.
const CLIENT_THREADS: usize = 2;
/// One-way delays in virtual time. Jitter would hide which datagrams share a packet.
const PLAYER_DELAY: Micros = Micros::from_millis(10);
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
    /// Runs for `span`, and adds the figures that only this stage has. Returns each player's
    /// received bytes per second, with IP headers.
    fn measure(
        &mut self,
        span: Micros,
        subject: &str,
        figures: &mut FigureList,
    ) -> Outcome<Vec<f64>>;
}

pub(super) struct RealStage {
    players: Vec<DriverHandle<VrPlayer>>,
    threads: Vec<ClientThread>,
    cluster: RoomCluster,
    first_link: Option<NetworkConditioner>,
}

impl RealStage {
    /// `first_link` emulates the network of the first player.
    pub(super) fn start(
        options: &Options,
        setup: ServerSetup,
        first_link: Option<NetworkConditioner>,
    ) -> Outcome<Self> {
        raise_file_limit(setup.players)?;
        let mut settings = limits_for(setup.players).to_vec();
        settings.extend(
            setup
                .player_bandwidth
                .map(|rate| ("SYNCED_PLAYER_BANDWIDTH", rate.to_string())),
        );
        let threads: Result<_, _> = (0..CLIENT_THREADS).map(|_| ClientThread::start()).collect();
        Ok(Self {
            players: Vec::new(),
            first_link,
            threads: threads.map_err(Failure::new)?,
            cluster: RoomCluster::start_with(options, setup.servers, settings)?,
        })
    }

    fn traffic(&self) -> Vec<Traffic> {
        self.players
            .iter()
            .map(|player| player.stats().counters().into())
            .collect()
    }
}

impl Stage for RealStage {
    fn session_time(&self) -> Micros {
        clock::unix_now()
    }

    fn add(&mut self, player: VrPlayer) -> Outcome {
        let thread = &self.threads[self.players.len() % CLIENT_THREADS];
        let endpoint = ClientEndpoint::new(ClientEndpointConfig {
            conditioner: self.first_link.take(),
            ..ClientEndpointConfig::new(self.cluster.url().clone())
        });
        let handle = endpoint.and_then(|endpoint| endpoint.spawn_in(thread, player, Waker::new()));
        self.players.push(handle.map_err(Failure::new)?);
        Ok(())
    }

    fn run(&mut self, span: Micros) {
        thread::sleep(Duration::from_micros(span.0));
    }

    fn measure(
        &mut self,
        span: Micros,
        subject: &str,
        figures: &mut FigureList,
    ) -> Outcome<Vec<f64>> {
        let cpu_s = || process_usage::cpu_s().unwrap_or(f64::NAN);
        let (usage, traffic, own_cpu_s, began_at) =
            (self.cluster.usage()?, self.traffic(), cpu_s(), clock::now());
        self.run(span);
        let seconds = clock::now().since(began_at).as_secs_f64();
        let pairs = self.traffic().into_iter().zip(traffic);
        let rates: Vec<_> = pairs
            .map(|(now, before)| (now - before).rates(seconds))
            .collect();
        let mean =
            |of: fn(&TrafficRates) -> f64| rates.iter().map(of).sum::<f64>() / rates.len() as f64;
        figures.add(
            subject,
            "players' CPU",
            "cores",
            (cpu_s() - own_cpu_s) / seconds,
        );
        figures.add(
            subject,
            "server CPU",
            "cores",
            self.cluster.usage()?.cores_since(&usage),
        );
        figures.add(
            subject,
            "sent mean",
            "IP kB/s",
            mean(|it| it.ip_bytes_sent_per_s) / 1e3,
        );
        figures.add(
            subject,
            "sent mean",
            "packets/s",
            mean(|it| it.datagrams_sent_per_s),
        );
        figures.add(
            subject,
            "received mean",
            "packets/s",
            mean(|it| it.datagrams_received_per_s),
        );
        Ok(rates.iter().map(|it| it.ip_bytes_received_per_s).collect())
    }
}

pub(super) struct VirtualStage(EventLoop<Server, VrPlayer>);

impl VirtualStage {
    pub(super) fn start(options: &Options, setup: ServerSetup) -> Outcome<Self> {
        let mut event_loop = EventLoop::new(
            1,
            NetworkConditions {
                delay: PEER_DELAY,
                ..NetworkConditions::CALM
            },
            TIMEOUTS,
        );
        event_loop.client_conditions_mut().delay = PLAYER_DELAY;
        let mut config = ServerConfig::new(options.game());
        config.players_max = config.players_max.max(setup.players as u32);
        if let Some(rate) = setup.player_bandwidth {
            config.limits.player_bandwidth = rate;
        }
        let groups = vec![initial_group(setup.servers)];
        let ids: Vec<_> = (0..setup.servers)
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
        Ok(Self(event_loop))
    }
}

impl Stage for VirtualStage {
    fn session_time(&self) -> Micros {
        self.0.now()
    }

    fn add(&mut self, player: VrPlayer) -> Outcome {
        self.0.add_client(player, Ipv4Addr::LOCALHOST, Micros::ZERO);
        Ok(())
    }

    fn run(&mut self, span: Micros) {
        self.0.run(span);
    }

    fn measure(&mut self, span: Micros, _: &str, _: &mut FigureList) -> Outcome<Vec<f64>> {
        let before: Vec<_> = self.0.clients().map(VrPlayer::received_bytes).collect();
        self.run(span);
        let pairs = self.0.clients().zip(before);
        Ok(pairs
            .map(|(player, before)| (player.received_bytes() - before) as f64 / span.as_secs_f64())
            .collect())
    }
}
