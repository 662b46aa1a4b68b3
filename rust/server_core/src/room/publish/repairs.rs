//! The players who have reported a wrong world, and how often each may do so.

use std::collections::BTreeMap;

use synced_protocol::{
    link::ConnectionId,
    rate_limit::{RateLimit, TokenBucket},
    sketch::{Epsilon, Occasion},
    time::Micros,
};

use crate::config::REPAIR_INTERVAL;

/// How long a repair waits if the player still has frames in its backlog.
const RETRY: Micros = Micros::from_millis(20);

#[derive(Debug, Default)]
pub(super) struct Repairs {
    /// The occasion of each waiting repair, and the time from which it may begin.
    waiting: BTreeMap<ConnectionId, (Occasion, Micros)>,
    rates: BTreeMap<ConnectionId, TokenBucket>,
}

impl Repairs {
    /// Queues a repair. A player can have all rounds and a snapshot without waiting.
    pub(super) fn add(
        &mut self,
        now: Micros,
        id: ConnectionId,
        occasion: Occasion,
        epsilon: Epsilon,
    ) {
        self.waiting.entry(id).or_insert_with(|| {
            let limit = RateLimit::of_interval(REPAIR_INTERVAL, u32::from(epsilon.rounds()) + 1);
            let rate = self.rates.entry(id).or_insert(TokenBucket::new(limit, now));
            rate.overdraw(now, REPAIR_INTERVAL.0 as usize);
            (occasion, rate.ready_at(0))
        });
    }

    pub(super) fn remove(&mut self, id: ConnectionId) {
        self.waiting.remove(&id);
        self.rates.remove(&id);
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.waiting.values().map(|(_, due_at)| *due_at).min()
    }

    /// Takes a repair that is due, and postpones those for which `is_busy` holds.
    pub(super) fn pop_due(
        &mut self,
        now: Micros,
        is_busy: impl Fn(ConnectionId) -> bool,
    ) -> Option<(ConnectionId, Occasion)> {
        let is_ready = |id: &ConnectionId, (_, due_at): &mut (Occasion, Micros)| {
            if *due_at <= now && is_busy(*id) {
                *due_at = now + RETRY;
            }
            *due_at <= now
        };
        self.waiting
            .extract_if(.., is_ready)
            .next()
            .map(|(id, (occasion, _))| (id, occasion))
    }
}
