//! A queue that releases each packet at its arrival time.

use std::{
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use synced_protocol::time::Micros;
use synced_testbed::{Due, EventQueue};

/// How often a waiting thread checks whether it should stop.
pub(super) const POLL: Duration = Duration::from_millis(50);

/// Packets by arrival time.
#[derive(Debug)]
pub(super) struct DelayQueue {
    packets: Mutex<EventQueue<Vec<u8>>>,
    changed: Condvar,
    started_at: Instant,
}

impl DelayQueue {
    pub(super) fn new() -> Self {
        Self {
            packets: Mutex::new(EventQueue::new()),
            changed: Condvar::new(),
            started_at: Instant::now(),
        }
    }

    /// Queues a packet for delivery after `delay`.
    pub(super) fn push(&self, delay: Duration, bytes: &[u8]) {
        let arrives_at = self.now() + Micros(delay.as_micros() as u64);
        self.lock().schedule(arrives_at, bytes.to_vec());
        self.changed.notify_one();
    }

    /// Waits up to one polling interval for a packet that is due.
    pub(super) fn pop(&self) -> Option<Vec<u8>> {
        let mut packets = self.lock();
        let wait = packets.next().map_or(POLL, |next| {
            Duration::from_micros(next.since(self.now()).0).min(POLL)
        });
        if !wait.is_zero() {
            let waited = self.changed.wait_timeout(packets, wait);
            packets = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        match packets.pop(self.now()) {
            Some((_, Due::Event(packet))) => Some(packet),
            _ => None,
        }
    }

    fn now(&self) -> Micros {
        Micros(self.started_at.elapsed().as_micros() as u64)
    }

    fn lock(&self) -> MutexGuard<'_, EventQueue<Vec<u8>>> {
        self.packets.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packets_leave_in_order_of_their_arrival_time() {
        let (delay_queue, begun) = (DelayQueue::new(), Instant::now());
        let delays = [20, 5, 5, 0].map(Duration::from_millis);
        for (number, delay) in (0..).zip(delays) {
            delay_queue.push(delay, &[number]);
        }
        let mut order = Vec::new();
        while order.len() < 4 {
            if let Some(bytes) = delay_queue.pop() {
                assert!(begun.elapsed() >= delays[usize::from(bytes[0])]);
                order.extend(bytes);
            }
        }
        assert_eq!(order, [3, 1, 2, 0]);
    }
}
