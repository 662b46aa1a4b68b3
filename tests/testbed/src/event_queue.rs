//! The event queue: a priority queue by virtual time. Events at the same time are delivered in the
//! order in which they were scheduled.

use std::{cmp::Reverse, collections::BinaryHeap};

use synced_protocol::time::Micros;

/// An event queue with timers.
///
/// Deadlines change far more often than they expire, so each host has one timer outside the heap,
/// which a new deadline overwrites.
#[derive(Debug)]
pub struct EventQueue<T> {
    /// Keys with an index into `slots`, so that the heap does not move the events.
    heap: BinaryHeap<Reverse<(Key, u32)>>,
    slots: Vec<Option<T>>,
    free: Vec<u32>,
    timers: Vec<Key>,
    /// The index of the earliest timer.
    first: usize,
    scheduled: u64,
}

/// An expired timer or a due event.
#[derive(Debug, PartialEq, Eq)]
pub enum Due<T> {
    /// The timer with this index.
    Timer(usize),
    /// A scheduled event.
    Event(T),
}

/// The sort key: the time in the upper half, a sequence number in the lower.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key(u128);

impl Key {
    const NEVER: Self = Self(u128::MAX);

    const fn new(at: Micros, number: u64) -> Self {
        Self((at.0 as u128) << 64 | number as u128)
    }

    const fn at(self) -> Micros {
        Micros((self.0 >> 64) as u64)
    }
}

impl<T> Default for EventQueue<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> EventQueue<T> {
    /// Creates an empty queue.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            heap: BinaryHeap::new(),
            slots: Vec::new(),
            free: Vec::new(),
            timers: Vec::new(),
            first: 0,
            scheduled: 0,
        }
    }

    /// Schedules an event.
    pub fn schedule(&mut self, at: Micros, event: T) {
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = Some(event);
                slot
            }
            None => {
                self.slots.push(Some(event));
                u32::try_from(self.slots.len() - 1).unwrap_or(u32::MAX)
            }
        };
        let key = Key::new(at, self.next_number());
        self.heap.push(Reverse((key, slot)));
    }

    /// Sets or cancels the timer with this index.
    pub fn set_timer(&mut self, index: usize, at: Option<Micros>) {
        if index >= self.timers.len() {
            self.timers.resize(index + 1, Key::NEVER);
        }
        let number = self.next_number();
        let timer = at.map_or(Key::NEVER, |at| Key::new(at, number));
        let is_first = timer < self.timers[self.first];
        self.timers[index] = timer;
        if is_first {
            self.first = index;
        } else if index == self.first {
            self.find_first();
        }
    }

    /// The time of the next timer or event.
    #[must_use]
    pub fn next(&self) -> Option<Micros> {
        let scheduled = self.heap.peek().map(|Reverse((key, _))| *key);
        let timer = self.timers.get(self.first).copied();
        let next = scheduled.into_iter().chain(timer).min()?;
        (next != Key::NEVER).then(|| next.at())
    }

    /// Removes the next timer or event, unless it is after `end`.
    pub fn pop(&mut self, end: Micros) -> Option<(Micros, Due<T>)> {
        let scheduled = self
            .heap
            .peek()
            .map_or(Key::NEVER, |Reverse((key, _))| *key);
        let timer = self.timers.get(self.first).copied().unwrap_or(Key::NEVER);
        let at = scheduled.min(timer).at();
        if at > end {
            return None;
        }
        if timer < scheduled {
            return Some((at, self.fire()));
        }
        let Reverse((_, slot)) = self.heap.pop()?;
        self.free.push(slot);
        let event = self.slots[slot as usize].take()?;
        Some((at, Due::Event(event)))
    }

    fn fire(&mut self) -> Due<T> {
        let index = self.first;
        self.timers[index] = Key::NEVER;
        self.find_first();
        Due::Timer(index)
    }

    fn find_first(&mut self) {
        let mut first = (Key::NEVER, 0);
        for (index, timer) in self.timers.iter().enumerate() {
            if *timer < first.0 {
                first = (*timer, index);
            }
        }
        self.first = first.1;
    }

    const fn next_number(&mut self) -> u64 {
        let number = self.scheduled;
        self.scheduled += 1;
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn until(queue: &mut EventQueue<char>, end: u64) -> String {
        std::iter::from_fn(|| queue.pop(Micros(end)))
            .map(|(_, due)| match due {
                Due::Timer(index) => char::from_digit(u32::try_from(index).unwrap(), 10).unwrap(),
                Due::Event(event) => event,
            })
            .collect()
    }

    #[test]
    fn events_are_ordered_by_time_and_then_by_when_they_were_scheduled() {
        let mut queue = EventQueue::new();
        for (at, event) in [(5, 'c'), (3, 'a'), (5, 'd'), (3, 'b'), (9, 'e')] {
            queue.schedule(Micros(at), event);
        }
        assert_eq!(until(&mut queue, 5), "abcd");
        queue.schedule(Micros(6), 'f');
        assert_eq!(until(&mut queue, 8), "f");
        assert_eq!(until(&mut queue, 100), "e");
    }

    #[test]
    fn a_timer_fires_once_at_the_time_that_was_set_last() {
        let mut queue = EventQueue::new();
        queue.schedule(Micros(5), 'a');
        queue.set_timer(1, Some(Micros(5)));
        queue.schedule(Micros(5), 'b');
        queue.set_timer(0, Some(Micros(1)));
        queue.set_timer(2, Some(Micros(2)));
        queue.set_timer(0, Some(Micros(6)));
        queue.set_timer(2, None);
        assert_eq!(until(&mut queue, 5), "a1b");
        assert_eq!(until(&mut queue, 100), "0");
    }
}
