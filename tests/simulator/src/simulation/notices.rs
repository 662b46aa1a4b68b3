//! Notices of a closed port, after a crash or as a fault of their own.

use synced_protocol::time::Micros;
use synced_testbed::HostId;

use super::{environment::Environment, event::SimulatorEvent};

/// The ranges of the delay of a notice. A late one may arrive after the server's restart.
const PROMPT_NOTICE_US: [u64; 2] = [100, 3_000];
const LATE_NOTICE_US: [u64; 2] = [3_000, 300_000];

/// Tells the peers and players of a server that its port is closed. Some notices are late or lost.
pub(super) fn schedule_notices(env: &mut Environment, server: HostId) {
    for (host, notice) in env.transport.port_notices(server) {
        let random = &mut env.random.faults;
        let delay_us = match random.below(10) {
            0 => continue,
            1 => LATE_NOTICE_US,
            _ => PROMPT_NOTICE_US,
        };
        let delay = Micros(random.between(delay_us));
        env.scheduler
            .after(delay, SimulatorEvent::Notice(host, notice));
    }
}
