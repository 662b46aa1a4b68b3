//! The leader crashes at one of the steps of a commit.

use synced_protocol::{
    store::{EntryKind, StoreWrite},
    time::Micros,
};

use super::Simulation;
use crate::{
    event::HostId,
    plan::DataLoss,
    server::{CommitStep, CrashPoint},
    system::{GROUP, SystemUnderTest},
};

/// Shortest and longest downtime, in microseconds: some are back before another is elected.
const DOWNTIME_US: [u64; 2] = [300, 100_000];
const STEPS: [CommitStep; 2] = [CommitStep::Appended, CommitStep::Committed];

impl<S: SystemUnderTest> Simulation<S> {
    /// Decides whether a server crashes in the commit of what it is about to store.
    pub(super) fn choose_crash_point(&mut self, host: HostId, write: &StoreWrite) -> Option<()> {
        let server = &mut self.servers[host.index() - 1];
        S::consensus(server.logic.as_mut()?)
            .position(write.group)?
            .last_led?;
        let entry = write.entries.last()?;
        let is_change = entry.kind == EntryKind::Normal && !entry.data.is_empty();
        let random = &mut self.random.faults;
        if is_change && random.chance(self.plan.crashes.in_commit) {
            server.crash_point = Some(CrashPoint {
                entry: entry.index,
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
        let (logic, index) = (server.logic.as_mut()?, point.entry);
        let position = S::consensus(logic).position(GROUP)?;
        let step = if position.last_led.is_none() {
            server.crash_point = None;
            return None;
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

    pub(super) fn crash_in_commit(&mut self, host: HostId) {
        let Some(point) = self.reached_crash_point(host) else {
            return;
        };

        self.report.count(match (point.step, point.sends) {
            (CommitStep::Appended, false) => "crashes with an entry appended",
            (CommitStep::Appended, true) => "crashes with an entry sent",
            (CommitStep::Committed, false) => "crashes with an entry committed",
            (CommitStep::Committed, true) => "crashes with a commit announced",
        });
        let downtime = Micros(self.random.faults.between(DOWNTIME_US));
        self.crash(host, DataLoss::Nothing, self.now + downtime);
        self.update_electable();
    }
}
