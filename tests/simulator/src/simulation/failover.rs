//! Measures failover times, and checks that elections take bounded time.

use synced_protocol::{
    id::{ReplicaId, Term},
    time::Micros,
};
use synced_server_core::cluster::config::MAX_OFFSET;

use super::{environment::Environment, server::SimulatedServer};
use crate::{
    checker::{Invariant, Violation, has_quorum},
    plan::{FaultPlan, ppm},
    system::GROUP,
};

/// The longest lease. A leader that holds a lease this long after a fault has survived the fault.
const LEASE_TICKS_MAX: u64 = 10;
/// The limit for an undisturbed election. A leader that reaches only a minority keeps its followers
/// for 20 ticks. Then the servers campaign one after another, with a timeout that doubles each
/// time. The longest of 7,237 elections took 75 ticks.
const ELECTION_TICKS_MAX: u64 = 200;
/// Servers ignore peers whose clock is more than `MAX_OFFSET` ahead, and both clocks may jump.
const CLOCK_JUMP_MAX: Micros = Micros(MAX_OFFSET.0 / 2);
/// With more packet loss, elections fail too often for a time limit.
const BOUNDED_LOSS_MAX: f64 = 0.01;

/// Measures the time during which no server holds the lease.
#[derive(Debug, Default)]
pub(super) struct FailoverTimer {
    /// The last fault at a server that held the lease.
    leader_fault: Option<LeaderFault>,
    /// The end of a partition during which no server held the lease.
    healed_at: Option<Micros>,
}

#[derive(Debug, Clone, Copy)]
struct LeaderFault {
    at: Micros,
    term: Term,
    /// The time since which a quorum has been able to elect another leader.
    electable_since: Option<Micros>,
}

impl FailoverTimer {
    /// Starts a measurement if a fault hits the server that holds the lease.
    pub(super) fn fault_at(&mut self, at: Micros, server: &SimulatedServer) {
        if server.holds_lease(at)
            && let Some(status) = server.status()
        {
            self.leader_fault = Some(LeaderFault {
                at,
                term: status.term,
                electable_since: Some(at),
            });
        }
    }

    /// Must be called whenever a fault or a connection between servers starts or ends.
    pub(super) fn update(&mut self, env: &Environment, servers: &[SimulatedServer]) {
        if let Some(fault) = &mut self.leader_fault {
            fault.electable_since =
                can_elect(env, servers).then(|| fault.electable_since.unwrap_or(env.now()));
        }
    }

    /// Starts a measurement if a partition ends while no server holds the lease.
    pub(super) fn partition_healed(&mut self, now: Micros, servers: &[SimulatedServer]) {
        if !servers.iter().any(|server| server.holds_lease(now)) {
            self.healed_at = Some(now);
        }
    }

    /// Ends the measurements once `leader` has committed an entry of its term.
    pub(super) fn lease_held(
        &mut self,
        env: &mut Environment,
        leader: &SimulatedServer,
    ) -> Result<(), Violation> {
        let is_measuring = self.leader_fault.is_some() || self.healed_at.is_some();
        let Some(term) = is_measuring.then(|| term_with_commit(leader)).flatten() else {
            return Ok(());
        };
        let (now, plan, report) = (env.now(), &env.config.plan, &mut env.report);
        report
            .recoveries_us
            .extend(self.healed_at.take().map(|at| now.since(at).0));
        let is_over = |fault: &mut LeaderFault| {
            fault.term != term || now.since(fault.at).0 >= LEASE_TICKS_MAX * plan.cluster.tick_us
        };
        let Some(fault) = self.leader_fault.take_if(is_over) else {
            return Ok(());
        };
        if fault.term == term {
            report.count("faults that the leader survived");
            return Ok(());
        }
        report.failovers_us.push(now.since(fault.at).0);
        let election_us = fault.electable_since.map(|since| now.since(since).0);
        report.elections_us.extend(election_us);
        match election_us {
            Some(us) if us > ELECTION_TICKS_MAX * plan.cluster.tick_us && is_fast(plan) => {
                Err(Violation::new(
                    Invariant::Progress,
                    format!(
                        "there was no leader for {us} us, although one could have been elected"
                    ),
                ))
            }
            _ => Ok(()),
        }
    }
}

/// Returns whether servers respond within a tick. Otherwise, elections can overlap, and no time
/// limit applies.
fn is_fast(plan: &FaultPlan) -> bool {
    let sync_us = if plan.is_on_disk() {
        plan.disks.sync_us[1]
    } else {
        0
    };
    2 * plan.network.server_delay_us[1] + sync_us <= plan.cluster.tick_us
        && plan.network.loss <= BOUNDED_LOSS_MAX
        // With a bank, the default room has no players, and elects at a slower pace.
        && plan.bank.is_none()
}

fn term_with_commit(server: &SimulatedServer) -> Option<Term> {
    let status = server.status()?;
    let committed = server.disk().group(GROUP)?.entry(status.committed)?;
    (committed.term == status.term).then_some(status.term)
}

/// Returns whether some server could win an election: it reaches a quorum without extra delay or
/// loss, and no log in that quorum is newer than its own.
fn can_elect(env: &Environment, servers: &[SimulatedServer]) -> bool {
    let (plan, conditions, members) = (
        &env.config.plan,
        env.transport.network().config().peers.conditions,
        env.log.members(),
    );
    if conditions.delay_mean > Micros::ZERO
        || conditions.loss_ppm > ppm(plan.network.loss)
        || (plan.is_on_disk() && servers.iter().any(SimulatedServer::has_slow_disk))
    {
        return false;
    }
    let healthy = || {
        servers.iter().filter(|server| {
            server.is_awake()
                && !server.disk().is_full()
                && server.lead(env.now()) <= CLOCK_JUMP_MAX
        })
    };
    let last_entry = |server: &SimulatedServer| {
        server
            .disk()
            .group(GROUP)
            .map(|image| (image.last_term(), image.last()))
    };
    healthy().any(|candidate| {
        let is_reachable = |voter: &SimulatedServer| {
            voter.host() == candidate.host()
                || env
                    .transport
                    .are_connected(env.now(), candidate.host(), voter.host())
        };
        let votes = healthy()
            .filter(|voter| last_entry(candidate) >= last_entry(voter) && is_reachable(voter));
        let votes: Vec<ReplicaId> = votes.map(SimulatedServer::replica).collect();
        has_quorum(members, &votes)
    })
}
