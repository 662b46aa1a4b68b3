//! One run: starts a cluster and its players, injects the faults of the plan, ends them all, and waits for convergence.

mod commit_crashes;
mod connections;
mod convergence;
mod crashes;
mod failover;
mod invariants;
mod maintenance;
mod nemesis;
mod operator;
mod partitions;
mod players;
mod servers;
mod start;
mod tracing;

use std::panic::{AssertUnwindSafe, catch_unwind};

use synced_protocol::{id::LogIndex, time::Micros};
use synced_testbed::{Due, Random};

use crate::{
    bug::InjectedBug,
    checker::{CommittedLog, Invariant, Leaders, Observations, Violation},
    event::{HostId, Scheduler, SimulatorEvent},
    network::SimulatedNetwork,
    plan::FaultPlan,
    player_slot::PlayerSlot,
    report::RunReport,
    server::SimulatedServer,
    system::SystemUnderTest,
    trace::RaftTrace,
};

use self::failover::FailoverTimer;

pub use convergence::CONVERGENCE_TIMEOUT;

/// The state of a simulation.
pub struct Simulation<S: SystemUnderTest> {
    system: S,
    plan: FaultPlan,
    bug: Option<InjectedBug>,
    now: Micros,
    /// When the last fault ends.
    end: Micros,
    scheduler: Scheduler,
    network: SimulatedNetwork,
    servers: Vec<SimulatedServer<S>>,
    slots: Vec<PlayerSlot<S>>,
    committed_log: CommittedLog<S::Oracle>,
    observations: Observations,
    random: RandomStreams,
    last_op: u64,
    last_number: u64,
    last_incarnation: u32,
    last_request: u64,
    /// The servers that the operator wants as voters.
    wanted: Vec<u16>,
    /// The last server that held a lease.
    serving: Option<HostId>,
    failover: FailoverTimer,
    leaders: Leaders,
    is_converging: bool,
    trace: Option<RaftTrace>,
    report: RunReport,
}

/// A random stream for each purpose.
#[derive(Debug)]
struct RandomStreams {
    faults: Random,
    players: Random,
    disks: Random,
    logic: Random,
}

/// The parameters of a simulation.
#[derive(Debug, Clone)]
pub struct SimulationConfig {
    /// The seed of all random numbers.
    pub seed: u64,
    /// The fault plan.
    pub plan: FaultPlan,
    /// For how long faults are injected.
    pub time: Micros,
    /// A bug to inject.
    pub bug: Option<InjectedBug>,
}

/// Runs a simulation. Returns the trace with all steps of the replicas, if one was given.
pub fn run<S: SystemUnderTest>(
    system: S,
    config: SimulationConfig,
    trace: Option<RaftTrace>,
) -> (RunReport, Option<RaftTrace>) {
    let seed = config.seed;
    let mut simulation = Simulation::new(system, config, trace);
    // A panic is a violation like any other, and its report needs the seed.
    let outcome = catch_unwind(AssertUnwindSafe(|| simulation.run()));
    let violation = match outcome {
        Ok(Ok(())) => None,
        Ok(Err(violation)) => Some(violation),
        Err(cause) => Some(Violation::new(
            Invariant::Sanity,
            panic_message(cause.as_ref()),
        )),
    };
    let at = simulation.now;

    let report = RunReport {
        seed,
        time: at,
        entries: simulation.committed_log.last().0,
        resolved: simulation.observations.resolved(),
        hash: simulation.report.hash ^ simulation.committed_log.chain(),
        violation: violation.map(|violation| Violation { at, ..violation }),
        ..simulation.report
    };
    (report, simulation.trace)
}

fn panic_message(cause: &(dyn std::any::Any + Send)) -> String {
    let text = cause.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| cause.downcast_ref::<&str>().copied());
    format!("the code gave up: {}", text.unwrap_or("without a word"))
}

impl<S: SystemUnderTest> Simulation<S> {
    fn run(&mut self) -> Result<(), Violation> {
        self.start()?;
        self.run_until(self.end)?;
        self.converge()
    }

    /// Handles all events up to this time.
    fn run_until(&mut self, until: Micros) -> Result<(), Violation> {
        while let Some((at, due)) = self.scheduler.pop(until) {
            self.now = at;
            self.report.events += 1;
            match due {
                Due::Timer(index) => self.wake(HostId(index as u16))?,
                Due::Event(event) => self.handle(event)?,
            }
        }
        self.now = until;
        Ok(())
    }

    fn handle(&mut self, event: SimulatorEvent) -> Result<(), Violation> {
        match event {
            SimulatorEvent::Deliver {
                connection,
                to,
                lane,
                bytes,
            } => self.receive(connection, to, lane, bytes),
            SimulatorEvent::Connected { connection, at } => self.connected(connection, at),
            SimulatorEvent::TimedOut { connection, at } => self.timed_out(connection, at),
            SimulatorEvent::Closed {
                connection,
                at,
                code,
            } => self.closed(connection, at, code),
            SimulatorEvent::CloseDone {
                host,
                generation,
                name,
                code,
            } => self.close_done(host, generation, name, code),
            SimulatorEvent::PathIdle { from, to, since } => self.path_idle((from, to), since),
            SimulatorEvent::Dial { from, to, tries } => {
                self.dial(from, to, tries);
                Ok(())
            }
            SimulatorEvent::Connect {
                host,
                generation,
                name,
                to,
                until,
            } => self.connect(host, generation, name, to, until),
            SimulatorEvent::Synced {
                host,
                generation,
                write,
            } => self.synced(host, generation, write),
            SimulatorEvent::Act { host, generation } => self.act(host, generation),
            SimulatorEvent::StartFault { fault } => self.start_fault(fault),
            SimulatorEvent::Recover(recovery) => self.recover(recovery),
            SimulatorEvent::CheckMembers => self.check_members(),
        }
    }

    fn server(&self, host: HostId) -> Option<&SimulatedServer<S>> {
        self.servers.get(host.index().checked_sub(1)?)
    }

    fn server_mut(&mut self, host: HostId) -> Option<&mut SimulatedServer<S>> {
        self.servers.get_mut(host.index().checked_sub(1)?)
    }

    fn slot_index(host: HostId) -> usize {
        host.index() - usize::from(crate::event::PLAYERS_FROM)
    }

    fn hosts(&self) -> Vec<HostId> {
        self.servers.iter().map(|server| server.host).collect()
    }

    /// The last index that any server has applied.
    fn last_applied(&self) -> LogIndex {
        let applied = self.servers.iter().map(|server| server.applied);
        applied.max().unwrap_or_default()
    }
}
