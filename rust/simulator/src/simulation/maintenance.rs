//! Maintenance by an operator: leadership transfers,  added servers, rolling restarts with upgrades.

use synced_protocol::time::Micros;

use super::Simulation;
use crate::{
    checker::Violation,
    event::{HostId, Recovery},
    system::{AdminRequest, SystemUnderTest},
};

/// Time for a graceful stop.
const STOP_TIMEOUT: Micros = Micros::from_millis(50);
/// Downtime of each server in a rolling restart.
const DOWNTIME: Micros = Micros::from_millis(100);
/// Time from stopping one server to the next.
const NEXT_RESTART: Micros = Micros::from_millis(400);

impl<S: SystemUnderTest> Simulation<S> {
    pub(super) fn start_added_servers(&mut self) -> Result<(), Violation> {
        for id in self.wanted.clone() {
            let host = HostId(id);
            if id > self.plan.cluster.servers && !self.servers[host.index() - 1].is_wanted {
                self.recreate(host);
                self.servers[host.index() - 1].is_wanted = true;
                self.boot(host)?;
            }
        }
        Ok(())
    }

    pub(super) fn transfer(&mut self) -> Result<(), Violation> {
        match self.leader() {
            Some(leader) => self.send_request(leader, &AdminRequest::Transfer),
            None => Ok(()),
        }
    }

    /// One step of a rolling restart: requests a graceful stop, or restarts the server with another version of the peer protocol.
    pub(super) fn rolling_restart(&mut self, step: u16) -> Result<(), Violation> {
        let host = HostId(step.div_ceil(2));
        if host.0 > self.plan.cluster.servers {
            return Ok(());
        }
        let now = self.now;
        let is_stop = step % 2 == 1;
        let Some(server) = self.server_mut(host) else {
            return Ok(());
        };
        if is_stop {
            let local = server.clock.read(now);
            if let Some(logic) = server.logic.as_mut().filter(|_| server.stalls == 0) {
                S::begin_stop(logic, local);
                server.is_stopping = true;
                self.drain_server(host)?;
            }
            self.schedule_recovery(now + STOP_TIMEOUT, Recovery::RollingRestart(step + 1));
            return Ok(());
        }
        if server.logic.is_some() || server.is_stopping {
            server.is_upgraded = !server.is_upgraded;
            self.kill(host);
            self.servers[host.index() - 1].disk.sync_all();
            self.schedule_recovery(now + DOWNTIME, Recovery::Restart(host));
        }
        if !self.is_converging {
            self.schedule_recovery(now + NEXT_RESTART, Recovery::RollingRestart(step + 1));
        }
        Ok(())
    }
}
