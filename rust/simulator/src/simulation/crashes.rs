//! Crashes: servers stop, lose writes or their disk, and restart.

use synced_protocol::{id::ReplicaId, time::Micros};

use super::Simulation;
use crate::{
    bug::InjectedBug,
    checker::Violation,
    event::{HostId, Recovery},
    plan::{DataLoss, DurabilityKind},
    system::SystemUnderTest,
    trace::TraceAction,
};

/// Shortest and longest downtime after a crash that follows a vote, in microseconds.
const DOWNTIME_AFTER_VOTE_US: [u64; 2] = [300, 5_000];

impl<S: SystemUnderTest> Simulation<S> {
    /// Ends the process and its connections.
    pub(super) fn kill(&mut self, host: HostId) {
        let Some(server) = self.server_mut(host) else {
            return;
        };
        if server.logic.is_none() {
            return;
        }
        server.end();
        let (scheduler, now) = (&mut self.scheduler, self.now);
        scheduler.set_timer(host.index(), None);
        self.network.forget_host(scheduler, now, host);
        self.record(host, TraceAction::Crash);
    }

    pub(super) fn crash(&mut self, host: HostId, loss: DataLoss, until: Micros) {
        let loses_acknowledged = self.loses_acknowledged(loss);
        if loses_acknowledged && !self.keeps_quorum_without(host) {
            return;
        }
        self.note_leader_fault(host);
        self.report.count(match loss {
            DataLoss::Nothing => "processes killed",
            DataLoss::Power => "losses of power",
            DataLoss::Disk => "losses of a disk",
            DataLoss::Record => "broken records",
        });
        self.kill(host);
        let survived = self.surviving_writes(host, loss);
        if loses_acknowledged && self.bug != Some(InjectedBug::WrongRestart) {
            self.record(host, TraceAction::Lost);
            self.recreate(host);
        } else {
            self.servers[host.index() - 1].disk.crash(survived);
        }
        if self.bug == Some(InjectedBug::LostVote) {
            self.servers[host.index() - 1].disk.forget_votes();
        }
        self.servers[host.index() - 1].is_wanted = true;
        self.schedule_recovery(until, Recovery::Restart(host));
    }

    /// How many of the writes that are not durable survive a crash.
    fn surviving_writes(&mut self, host: HostId, loss: DataLoss) -> usize {
        let unsynced = self.servers[host.index() - 1].disk.unsynced();
        let is_memory = !self.is_on_disk();
        match loss {
            // The operating system has every acknowledged write.
            DataLoss::Nothing if is_memory => unsynced,
            DataLoss::Nothing | DataLoss::Power => self.random.disks.index(unsynced + 1),
            DataLoss::Disk | DataLoss::Record => 0,
        }
    }

    pub(super) fn is_on_disk(&self) -> bool {
        self.plan.cluster.durability == DurabilityKind::QuorumDisk
    }

    /// Whether acknowledged entries are lost, so that the server must restart as a new replica.
    fn loses_acknowledged(&self, loss: DataLoss) -> bool {
        match loss {
            DataLoss::Nothing => false,
            DataLoss::Power => !self.is_on_disk(),
            DataLoss::Disk | DataLoss::Record => true,
        }
    }

    /// Whether every known membership keeps a quorum of replicas that have lost nothing.
    fn keeps_quorum_without(&mut self, host: HostId) -> bool {
        let kept = self.servers.iter().filter(|server| server.is_wanted);
        let mut current: Vec<_> = kept.map(|server| server.replica).collect();
        current.retain(|replica| replica.server().0 != host.0);
        let mut views = vec![self.committed_log.members().clone()];
        for other in self.hosts() {
            views.extend(self.status(other).map(|status| status.members));
        }
        let survives = |voters: &[ReplicaId]| {
            let remaining = voters.iter().filter(|voter| current.contains(voter));
            voters.is_empty() || remaining.count() > voters.len() / 2
        };
        views
            .iter()
            .all(|members| survives(&members.voters) && survives(&members.outgoing))
    }

    pub(super) fn restart(&mut self, host: HostId) -> Result<(), Violation> {
        if self
            .server(host)
            .is_some_and(|server| server.logic.is_some())
        {
            // After a full disk, the process still runs but no longer participates.
            if !self.servers[host.index() - 1].disk.is_full() {
                return Ok(());
            }
            self.kill(host);
        }
        self.boot(host)
    }

    pub(super) fn crash_voter(&mut self, host: HostId) {
        if self.now < self.end && self.server(host).is_some_and(|s| s.is_awake()) {
            let downtime = Micros(self.random.faults.between(DOWNTIME_AFTER_VOTE_US));
            self.crash(host, DataLoss::Nothing, self.now + downtime);
        }
    }
}
