//! Reads and writes little-endian numbers, varints and strings.

use bytes::{BufMut, BytesMut};

use crate::error::DecodeError;

/// Makes room for `bytes` in a buffer from which small pieces are split off. It grows by a whole
/// block, so that many pieces share one allocation.
#[inline]
pub fn reserve_shared(buffer: &mut BytesMut, bytes: usize) {
    const BLOCK_BYTES: usize = 16 * 1024;
    if buffer.capacity() < bytes {
        buffer.reserve(BLOCK_BYTES);
    }
}

/// A cursor over bytes from the network that never reads past the end.
#[derive(Debug, Clone)]
pub struct Reader<'a> {
    rest: &'a [u8],
}

macro_rules! read_numbers {
    ($($name:ident: $kind:ty),+) => {$(
        #[doc = concat!("The next little-endian `", stringify!($kind), "`.")]
        ///
        /// # Errors
        /// Returns [`DecodeError::Truncated`] if the input ends early.
        pub fn $name(&mut self) -> Result<$kind, DecodeError> {
            self.array().map(<$kind>::from_le_bytes)
        }
    )+};
}

impl<'a> Reader<'a> {
    /// Creates a reader positioned at the start of `bytes`.
    #[must_use]
    pub const fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    /// The unread bytes.
    #[must_use]
    pub const fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads `count` bytes.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early.
    pub fn take(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        let (taken, rest) = self
            .rest
            .split_at_checked(count)
            .ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads `N` bytes.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (taken, rest) = self
            .rest
            .split_first_chunk()
            .ok_or(DecodeError::Truncated)?;
        self.rest = rest;
        Ok(*taken)
    }

    read_numbers!(u8: u8, u16: u16, u32: u32, u64: u64, i32: i32, i64: i64, f32: f32, f64: f64);

    /// Reads a varint (unsigned LEB128) of at most 3 bytes, usually a length.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early, or [`DecodeError::TooLong`]
    /// naming `what` if the value exceeds `limit`.
    pub fn varint(&mut self, what: &'static str, limit: usize) -> Result<usize, DecodeError> {
        let count = self.leb128::<3>()?.map(|count| count as usize);
        count
            .filter(|count| *count <= limit)
            .ok_or(DecodeError::TooLong { what, limit })
    }

    /// Reads a `u32` varint (unsigned LEB128) of at most 5 bytes.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early, or [`DecodeError::OutOfRange`]
    /// naming `what` if the value does not fit in 32 bits.
    pub fn varint_u32(&mut self, what: &'static str) -> Result<u32, DecodeError> {
        self.leb128::<5>()?
            .and_then(|number| u32::try_from(number).ok())
            .ok_or(DecodeError::OutOfRange { what })
    }

    /// Reads a `u64` varint (unsigned LEB128) of at most 10 bytes.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early, or [`DecodeError::OutOfRange`]
    /// naming `what` if the value does not fit in 64 bits.
    pub fn varint_u64(&mut self, what: &'static str) -> Result<u64, DecodeError> {
        self.leb128::<10>()?.ok_or(DecodeError::OutOfRange { what })
    }

    /// Returns `None` if the number has more than `BYTES_MAX` bytes or more than 64 bits.
    #[inline]
    fn leb128<const BYTES_MAX: u32>(&mut self) -> Result<Option<u64>, DecodeError> {
        let mut number = 0;
        for index in 0..BYTES_MAX {
            let byte = self.u8()?;
            let (bits, shift) = (u64::from(byte & 0x7f), 7 * index);
            if bits.leading_zeros() < shift {
                break;
            }
            number |= bits << shift;
            if byte & 0x80 == 0 {
                return Ok(Some(number));
            }
        }
        Ok(None)
    }

    /// Reads a byte that is 0 for `false` or 1 for `true`.
    ///
    /// # Errors
    /// Returns [`DecodeError::Truncated`] if the input ends early, or [`DecodeError::BadTag`]
    /// naming `what` for any other byte.
    pub fn flag(&mut self, what: &'static str) -> Result<bool, DecodeError> {
        match self.u8()? {
            0 => Ok(false),
            1 => Ok(true),
            tag => Err(DecodeError::BadTag { what, tag }),
        }
    }

    /// Reads a length-prefixed UTF-8 string of at most `limit` bytes.
    ///
    /// # Errors
    /// Returns the errors of [`Reader::varint`], or [`DecodeError::BadText`] if the string is not
    /// valid UTF-8.
    pub fn text(&mut self, what: &'static str, limit: usize) -> Result<&'a str, DecodeError> {
        let count = self.varint(what, limit)?;
        std::str::from_utf8(self.take(count)?).map_err(|_| DecodeError::BadText)
    }

    /// Checks that all input has been read.
    ///
    /// # Errors
    /// Returns [`DecodeError::Trailing`] if unread data remains.
    pub const fn finish(&self) -> Result<(), DecodeError> {
        if self.rest.is_empty() {
            Ok(())
        } else {
            Err(DecodeError::Trailing)
        }
    }
}

/// Appends a varint for [`Reader::varint`], which only accepts values below 2^21.
pub fn put_varint(out: &mut impl BufMut, count: usize) {
    put_varint_u64(out, count as u64);
}

/// Appends a varint for [`Reader::varint_u32`].
pub fn put_varint_u32(out: &mut impl BufMut, number: u32) {
    put_varint_u64(out, number.into());
}

/// Appends a varint for [`Reader::varint_u64`].
pub fn put_varint_u64(out: &mut impl BufMut, mut number: u64) {
    while number >= 0x80 {
        out.put_u8((number & 0x7f) as u8 | 0x80);
        number >>= 7;
    }
    out.put_u8((number & 0x7f) as u8);
}

/// The number of bytes that [`put_varint`] appends.
#[must_use]
pub const fn varint_len(count: usize) -> usize {
    match count.checked_ilog2() {
        Some(top) => top as usize / 7 + 1,
        None => 1,
    }
}

/// Appends a length-prefixed string.
pub fn put_text(out: &mut Vec<u8>, text: &str) {
    put_varint(out, text.len());
    out.extend_from_slice(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn varints_round_trip_up_to_their_limit(count in 0_usize..1 << 21) {
            let mut out = Vec::new();
            put_varint(&mut out, count);
            prop_assert_eq!(varint_len(count), out.len());
            prop_assert_eq!(Reader::new(&out).varint("x", count), Ok(count));
            if count > 0 {
                let refused = Err(DecodeError::TooLong { what: "x", limit: count - 1 });
                prop_assert_eq!(Reader::new(&out).varint("x", count - 1), refused);
            }
        }
    }

    proptest! {
        #[test]
        fn every_u32_round_trips(count in any::<u32>()) {
            let mut out = Vec::new();
            put_varint_u32(&mut out, count);
            let mut reader = Reader::new(&out);
            prop_assert_eq!(reader.varint_u32("x"), Ok(count));
            prop_assert_eq!(reader.finish(), Ok(()));
        }

        #[test]
        fn every_u64_round_trips(number: u64) {
            let mut out = Vec::new();
            put_varint_u64(&mut out, number);
            let mut reader = Reader::new(&out);
            prop_assert_eq!(reader.varint_u64("x"), Ok(number));
            prop_assert_eq!(reader.finish(), Ok(()));
        }
    }

    #[test]
    fn a_varint_of_more_than_64_bits_is_refused() {
        let refused = Err(DecodeError::OutOfRange { what: "x" });
        let mut bytes = [0xff; 10];
        assert_eq!(Reader::new(&bytes).varint_u64("x"), refused);
        bytes[9] = 0x02;
        assert_eq!(Reader::new(&bytes).varint_u64("x"), refused);
        bytes[9] = 0x01;
        assert_eq!(Reader::new(&bytes).varint_u64("x"), Ok(u64::MAX));
    }

    #[test]
    fn a_varint_of_more_than_32_bits_is_refused() {
        let refused = Err(DecodeError::OutOfRange { what: "x" });
        for bytes in [[0xff, 0xff, 0xff, 0xff, 0x10], [0x80; 5]] {
            assert_eq!(Reader::new(&bytes).varint_u32("x"), refused);
        }
    }

    #[test]
    fn an_unterminated_varint_is_refused() {
        assert!(Reader::new(&[0xff; 64]).varint("x", usize::MAX).is_err());
    }

    #[test]
    fn a_varint_above_every_limit_is_refused() {
        let mut out = Vec::new();
        put_varint(&mut out, usize::MAX);
        assert_eq!(varint_len(usize::MAX), out.len());
        assert!(Reader::new(&out).varint("x", usize::MAX).is_err());
    }
}
