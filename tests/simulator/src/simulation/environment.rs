//! The parts of a run that servers, players and the nemesis all use.

use std::net::Ipv4Addr;

use synced_protocol::time::Micros;
use synced_testbed::{
    HostId, LinkConfig, NetworkConditions, Purpose, Random, Retransmission, Transport,
    TransportConfig, VirtualClock, initial_members,
};

use super::{event::Scheduler, rooms::Rooms};
use crate::{
    bug::InjectedBug,
    checker::{CommittedLog, Observations},
    plan::{FaultPlan, ppm},
    report::RunReport,
    system::{System, WorldOracle},
};

/// How long players continue to act after the last fault.
pub(super) const ACT_TIME: Micros = Micros::from_millis(500);
const PEER_IDLE_TIMEOUT: Micros = Micros::from_millis(200);
const PLAYER_IDLE_TIMEOUT: Micros = Micros::from_secs(3);
const CONNECT_TIMEOUT: Micros = Micros::from_secs(2);
const FRAME_BYTES_PER_SECOND: u64 = 100_000_000;

/// The parameters of a simulation.
#[derive(Debug, Clone)]
pub struct SimulationConfig {
    /// The seed of all random numbers.
    pub seed: u64,
    /// The fault plan.
    pub plan: FaultPlan,
    /// The virtual time during which faults are injected.
    pub time: Micros,
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
}

pub(super) struct Environment {
    pub(super) system: System,
    pub(super) config: SimulationConfig,
    pub(super) scheduler: Scheduler,
    pub(super) transport: Transport,
    pub(super) log: CommittedLog,
    pub(super) observations: Observations,
    pub(super) rooms: Rooms,
    /// The number of the next point at which a leader crashes in a transaction between rooms.
    pub(super) crash_turn: u64,
    pub(super) random: RandomStreams,
    pub(super) report: RunReport,
}

/// One stream per purpose, so that more draws for one purpose do not affect the others.
pub(super) struct RandomStreams {
    pub(super) clocks: Random,
    pub(super) faults: Random,
    pub(super) players: Random,
    pub(super) disks: Random,
    pub(super) logic: Random,
}

impl Environment {
    pub(super) fn new(config: SimulationConfig) -> Self {
        let stream = |purpose| Random::new(config.seed, purpose);
        let (players, bank) = (&config.plan.players, config.plan.bank);
        let system = System {
            bug: config.bug,
            is_updated: false,
            multi_node_transactions: players.multi_node_transactions,
            views: players.views,
            is_hosted: players.hosted,
            levels: players.levels.then_some(players.crates),
            // Only a host with rights assigns teams, and streams the values of unowned nodes.
            host_rights: players.views
                || players.levels
                || bank.is_some_and(|bank| bank.ballast > 0.0),
            two_phase: bank.is_some_and(|bank| bank.two_phase),
        };
        let oracle = if players.views {
            WorldOracle::with_history()
        } else if players.levels {
            WorldOracle::with_levels()
        } else {
            WorldOracle::default()
        };
        Self {
            scheduler: Scheduler::starting_at(Micros::ZERO),
            transport: transport(&config.plan, config.seed),
            log: CommittedLog::new(oracle, initial_members(config.plan.cluster.servers)),
            observations: Observations::default(),
            rooms: Rooms::new(&config.plan),
            crash_turn: config.seed,
            random: RandomStreams {
                clocks: stream(Purpose::Clocks),
                faults: stream(Purpose::Faults),
                players: stream(Purpose::Players),
                disks: stream(Purpose::Disks),
                logic: stream(Purpose::Logic),
            },
            report: RunReport::default(),
            system,
            config,
        }
    }

    pub(super) const fn now(&self) -> Micros {
        self.scheduler.now()
    }

    /// Returns whether new faults may still start.
    pub(super) fn injects_faults(&self) -> bool {
        self.now() < self.config.time
    }

    pub(super) fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.bug == Some(bug)
    }
}

/// Returns the transport of a plan, with a host for each player.
fn transport(plan: &FaultPlan, seed: u64) -> Transport {
    let network = &plan.network;
    let link = |delay_us, idle_timeout| LinkConfig {
        delay_us,
        conditions: NetworkConditions {
            loss_ppm: ppm(network.loss),
            duplication_ppm: ppm(network.duplication),
            reordering_ppm: ppm(network.reordering),
            ..NetworkConditions::CALM
        },
        retransmission: Retransmission::QUIC,
        idle_timeout,
    };
    let config = TransportConfig {
        peers: link(network.server_delay_us, PEER_IDLE_TIMEOUT),
        players: link(network.player_delay_us, PLAYER_IDLE_TIMEOUT),
        connect_timeout: CONNECT_TIMEOUT,
        frame_bytes_per_second: FRAME_BYTES_PER_SECOND,
        bulk_bytes_per_second: network.bulk_bytes_per_second,
    };
    let mut transport = Transport::new(config, seed);
    for _ in 0..plan.players.count {
        transport.add_host(Ipv4Addr::LOCALHOST.into());
    }
    transport
}

/// Adds the time and the receiver of an input to the hash of the run.
pub(super) const fn hash_input(report: &mut RunReport, now: Micros, host: HostId) {
    report.mix_into_hash(now.0 ^ (host.0 as u64) << 56);
}

/// Returns a clock with a random offset and a random drift within the limit of the plan.
pub(super) fn random_clock(plan: &FaultPlan, random: &mut Random) -> VirtualClock {
    let base = Micros(random.below(1 << 40));
    VirtualClock::new(
        Micros::ZERO,
        base,
        symmetric(random, plan.clocks.drift_ppm_max.into()),
    )
}

/// Returns a random number in `-max..=max`.
pub(super) const fn symmetric(random: &mut Random, max: u64) -> i64 {
    random.below(2 * max + 1).cast_signed() - max.cast_signed()
}
