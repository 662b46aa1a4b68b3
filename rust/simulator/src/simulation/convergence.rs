//! Convergence: ends all faults, and checks that all servers and players reach the same state in bounded time.

use synced_protocol::{id::LogIndex, link::Logic, time::Micros};

use super::Simulation;
use crate::{
    checker::{Invariant, Violation},
    event::Recovery,
    system::{Player, SystemUnderTest},
    trace::replica_name,
};

/// The time limit after the last fault.
pub const CONVERGENCE_TIMEOUT: Micros = Micros::from_secs(20);
/// How long players continue to act after the last fault.
const ACT_TIME: Micros = Micros::from_millis(500);
/// Time between two checks.
const CHECK_INTERVAL: Micros = Micros::from_millis(20);

impl<S: SystemUnderTest> Simulation<S> {
    /// Until when players act.
    pub(super) fn acts_until(&self) -> Micros {
        self.end + ACT_TIME
    }

    pub(super) fn converge(&mut self) -> Result<(), Violation> {
        self.check_failures()?;
        self.end_all_faults()?;
        let mut until = self.acts_until();
        self.run_until(until)?;
        while let Some(what) = self.not_converged() {
            if self.now > self.end + CONVERGENCE_TIMEOUT {
                let what = format!("{what}{}", self.server_summary());
                return Err(Violation::new(Invariant::Progress, what));
            }
            until = until + CHECK_INTERVAL;
            self.run_until(until)?;
        }
        self.check_states()?;
        self.measure_clock_errors();
        self.observations.check_final(&self.committed_log)
    }

    /// A server may fail only if its disk is full.
    fn check_failures(&mut self) -> Result<(), Violation> {
        for host in self.hosts() {
            let failure = self.status(host).and_then(|status| status.failure);
            let is_full = self
                .server(host)
                .is_some_and(|server| server.disk.is_full());
            if let Some(failure) = failure.filter(|_| !is_full) {
                let what = format!("server {} takes no part any more: {failure}", host.0);
                return Err(Violation::new(Invariant::Sanity, what));
            }
        }
        Ok(())
    }

    fn end_all_faults(&mut self) -> Result<(), Violation> {
        self.is_converging = true;
        self.wanted = (1..=self.plan.cluster.servers).collect();
        self.heal_network();
        for host in self.hosts() {
            let server = &mut self.servers[host.index() - 1];
            server.disk_delay = Micros::ZERO;
            if server.stalls > 0 {
                server.stalls = 1;
                self.resume(host)?;
            }
            let server = &self.servers[host.index() - 1];
            if server.is_wanted && server.logic.is_none() {
                self.recover(Recovery::Restart(host))?;
            }
        }
        Ok(())
    }

    /// What has not converged yet; `None` if everything has.
    fn not_converged(&mut self) -> Option<String> {
        if self.leader().is_none() {
            return Some("nobody leads".to_owned());
        }
        if !self.has_wanted_members() {
            let members = self.leader().and_then(|leader| self.status(leader));
            return Some(format!("the members are {:?}", members.map(|s| s.members)));
        }

        for slot in &self.slots {
            let Some(logic) = &slot.logic else {
                return Some(format!("player {} is not back", slot.number));
            };
            if logic.pending() > 0 && !logic.is_finished() {
                let (number, pending) = (slot.number, logic.pending());
                return Some(format!("player {number} waits for {pending} proposals"));
            }
        }
        let last = self.last_applied();
        let wanted = self
            .servers
            .iter()
            .filter(|s| self.wanted.contains(&s.host.0));
        let behind = wanted.filter(|server| server.applied < last);
        let behind: Vec<_> = behind.map(|s| (s.host.0, s.applied.0)).collect();
        if !behind.is_empty() {
            return Some(format!("{last} has not come to {behind:?}"));
        }
        self.outdated_player(last)
    }

    /// The state of all servers, for the report.
    fn server_summary(&mut self) -> String {
        let summaries = self.hosts().into_iter().filter_map(|host| {
            let status = self.status(host)?;
            let serves = if self.holds_lease(host) {
                ", serves"
            } else {
                ""
            };

            let (name, term) = (replica_name(status.replica), status.term.0);
            let (role, last, committed) = (status.role, status.last.0, status.committed.0);
            Some(format!(
                "\n  {name}: {role:?} of term {term}{serves}, log {last}, committed {committed}"
            ))
        });
        summaries.collect()
    }

    /// A player who does not see the final state yet.
    fn outdated_player(&self, last: LogIndex) -> Option<String> {
        let expected = self.committed_log.view(last)?;
        let views = self.slots.iter().filter_map(|slot| {
            let logic = slot.logic.as_ref().filter(|logic| !logic.is_finished())?;
            Some((slot.number, logic.view()?))
        });
        let mut outdated = views.filter(|(_, (_, digest))| *digest != expected);
        let (number, (index, _)) = outdated.next()?;
        Some(format!(
            "player {number} sees {index}, and not what {last} comes to"
        ))
    }

    fn measure_clock_errors(&mut self) {
        let now = self.now;
        let Some(leader) = self.leader().and_then(|leader| self.server(leader)) else {
            return;
        };
        let local = leader.clock.read(now);
        let logic = leader.logic.as_ref();
        let Some(truth) = logic.and_then(|logic| S::session_time(logic, local)) else {
            return;
        };
        let errors = self.slots.iter().filter_map(|slot| {
            let estimate = slot.logic.as_ref()?.session_time(slot.clock.read(now))?;
            Some(estimate.offset_from(truth).unsigned_abs())
        });
        self.report.clock_errors_us = errors.collect();
    }

    fn check_states(&mut self) -> Result<(), Violation> {
        for server in &mut self.servers {
            let Some(logic) = server
                .logic
                .as_mut()
                .filter(|_| self.wanted.contains(&server.host.0))
            else {
                continue;
            };
            let digest = S::digest(logic);
            self.committed_log.check_state(server.applied, digest)?;
        }
        Ok(())
    }
}
