//! Acknowledges datagrams of live values.

use crate::{bytes_io::Reader, error::DecodeError, time::Micros};

pub(crate) const KIND_ACK: u8 = 9;

/// The longest time for which a receiver holds back an acknowledgement.
pub const ACK_DELAY_MAX: Micros = Micros::from_millis(50);

/// The datagrams that a receiver has used, among the newest 64.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Ack {
    /// The newest sequence number.
    pub newest: u32,
    /// Bit n stands for the sequence number `newest - n`.
    pub bits: u64,
    /// The shortest interval between two values of a property that anyone needs, in milliseconds.
    /// Only servers set it.
    pub interval_ms: u8,
}

impl Ack {
    /// Encodes the datagram.
    #[must_use]
    pub fn encode(self) -> [u8; 14] {
        let mut bytes = [KIND_ACK; 14];
        bytes[1..5].copy_from_slice(&self.newest.to_le_bytes());
        bytes[5..13].copy_from_slice(&self.bits.to_le_bytes());
        bytes[13] = self.interval_ms;
        bytes
    }

    pub(crate) fn take(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            newest: reader.u32()?,
            bits: reader.u64()?,
            interval_ms: reader.u8()?,
        })
    }

    pub(super) fn contains(self, sequence: u32) -> bool {
        self.bits & self.bit(sequence) != 0
    }

    pub(super) fn insert(&mut self, sequence: u32) {
        if self.bits == 0 || is_after(sequence, self.newest) {
            let ahead = sequence.wrapping_sub(self.newest);
            (self.newest, self.bits) = (sequence, self.bits.checked_shl(ahead).unwrap_or(0));
        }
        self.bits |= self.bit(sequence);
    }

    fn bit(self, sequence: u32) -> u64 {
        1_u64
            .checked_shl(self.newest.wrapping_sub(sequence))
            .unwrap_or(0)
    }
}

/// Compares sequence numbers, which wrap around.
pub(super) const fn is_after(sequence: u32, other: u32) -> bool {
    sequence.wrapping_sub(other).cast_signed() > 0
}
