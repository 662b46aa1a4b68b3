//! Sends reliable messages to one player, and repeats their chunks until they are acknowledged.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use synced_protocol::{
    messaging::{CHUNK_BYTES, Channel, ChunkAck, ReliableChunk, WINDOW_CHUNKS},
    time::Micros,
};

use super::window::SendWindow;
use crate::limits::MESSAGES_UNSENT_BYTES_MAX;

/// What a queued message or a chunk in flight counts in addition to its bytes.
const OVERHEAD_BYTES: usize = 64;

#[derive(Debug, Default)]
pub(super) struct ReliableSender {
    channels: BTreeMap<Channel, ChannelQueue>,
    unsent_bytes: usize,
    /// Orders the messages of all channels.
    next_turn: u64,
    /// The chunks from number `first` on. Acknowledged ones are `None`.
    sent: VecDeque<Option<SentChunk>>,
    first: u64,
    /// The numbers of the chunks to repeat.
    lost: VecDeque<u64>,
    /// The number of transmissions so far, and that number at the latest one that has arrived.
    transmissions: u64,
    latest_arrived: u64,
    bytes_in_flight: usize,
    window: SendWindow,
    /// When a chunk in flight may next count as lost.
    loss_at: Option<Micros>,
}

#[derive(Debug, Default)]
struct ChannelQueue {
    /// The unsent rest of each message, with its turn.
    messages: VecDeque<(u64, Bytes)>,
    /// Whether a part of the first message has been sent.
    is_begun: bool,
    last_chunk: Option<u64>,
}

#[derive(Debug)]
struct SentChunk {
    chunk: ReliableChunk<Bytes>,
    /// The time and the number of the last transmission, or `None` until a lost chunk is repeated.
    in_flight: Option<(Micros, u64)>,
    is_repeated: bool,
}

impl SentChunk {
    const fn weight(&self) -> usize {
        OVERHEAD_BYTES + self.chunk.bytes.len()
    }
}

impl ReliableSender {
    /// Queues a message. If the queue is full, this drops all messages that have not begun, and
    /// returns `false`.
    pub(super) fn push(&mut self, channel: Channel, bytes: Bytes) -> bool {
        self.unsent_bytes += OVERHEAD_BYTES + bytes.len();
        self.next_turn += 1;
        let queue = self.channels.entry(channel).or_default();
        queue.messages.push_back((self.next_turn, bytes));
        if self.unsent_bytes <= MESSAGES_UNSENT_BYTES_MAX {
            return true;
        }
        for queue in self.channels.values_mut() {
            for (_, bytes) in queue.messages.drain(usize::from(queue.is_begun)..) {
                self.unsent_bytes -= OVERHEAD_BYTES + bytes.len();
            }
        }
        false
    }

    /// Whether every message has been acknowledged.
    pub(super) fn is_idle(&self) -> bool {
        self.unsent_bytes == 0 && self.sent.is_empty()
    }

    /// Whether the window allows a chunk, and one is waiting.
    pub(super) fn can_send(&self) -> bool {
        let has_new = self.unsent_bytes > 0 && self.sent.len() < WINDOW_CHUNKS;
        self.bytes_in_flight < self.window.bytes() && (has_new || !self.lost.is_empty())
    }

    pub(super) const fn deadline(&self) -> Option<Micros> {
        self.loss_at
    }

    /// Returns the next chunk to transmit. Lost chunks come first.
    pub(super) fn next_chunk(&mut self, now: Micros, epoch: u8) -> Option<ReliableChunk<&[u8]>> {
        if !self.can_send() {
            return None;
        }
        let number = self.lost.pop_front().or_else(|| self.cut_chunk(epoch))?;
        let sent = self
            .sent
            .get_mut((number - self.first) as usize)?
            .as_mut()?;
        self.transmissions += 1;
        sent.in_flight = Some((now, self.transmissions));
        self.bytes_in_flight += sent.weight();
        self.loss_at.get_or_insert(now + self.window.timeout());
        Some(sent.chunk.with_bytes(&sent.chunk.bytes))
    }

    /// Cuts a chunk from the oldest message, and returns its number.
    fn cut_chunk(&mut self, epoch: u8) -> Option<u64> {
        let waiting = self
            .channels
            .iter_mut()
            .filter(|(_, queue)| !queue.messages.is_empty());
        let (&channel, queue) = waiting.min_by_key(|(_, queue)| queue.messages[0].0)?;
        let (turn, rest) = queue.messages.front_mut()?;
        let bytes = rest.split_to(rest.len().min(CHUNK_BYTES));
        self.unsent_bytes -= bytes.len();
        queue.is_begun = !rest.is_empty();
        if queue.is_begun {
            // A long message lets the other channels pass.
            self.next_turn += 1;
            *turn = self.next_turn;
        } else {
            queue.messages.pop_front();
            self.unsent_bytes -= OVERHEAD_BYTES;
        }
        let number = self.first + self.sent.len() as u64;
        let previous = queue
            .last_chunk
            .replace(number)
            .filter(|previous| *previous >= self.first);
        let chunk = ReliableChunk {
            epoch,
            number: number as u16,
            after: previous.map_or(0, |previous| (number - previous) as u16),
            channel,
            has_more: queue.is_begun,
            bytes,
        };
        self.sent.push_back(Some(SentChunk {
            chunk,
            in_flight: None,
            is_repeated: false,
        }));
        Some(number)
    }

    pub(super) fn on_ack(&mut self, now: Micros, ack: &ChunkAck<'_>) {
        let complete = usize::from(ack.next.wrapping_sub(self.first as u16));
        if complete > self.sent.len() {
            return;
        }
        let has_bit = |bit: usize| ack.arrived[bit / 8] >> (bit % 8) & 1 == 1;
        let mut round_trip = None;
        let covered = self.sent.iter_mut().take(complete + 8 * ack.arrived.len());
        for (index, slot) in covered.enumerate() {
            let Some(sent) = slot.take_if(|_| index < complete || has_bit(index - complete)) else {
                continue;
            };
            self.window.on_arrived(sent.weight());
            let Some((at, transmission)) = sent.in_flight else {
                continue;
            };
            self.bytes_in_flight -= sent.weight();
            if !sent.is_repeated {
                round_trip = Some(now.since(at));
            }
            // A faster answer must be that to an earlier transmission.
            if !sent.is_repeated || now.since(at).0 >= self.window.round_trip().0 / 2 {
                self.latest_arrived = self.latest_arrived.max(transmission);
            }
        }
        self.sent.drain(..complete);
        self.first += complete as u64;
        let is_missing = |number: &u64| {
            number
                .checked_sub(self.first)
                .is_some_and(|index| self.sent[index as usize].is_some())
        };
        self.lost.retain(is_missing);
        if let Some(sample) = round_trip {
            self.window.on_round_trip(sample);
        }
        self.window.adjust(now);
        // The search is left to the timer, so a packet full of acknowledgements causes only one.
        self.loss_at = (self.bytes_in_flight > 0).then_some(now);
    }

    /// Finds the chunks that a later one has overtaken for too long, or that have timed out.
    pub(super) fn detect_losses(&mut self, now: Micros) {
        if self.loss_at.take_if(|at| *at <= now).is_none() {
            return;
        }
        let (reordering, timeout) = (self.window.reordering(), self.window.timeout());
        let mut has_timed_out = false;
        for (number, sent) in (self.first..).zip(&mut self.sent) {
            let Some(sent) = sent else { continue };
            let Some((at, transmission)) = sent.in_flight else {
                continue;
            };
            let is_overtaken = transmission < self.latest_arrived;
            let due = at + if is_overtaken { reordering } else { timeout };
            if now < due {
                self.loss_at = Some(self.loss_at.map_or(due, |earlier| earlier.min(due)));
                continue;
            }
            has_timed_out |= !is_overtaken;
            (sent.in_flight, sent.is_repeated) = (None, true);
            self.bytes_in_flight -= sent.weight();
            self.window.on_lost(sent.weight());
            self.lost.push_back(number);
        }
        if has_timed_out {
            self.window.back_off(now);
        }
        self.window.adjust(now);
    }

    /// Forgets what was learned about the previous path.
    pub(super) fn on_reconnected(&mut self, now: Micros) {
        self.window = SendWindow::default();
        self.loss_at = self.loss_at.map(|_| now);
    }
}
