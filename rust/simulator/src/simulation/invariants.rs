//! Checks the invariants of a server after each of its inputs.

use synced_consensus::{GroupStatus, RaftRole};
use synced_protocol::id::LogIndex;

use super::Simulation;
use crate::{
    checker::{Invariant, Violation},
    event::HostId,
    system::{GROUP, SystemUnderTest},
    trace::TraceAction,
};

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn check_server(&mut self, host: HostId) -> Result<(), Violation> {
        self.check_applied(host)?;
        self.check_term(host)?;
        self.check_lease(host)?;
        if self.trace.is_some() {
            self.record(host, TraceAction::Step);
        }
        self.crash_in_commit(host);
        Ok(())
    }

    pub(super) fn check_applied(&mut self, host: HostId) -> Result<(), Violation> {
        self.check_log(host)
            .map_err(|violation| violation.found_at(format!("server {}", host.0)))?;
        let server = &mut self.servers[host.index() - 1];
        let Some(logic) = &mut server.logic else {
            return Ok(());
        };
        let (before, applied) = (server.applied, S::applied(logic));
        if applied == before {
            return Ok(());
        }
        if applied < before {
            let what = format!("server {} went back from {before} to {applied}", host.0);
            return Err(Violation::new(Invariant::OneHistory, what));
        }
        let digest = S::digest(logic);
        server.applied = applied;
        self.committed_log
            .check_state(applied, digest)
            .map_err(|violation| violation.found_at(server.id()))
    }

    fn check_log(&mut self, host: HostId) -> Result<(), Violation> {
        let server = &mut self.servers[host.index() - 1];
        let Some(logic) = &mut server.logic else {
            return Ok(());
        };
        let position = S::consensus(logic).position(GROUP);
        let committed = position.map_or(LogIndex::ZERO, |position| position.applied);
        let before = std::mem::replace(&mut server.committed, committed);
        if committed != before {
            self.check_entries(host, before)?;
        }
        Ok(())
    }

    /// Compares the newly committed entries of a server with the history .
    fn check_entries(&mut self, host: HostId, before: LogIndex) -> Result<(), Violation> {
        let status = self.status(host);
        let server = &self.servers[host.index() - 1];
        let disk = &server.disk;
        let (Some(status), Some(image)) = (status, disk.group(GROUP)) else {
            return Ok(());
        };
        // The server has failed: its last snapshot could not be stored, but is in its state.
        let is_unstored = disk.is_full() && status.snapshot > image.snapshot.index;
        let history = &mut self.committed_log;
        let first = if is_unstored {
            status.snapshot.min(history.last_committed()).next()
        } else {
            image.first_known()
        };
        if first > before.next() && before > LogIndex::ZERO {
            self.report.count("servers restored from a snapshot");
        }
        if status.applied > history.last_committed() && status.members != *history.members() {
            self.report.count("changes of members");
            history.set_members(status.members);
        }
        for index in (first.max(before.next()).0..=status.applied.0).map(LogIndex) {
            let Some(entry) = image.entry(index) else {
                let what = format!("{index} was applied, but never stored");
                return Err(Violation::new(Invariant::SaneStore, what));
            };
            history.commit(entry)?;
        }
        Ok(())
    }

    /// Checks Election Safety when a server has started a term.
    fn check_term(&mut self, host: HostId) -> Result<(), Violation> {
        if std::mem::take(&mut self.servers[host.index() - 1].began_term) {
            let status = self.status(host);
            if let Some(status) = status.filter(|status| status.role == RaftRole::Leader) {
                self.leaders.check(status.term, status.replica)?;
                self.report.count("elections won");
            }
        }
        Ok(())
    }

    fn check_lease(&mut self, host: HostId) -> Result<(), Violation> {
        if !self.holds_lease(host) {
            return Ok(());
        }
        if self.serving != Some(host) {
            for other in self.hosts() {
                if other != host && self.holds_lease(other) {
                    let what = format!("servers {} and {} both serve", other.0, host.0);
                    return Err(Violation::new(Invariant::OneLeader, what));
                }
            }
            self.serving = Some(host);
        }
        self.note_serving(host)
    }

    /// Whether a server holds a lease, by its own clock.
    pub(super) fn holds_lease(&mut self, host: HostId) -> bool {
        let now = self.now;
        let Some(server) = self.server_mut(host) else {
            return false;
        };
        let local = server.clock.read(now);
        let logic = server.logic.as_mut();
        logic.is_some_and(|logic| S::consensus(logic).holds_lease(GROUP, local))
    }

    /// The Raft status of a server in the session's group.
    pub(super) fn status(&mut self, host: HostId) -> Option<GroupStatus> {
        let logic = self.server_mut(host)?.logic.as_mut()?;
        S::consensus(logic).status(GROUP)
    }

    /// The session's leader of the latest term, if there is one.
    pub(super) fn leader(&mut self) -> Option<HostId> {
        let hosts = self.hosts().into_iter();
        let leads = hosts.filter_map(|host| {
            let status = self.status(host)?;
            (status.role == RaftRole::Leader).then_some((status.term, host))
        });
        leads.max().map(|(_, host)| host)
    }
}
