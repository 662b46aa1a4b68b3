//! The state of the messages between this client and the client of one other player.

use bytes::Bytes;
use synced_protocol::{
    id::PlayerId,
    messaging::{Address, Channel, Chunk, Delivery, WINDOW_CHUNKS},
    rate_limit::TokenBucket,
    time::Micros,
};

use super::{
    inbox::Inbox,
    outbox::{Outbox, Roster},
    receiver::ReliableReceiver,
    sender::ReliableSender,
    unreliable::UnreliableReceiver,
};
use crate::limits::MESSAGE_CHUNKS;

#[derive(Debug)]
pub(super) struct Link {
    player: PlayerId,
    /// The other player's returns, and the sum of both players' returns.
    returns: u8,
    epoch: u8,
    /// Whether the other player is absent, so that nothing is sent to it.
    is_paused: bool,
    sender: ReliableSender,
    receiver: ReliableReceiver,
    unreliable: UnreliableReceiver,
    /// Each chunk can cost the game a call of a script.
    chunks: TokenBucket,
}

impl Link {
    /// Returns `None` unless `player` is another player in the room.
    pub(super) fn new(now: Micros, player: PlayerId, roster: Roster<'_>) -> Option<Self> {
        let returns = roster.returns(player).filter(|_| player != roster.own)?;
        Some(Self {
            player,
            returns,
            epoch: returns.wrapping_add(roster.returns(roster.own)?),
            is_paused: roster.world.is_absent(player),
            sender: ReliableSender::default(),
            receiver: ReliableReceiver::default(),
            unreliable: UnreliableReceiver::default(),
            chunks: TokenBucket::new(MESSAGE_CHUNKS, now),
        })
    }

    /// Whether the same client still plays the other player.
    pub(super) fn is_current(&self, roster: Roster<'_>) -> bool {
        roster.returns(self.player) == Some(self.returns)
    }

    /// Pauses or continues the link. Returns whether the other player has just come back.
    pub(super) fn follow_presence(&mut self, now: Micros, roster: Roster<'_>) -> bool {
        let is_absent = roster.world.is_absent(self.player);
        let is_back = std::mem::replace(&mut self.is_paused, is_absent) && !is_absent;
        if is_back {
            self.sender.on_reconnected(now);
        }
        is_back
    }

    pub(super) fn is_idle(&self) -> bool {
        self.is_paused || self.sender.is_idle()
    }

    /// The memory of the received chunks that are not part of a complete message, in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        self.receiver.memory_bytes() + self.unreliable.memory_bytes()
    }

    pub(super) const fn incomplete_bytes(&self) -> usize {
        self.receiver.incomplete_bytes()
    }

    pub(super) fn drop_incomplete(&mut self) {
        self.receiver.drop_incomplete();
    }

    pub(super) fn take_dropped(&mut self) -> bool {
        self.receiver.take_dropped()
    }

    pub(super) fn push(&mut self, channel: Channel, bytes: Bytes) -> bool {
        self.sender.push(channel, bytes)
    }

    pub(super) fn on_reconnected(&mut self, now: Micros) {
        self.sender.on_reconnected(now);
    }

    /// Takes a chunk. Unless `may_wait` is set, chunks that would wait for others are ignored.
    pub(super) fn receive(
        &mut self,
        now: Micros,
        chunk: &Chunk<'_>,
        may_wait: bool,
        inbox: &mut Inbox,
    ) {
        if !self.chunks.take(now, 1) {
            return;
        }
        let from = self.player;
        match chunk {
            Chunk::Ack(ack) if ack.epoch == self.epoch => self.sender.on_ack(now, ack),
            _ if inbox.is_full_for(from) => {}
            Chunk::Reliable(chunk) if chunk.epoch == self.epoch => {
                self.receiver
                    .receive(now, chunk, may_wait, |channel, content| {
                        inbox.push(from, channel, Delivery::Reliable, content);
                    });
            }
            Chunk::Unreliable(chunk) => {
                let is_split = chunk.fragment.last > 0;
                let is_stale =
                    (is_split || chunk.is_ordered) && chunk.fragment.epoch != self.returns;
                if !is_stale
                    && (may_wait || !is_split)
                    && let Some(content) = self.unreliable.receive(now, chunk)
                {
                    let delivery = if chunk.is_ordered {
                        Delivery::UnreliableOrdered
                    } else {
                        Delivery::Unreliable
                    };
                    inbox.push(from, chunk.channel, delivery, content);
                }
            }
            Chunk::Ack(_) | Chunk::Reliable(_) => {}
        }
    }

    pub(super) fn run_timers(&mut self, now: Micros) {
        if !self.is_paused {
            self.sender.detect_losses(now);
        }
        self.unreliable.expire(now);
    }

    /// Writes one reliable chunk or a due acknowledgement if the limits allow it, and returns
    /// whether it did. Acknowledgements wait their turn too, because the other player can cause any
    /// number.
    pub(super) fn write_chunk(
        &mut self,
        now: Micros,
        roster: Roster<'_>,
        outbox: &mut Outbox,
    ) -> bool {
        if self.is_paused || !outbox.is_ready(now) {
            return false;
        }
        if let Some(chunk) = self.sender.next_chunk(now, self.epoch) {
            outbox.write(
                now,
                roster,
                Address::new(&[self.player]),
                &Chunk::Reliable(chunk),
            );
        } else if self.receiver.ack_at().is_none_or(|at| now < at) {
            return false;
        }
        self.write_ack(now, roster, outbox);
        true
    }

    /// Writes the pending acknowledgement, if there is one.
    pub(super) fn write_ack(&mut self, now: Micros, roster: Roster<'_>, outbox: &mut Outbox) {
        if let Some(ack) = self
            .receiver
            .take_ack(self.epoch, &mut [0; WINDOW_CHUNKS / 8])
        {
            outbox.write(now, roster, Address::new(&[self.player]), &Chunk::Ack(ack));
        }
    }

    pub(super) fn deadline(&self, outbox: &Outbox) -> Option<Micros> {
        if self.is_paused {
            return self.unreliable.deadline();
        }
        let wanted = self
            .sender
            .can_send()
            .then_some(Micros::ZERO)
            .or(self.receiver.ack_at());
        let paced = wanted.map(|at| at.max(outbox.ready_at()));
        [paced, self.sender.deadline(), self.unreliable.deadline()]
            .into_iter()
            .flatten()
            .min()
    }
}
