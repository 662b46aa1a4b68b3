//! The messages of a carrier.
//!
//! A message has a header of four bytes: which part of a packet follows, the guest's port, and the
//! packet's number (u16, little-endian). QUIC needs packets of 1200 bytes, which some services
//! refuse, so a large packet travels in two halves.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use synced_protocol::limits::MAX_UDP_PAYLOAD_BYTES;

use crate::limits::{CARRIER_HALVES_MAX, CARRIER_MESSAGE_BYTES_MAX};

const HEADER_BYTES: usize = 4;
const WHOLE: u8 = 0;
const FIRST_HALF: u8 = 1;
const SECOND_HALF: u8 = 2;
const HALF_BYTES_MAX: usize = MAX_UDP_PAYLOAD_BYTES / 2;
const ARENA_BYTES: usize = 16 * 1024;

/// A QUIC packet from or to `peer`. The port tells the successive connections of a guest apart.
#[derive(Debug)]
pub(super) struct Packet {
    pub(super) peer: i32,
    pub(super) port: u8,
    pub(super) bytes: Bytes,
}

impl Packet {
    /// Passes each message of this packet to `send`.
    pub(super) fn split(&self, number: u16, mut send: impl FnMut(&[u8])) {
        let [low, high] = number.to_le_bytes();
        let mut message = [0; CARRIER_MESSAGE_BYTES_MAX];
        let mut send = |part, bytes: &[u8]| {
            let message = &mut message[..HEADER_BYTES + bytes.len()];
            message[..HEADER_BYTES].copy_from_slice(&[part, self.port, low, high]);
            message[HEADER_BYTES..].copy_from_slice(bytes);
            send(message);
        };
        if HEADER_BYTES + self.bytes.len() <= CARRIER_MESSAGE_BYTES_MAX {
            send(WHOLE, &self.bytes);
        } else {
            send(FIRST_HALF, &self.bytes[..HALF_BYTES_MAX]);
            send(SECOND_HALF, &self.bytes[HALF_BYTES_MAX..]);
        }
    }
}

/// Memory that short-lived packets share, so that they need no allocation each.
#[derive(Debug, Default)]
pub(super) struct Arena(BytesMut);

impl Arena {
    pub(super) fn join(&mut self, parts: &[&[u8]]) -> Bytes {
        if !self.0.try_reclaim(MAX_UDP_PAYLOAD_BYTES) {
            self.0 = BytesMut::with_capacity(ARENA_BYTES);
        }
        for part in parts {
            self.0.extend_from_slice(part);
        }
        self.0.split().freeze()
    }
}

/// Turns the messages of one peer into packets. Halves may arrive in any order.
#[derive(Debug, Default)]
pub(super) struct Reassembly {
    waiting: VecDeque<Half>,
}

#[derive(Debug)]
struct Half {
    header: [u8; HEADER_BYTES],
    len: usize,
    bytes: [u8; HALF_BYTES_MAX],
}

impl Reassembly {
    /// Returns the port and the packet that `message` completes. Ignores a malformed message.
    pub(super) fn add(&mut self, message: &[u8], arena: &mut Arena) -> Option<(u8, Bytes)> {
        let (&header, bytes) = message.split_first_chunk()?;
        let [part, port, low, high] = header;
        let other = match part {
            _ if bytes.is_empty() || message.len() > CARRIER_MESSAGE_BYTES_MAX => return None,
            WHOLE => return Some((port, arena.join(&[bytes]))),
            _ if bytes.len() > HALF_BYTES_MAX => return None,
            FIRST_HALF => [SECOND_HALF, port, low, high],
            SECOND_HALF => [FIRST_HALF, port, low, high],
            _ => return None,
        };
        let Some(index) = self.waiting.iter().rposition(|half| half.header == other) else {
            self.keep(header, bytes);
            return None;
        };
        let other = self.waiting.remove(index)?;
        let mut halves = [bytes, &other.bytes[..other.len]];
        if part == SECOND_HALF {
            halves.reverse();
        }
        Some((port, arena.join(&halves)))
    }

    fn keep(&mut self, header: [u8; HEADER_BYTES], half: &[u8]) {
        if self.waiting.len() == CARRIER_HALVES_MAX {
            self.waiting.pop_front();
        }
        let (len, mut bytes) = (half.len(), [0; HALF_BYTES_MAX]);
        bytes[..len].copy_from_slice(half);
        self.waiting.push_back(Half { header, len, bytes });
    }
}
