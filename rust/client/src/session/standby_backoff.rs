//! Per-server backoff for failed standby connections.

use std::collections::BTreeMap;

use synced_protocol::{
    id::{ServerId, mix},
    time::Micros,
};

use crate::limits::{STANDBY_RETRY_MAX, STANDBY_RETRY_MIN, STANDBY_SPREAD};

/// Servers that could not be reached, and when to retry them.
#[derive(Debug, Default)]
pub(super) struct StandbyBackoff {
    servers: BTreeMap<ServerId, ServerFailures>,
    /// The time until which a used standby connection is not replaced.
    paused_until: Micros,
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

    /// Postpones new standby connections after a lost server. All of its clients have lost it at
    /// once, and their handshakes would delay the elections. `seed` spreads them over time.
    pub(super) fn pause(&mut self, now: Micros, seed: u64) {
        self.paused_until = now + STANDBY_RETRY_MIN + Micros(mix(seed) % STANDBY_SPREAD.0);
    }

    pub(super) const fn paused_until(&self) -> Micros {
        self.paused_until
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
