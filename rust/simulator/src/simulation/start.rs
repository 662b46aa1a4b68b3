//! Sets up a run, and starts servers.

use synced_consensus::{PeerVersions, RaftConfig};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::Members,
    time::Micros,
};
use synced_testbed::{Purpose, Random, SimulatedDisk, VirtualClock};

use super::{RandomStreams, Simulation, SimulationConfig, failover::FailoverTimer};
use crate::{
    checker::{CommittedLog, Invariant, Leaders, Observations, Violation},
    event::{HostId, PLAYERS_FROM, Recovery, Scheduler, SimulatorEvent},
    network::SimulatedNetwork,
    player_slot::PlayerSlot,
    report::RunReport,
    server::{SERVERS_MAX, SimulatedServer, address},
    system::{ServerBoot, SystemUnderTest, initial_group},
    trace::{RaftTrace, TraceAction},
};

/// The wall-clock time at the start of a run, since the Unix epoch.
const EPOCH: Micros = Micros::from_secs(1_800_000_000);
/// Servers start within this time.
const START_SPREAD: Micros = Micros::from_millis(20);
/// Players join within this time after that.
const PLAYERS_SPREAD: Micros = Micros::from_millis(500);

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn new(system: S, config: SimulationConfig, trace: Option<RaftTrace>) -> Self {
        let SimulationConfig {
            seed,
            plan,
            time,
            bug,
        } = config;
        let initial: Vec<u16> = (1..=plan.cluster.servers).collect();
        let members = members(&initial);
        let mut clocks = Random::new(seed, Purpose::Clocks);
        let drift = i64::from(plan.clocks.drift_ppm_max);
        let offset = i64::try_from(plan.clocks.offset_ms_max * 1_000).unwrap_or(0);
        let servers = (1..=SERVERS_MAX as u16).map(|id| {
            let base = Micros(clocks.below(1 << 40));
            let clock = VirtualClock::new(Micros::ZERO, base, symmetric(&mut clocks, drift));
            let disk = SimulatedDisk::new(vec![initial_group(&members)]);
            SimulatedServer::new(ServerId(id), clock, symmetric(&mut clocks, offset), disk)
        });
        let servers = servers.collect();
        let slots = (0..plan.players.count).map(|index| {
            let base = Micros(clocks.below(1 << 40));
            let clock = VirtualClock::new(Micros::ZERO, base, symmetric(&mut clocks, drift));
            PlayerSlot::new(HostId(PLAYERS_FROM + index), clock)
        });
        let slots: Vec<_> = slots.collect();
        
        Self {
            network: SimulatedNetwork::new(&plan, seed),
            committed_log: CommittedLog::new(system.oracle(), members),
            system,
            plan,
            bug,
            now: Micros::ZERO,
            end: time,
            scheduler: Scheduler::new(),
            servers,
            slots,
            observations: Observations::default(),
            random: RandomStreams {
                faults: Random::new(seed, Purpose::Faults),
                players: Random::new(seed, Purpose::Players),
                disks: Random::new(seed, Purpose::Disks),
                logic: Random::new(seed, Purpose::Logic),
            },
            last_op: 0,
            last_number: 0,
            last_incarnation: 0,
            last_request: 0,
            wanted: initial,
            serving: None,
            failover: FailoverTimer::default(),
            leaders: Leaders::default(),
            is_converging: false,
            trace,
            report: RunReport::default(),
        }
    }

    pub(super) fn start(&mut self) -> Result<(), Violation> {
        for id in 1..=self.plan.cluster.servers {
            self.servers[usize::from(id) - 1].is_wanted = true;
            let at = Micros(self.random.logic.below(START_SPREAD.0));
            let restart = Recovery::Restart(HostId(id));
            self.scheduler
                .schedule(at, SimulatorEvent::Recover(restart));
        }
        for slot in &self.slots {
            let (host, generation) = (slot.host, slot.generation);
            let at = START_SPREAD + Micros(self.random.players.below(PLAYERS_SPREAD.0));
            self.scheduler
                .schedule(at, SimulatorEvent::Act { host, generation });
        }
        self.schedule_faults();
        self.scheduler
            .schedule(START_SPREAD, SimulatorEvent::CheckMembers);
        Ok(())
    }

    /// Starts a server with the contents of its disk.
    pub(super) fn boot(&mut self, host: HostId) -> Result<(), Violation> {
        let now = self.now;
        let durability = self.plan.cluster.durability.into();
        let tick = self.plan.tick();
        let Some(server) = self.servers.get_mut(host.index() - 1) else {
            return Ok(());
        };
        if server.logic.is_some() {
            return Ok(());
        }
        let local = server.clock.read(now);
        let wall = (EPOCH + now).shifted(server.wall_error_us);
        server.jumped = Micros::ZERO;
        let id = server.id();
        let mut consensus = RaftConfig {
            tick,
            durability,
            log_bytes_kept_max: self.plan.cluster.log_bytes_kept,
            ..RaftConfig::new(server.replica)
        };
        if server.is_upgraded {
            let ours = PeerVersions::OURS;
            consensus.versions = PeerVersions {
                min: ours.max,
                max: ours.max + 1,
            };
        }
        let groups = server.disk.open();
        // The disk may have stored more than it had acknowledged before the crash.
        for group in &groups {
            self.committed_log.stored(server.replica, &group.entries);
        }
        let boot = ServerBoot {
            consensus,
            address: address(id),
            groups,
            wall_offset: wall - local,
            now: local,
        };
        server.generation += 1;
        server.is_wanted = true;
        let logic = self.system.server(boot);
        let logic = logic.map_err(|error| {
            let what = format!("server {} cannot begin: {error}", id.0);
            Violation::new(Invariant::Sanity, what)
        })?;
        server.logic = Some(logic);
        let (scheduler, network) = (&mut self.scheduler, &mut self.network);
        network.reset_stale_connections(scheduler, now, host);
        self.record(host, TraceAction::Start);
        self.drain_server(host)?;
        self.check_server(host)
    }

    /// Replaces a server that lost acknowledged entries by a new replica with an empty disk.
    pub(super) fn recreate(&mut self, host: HostId) {
        self.last_incarnation += 1;
        let incarnation = self.last_incarnation;
        let initial: Vec<u16> = (1..=self.plan.cluster.servers).collect();
        let disk = SimulatedDisk::new(vec![initial_group(&members(&initial))]);
        if let Some(server) = self.server_mut(host) {
            server.replica = ReplicaId::new(server.id(), incarnation);
            server.disk = disk;
        }
    }
}

fn symmetric(random: &mut Random, max: i64) -> i64 {
    let wide = random.below(2 * max.unsigned_abs() + 1);
    i64::try_from(wide).unwrap_or(0) - max
}

fn members(servers: &[u16]) -> Members {
    let ids = || servers.iter().map(|id| ServerId(*id));
    Members {
        voters: ids().map(|id| ReplicaId::new(id, 0)).collect(),
        addresses: ids().map(address).collect(),
        ..Members::default()
    }
}
