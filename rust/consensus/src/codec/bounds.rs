//! Reads the numbers of a message and checks their ranges.

use synced_protocol::{bytes_io::Reader, error::DecodeError};

/// The exclusive upper limit for terms and indexes, so that incrementing them never overflows.
pub(crate) const INDEX_LIMIT: u64 = 1 << 62;

/// Reads a term or an index: a number below [`INDEX_LIMIT`].
pub(crate) fn bounded_u64(reader: &mut Reader<'_>, what: &'static str) -> Result<u64, DecodeError> {
    let number = reader.varint_u64(what)?;
    if number < INDEX_LIMIT {
        Ok(number)
    } else {
        Err(DecodeError::OutOfRange { what })
    }
}

/// Reads a `var` whose value fits in 32 bits.
pub(crate) fn bounded_u32(reader: &mut Reader<'_>, what: &'static str) -> Result<u32, DecodeError> {
    u32::try_from(reader.varint_u64(what)?).map_err(|_| DecodeError::OutOfRange { what })
}

/// Reads the term of a message, which is at least 1.
pub(crate) fn term(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    let what = "term";
    let term = bounded_u64(reader, what)?;
    if term > 0 {
        Ok(term)
    } else {
        Err(DecodeError::OutOfRange { what })
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::bytes_io::put_varint_u64;

    use super::*;

    #[test]
    fn an_index_at_its_limit_is_rejected() {
        for (number, good) in [(INDEX_LIMIT - 1, true), (INDEX_LIMIT, false)] {
            let mut out = Vec::new();
            put_varint_u64(&mut out, number);
            assert_eq!(bounded_u64(&mut Reader::new(&out), "x").is_ok(), good);
        }
    }
}
