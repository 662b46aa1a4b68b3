//! Crashes of coordinators: the server that writes an entry crashes at one of the steps of its commit.

use synced_protocol::{shard::ShardChange, store::StoreWrite, time::Micros};

use super::Simulation;
use crate::{
    event::HostId,
    plan::DataLoss,
    server::{CommitStep, CrashPoint},
    system::{EntryHeader, SystemUnderTest},
};

/// Shortest and longest downtime, in microseconds: some are back before another is elected.
const DOWNTIME_US: [u64; 2] = [300, 100_000];
const STEPS: [CommitStep; 3] = [
    CommitStep::Appended,
    CommitStep::Committed,
    CommitStep::Merged,
];

impl<S: SystemUnderTest> Simulation<S> {
    /// Decides whether a server crashes in the commit of what it is about to store.
    pub(super) fn choose_crash_point(&mut self, host: HostId, write: &StoreWrite) -> Option<()> {
        let server = &mut self.servers[host.index() - 1];
        S::consensus(server.logic.as_mut()?)
            .position(write.group)?
            .last_led?;
        let (plan, entry) = (&self.plan.crashes, write.entries.last()?);
        let change = EntryHeader::of::<S::Oracle>(entry)?.shard_change;
        let probability = change
            .as_ref()
            .map_or(plan.in_change, |_| plan.in_shard_change);
        let name = match change {
            None => "coordinators crashed in a change",
            Some(ShardChange::Create { .. }) => "coordinators crashed creating a shard",
            Some(ShardChange::Open { .. }) => "coordinators crashed opening a shard",
            Some(ShardChange::Close) => "coordinators crashed closing a shard",
            Some(ShardChange::Begin) => "coordinators crashed beginning a term",
            Some(ShardChange::Assign(_) | ShardChange::Unassign { .. }) => {
                "coordinators crashed moving a subtree"
            }
        };
        let random = &mut self.random.faults;
        if probability > 0.0 && random.chance(probability) {
            server.crash_point = Some(CrashPoint {
                entry: (write.group, entry.index),
                name,
                step: *random.choose(&STEPS)?,
                sends: random.chance(0.5),
            });
        }
        Some(())
    }

    /// A server's crash point if it has got there, with the step that it has really reached.
    fn reached_crash_point(&mut self, host: HostId) -> Option<CrashPoint> {
        let server = &mut self.servers[host.index() - 1];
        let point = server.crash_point.filter(|_| self.now < self.end)?;
        let (logic, (group, index)) = (server.logic.as_mut()?, point.entry);
        let position = S::consensus(logic).position(group)?;
        let step = if position.last_led.is_none() {
            server.crash_point = None;
            return None;
        } else if S::merge_progress(logic, group).merged >= index {
            CommitStep::Merged
        } else if position.applied >= index {
            CommitStep::Committed
        } else {
            CommitStep::Appended
        };
        (step >= point.step).then_some(CrashPoint { step, ..point })
    }

    /// Whether a server crashes before it sends anything more.
    pub(super) fn is_silenced(&mut self, host: HostId) -> bool {
        self.reached_crash_point(host)
            .is_some_and(|point| !point.sends)
    }

    pub(super) fn crash_coordinator(&mut self, host: HostId) {
        let Some(point) = self.reached_crash_point(host) else {
            return;
        };
        self.report.count(point.name);
        self.report.count(match (point.step, point.sends) {
            (CommitStep::Appended, false) => "crashes with an entry appended",
            (CommitStep::Appended, true) => "crashes with an entry sent",
            (CommitStep::Committed, false) => "crashes with an entry committed",
            (CommitStep::Committed, true) => "crashes with a commit announced",
            (CommitStep::Merged, false) => "crashes with an entry merged",
            (CommitStep::Merged, true) => "crashes with an entry published",
        });
        let downtime = Micros(self.random.faults.between(DOWNTIME_US));
        self.crash(host, DataLoss::Nothing, self.now + downtime);
        self.update_electable();
    }
}
