//! Writes chunks into datagrams, within the player's quota and the rate of its connection.

use std::collections::VecDeque;

use bytes::Bytes;
use synced_protocol::{
    id::PlayerId,
    messaging::{
        self, Address, CHUNK_BYTES, Channel, Chunk, Fragment, PacketWriter, UnreliableChunk,
    },
    rate_limit::TokenBucket,
    time::Micros,
};
use synced_world::World;

use crate::limits::{
    MESSAGE_UPLINK, UNRELIABLE_BURST_CHUNKS_MAX, UNRELIABLE_PACE, UNRELIABLE_UNSENT_BYTES_MAX,
    UNRELIABLE_WAIT_MAX,
};

/// The local player and its replica.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Roster<'a> {
    pub(crate) own: PlayerId,
    pub(crate) world: &'a World,
}

impl Roster<'_> {
    pub(super) fn returns(&self, player: PlayerId) -> Option<u8> {
        Some(self.world.player(player)?.returns())
    }
}

#[derive(Debug)]
pub(super) struct Outbox {
    writer: PacketWriter,
    datagrams: VecDeque<Bytes>,
    quota: TokenBucket,
    uplink: TokenBucket,
    pace: TokenBucket,
    unreliable: VecDeque<Unsent>,
    unreliable_bytes: usize,
    last_message: u32,
}

/// An unreliable message with the place of its next chunk.
#[derive(Debug)]
struct Unsent {
    to: Address,
    channel: Channel,
    is_ordered: bool,
    fragment: Fragment,
    bytes: Bytes,
    queued_at: Micros,
}

impl Unsent {
    const fn is_paced(&self) -> bool {
        self.fragment.last >= UNRELIABLE_BURST_CHUNKS_MAX
    }

    const fn weight(&self) -> usize {
        size_of::<Self>() + self.bytes.len()
    }
}

impl Default for Outbox {
    fn default() -> Self {
        Self {
            writer: PacketWriter::default(),
            datagrams: VecDeque::new(),
            quota: TokenBucket::new(messaging::QUOTA, Micros::ZERO),
            uplink: TokenBucket::new(MESSAGE_UPLINK, Micros::ZERO),
            pace: TokenBucket::new(UNRELIABLE_PACE, Micros::ZERO),
            unreliable: VecDeque::new(),
            unreliable_bytes: 0,
            last_message: 0,
        }
    }
}

impl Outbox {
    /// Leaves a quarter of a limited uplink to live data.
    pub(super) fn limit_rate(&mut self, now: Micros, limit: Option<u32>) {
        let limit = limit.map_or(u32::MAX, |limit| limit / 4 * 3);
        self.uplink
            .set_rate(now, limit.min(MESSAGE_UPLINK.per_second));
    }

    pub(super) fn is_ready(&self, now: Micros) -> bool {
        self.quota.has(now, CHUNK_BYTES) && self.uplink.has(now, CHUNK_BYTES)
    }

    /// Returns when a whole chunk can be sent.
    pub(super) fn ready_at(&self) -> Micros {
        self.quota
            .ready_at(CHUNK_BYTES)
            .max(self.uplink.ready_at(CHUNK_BYTES))
    }

    /// Writes a chunk and charges it, even if that overdraws the limits.
    pub(super) fn write(
        &mut self,
        now: Micros,
        roster: Roster<'_>,
        to: Address,
        chunk: &Chunk<'_>,
    ) {
        let before = self
            .writer
            .continues(to)
            .then(|| self.writer.packet_bytes());
        let full = self.writer.add(roster.own, to, chunk);
        let (before, after) = (
            before.filter(|_| full.is_none()),
            self.writer.packet_bytes(),
        );
        self.datagrams.extend(full);
        let (receivers, is_host) = (
            to.receivers(roster.world.players().len()),
            roster.world.host() == roster.own,
        );
        let cost = |bytes| messaging::cost(bytes, receivers, is_host);
        self.quota
            .overdraw(now, cost(after) - before.map_or(0, cost));
        self.uplink.overdraw(now, after - before.unwrap_or(0));
    }

    /// Queues an unreliable message. If the queue is full, the oldest messages are dropped.
    pub(super) fn push_unreliable(
        &mut self,
        now: Micros,
        to: Address,
        channel: Channel,
        is_ordered: bool,
        bytes: Bytes,
    ) {
        self.last_message = self.last_message.wrapping_add(1);
        let last = (bytes.len().saturating_sub(1) / CHUNK_BYTES) as u8;
        let fragment = Fragment {
            message: self.last_message,
            last,
            ..Fragment::default()
        };
        let unsent = Unsent {
            to,
            channel,
            is_ordered,
            fragment,
            bytes,
            queued_at: now,
        };
        self.unreliable_bytes += unsent.weight();
        self.unreliable.push_back(unsent);
        while self.unreliable_bytes > UNRELIABLE_UNSENT_BYTES_MAX {
            self.pop_unreliable();
        }
    }

    /// Returns when the next chunk of an unreliable message can be sent, if one waits.
    pub(super) fn unreliable_deadline(&self) -> Option<Micros> {
        Some(if self.unreliable.front()?.is_paced() {
            self.ready_at().max(self.pace.ready_at(CHUNK_BYTES))
        } else {
            self.ready_at()
        })
    }

    /// Writes the next chunk of an unreliable message if the limits allow it. Returns its address.
    pub(super) fn write_unreliable(&mut self, now: Micros, roster: Roster<'_>) -> Option<Address> {
        let is_stale = |unsent: &Unsent| {
            unsent.fragment.index == 0 && now.since(unsent.queued_at) > UNRELIABLE_WAIT_MAX
        };
        while self.unreliable.front().is_some_and(is_stale) {
            self.pop_unreliable();
        }
        let is_ready = self.is_ready(now);
        let unsent = self.unreliable.front_mut().filter(|_| is_ready)?;
        if unsent.is_paced() && !self.pace.take(now, CHUNK_BYTES) {
            return None;
        }
        let Unsent {
            to,
            channel,
            is_ordered,
            mut fragment,
            ..
        } = *unsent;
        let bytes = unsent.bytes.split_to(unsent.bytes.len().min(CHUNK_BYTES));
        self.unreliable_bytes -= bytes.len();
        if fragment.index < fragment.last {
            unsent.fragment.index += 1;
        } else {
            self.pop_unreliable();
        }
        fragment.epoch = roster.returns(roster.own).unwrap_or_default();
        let chunk = UnreliableChunk {
            channel,
            is_ordered,
            fragment,
            bytes: &bytes,
        };
        self.write(now, roster, to, &Chunk::Unreliable(chunk));
        Some(to)
    }

    fn pop_unreliable(&mut self) {
        self.unreliable_bytes -= self
            .unreliable
            .pop_front()
            .map_or(0, |unsent| unsent.weight());
    }

    pub(super) fn pop_datagram(&mut self) -> Option<Bytes> {
        self.datagrams.pop_front().or_else(|| self.writer.finish())
    }
}
