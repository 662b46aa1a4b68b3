//! Decides when one player's datagrams leave.
//!
//! A sender has a rate of bytes, a rate of packets, and one time for its next packets. Sources only
//! say when they are due. At that time, all of them write, so they share packets. The order is
//! voice, messages, exact trackers, reduced trackers and values.

use bytes::Bytes;
use synced_protocol::{id::mix, link::ConnectionId, time::Micros};

use super::{
    budget::{Budget, LiveClass},
    messages::{MessageCredit, MessageSender},
};
use crate::{config::SENDER_QUEUE_BYTES_MAX, timers::earliest};

/// This many connections begin their intervals together, and thus share system calls.
const CONNECTIONS_PER_PHASE: u64 = 64;

/// The sources of datagrams, in the order of sending.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Voice,
    Messages,
    Trackers,
    Values,
}

#[derive(Debug)]
pub(in crate::gateway) struct Sender {
    budget: Budget,
    message_credit: MessageCredit,
    /// The rate of packets allows none before this time.
    rests_until: Micros,
    /// The datagrams that the budget has paid for, their size, and when the first is due.
    queued: Vec<(Source, Bytes)>,
    queued_bytes: usize,
    queue_due_at: Option<Micros>,
    /// When each [`LiveClass`] wants to write.
    due_at: [Option<Micros>; 2],
}

impl Sender {
    /// `rate` is the configured limit, in bytes per second.
    pub(in crate::gateway) fn new(rate: u32, now: Micros) -> Self {
        Self {
            budget: Budget::new(rate, now),
            message_credit: MessageCredit::default(),
            rests_until: now,
            queued: Vec::new(),
            queued_bytes: 0,
            queue_due_at: None,
            due_at: [None; 2],
        }
    }

    pub(in crate::gateway) const fn budget(&self) -> Budget {
        self.budget
    }

    pub(super) const fn budget_mut(&mut self) -> &mut Budget {
        &mut self.budget
    }

    pub(in crate::gateway) fn next_send_at(&self) -> Option<Micros> {
        let due_at = earliest([self.queue_due_at, self.due_at[0], self.due_at[1]])?;
        // Waiting saves nothing once the packets are full.
        let waits = self.queued_bytes < SENDER_QUEUE_BYTES_MAX;
        Some(if waits {
            due_at.max(self.rests_until)
        } else {
            due_at
        })
    }

    pub(super) const fn has_due(&self, class: LiveClass) -> bool {
        self.due_at[class as usize].is_some()
    }

    pub(super) const fn set_due(&mut self, class: LiveClass, at: Option<Micros>) {
        self.due_at[class as usize] = at;
    }

    /// Takes a message's bytes from the share of its sender, and returns whether they were left.
    pub(super) fn admits_message(
        &mut self,
        now: Micros,
        from: MessageSender,
        bytes: usize,
    ) -> bool {
        self.message_credit
            .take(now, self.budget.rate_for_messages(), from, bytes)
    }

    /// Charges and queues a datagram. Returns whether it begins a packet, or hastens one.
    pub(super) fn push(
        &mut self,
        now: Micros,
        due_at: Micros,
        source: Source,
        datagram: Bytes,
    ) -> bool {
        let planned_at = self.queue_due_at.and_then(|_| self.next_send_at());
        if source == Source::Messages {
            // A frame that removes their sender must not overtake messages.
            self.rests_until = now;
        }
        match source {
            Source::Voice | Source::Messages => self.budget.charge_message(now, datagram.len()),
            Source::Trackers => {
                self.budget
                    .charge_datagram(now, LiveClass::Trackers, datagram.len())
            }
            Source::Values => self
                .budget
                .charge_datagram(now, LiveClass::Values, datagram.len()),
        }
        self.queued_bytes += datagram.len();
        self.queue_due_at = earliest([self.queue_due_at, Some(due_at)]);
        let place = self.queued.partition_point(|(other, _)| *other <= source);
        self.queued.insert(place, (source, datagram));
        planned_at.is_none() || self.next_send_at() < planned_at
    }

    /// Returns the queued datagrams. A sender does that once in each `interval` of a fixed grid,
    /// so an occasional datagram never waits, and a stream of that interval keeps its phase.
    pub(super) fn send(
        &mut self,
        now: Micros,
        id: ConnectionId,
        interval: Micros,
    ) -> impl Iterator<Item = Bytes> {
        if !self.queued.is_empty() && interval > Micros::ZERO {
            let phase = mix(id.0 / CONNECTIONS_PER_PHASE) % interval.0;
            self.rests_until = now + interval - Micros((now.0 + phase) % interval.0);
        }
        (self.queued_bytes, self.queue_due_at) = (0, None);
        self.budget.end_packet();
        self.queued.drain(..).map(|(_, datagram)| datagram)
    }

    /// Drops what was meant for the connection's former player.
    pub(in crate::gateway) fn clear(&mut self) {
        self.queued.clear();
        (self.queued_bytes, self.queue_due_at, self.due_at) = (0, None, [None; 2]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: ConnectionId = ConnectionId(1);
    const INTERVAL: Micros = Micros::from_millis(4);

    #[test]
    fn all_sources_share_the_first_packet_that_is_due_in_a_fixed_order() {
        let (now, later) = (Micros(1_000), Micros(20_000));
        let mut sender = Sender::new(100_000, now);
        for source in [
            Source::Values,
            Source::Voice,
            Source::Trackers,
            Source::Messages,
        ] {
            sender.push(now, later, source, vec![source as u8].into());
        }
        assert_eq!(sender.next_send_at(), Some(later));
        sender.set_due(LiveClass::Values, Some(now));
        assert_eq!(sender.next_send_at(), Some(now));
        assert!(
            sender
                .send(now, ID, INTERVAL)
                .map(|bytes| bytes[0])
                .eq(0..4)
        );
    }

    #[test]
    fn only_datagrams_beyond_the_rate_of_packets_wait() {
        for (spacing, packets) in [(100, 250), (4_000, 250), (5_000, 200)] {
            let (mut sender, mut sent) = (Sender::new(100_000, Micros::ZERO), 0_u32);
            for now in (0..1_000_000).step_by(spacing).map(Micros) {
                sender.push(now, now, Source::Trackers, Bytes::new());
                if sender.next_send_at() <= Some(now) {
                    sent += 1;
                    drop(sender.send(now, ID, INTERVAL));
                }
            }
            assert!((packets..=packets + 1).contains(&sent), "{sent}");
        }
    }
}
