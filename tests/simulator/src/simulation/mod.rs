//! One run: starts a cluster and its players, injects the faults of the plan, ends them all, and
//! waits for convergence.

mod cluster;
mod convergence;
mod crash_point;
pub(crate) mod environment;
mod event;
mod failover;
mod invariants;
mod nemesis;
mod notices;
mod operator;
mod players;
mod procedures;
mod rooms;
mod server;
mod tracing;

use std::panic::{AssertUnwindSafe, catch_unwind};

use synced_consensus::INDEX_GAP;
use synced_protocol::{
    link::{ConnectionId, Event},
    peer::PeerEvent,
    time::Micros,
};
use synced_testbed::{Delivery, Due, HostId, Input, NetworkEvent, PLAYERS_FROM, Path};

use self::{
    cluster::Cluster,
    environment::{ACT_TIME, Environment},
    event::{Recovery, SimulatorEvent},
    operator::Operator,
    players::Players,
    procedures::{Procedures, Stage},
    server::SimulatedServer,
};
pub use self::{crash_point::TRANSACTION_CRASH_POINTS, environment::SimulationConfig};
use crate::{
    adversary,
    checker::{Invariant, Violation},
    physics,
    report::RunReport,
    system::is_join_request,
    trace::RaftTrace,
};

/// Servers start within this time.
const START_SPREAD: Micros = Micros::from_millis(20);
/// Players join within this time after the servers have started.
const PLAYERS_SPREAD: Micros = Micros::from_millis(500);
/// The time limit for convergence after the last fault.
const CONVERGENCE_TIMEOUT: Micros = Micros::from_secs(20);
const CONVERGENCE_CHECK_INTERVAL: Micros = Micros::from_millis(20);

/// Runs a simulation. If there is a `trace`, adds all steps of the replicas to it and returns it.
pub fn run(config: SimulationConfig, trace: Option<RaftTrace>) -> (RunReport, Option<RaftTrace>) {
    synced_protocol::internal_error::make_fatal();
    let mut report = RunReport {
        seed: config.seed,
        ..RunReport::default()
    };
    if let Some(plan) = config.plan.physics {
        report.violation = catch_panic(|| physics::run(&config, plan, &mut report)).err();
        return (report, trace);
    }
    if let Some(plan) = config.plan.adversary {
        report.violation = catch_panic(|| adversary::run(&config, plan, &mut report)).err();
        return (report, trace);
    }

    let mut env = Environment::new(config);
    let mut simulation = Simulation {
        cluster: Cluster::new(&mut env, trace),
        players: Players::new(&mut env),
        operator: Operator::new(env.config.plan.cluster.servers),
        procedures: Procedures::default(),
        env,
    };
    let outcome = catch_panic(|| simulation.run());
    let Simulation {
        mut env, cluster, ..
    } = simulation;
    for &event in env.log.oracle().level_events() {
        env.report.count(event);
    }
    let at = env.now();
    let report = RunReport {
        seed: env.config.seed,
        time: at,
        // Each recovery skips one gap.
        entries: env.log.last().0 % INDEX_GAP,
        resolved: env.report.resolved + env.observations.resolved(),
        transaction_trace: env.rooms.take_trace(),
        hash: env.report.hash ^ env.log.chain(),
        violation: outcome.err().map(|violation| Violation { at, ..violation }),
        ..env.report
    };
    (report, cluster.into_trace())
}

/// A panic is reported like any other violation, with its seed.
fn catch_panic(run: impl FnOnce() -> Result<(), Violation>) -> Result<(), Violation> {
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|cause| {
        let text = cause.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| cause.downcast_ref::<&str>().copied());
        Err(Violation::new(
            Invariant::Sanity,
            format!("panic: {}", text.unwrap_or("no message")),
        ))
    })
}

/// Routes each event to the part that handles it.
struct Simulation {
    env: Environment,
    cluster: Cluster,
    players: Players,
    operator: Operator,
    procedures: Procedures,
}

impl Simulation {
    fn run(&mut self) -> Result<(), Violation> {
        self.schedule_start();
        while self.env.injects_faults() && !self.env.rooms.is_done() {
            self.run_until(
                self.env
                    .config
                    .time
                    .min(self.env.now() + CONVERGENCE_CHECK_INTERVAL),
            )?;
        }
        let end = self.env.now();
        self.env.config.time = end;
        convergence::check_failures(&self.cluster)?;
        nemesis::end_all_faults(&mut self.env, &mut self.cluster, &mut self.operator)?;
        self.run_until(end + ACT_TIME)?;
        while let Some(what) = self
            .procedures
            .unfinished()
            .or_else(|| convergence::divergence(&self.env, &self.cluster, &self.players))
        {
            if self.env.now() > end + CONVERGENCE_TIMEOUT {
                return Err(Violation::new(
                    Invariant::Progress,
                    what + &convergence::describe(&self.env, &self.cluster),
                ));
            }
            self.run_until(self.env.now() + CONVERGENCE_CHECK_INTERVAL)?;
        }
        convergence::check_final(&mut self.env, &self.cluster, &self.players)
    }

    fn schedule_start(&mut self) {
        let env = &mut self.env;
        for host in self.cluster.hosts(SimulatedServer::is_enabled) {
            env.scheduler.at(
                Micros(env.random.logic.below(START_SPREAD.0)),
                Recovery::Restart(host),
            );
        }
        for index in 0..env.config.plan.players.count {
            let at = START_SPREAD + Micros(env.random.players.below(PLAYERS_SPREAD.0));
            env.scheduler.at(
                at,
                SimulatorEvent::Act {
                    host: HostId(PLAYERS_FROM + index),
                    generation: 0,
                },
            );
        }
        nemesis::schedule_faults(env);
        env.scheduler.at(START_SPREAD, SimulatorEvent::CheckMembers);
    }

    fn run_until(&mut self, until: Micros) -> Result<(), Violation> {
        while let Some(due) = self.env.scheduler.pop(until) {
            self.env.report.events += 1;
            match due {
                Due::Timer(index) => self.wake(HostId(index as u16))?,
                Due::Event(event) => self.handle(event)?,
            }
        }
        Ok(())
    }

    fn wake(&mut self, host: HostId) -> Result<(), Violation> {
        if !host.is_server() {
            return self.players.wake(&mut self.env, host);
        }
        self.cluster.server_mut(host).timer_fired();
        self.cluster
            .deliver(&mut self.env, host, Input::Player(Event::Woken))
    }

    fn handle(&mut self, event: SimulatorEvent) -> Result<(), Violation> {
        let Self {
            env,
            cluster,
            players,
            operator,
            procedures,
        } = self;
        match event {
            SimulatorEvent::Network(event) => return self.handle_network(event),
            SimulatorEvent::Notice(host, notice) => return self.deliver(host, notice),
            SimulatorEvent::Synced {
                host,
                generation,
                write,
            } => {
                let stored = cluster.server_mut(host).synced(env, generation, write);
                return stored.map_or(Ok(()), |input| cluster.deliver(env, host, input));
            }
            SimulatorEvent::Act { host, generation } => return players.act(env, host, generation),
            SimulatorEvent::CheckMembers => return operator.check_members(env, cluster),
            SimulatorEvent::BeginProcedure(procedure) => {
                procedures.begin(procedure, Stage::new(env, cluster, players, operator))?
            }
            SimulatorEvent::ContinueProcedure => {
                procedures.step(Stage::new(env, cluster, players, operator))?
            }
            SimulatorEvent::StartFault(fault) => {
                nemesis::inject(env, cluster, players, operator, fault)?
            }
            SimulatorEvent::Wake { host, generation } => {
                players.end_sleep(env, host, generation)?
            }
            SimulatorEvent::Recover(recovery) => {
                nemesis::recover(env, cluster, operator, recovery)?
            }
        }
        cluster.update_failover(env);
        Ok(())
    }

    fn handle_network(&mut self, event: NetworkEvent) -> Result<(), Violation> {
        self.env.transport.handle(event);
        while let Some((host, input)) = self.poll_delivery() {
            self.deliver(host, input)?;
        }
        Ok(())
    }

    fn poll_delivery(&mut self) -> Delivery {
        let env = &mut self.env;
        let answers = |(_, server): Path| self.cluster.server(server).is_awake();
        env.transport
            .poll_delivery(&mut env.scheduler, answers, &mut env.random.players)
    }

    fn deliver(&mut self, host: HostId, input: Input) -> Result<(), Violation> {
        match input {
            Input::Player(event) if !host.is_server() => {
                return self.players.deliver(&mut self.env, host, event);
            }
            Input::Player(Event::Frame {
                connection,
                ref bytes,
            }) if is_join_request(bytes) => {
                self.note_join_request(host, connection);
            }
            Input::Peer(PeerEvent::Up { .. } | PeerEvent::Down { .. }) => {
                self.cluster.update_failover(&self.env);
            }
            Input::Peer(PeerEvent::PortClosed { server }) => {
                self.cluster.note_notice(server.into())
            }
            _ => {}
        }
        self.cluster.deliver(&mut self.env, host, input)
    }

    fn note_join_request(&mut self, host: HostId, connection: ConnectionId) {
        let Some(end) = self.env.transport.end(host, connection) else {
            return;
        };
        let player = self.env.transport.network().remote(end);
        let server = self.cluster.server(host);
        // A stalled server decides later, so it may accept the request.
        let can_accept = server.is_stalled()
            || server
                .logic()
                .is_some_and(|logic| logic.serves(server.local(self.env.now())));
        self.env.observations.join_received(
            self.players.number(player),
            end.connection,
            can_accept,
        );
    }
}
