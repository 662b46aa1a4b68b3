//! Records, of which logs and snapshot files consist.
//!
//! A record is the checksum of everything that follows (CRC-32), its content's length (32 bits), its number (64 bits), and its content.
//! Numbers have no gaps, so a record that is missing, stale or in another's place is found.

use std::path::Path;

use crate::error::{StorageError, StorageResult};

/// The most that one batch of writes may take, in bytes, without snapshots.
pub const WRITE_BYTES_MAX: usize = 256 * 1024 * 1024;
const _: () = assert!(WRITE_BYTES_MAX < u32::MAX as usize);

const CHECKSUM_BYTES: usize = 4;
const HEAD_BYTES: usize = CHECKSUM_BYTES + 4 + 8;

/// Appends a record; `put` appends its content. After an error, `out` is of no use.
pub(crate) fn put_record(
    out: &mut Vec<u8>,
    number: u64,
    put: impl FnOnce(&mut Vec<u8>) -> Result<(), String>,
) -> StorageResult<()> {
    let start = out.len();
    out.extend_from_slice(&[0; HEAD_BYTES]);
    put(out).map_err(|what| StorageError::Refused { what })?;
    let record = &mut out[start..];
    let len = record.len() - HEAD_BYTES;
    if len > WRITE_BYTES_MAX {
        let what = format!("a write of {len} bytes is beyond the limit of {WRITE_BYTES_MAX}");
        return Err(StorageError::Refused { what });
    }
    #[expect(clippy::cast_possible_truncation, reason = "see WRITE_BYTES_MAX")]
    let len = (len as u32).to_le_bytes();
    record[CHECKSUM_BYTES..8].copy_from_slice(&len);
    record[8..HEAD_BYTES].copy_from_slice(&number.to_le_bytes());
    let checksum = crc32fast::hash(&record[CHECKSUM_BYTES..]);
    record[..CHECKSUM_BYTES].copy_from_slice(&checksum.to_le_bytes());
    Ok(())
}

/// The error for a record that is not whole, or has another number than it should.
pub(crate) fn damage(file: &Path, offset: usize) -> StorageError {
    let what = format!("the record at offset {offset} is cut off or damaged");
    StorageError::corrupt(file, what)
}

/// Reads records one after the other, up to the first that is not whole.
#[derive(Debug)]
pub(crate) struct Records<'a> {
    bytes: &'a [u8],
    /// Where the next record begins.
    offset: usize,
}

impl<'a> Records<'a> {
    pub(crate) const fn of(bytes: &'a [u8]) -> Self {
        Self { bytes, offset: 0 }
    }

    pub(crate) const fn offset(&self) -> usize {
        self.offset
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = (u64, &'a [u8]);

    /// The number and content of the next record.
    fn next(&mut self) -> Option<Self::Item> {
        let (checksum, rest) = self.bytes[self.offset..].split_first_chunk()?;
        let (len, numbered) = rest.split_first_chunk()?;
        let (number, content) = numbered.split_first_chunk()?;
        let len = usize::try_from(u32::from_le_bytes(*len)).ok()?;
        let content = content.get(..len)?;
        let checked = &rest[..HEAD_BYTES - CHECKSUM_BYTES + len];
        if crc32fast::hash(checked) != u32::from_le_bytes(*checksum) {
            return None;
        }
        self.offset += HEAD_BYTES + len;
        Some((u64::from_le_bytes(*number), content))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Where each of the records ends.
    const ENDS: [usize; 3] = [19, 35, 56];

    fn records() -> Vec<u8> {
        let mut bytes = Vec::new();
        for (number, content) in (7..).zip(["one", "", "three"]) {
            let put = |out: &mut Vec<u8>| {
                out.extend_from_slice(content.as_bytes());
                Ok(())
            };
            put_record(&mut bytes, number, put).unwrap();
        }
        bytes
    }

    fn whole_before(offset: usize) -> usize {
        ENDS.iter().filter(|end| **end <= offset).count()
    }

    #[test]
    fn records_read_back_up_to_one_that_is_cut_off() {
        let bytes = records();
        let expected = [(7, "one"), (8, ""), (9, "three")].map(|(n, text)| (n, text.as_bytes()));
        for len in 0..=bytes.len() {
            let read: Vec<_> = Records::of(&bytes[..len]).collect();
            assert_eq!(read, expected[..whole_before(len)], "{len} bytes");
        }
    }

    #[test]
    fn a_flipped_bit_ends_the_records_before_it() {
        for bit in 0..8 * ENDS[2] {
            let mut damaged = records();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let read = Records::of(&damaged).count();
            assert_eq!(read, whole_before(bit / 8), "bit {bit}");
        }
    }
}
