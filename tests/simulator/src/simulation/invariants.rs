//! Checks the invariants of a server after each of its inputs.

use std::collections::{BTreeMap, BTreeSet};

use synced_consensus::RaftRole;
use synced_protocol::{id::LogIndex, time::Micros};
use synced_server_core::cluster::config::DOWNTIME_MAX;
use synced_testbed::HostId;

use super::{
    environment::Environment,
    server::{EPOCH, SimulatedServer},
};
use crate::{
    checker::{Invariant, Leaders, Violation},
    system::GROUP,
};

#[derive(Debug, Default)]
pub(super) struct ServerChecker {
    progress: BTreeMap<HostId, Progress>,
    leaders: Leaders,
    /// The last server that held the lease.
    lease_holder: Option<HostId>,
    /// The servers whose present process was falsely reported as crashed.
    misreported: BTreeSet<HostId>,
}

/// How far the current process of a server has been checked.
#[derive(Debug, Default, Clone, Copy)]
struct Progress {
    committed: LogIndex,
    applied: LogIndex,
}

impl ServerChecker {
    pub(super) fn applied(&self, host: HostId) -> LogIndex {
        self.progress
            .get(&host)
            .map_or(LogIndex::ZERO, |progress| progress.applied)
    }

    /// Forgets the progress of a server whose process has ended.
    pub(super) fn forget(&mut self, host: HostId) {
        self.progress.remove(&host);
        self.misreported.remove(&host);
    }

    /// Allows a server's lease to overlap with another, because a false notice ends promises early.
    pub(super) fn excuse_lease(&mut self, host: HostId) {
        self.misreported.insert(host);
    }

    pub(super) fn misreported(&self) -> Vec<HostId> {
        self.misreported.iter().copied().collect()
    }

    /// Compares a server's new commits and its state with the reference log.
    pub(super) fn check_log(
        &mut self,
        env: &mut Environment,
        server: &SimulatedServer,
    ) -> Result<(), Violation> {
        let Some(logic) = server.logic() else {
            return Ok(());
        };
        let Some(position) = logic.consensus().position(GROUP) else {
            // The server has left the group and deleted its replica.
            self.forget(server.host());
            return Ok(());
        };
        let (committed, applied) = (position.applied, logic.world().log_index());
        let before = self
            .progress
            .insert(server.host(), Progress { committed, applied })
            .unwrap_or_default();
        let locate = |violation: Violation| violation.found_at(server.replica().server());
        if committed != before.committed {
            check_entries(env, server, before.committed).map_err(locate)?;
        }
        if applied < before.applied {
            let what = format!(
                "the applied index fell from {} to {applied}",
                before.applied
            );
            return Err(locate(Violation::new(Invariant::OneHistory, what)));
        }
        if applied > before.applied {
            env.log
                .check_state(applied, logic.world().replica_digest())
                .map_err(locate)?;
        }
        Ok(())
    }

    /// Checks Election Safety after a server has stored an entry of a new term.
    pub(super) fn check_term(
        &mut self,
        env: &mut Environment,
        server: &SimulatedServer,
    ) -> Result<(), Violation> {
        if let Some(status) = server
            .status()
            .filter(|status| status.role == RaftRole::Leader)
        {
            self.leaders.check(status.term, status.replica)?;
            env.report.count("elections won");
        }
        Ok(())
    }

    /// Checks that no server but `holder` holds the lease.
    pub(super) fn check_lease(
        &mut self,
        now: Micros,
        servers: &[SimulatedServer],
        holder: HostId,
    ) -> Result<(), Violation> {
        if self.lease_holder.replace(holder) != Some(holder)
            && let Some(other) = servers
                .iter()
                .find(|other| other.host() != holder && other.holds_lease(now))
            && !self.misreported.contains(&holder)
            && !self.misreported.contains(&other.host())
        {
            let what = format!(
                "servers {} and {} both hold the lease",
                other.host().0,
                holder.0
            );
            return Err(Violation::new(Invariant::OneLeader, what));
        }
        Ok(())
    }
}

/// Checks that a server which acts on session time has not taken it from a wrong wall clock.
pub(super) fn check_time(now: Micros, server: &SimulatedServer) -> Result<(), Violation> {
    let Some(logic) = server.logic() else {
        return Ok(());
    };
    let error_us = logic
        .session_time(server.local(now))
        .offset_from(EPOCH + now);
    if error_us.unsigned_abs() > DOWNTIME_MAX.0 && logic.serves(server.local(now)) {
        let what = format!(
            "the session time of server {} is off by {error_us} us",
            server.host().0
        );
        return Err(Violation::new(Invariant::TrueTime, what));
    }
    Ok(())
}

fn check_entries(
    env: &mut Environment,
    server: &SimulatedServer,
    before: LogIndex,
) -> Result<(), Violation> {
    let (Some(status), Some(image)) = (server.status(), server.disk().group(GROUP)) else {
        return Ok(());
    };
    // A server with a full disk may have applied a snapshot that it could not store.
    let first = if server.disk().is_full() && status.snapshot > image.snapshot().index {
        status.snapshot.min(env.log.last_committed()).next()
    } else {
        image.first_known()
    };
    if first > before.next() && before > LogIndex::ZERO {
        env.report.count("servers restored from a snapshot");
    }
    if status.applied > env.log.last_committed() && status.members != *env.log.members() {
        env.report.count("membership changes");
        env.log.set_members(status.members);
    }
    for index in (first.max(before.next()).0..=status.applied.0).map(LogIndex) {
        let Some(entry) = image.entry(index) else {
            return Err(Violation::new(
                Invariant::SaneStore,
                format!("{index} was applied, but never stored"),
            ));
        };
        env.log.commit(entry)?;
    }
    Ok(())
}
