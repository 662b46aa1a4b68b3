//! The nemesis: injects the faults of the plan, and ends them.

use synced_protocol::time::Micros;
use synced_server_core::requests::{InRoom, Transfer};
use synced_testbed::{HostId, Input, PLAYERS_FROM, Path, Random};

use super::{
    cluster::Cluster,
    environment::{Environment, symmetric},
    event::{Recovery, SERVERS_MAX, SimulatorEvent},
    notices::schedule_notices,
    operator::{Operator, rolling_restart},
    players::Players,
    server::SimulatedServer,
};
use crate::{
    bug::InjectedBug,
    checker::Violation,
    plan::{DataLoss, FaultKind, FaultTarget, FaultTiming, PartitionShape, ppm},
};

/// The range of the downtime after a crash that follows a vote.
const DOWNTIME_AFTER_VOTE_US: [u64; 2] = [300, 5_000];
/// The range of the time between two changes of a flapping path.
const FLAP_PERIOD_US: [u64; 2] = [500, 40_000];
/// The range of the error of a wrong wall clock, in days.
const WRONG_CLOCK_DAYS: [u64; 2] = [2, 4_000];
/// The range of the downtime before a start with a wrong clock.
const DOWNTIME_BEFORE_WRONG_CLOCK_US: [u64; 2] = [5_000, 100_000];
/// The drift of a clock that has almost stopped.
const STOPPED_CLOCK_PPM: i64 = -999_000;

/// Schedules the first occurrence of each fault.
pub(super) fn schedule_faults(env: &mut Environment) {
    for fault in 0..env.config.plan.faults.len() {
        if let FaultTiming::At(times) = &env.config.plan.faults[fault].timing {
            for at in times {
                env.scheduler.at(*at, SimulatorEvent::StartFault(fault));
            }
        }
        schedule_next(env, fault);
    }
}

fn schedule_next(env: &mut Environment, fault: usize) {
    let wait = match env.config.plan.faults[fault].timing {
        FaultTiming::Every(mean) => env.random.faults.exponential(mean),
        FaultTiming::Each(interval) => interval,
        FaultTiming::At(_) => return,
    };
    if env.now() + wait < env.config.time {
        env.scheduler.after(wait, SimulatorEvent::StartFault(fault));
    }
}

/// Injects the fault with this index in the plan, and schedules its end and its next occurrence.
pub(super) fn inject(
    env: &mut Environment,
    cluster: &mut Cluster,
    players: &mut Players,
    operator: &mut Operator,
    index: usize,
) -> Result<(), Violation> {
    schedule_next(env, index);
    if !env.injects_faults() {
        return Ok(());
    }
    let fault = env.config.plan.faults[index].clone();
    let until = env.now() + Micros(env.random.faults.between(fault.duration_us));
    env.report.count(fault.kind.name());
    env.report.mix_into_hash(index as u64 ^ until.0 << 8);
    let network = env.transport.network_mut();
    match fault.kind {
        FaultKind::Loss(more) => {
            network.change_conditions(|all| all.loss_ppm += ppm(more));
            env.scheduler.at(until, Recovery::Loss(ppm(more)));
        }
        FaultKind::Delay(more) => {
            network.change_conditions(|all| all.delay_mean = all.delay_mean + more);
            env.scheduler.at(until, Recovery::Delay(more));
        }
        FaultKind::Transfer => match env.rooms.choose(&mut env.random.faults) {
            None => {
                let request = InRoom::new(None, Transfer { to: None });
                operator.ask_leader(env, cluster, &request.into())?;
            }
            Some((code, group)) => {
                if let Some(leader) = cluster.room_leader(group) {
                    let request = InRoom::new(code, Transfer { to: None });
                    operator.ask(env, cluster, leader, &request.into())?;
                }
            }
        },
        FaultKind::MoveRoom => {
            if let Some((code, _)) = env.rooms.choose(&mut env.random.faults) {
                env.rooms.move_room(
                    code,
                    env.config.plan.cluster.servers,
                    &mut env.random.faults,
                );
            }
        }
        FaultKind::CloseRoom => {
            if let Some((code, _)) = env.rooms.choose(&mut env.random.faults) {
                env.rooms.close_room(code);
            }
        }
        FaultKind::Procedure(procedure) => env
            .scheduler
            .after(Micros::ZERO, SimulatorEvent::BeginProcedure(procedure)),
        FaultKind::RestartAll => {
            let loss = if env.config.plan.is_on_disk() {
                DataLoss::Power
            } else {
                DataLoss::Nothing
            };
            for host in cluster.hosts(SimulatedServer::is_running) {
                let until = env.now() + Micros(env.random.faults.between(fault.duration_us));
                cluster.crash(env, host, loss, until);
            }
        }
        FaultKind::WrongClocks => {
            let hosts = cluster.hosts(SimulatedServer::is_enabled);
            falsify_clocks(env, cluster, &hosts, until);
        }
        FaultKind::Grow(servers) => {
            operator.resize(env, cluster, servers)?;
            env.scheduler.at(until, Recovery::Shrink);
        }
        FaultKind::RollingRestart => env
            .scheduler
            .after(Micros::ZERO, Recovery::RollingRestart(1)),
        FaultKind::PlayerDisconnect => {
            let host = any_player(env);
            for end in env.transport.ends(host) {
                if let Some((_, Input::Player(event))) =
                    env.transport.time_out(&mut env.scheduler, end)
                {
                    players.deliver(env, host, event)?;
                }
            }
        }
        FaultKind::PlayerSleep => {
            let (host, is_announced) = (any_player(env), env.random.faults.chance(0.5));
            players.sleep(env, host, is_announced, until.min(env.config.time))?;
        }
        FaultKind::PlayerCrash => {
            let host = any_player(env);
            players.crash(env, host);
        }
        kind => {
            let leader = match env.rooms.choose(&mut env.random.faults) {
                Some((_, group)) => cluster.room_leader(group),
                None => cluster.leader().map(|(host, _)| host),
            };
            let leader = leader.filter(|_| fault.target == FaultTarget::Leader);
            let any = || {
                env.random
                    .faults
                    .choose(&cluster.hosts(SimulatedServer::is_running))
                    .copied()
            };
            if let Some(host) = leader.or_else(any) {
                inject_at(env, cluster, host, &kind, until);
            }
        }
    }
    Ok(())
}

fn any_player(env: &mut Environment) -> HostId {
    HostId(
        PLAYERS_FROM
            + env
                .random
                .faults
                .below(env.config.plan.players.count.into()) as u16,
    )
}

fn inject_at(
    env: &mut Environment,
    cluster: &mut Cluster,
    host: HostId,
    kind: &FaultKind,
    until: Micros,
) {
    let (server, random, scheduler) = (
        cluster.server_mut(host),
        &mut env.random.faults,
        &mut env.scheduler,
    );
    let recovery = match *kind {
        FaultKind::Crash(loss) => return cluster.crash(env, host, loss, until),
        FaultKind::Partition(shape) => return partition(env, cluster, host, shape, until),
        FaultKind::FalseNotice => return schedule_notices(env, host),
        FaultKind::WrongClock => return falsify_clocks(env, cluster, &[host], until),
        FaultKind::ClockJump(max) => {
            return server.jump_clock(scheduler, Micros(random.between([max.0 / 2, max.0])));
        }
        FaultKind::Stall => {
            server.stall();
            cluster.note_fault(scheduler.now(), host);
            env.transport.network().stall_host(scheduler, host, until);
            Recovery::Resume(host)
        }
        FaultKind::Clog => {
            let other = HostId(1 + random.below(SERVERS_MAX.into()) as u16);
            env.transport.network_mut().clog((host, other), until);
            Recovery::Unclog
        }
        FaultKind::ClockDrift(max) => {
            server.set_drift(scheduler, symmetric(random, max.into()));
            Recovery::Drift(host)
        }
        FaultKind::DiskFull => {
            server.disk_mut().fill();
            Recovery::Restart(host)
        }
        FaultKind::DiskSlow(delay) => {
            server.set_disk_delay(delay);
            Recovery::DiskSlow(host)
        }
        _ => return,
    };
    scheduler.at(until, recovery);
}

/// Restarts servers with the same wrong wall clock.
fn falsify_clocks(env: &mut Environment, cluster: &mut Cluster, hosts: &[HostId], until: Micros) {
    // A service that has stored no time yet can only believe its clocks.
    if !cluster.has_stored_time() {
        return;
    }
    let random = &mut env.random.faults;
    let error = Micros::from_secs(random.between(WRONG_CLOCK_DAYS) * 24 * 60 * 60);
    let by_us = error.0.cast_signed() * if random.chance(0.7) { 1 } else { -1 };
    for &host in hosts {
        cluster.server_mut(host).falsify_wall_clock(by_us);
        env.scheduler.at(until, Recovery::WallClock(host));
        if cluster.server(host).is_running() {
            let restart_at =
                env.now() + Micros(env.random.faults.between(DOWNTIME_BEFORE_WRONG_CLOCK_US));
            cluster.crash(env, host, DataLoss::Nothing, restart_at);
        }
    }
}

fn partition(
    env: &mut Environment,
    cluster: &mut Cluster,
    host: HostId,
    shape: PartitionShape,
    until: Micros,
) {
    let room = env
        .rooms
        .choose(&mut env.random.faults)
        .map(|(_, group)| env.rooms.hosts(group));
    let paths = partition_paths(
        host,
        &room.unwrap_or_default(),
        shape,
        &mut env.random.faults,
    );
    if env.has_bug(InjectedBug::StaleRead) && cluster.server(host).holds_lease(env.now()) {
        cluster
            .server_mut(host)
            .set_drift(&mut env.scheduler, STOPPED_CLOCK_PPM);
    }
    cluster.note_fault(env.now(), host);
    block(env, &paths);
    if shape == PartitionShape::Flapping {
        let period = Micros(env.random.faults.between(FLAP_PERIOD_US));
        let left = (until.since(env.now()).0 / period.0) as u32;
        env.scheduler.after(
            period,
            Recovery::Flap {
                paths,
                is_blocked: true,
                left,
                period,
            },
        );
    } else {
        env.scheduler.at(until, Recovery::Unblock(paths));
    }
}

fn partition_paths(
    host: HostId,
    room: &[HostId],
    shape: PartitionShape,
    random: &mut Random,
) -> Vec<Path> {
    let all = || (1..=SERVERS_MAX).map(HostId);
    let others: Vec<_> = all().filter(|other| *other != host).collect();
    let (mut here, there) = match shape {
        PartitionShape::OneWay => return others.iter().map(|other| (host, *other)).collect(),
        PartitionShape::Alone => {
            return all()
                .flat_map(|one| all().map(move |other| (one, other)))
                .filter(|(one, other)| one != other)
                .collect();
        }
        PartitionShape::Isolate | PartitionShape::Flapping => (Vec::new(), others),
        PartitionShape::Pair => (Vec::new(), vec![others[random.index(others.len())]]),
        PartitionShape::Halves => others.into_iter().partition(|_| random.chance(0.5)),
        PartitionShape::Room => others
            .into_iter()
            .partition(|other| room.contains(other) == room.contains(&host)),
    };
    here.push(host);
    here.into_iter()
        .flat_map(|one| {
            there
                .iter()
                .flat_map(move |other| [(one, *other), (*other, one)])
        })
        .collect()
}

fn block(env: &mut Environment, paths: &[Path]) {
    for path in paths {
        env.transport.network_mut().block(&mut env.scheduler, *path);
    }
}

fn unblock(env: &mut Environment, cluster: &mut Cluster, paths: &[Path]) {
    for path in paths {
        env.transport
            .network_mut()
            .unblock(&mut env.scheduler, *path);
    }
    cluster.note_partition_healed(env.now());
}

/// Ends a fault, or performs its next step.
pub(super) fn recover(
    env: &mut Environment,
    cluster: &mut Cluster,
    operator: &mut Operator,
    recovery: Recovery,
) -> Result<(), Violation> {
    let is_converging = env.now() > env.config.time;
    let network = env.transport.network_mut();
    match recovery {
        Recovery::Restart(host) => cluster.restart(env, host)?,
        Recovery::CrashVoter(host) => {
            if env.injects_faults() && cluster.server(host).is_awake() {
                let until = env.now() + Micros(env.random.faults.between(DOWNTIME_AFTER_VOTE_US));
                cluster.crash(env, host, DataLoss::Nothing, until);
            }
        }
        Recovery::Resume(host) => resume(env, cluster, host, 1)?,
        Recovery::RollingRestart(step) => rolling_restart(env, cluster, step)?,
        Recovery::Unclog => {}
        // `end_all_faults` has already undone the remaining kinds of faults.
        _ if is_converging => {}
        Recovery::Unblock(paths) => {
            unblock(env, cluster, &paths);
            if env.has_bug(InjectedBug::StaleRead) {
                for host in cluster.hosts(|_| true) {
                    cluster.server_mut(host).set_drift(&mut env.scheduler, 0);
                }
            }
        }
        Recovery::Flap {
            paths,
            is_blocked,
            left,
            period,
        } => {
            if is_blocked {
                unblock(env, cluster, &paths);
            } else if left > 0 {
                block(env, &paths);
            }
            if left > 0 {
                env.scheduler.after(
                    period,
                    Recovery::Flap {
                        paths,
                        is_blocked: !is_blocked,
                        left: left - 1,
                        period,
                    },
                );
            }
        }
        Recovery::Loss(less) => network.change_conditions(|all| all.loss_ppm -= less),
        Recovery::Delay(less) => {
            network.change_conditions(|all| all.delay_mean = all.delay_mean - less);
        }
        Recovery::Drift(host) => cluster.server_mut(host).set_drift(&mut env.scheduler, 0),
        Recovery::WallClock(host) => cluster.server_mut(host).correct_wall_clock(env.now()),
        Recovery::DiskSlow(host) => cluster.server_mut(host).set_disk_delay(Micros::ZERO),
        Recovery::Shrink => {
            let size = env.config.plan.cluster.servers;
            operator.resize(env, cluster, size)?;
        }
    }
    Ok(())
}

fn resume(
    env: &mut Environment,
    cluster: &mut Cluster,
    host: HostId,
    stalls: u32,
) -> Result<(), Violation> {
    if !cluster.server(host).is_stalled() {
        return Ok(());
    }
    cluster.server_mut(host).resume(env, stalls);
    cluster.settle(env, host)
}

/// Heals the network, and resumes or restarts all servers.
pub(super) fn end_all_faults(
    env: &mut Environment,
    cluster: &mut Cluster,
    operator: &mut Operator,
) -> Result<(), Violation> {
    let (size, hosts) = (env.config.plan.cluster.servers, cluster.hosts(|_| true));
    operator.resize(env, cluster, size)?;
    let network = env.transport.network_mut();
    for from in &hosts {
        for to in &hosts {
            network.heal(&mut env.scheduler, (*from, *to));
        }
    }
    network.change_conditions(|all| {
        all.loss_ppm = ppm(env.config.plan.network.loss);
        all.delay_mean = Micros::ZERO;
    });
    for host in hosts {
        cluster.server_mut(host).set_disk_delay(Micros::ZERO);
        cluster.server_mut(host).correct_wall_clock(env.now());
        resume(env, cluster, host, u32::MAX)?;
        if cluster.server(host).is_enabled() && !cluster.server(host).is_running() {
            cluster.restart(env, host)?;
            cluster.update_failover(env);
        }
    }
    Ok(())
}
