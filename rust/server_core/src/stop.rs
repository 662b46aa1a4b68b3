//! Graceful shutdown.

use synced_protocol::{link::CloseCode, time::Micros};

use crate::{cluster::config::HANDOVER_MAX, server::Server, timers::Timer};

impl Server {
    /// Stops at once and closes all connections.
    pub fn stop(&mut self) {
        self.finished = true;
        let code = CloseCode::ServerStopping;
        for connection in std::mem::take(&mut self.connections).into_keys() {
            self.outbox.close(connection, code);
        }
    }

    /// Stops after leadership was transferred, if there is another server, but after [`HANDOVER_MAX`] at the latest. Players
    /// are told who leads then.
    pub fn begin_stop(&mut self, now: Micros) {
        let is_replaced = self.is_leader && self.log.transfer_leadership();
        if !is_replaced {
            return self.stop();
        }
        let by = now + HANDOVER_MAX;
        self.stop_deadline = Some(by);
        self.timers.set(by, Timer::Stop);
    }

    pub(crate) fn stop_if_replaced(&mut self) {
        let is_replaced = || !self.is_leader && self.log.leader().leader.is_some();
        if self.stop_deadline.is_some() && is_replaced() {
            self.stop();
        }
    }
}
