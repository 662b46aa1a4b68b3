//! The work of an address: what its requests are priced at, and the time that they really took.
//!
//! Prices and times fill separate buckets, and the emptier one decides. A price that is too low
//! thus gains nothing, and cannot be offset by requests whose price is too high.

use std::mem;

use synced_protocol::{
    link::{Task, TaskObserver},
    message::NetworkHash,
    rate_limit::{Idle, RateLimit, TokenBucket},
    time::Micros,
};

use super::price;
use crate::config::{NETWORK_DATAGRAM_TIME, NETWORK_WORK, WORK_DEBT_MAX};

/// A task of this length may have been a pause of a virtual machine, which can count as CPU time.
const PAUSE_MIN: Micros = Micros::from_millis(50);
/// One such task of an address is free in this interval.
const PAUSE_INTERVAL: Micros = Micros::from_secs(60);

/// What one address has left of the server's thread.
#[derive(Debug)]
pub(super) struct WorkBudget {
    priced: TokenBucket,
    request_time: TokenBucket,
    datagram_time: TokenBucket,
    pauses: TokenBucket,
}

impl WorkBudget {
    pub(super) const fn new(now: Micros) -> Self {
        Self {
            priced: TokenBucket::new(NETWORK_WORK, now),
            request_time: TokenBucket::new(NETWORK_WORK, now),
            datagram_time: TokenBucket::new(NETWORK_DATAGRAM_TIME, now),
            pauses: TokenBucket::new(RateLimit::of_interval(PAUSE_INTERVAL, 1), now),
        }
    }

    /// Charges a price. Returns `false` if the debt is too large for the address to stay connected.
    pub(super) fn charge(&mut self, now: Micros, work: usize) -> bool {
        self.priced.overdraw(now, work);
        self.debt(now) < WORK_DEBT_MAX.into()
    }

    pub(super) fn charge_time(&mut self, now: Micros, task: Task, time: Micros) {
        if time >= PAUSE_MIN && self.pauses.take(now, PAUSE_INTERVAL.0 as usize) {
            return;
        }
        let bucket = match task {
            Task::Request(_) => &mut self.request_time,
            Task::Datagram(_) => &mut self.datagram_time,
        };
        bucket.overdraw(now, time.0 as usize);
    }

    pub(super) fn debt(&self, now: Micros) -> u64 {
        self.priced.debt(now).max(self.request_time.debt(now))
    }

    /// Returns the time at which the debt is paid, or `None` if there is none.
    pub(super) fn indebted_until(&self, now: Micros) -> Option<Micros> {
        let is_paid = self.priced.has(now, 0) && self.request_time.has(now, 0);
        (!is_paid).then(|| self.priced.ready_at(0).max(self.request_time.ready_at(0)))
    }

    /// The part of the burst that is left, in percent.
    pub(super) fn percent(&self, now: Micros) -> u64 {
        self.priced.percent(now).min(self.request_time.percent(now))
    }

    pub(super) fn has_datagram_time(&self, now: Micros) -> bool {
        self.datagram_time.has(now, 0)
    }
}

impl Idle for WorkBudget {
    fn is_idle(&self, now: Micros) -> bool {
        [
            self.priced,
            self.request_time,
            self.datagram_time,
            self.pauses,
        ]
        .is_idle(now)
    }
}

/// Follows for whom the server is working.
#[derive(Debug, Default)]
pub(super) struct TaskMeter {
    task: Option<Task>,
    /// The count of [visits](synced_world::visits) when the task began.
    visits: u64,
    observer: Option<TaskObserver>,
}

impl TaskMeter {
    pub(super) const fn set_observer(&mut self, observer: TaskObserver) {
        self.observer = Some(observer);
    }

    /// Returns the previous task, and the price of its visits so far.
    pub(super) fn switch(&mut self, next: Option<Task>) -> (Option<Task>, usize) {
        let next = next.filter(|task| task.network() != NetworkHash::UNKNOWN);
        let previous = mem::replace(&mut self.task, next);
        if previous == next {
            return (previous, 0);
        }
        if let Some(observer) = self.observer {
            observer(next);
        }
        let before = mem::replace(&mut self.visits, synced_world::visits());
        (previous, price::visits(self.visits.wrapping_sub(before)))
    }
}
