//! A thread-safe handle for changing a client's emulated network.

use std::sync::{
    Arc, Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};

use synced_protocol::time::Micros;

use super::conditions::{NetworkConditions, Schedule};
use crate::clock;

/// Emulates a network on all sockets of a client endpoint. Clones control the same network.
///
/// While the conditions are perfect, a packet costs two atomic loads and is not copied.
#[derive(Debug, Clone)]
pub struct NetworkConditioner(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    /// Whether the schedule may affect packets. It is written only under the schedule's lock.
    is_active: AtomicBool,
    schedule: Mutex<Schedule>,
    next_seed: AtomicU64,
}

impl NetworkConditioner {
    /// Creates a conditioner with perfect conditions. `seed` determines the random loss and jitter.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(Arc::new(Shared {
            is_active: AtomicBool::new(false),
            schedule: Mutex::default(),
            next_seed: AtomicU64::new(seed),
        }))
    }

    /// Sets the conditions for future packets, and restarts the outage interval. Packets in flight
    /// keep their arrival time.
    pub fn set(&self, conditions: NetworkConditions) {
        self.change(|schedule, now| schedule.set(now, conditions));
    }

    /// Drops all packets for `length`, starting now. Replaces any earlier one-off outage.
    pub fn begin_outage(&self, length: Micros) {
        self.change(|schedule, now| schedule.begin_outage(now, length));
    }

    pub(super) fn is_active(&self) -> bool {
        self.0.is_active.load(Relaxed)
    }

    /// The conditions for a packet at `now`. Deactivates the conditioner once it no longer affects
    /// packets.
    pub(super) fn conditions_at(&self, now: Micros) -> NetworkConditions {
        let schedule = self.schedule();
        self.0.is_active.store(!schedule.is_idle(now), Relaxed);
        schedule.at(now)
    }

    /// A different seed for each direction of each socket.
    pub(super) fn next_seed(&self) -> u64 {
        self.0.next_seed.fetch_add(1, Relaxed)
    }

    fn change(&self, change: impl FnOnce(&mut Schedule, Micros)) {
        let (mut schedule, now) = (self.schedule(), clock::now());
        change(&mut schedule, now);
        self.0.is_active.store(!schedule.is_idle(now), Relaxed);
    }

    fn schedule(&self) -> MutexGuard<'_, Schedule> {
        let schedule = self.0.schedule.lock();
        schedule.unwrap_or_else(PoisonError::into_inner)
    }
}
