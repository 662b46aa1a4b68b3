//! The records that make up logs and snapshot files.
//!
//! A record consists of a CRC-32 of the remaining fields, the content's length (32 bits), the
//! record's number (64 bits), and the content. Numbers are consecutive, so missing, stale and
//! misplaced records are detected.

use std::path::Path;

use crate::error::{StorageError, StorageResult};

/// The maximum size of one batch of writes, in bytes, excluding snapshots.
pub const WRITE_BYTES_MAX: usize = 256 * 1024 * 1024;
const _: () = assert!(WRITE_BYTES_MAX < u32::MAX as usize);

const CHECKSUM_BYTES: usize = 4;
const HEAD_BYTES: usize = CHECKSUM_BYTES + 4 + 8;

/// Appends a record, whose content `put` writes. After an error, the contents of `out` are invalid.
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
        let what = format!("a write of {len} bytes exceeds the limit of {WRITE_BYTES_MAX} bytes");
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

/// The error for a record that is incomplete or has an unexpected number.
pub(crate) fn damage(file: &Path, offset: usize) -> StorageError {
    let what = format!("the record at offset {offset} is truncated or corrupt");
    StorageError::corrupt(file, what)
}

/// Iterates over records, up to the first incomplete or corrupt one.
#[derive(Debug)]
pub(crate) struct Records<'a> {
    bytes: &'a [u8],
    /// The offset of the next record.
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

    /// The end offset of each record.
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
    fn reading_stops_at_a_truncated_record() {
        let bytes = records();
        let expected = [(7, "one"), (8, ""), (9, "three")].map(|(n, text)| (n, text.as_bytes()));
        for len in 0..=bytes.len() {
            let read: Vec<_> = Records::of(&bytes[..len]).collect();
            assert_eq!(read, expected[..whole_before(len)], "{len} bytes");
        }
    }

    #[test]
    fn reading_stops_at_a_record_with_a_flipped_bit() {
        for bit in 0..8 * ENDS[2] {
            let mut damaged = records();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let read = Records::of(&damaged).count();
            assert_eq!(read, whole_before(bit / 8), "bit {bit}");
        }
    }
}
