//! Messages to and from other players, outside the log.
//!
//! Delivery is arranged between the two clients, so it continues on any server after a failover.

mod inbox;
mod link;
mod message;
mod outbox;
mod receiver;
mod sender;
#[cfg(test)]
mod tests;
mod unreliable;
mod window;

use std::collections::{BTreeMap, btree_map::Entry};

use bytes::Bytes;
use synced_protocol::{
    bytes_io::Reader,
    error::DecodeError,
    id::PlayerId,
    messaging::{Address, Chunk, Delivery, MAX_PACKET_RECEIVERS, Recipients},
    time::Micros,
};

pub use self::message::{MessageQueue, OutgoingMessage, ReceivedMessage};
pub(crate) use self::outbox::Roster;
use self::{inbox::Inbox, link::Link, outbox::Outbox};
use crate::limits::{MESSAGES_INCOMPLETE_BYTES_MAX, MESSAGES_LINGER_MAX};

/// All messages of one session.
#[derive(Debug, Default)]
pub(crate) struct Messenger {
    links: BTreeMap<PlayerId, Link>,
    outbox: Outbox,
    inbox: Inbox,
    /// The sum of the links' memory, in bytes.
    memory_bytes: usize,
    /// The players to or from whom a reliable message was dropped.
    dropped: Vec<PlayerId>,
    due: Option<Micros>,
    /// The player whose chunk was written last. The next turn is that of the following one.
    last_served: PlayerId,
    /// Once the player is leaving: when it stops waiting for acknowledgements.
    linger_until: Option<Micros>,
}

impl Messenger {
    /// Queues a message. If `is_up`, it is written at once as far as the limits allow, which keeps
    /// the order between channels and kinds of delivery.
    pub(crate) fn send(
        &mut self,
        now: Micros,
        roster: Roster<'_>,
        is_up: bool,
        message: OutgoingMessage,
    ) {
        let OutgoingMessage {
            mut to,
            channel,
            delivery,
            bytes,
        } = message;
        if bytes.len() > delivery.max_bytes() {
            return;
        }
        self.due = Some(now);
        if delivery == Delivery::Reliable && to == Recipients::Others {
            to = Recipients::Listed(roster.world.players().map(|(id, _)| id).collect());
        }
        let listed = match &mut to {
            Recipients::Others => None,
            Recipients::One(player) => Some(std::slice::from_ref(player)),
            Recipients::Listed(players) => {
                players.sort_unstable();
                players.dedup();
                Some(&players[..])
            }
        };
        if delivery == Delivery::Reliable {
            for &player in listed.unwrap_or_default() {
                let Some(link) = link_to(&mut self.links, now, player, roster) else {
                    continue;
                };
                if !link.push(channel, bytes.clone()) {
                    self.dropped.push(player);
                }
                while is_up && link.write_chunk(now, roster, &mut self.outbox) {}
            }
        } else if is_up {
            let groups = listed.unwrap_or_default().chunks(MAX_PACKET_RECEIVERS);
            for group in groups.chain(listed.is_none().then_some(&[][..])) {
                let is_ordered = delivery == Delivery::UnreliableOrdered;
                self.outbox.push_unreliable(
                    now,
                    Address::new(group),
                    channel,
                    is_ordered,
                    bytes.clone(),
                );
                while self.write_unreliable(now, roster) {}
            }
        }
    }

    fn write_unreliable(&mut self, now: Micros, roster: Roster<'_>) -> bool {
        let Some(to) = self.outbox.write_unreliable(now, roster) else {
            return false;
        };
        if let Some([player]) = to.listed()
            && let Some(link) = self.links.get_mut(player)
        {
            link.write_ack(now, roster, &mut self.outbox);
        }
        true
    }

    /// Takes a packet. One from a player who is not in the replica yet is ignored.
    pub(crate) fn receive(
        &mut self,
        now: Micros,
        roster: Roster<'_>,
        sender: PlayerId,
        chunks: &[u8],
    ) -> Result<(), DecodeError> {
        let share = MESSAGES_INCOMPLETE_BYTES_MAX / 4 / roster.world.players().len().max(1);
        let Some(link) = link_to(&mut self.links, now, sender, roster) else {
            return Ok(());
        };
        let (mut reader, mut result) = (Reader::new(chunks), Ok(()));
        // A player who fills the shared half does not take the share of the others.
        let may_wait =
            self.memory_bytes < MESSAGES_INCOMPLETE_BYTES_MAX / 2 || link.memory_bytes() < share;
        self.memory_bytes -= link.memory_bytes();
        while result.is_ok() && !reader.rest().is_empty() {
            result = Chunk::take(&mut reader)
                .map(|chunk| link.receive(now, &chunk, may_wait, &mut self.inbox));
        }
        self.memory_bytes += link.memory_bytes();
        self.dropped.extend(link.take_dropped().then_some(sender));
        self.due = self
            .due
            .into_iter()
            .chain(link.deadline(&self.outbox))
            .min();
        if self.memory_bytes > MESSAGES_INCOMPLETE_BYTES_MAX
            && let Some((&player, link)) = self
                .links
                .iter_mut()
                .max_by_key(|(_, link)| link.incomplete_bytes())
        {
            self.memory_bytes -= link.incomplete_bytes();
            link.drop_incomplete();
            self.dropped.extend(link.take_dropped().then_some(player));
        }
        result
    }

    /// Forgets the players who have left, or whose client was replaced. Messages to an absent
    /// player wait.
    pub(crate) fn on_players_changed(&mut self, now: Micros, roster: Roster<'_>) {
        self.links.retain(|_, link| link.is_current(roster));
        for link in self.links.values_mut() {
            if link.follow_presence(now, roster) {
                self.due = Some(now);
            }
        }
        self.inbox.forget_idle();
        self.memory_bytes = self.links.values().map(Link::memory_bytes).sum();
    }

    pub(crate) fn on_connected(&mut self, now: Micros) {
        self.links
            .values_mut()
            .for_each(|link| link.on_reconnected(now));
        self.due = (!self.links.is_empty()).then_some(now);
    }

    /// Applies the limit of congestion control, in bytes per second.
    pub(crate) fn limit_rate(&mut self, now: Micros, limit: Option<u32>) {
        self.outbox.limit_rate(now, limit);
    }

    /// Writes everything that is due, and passes each datagram to `send`.
    pub(crate) fn poll(&mut self, now: Micros, roster: Roster<'_>, mut send: impl FnMut(Bytes)) {
        if self.due.is_none_or(|due| now < due) {
            return;
        }
        self.memory_bytes = 0;
        for link in self.links.values_mut() {
            link.run_timers(now);
            self.memory_bytes += link.memory_bytes();
        }
        // Unreliable messages and the players take turns, so that none of them starves.
        while self.write_reliable(now, roster) | self.write_unreliable(now, roster) {}
        while let Some(datagram) = self.outbox.pop_datagram() {
            send(datagram);
        }
        let links = self
            .links
            .values()
            .filter_map(|link| link.deadline(&self.outbox));
        self.due = links.chain(self.outbox.unreliable_deadline()).min();
    }

    fn write_reliable(&mut self, now: Micros, roster: Roster<'_>) -> bool {
        let (outbox, next) = (
            &mut self.outbox,
            PlayerId(self.last_served.0.wrapping_add(1)),
        );
        let mut write = |(player, link): (&PlayerId, &mut Link)| {
            link.write_chunk(now, roster, outbox).then_some(*player)
        };
        let served = self.links.range_mut(next..).find_map(&mut write);
        let served = served.or_else(|| self.links.range_mut(..next).find_map(write));
        self.last_served = served.unwrap_or(self.last_served);
        served.is_some()
    }

    pub(crate) fn poll_deadline(&self) -> Option<Micros> {
        self.due.into_iter().chain(self.linger_until).min()
    }

    pub(crate) fn pop_received(&mut self) -> Option<ReceivedMessage> {
        self.inbox.pop()
    }

    pub(crate) fn pop_dropped(&mut self) -> Option<PlayerId> {
        self.dropped.pop()
    }

    /// Returns whether a leaving player should still wait for acknowledgements.
    pub(crate) fn linger(&mut self, now: Micros) -> bool {
        now < *self.linger_until.get_or_insert(now + MESSAGES_LINGER_MAX)
            && !self.links.values().all(Link::is_idle)
    }

    pub(crate) const fn is_lingering(&self) -> bool {
        self.linger_until.is_some()
    }
}

fn link_to<'a>(
    links: &'a mut BTreeMap<PlayerId, Link>,
    now: Micros,
    player: PlayerId,
    roster: Roster<'_>,
) -> Option<&'a mut Link> {
    match links.entry(player) {
        Entry::Occupied(entry) => Some(entry.into_mut()),
        Entry::Vacant(entry) => Some(entry.insert(Link::new(now, player, roster)?)),
    }
}
