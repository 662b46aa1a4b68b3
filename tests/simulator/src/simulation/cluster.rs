//! All servers of a run: starts, drives, checks and crashes them.

use synced_consensus::{GroupStatus, RaftRole};
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId},
    link::Logic,
    store::Members,
    time::Micros,
};
use synced_testbed::{HostId, Input, initial_group};

use super::{
    environment::Environment,
    event::{Recovery, SERVERS_MAX},
    failover::FailoverTimer,
    invariants::{ServerChecker, check_time},
    notices::schedule_notices,
    server::SimulatedServer,
    tracing::trace_line,
};
use crate::{
    bug::InjectedBug,
    checker::{Invariant, Violation, has_quorum},
    plan::DataLoss,
    report::KILLED,
    system::GROUP,
    trace::{RaftTrace, TraceAction},
};

/// The range of the downtime after a crash during a commit. Some leaders return before an election.
const DOWNTIME_IN_COMMIT_US: [u64; 2] = [300, 100_000];
/// The same for a room of the bank, whose elections take longer.
const DOWNTIME_IN_TRANSACTION_US: [u64; 2] = [300, 400_000];
/// The other crashes happen behind a firewall that drops ICMP.
const REPORTED_CRASH_SHARE: f64 = 0.7;

pub(super) struct Cluster {
    servers: Vec<SimulatedServer>,
    checker: ServerChecker,
    failover: FailoverTimer,
    trace: Option<RaftTrace>,
    last_incarnation: u32,
    /// Whether the operator keeps all servers stopped.
    is_halted: bool,
}

impl Cluster {
    pub(super) fn new(env: &mut Environment, trace: Option<RaftTrace>) -> Self {
        Self {
            servers: (1..=SERVERS_MAX)
                .map(|id| SimulatedServer::new(env, HostId(id)))
                .collect(),
            checker: ServerChecker::default(),
            failover: FailoverTimer::default(),
            trace,
            last_incarnation: 0,
            is_halted: false,
        }
    }

    pub(super) fn into_trace(self) -> Option<RaftTrace> {
        self.trace
    }

    pub(super) fn servers(&self) -> &[SimulatedServer] {
        &self.servers
    }

    pub(super) fn server(&self, host: HostId) -> &SimulatedServer {
        &self.servers[host.index() - 1]
    }

    pub(super) fn server_mut(&mut self, host: HostId) -> &mut SimulatedServer {
        &mut self.servers[host.index() - 1]
    }

    /// Returns the hosts of the servers that match `filter`.
    pub(super) fn hosts(&self, filter: impl Fn(&SimulatedServer) -> bool) -> Vec<HostId> {
        self.servers
            .iter()
            .filter(|server| filter(server))
            .map(SimulatedServer::host)
            .collect()
    }

    pub(super) fn applied(&self, host: HostId) -> LogIndex {
        self.checker.applied(host)
    }

    /// Returns whether a running server knows of a player, whose join has a timestamp.
    pub(super) fn has_stored_time(&self) -> bool {
        let mut stats = self
            .servers
            .iter()
            .filter_map(|server| Some(server.logic()?.stats()));
        stats.any(|stats| stats.players + stats.served > 0)
    }

    /// Returns the leader of the latest term, and its status.
    pub(super) fn leader(&self) -> Option<(HostId, GroupStatus)> {
        let statuses = self
            .servers
            .iter()
            .filter_map(|server| Some((server.host(), server.status()?)));
        statuses
            .filter(|(_, status)| status.role == RaftRole::Leader)
            .max_by_key(|(_, status)| status.term)
    }

    /// Returns the leader of the latest term of a room.
    pub(super) fn room_leader(&self, group: GroupId) -> Option<HostId> {
        let positions = self.servers.iter().filter_map(|server| {
            Some((server.host(), server.logic()?.consensus().position(group)?))
        });
        let leaders = positions.filter(|(_, position)| position.last_led.is_some());
        leaders
            .max_by_key(|(_, position)| position.term)
            .map(|(host, _)| host)
    }

    /// Starts a server, unless it is running and its disk is not full.
    pub(super) fn restart(&mut self, env: &mut Environment, host: HostId) -> Result<(), Violation> {
        if self.is_halted || self.server(host).is_running() && !self.server(host).disk().is_full() {
            return Ok(());
        }
        self.kill(env, host);
        let leads = self.servers.iter().map(|server| server.lead(env.now()));
        let lead = leads.max().unwrap_or_default();
        self.server_mut(host).boot(env, lead)?;
        self.record(env.now(), host, TraceAction::Start);
        self.settle(env, host)
    }

    pub(super) fn deliver(
        &mut self,
        env: &mut Environment,
        host: HostId,
        input: Input,
    ) -> Result<(), Violation> {
        self.server_mut(host).handle(env, input);
        self.settle(env, host)
    }

    /// Performs a server's outputs and checks the invariants, unless the server is stalled.
    pub(super) fn settle(&mut self, env: &mut Environment, host: HostId) -> Result<(), Violation> {
        if self.server(host).is_stalled() {
            return Ok(());
        }
        self.drain(env, host)?;
        let began_term = self.server_mut(host).take_began_term();
        let server = &self.servers[host.index() - 1];
        check_time(env.now(), server)?;
        self.checker.check_log(env, server)?;
        if began_term {
            self.checker.check_term(env, server)?;
        }
        if server.holds_lease(env.now()) {
            self.checker.check_lease(env.now(), &self.servers, host)?;
            self.failover.lease_held(env, server)?;
            self.read_from_rivals(env, host)?;
        }
        self.record(env.now(), host, TraceAction::Step);
        if let Some(point) = self.server_mut(host).reached_crash_point(env) {
            env.report.count(point.name());
            env.crash_turn += 1;
            let downtime = if point.group == GROUP {
                DOWNTIME_IN_COMMIT_US
            } else {
                DOWNTIME_IN_TRANSACTION_US
            };
            let until = env.now() + Micros(env.random.faults.between(downtime));
            self.crash(env, host, DataLoss::Nothing, until);
            self.update_failover(env);
        }
        Ok(())
    }

    /// Checks for a stale read at each server whose lease overlaps with that of `holder`.
    fn read_from_rivals(&mut self, env: &mut Environment, holder: HostId) -> Result<(), Violation> {
        for host in self.checker.misreported() {
            let server = self.server_mut(host);
            if host != holder && server.is_awake() && server.holds_lease(env.now()) {
                server.begin_read(env);
                self.drain(env, host)?;
            }
        }
        Ok(())
    }

    /// Carries out the outputs of a server, and ends its process after a graceful stop.
    pub(super) fn drain(&mut self, env: &mut Environment, host: HostId) -> Result<(), Violation> {
        let server = &mut self.servers[host.index() - 1];
        server.drain(env)?;
        if let Some(logic) = server.logic() {
            env.rooms
                .check_server(env.scheduler.now(), host, logic, server.disk())?;
        }
        if !server.logic().is_some_and(Logic::is_finished) {
            server.update_timer(&mut env.scheduler);
            return Ok(());
        }
        if !server.is_stopping() {
            return Err(Violation::new(
                Invariant::Sanity,
                format!("server {} stopped unexpectedly", host.0),
            ));
        }
        self.checker.check_log(env, server)?;
        self.kill(env, host);
        Ok(())
    }

    pub(super) fn kill(&mut self, env: &mut Environment, host: HostId) {
        if self.server(host).is_running() {
            self.server_mut(host).kill(env);
            self.checker.forget(host);
            self.record(env.now(), host, TraceAction::Crash);
        }
    }

    /// Crashes a server and schedules its restart. Does nothing if the crash would lose
    /// acknowledged entries on more replicas than the cluster can tolerate.
    pub(super) fn crash(
        &mut self,
        env: &mut Environment,
        host: HostId,
        loss: DataLoss,
        until: Micros,
    ) {
        let is_on_disk = env.config.plan.is_on_disk();
        let (name, loses_acknowledged) = match loss {
            DataLoss::Nothing => (KILLED, false),
            DataLoss::Power => ("power failures", !is_on_disk),
            DataLoss::Disk => ("lost disks", true),
            DataLoss::Record => ("corrupt records", true),
        };
        if loses_acknowledged && !self.keeps_quorum_without(env, host) {
            return;
        }
        self.note_fault(env.now(), host);
        env.report.count(name);
        // Only a machine that keeps running reports a closed port.
        if loss == DataLoss::Nothing && env.random.faults.chance(REPORTED_CRASH_SHARE) {
            schedule_notices(env, host);
        }
        self.kill(env, host);
        let unsynced = self.server(host).disk().unsynced();
        let surviving_writes = match loss {
            // The operating system has every acknowledged write.
            DataLoss::Nothing if !is_on_disk => unsynced,
            DataLoss::Nothing | DataLoss::Power => env.random.disks.index(unsynced + 1),
            DataLoss::Disk | DataLoss::Record => 0,
        };
        if loses_acknowledged && !env.has_bug(InjectedBug::WrongRestart) {
            self.record(env.now(), host, TraceAction::Lost);
            self.recreate(env, host);
        } else {
            self.server_mut(host).disk_mut().crash(surviving_writes);
        }
        if env.has_bug(InjectedBug::LostVote) {
            self.server_mut(host).disk_mut().forget_votes();
        }
        self.server_mut(host).set_enabled(true);
        env.scheduler.at(until, Recovery::Restart(host));
    }

    /// Turns a stopped server into a new replica with an empty disk.
    pub(super) fn recreate(&mut self, env: &Environment, host: HostId) {
        let (empty, incarnation) = (
            initial_group(env.config.plan.cluster.servers),
            self.next_incarnation(),
        );
        self.server_mut(host).recreate(vec![empty], incarnation);
    }

    /// Returns a new incarnation. Real ones are random, so these have no order either.
    pub(super) const fn next_incarnation(&mut self) -> u32 {
        self.last_incarnation = self.last_incarnation.wrapping_add(0x9e37_79b9);
        self.last_incarnation
    }

    /// Kills all servers, and keeps them stopped until [`Self::start_all`].
    pub(super) fn halt(&mut self, env: &mut Environment) {
        for host in self.hosts(SimulatedServer::is_running) {
            self.kill(env, host);
        }
        self.is_halted = true;
    }

    pub(super) fn start_all(&mut self, env: &mut Environment) -> Result<(), Violation> {
        // A restored cluster can repeat the terms of the one that it replaces.
        (self.is_halted, self.checker) = (false, ServerChecker::default());
        let mut hosts = self.hosts(SimulatedServer::is_enabled).into_iter();
        hosts.try_for_each(|host| self.restart(env, host))
    }

    pub(super) fn note_fault(&mut self, now: Micros, host: HostId) {
        self.failover.fault_at(now, &self.servers[host.index() - 1]);
    }

    pub(super) fn note_notice(&mut self, about: HostId) {
        if self.server(about).is_running() {
            self.checker.excuse_lease(about);
        }
    }

    pub(super) fn note_partition_healed(&mut self, now: Micros) {
        self.failover.partition_healed(now, &self.servers);
    }

    pub(super) fn update_failover(&mut self, env: &Environment) {
        self.failover.update(env, &self.servers);
    }

    /// Returns whether every known membership keeps a quorum of intact replicas without `host`.
    fn keeps_quorum_without(&self, env: &Environment, host: HostId) -> bool {
        let intact = self
            .servers
            .iter()
            .filter(|server| server.is_enabled() && server.host() != host);
        let intact: Vec<_> = intact.map(SimulatedServer::replica).collect();
        let mut statuses = self.servers.iter().filter_map(SimulatedServer::status);
        let mut directories = self
            .servers
            .iter()
            .filter_map(SimulatedServer::cluster_members);
        let room_survives = |(group, members): (GroupId, &Members)| {
            // A voter that has not stored its first copy of a room cannot vote there.
            let has_copy = |replica: &ReplicaId| {
                let image = self.server(HostId(replica.server().0)).disk().group(group);
                image.is_some_and(|image| !image.snapshot().members.voters.is_empty())
            };
            let intact: Vec<_> = intact.iter().copied().filter(has_copy).collect();

            let mut known = self
                .servers
                .iter()
                .filter_map(|server| server.logic()?.consensus().members(group));
            !members.voters.is_empty()
                && has_quorum(members, &intact)
                && known.all(|members| has_quorum(members, &intact))
        };
        // The directory's log may have placed a new room on a disk that is lost by now.
        let is_first_loss = (self.servers.iter()).all(|server| server.replica().incarnation() == 0);
        has_quorum(env.log.members(), &intact)
            && (is_first_loss || !env.rooms.is_creating())
            && env.rooms.groups().all(room_survives)
            && directories.all(|members| has_quorum(members, &intact))
            && statuses.all(|status| has_quorum(&status.members, &intact))
    }

    fn record(&mut self, now: Micros, host: HostId, action: TraceAction) {
        let server = &self.servers[host.index() - 1];
        if let Some(trace) = &mut self.trace
            && let Some(line) = trace_line(trace, now, &self.servers, server, action)
        {
            trace.add(server.replica(), line);
        }
    }
}
