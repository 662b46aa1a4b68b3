//! Per-server backoff for failed standby connections.

use std::collections::BTreeMap;

use synced_protocol::{id::ServerId, time::Micros};

use crate::limits::{STANDBY_RETRY_MAX, STANDBY_RETRY_MIN};

/// Servers that could not be reached, and when to retry them.
#[derive(Debug, Default)]
pub(super) struct StandbyBackoff {
    servers: BTreeMap<ServerId, ServerFailures>,
}

#[derive(Debug, Clone, Copy, Default)]
struct ServerFailures {
    count: u32,
    until: Micros,
}

impl StandbyBackoff {
    pub(super) fn failed(&mut self, now: Micros, server: ServerId) {
        let failures = self.servers.entry(server).or_default();
        let wait = STANDBY_RETRY_MIN.0 << failures.count.min(16);
        failures.count = failures.count.saturating_add(1);
        failures.until = now + Micros(wait).min(STANDBY_RETRY_MAX);
    }

    pub(super) fn reached(&mut self, server: ServerId) {
        self.servers.remove(&server);
    }

    /// Drops servers that were removed from the cluster.
    pub(super) fn retain(&mut self, keep: impl Fn(ServerId) -> bool) {
        self.servers.retain(|server, _| keep(*server));
    }

    pub(super) fn until(&self, server: ServerId) -> Micros {
        let failures = self.servers.get(&server);
        failures.map_or(Micros::ZERO, |failures| failures.until)
    }
}
