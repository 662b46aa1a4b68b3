//! A live value that is ready to be sent to any number of receivers.

use super::numbers::Numbers;
use crate::{
    bits::{BitReader, BitWriter},
    bytes_io::Reader,
    error::DecodeError,
    input::Precision,
    limits::{MAX_LIVE_VALUE_BYTES, MAX_LIVE_VALUE_MEMORY_BYTES},
    memory::MemoryBudget,
    value::Value,
};

const LENGTH_BITS: u32 = MAX_LIVE_VALUE_BYTES.ilog2() + 1;

/// A quantized or encoded value. Only strings, arrays and dictionaries are on the heap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Packed(Content);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Content {
    Numbers(Numbers),
    /// An encoded value, which is always sent in full.
    Bytes(Vec<u8>),
}

impl Packed {
    /// The size of a string, an array or a dictionary, in bytes. It is zero for other values.
    #[must_use]
    pub const fn heap_bytes(&self) -> usize {
        match &self.0 {
            Content::Numbers(_) => 0,
            Content::Bytes(bytes) => bytes.len(),
        }
    }

    /// Packs a value, and quantizes it if it is a transform and there is a precision. `scratch` is
    /// any reused buffer. Returns `None` if the value exceeds [`MAX_LIVE_VALUE_BYTES`] or
    /// [`MAX_LIVE_VALUE_MEMORY_BYTES`].
    #[must_use]
    pub fn new(value: &Value, precision: Option<Precision>, scratch: &mut Vec<u8>) -> Option<Self> {
        if let Some(numbers) = Numbers::quantize(value, precision) {
            return Some(numbers.into());
        }
        if value.encoded_len() > MAX_LIVE_VALUE_BYTES
            || value.memory_bytes() > MAX_LIVE_VALUE_MEMORY_BYTES
        {
            return None;
        }
        scratch.clear();
        value.encode(scratch);
        let words = Numbers::words(scratch).filter(|_| !value.has_variable_size());
        Some(words.map_or_else(|| Self(Content::Bytes(scratch.clone())), Self::from))
    }

    /// Returns the value at a level of detail from 1 to [`LOD_MAX`](super::LOD_MAX), or `None`
    /// if that would be no coarser. Values that their sender did not quantize stay exact.
    #[must_use]
    pub fn coarser(&self, lod: u8) -> Option<Self> {
        self.numbers()?.coarser(lod).map(Self::from)
    }

    /// Returns the value.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if the sender has sent an invalid value.
    pub fn value(&self) -> Result<Value, DecodeError> {
        let decode = |bytes: &[u8]| {
            let mut reader = Reader::new(bytes);
            let mut budget = MemoryBudget::new("live value memory", MAX_LIVE_VALUE_MEMORY_BYTES);
            let value = Value::decode(&mut reader, &mut budget)?;
            reader.finish().map(|()| value)
        };
        match &self.0 {
            Content::Numbers(numbers) => numbers.value(decode),
            Content::Bytes(bytes) => decode(bytes),
        }
    }

    pub(super) const fn numbers(&self) -> Option<Numbers> {
        match self.0 {
            Content::Numbers(numbers) => Some(numbers),
            Content::Bytes(_) => None,
        }
    }

    pub(super) fn put(&self, bits: &mut BitWriter<'_>) {
        bits.put(self.numbers().is_some().into(), 1);
        match &self.0 {
            Content::Numbers(numbers) => numbers.put(bits),
            Content::Bytes(bytes) => {
                bits.put(bytes.len() as u32, LENGTH_BITS);
                // Aligned text can be found in decrypted traffic, as the tests for secrets need.
                bits.put_bytes(bytes);
            }
        }
    }

    /// Returns a value's buffer to where [`Self::take`] got it.
    pub(super) fn recycle(self, spare: &mut Vec<u8>) {
        if let Content::Bytes(bytes) = self.0 {
            *spare = bytes;
        }
    }

    pub(super) fn take(bits: &mut BitReader<'_>, spare: &mut Vec<u8>) -> Result<Self, DecodeError> {
        if bits.take(1)? == 1 {
            return Numbers::take(bits).map(Self::from);
        }
        let length = bits.take(LENGTH_BITS)? as usize;
        let (what, limit) = ("live value", MAX_LIVE_VALUE_BYTES);
        if length > limit {
            return Err(DecodeError::TooLong { what, limit });
        }
        bits.take_bytes(length)?.clone_into(spare);
        Ok(Self(Content::Bytes(std::mem::take(spare))))
    }
}

impl From<Numbers> for Packed {
    fn from(numbers: Numbers) -> Self {
        Self(Content::Numbers(numbers))
    }
}
