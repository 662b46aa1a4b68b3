//! Virtual time, and the events and timers that advance it.

use synced_protocol::time::Micros;

use crate::{
    event_queue::{Due, EventQueue},
    host::HostId,
};

/// Delivers events of type `E` in the order of virtual time. Each host also has one timer, with the
/// host's index.
#[derive(Debug)]
pub struct Scheduler<E> {
    queue: EventQueue<E>,
    now: Micros,
}

impl<E> Scheduler<E> {
    /// Creates a scheduler without events, whose virtual time is `now`.
    #[must_use]
    pub const fn starting_at(now: Micros) -> Self {
        Self {
            queue: EventQueue::new(),
            now,
        }
    }

    /// Returns the virtual time.
    #[must_use]
    pub const fn now(&self) -> Micros {
        self.now
    }

    /// Schedules an event. It follows all events that are already scheduled for the same time.
    pub fn at(&mut self, at: Micros, event: impl Into<E>) {
        self.queue.schedule(at, event.into());
    }

    /// Like [`Self::at`], but relative to the virtual time.
    pub fn after(&mut self, delay: Micros, event: impl Into<E>) {
        self.at(self.now + delay, event);
    }

    /// Replaces or cancels the timer of a host.
    pub fn set_timer(&mut self, host: HostId, at: Option<Micros>) {
        self.queue.set_timer(host.index(), at);
    }

    /// Advances to the next event and returns it, or advances to `until` if none is due by then.
    pub fn pop(&mut self, until: Micros) -> Option<Due<E>> {
        let (at, due) = self.queue.pop(until).unzip();
        self.now = self.now.max(at.unwrap_or(until));
        due
    }
}
