//! The framing of records.

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::Message, error::DecodeError, limits::MAX_FRAME_BYTES, message::LiveEntry, time::Micros,
};

use super::error::Damage;

pub(super) const MAGIC: &[u8] = b"SYNREC";

pub(super) const KIND_START: u8 = 1;
pub(super) const KIND_FRAME: u8 = 2;
pub(super) const KIND_VALUE: u8 = 3;
pub(super) const KIND_HANDS: u8 = 4;
pub(super) const KIND_TICK: u8 = 5;
pub(super) const KIND_END: u8 = 6;

pub(super) const HEAD_BYTES: usize = 8;
/// A kind, a time, a digest and a frame.
const BODY_BYTES_MAX: usize = 1 + 8 + 8 + MAX_FRAME_BYTES;

/// The content of a record with a live value.
#[derive(Serialize, Deserialize)]
pub(super) struct ValueRecord(pub(super) LiveEntry);

impl Message for ValueRecord {}

/// Appends a record whose content consists of `parts`.
pub(super) fn put(out: &mut Vec<u8>, kind: u8, time: Micros, parts: &[&[u8]]) {
    let start = out.len();
    out.extend_from_slice(&[0; HEAD_BYTES]);
    out.push(kind);
    out.extend_from_slice(&time.0.to_le_bytes());
    parts.iter().for_each(|part| out.extend_from_slice(part));
    let (head, body) = out[start..].split_at_mut(HEAD_BYTES);
    let [low, middle, high, ..] = body.len().to_le_bytes();
    head[..4].copy_from_slice(&[low, middle, high, length_check([low, middle, high])]);
    head[4..].copy_from_slice(&crc32fast::hash(body).to_le_bytes());
}

/// Returns the body of the record at the start of `bytes`, or `None` if it is incomplete.
pub(super) fn body(bytes: &[u8]) -> Result<Option<&[u8]>, Damage> {
    let Some((&[low, middle, high, check, ref checksum @ ..], rest)) =
        bytes.split_first_chunk::<HEAD_BYTES>()
    else {
        return Ok(None);
    };
    if check != length_check([low, middle, high]) {
        return Err(Damage::Checksum);
    }
    let length = u32::from_le_bytes([low, middle, high, 0]) as usize;
    if length > BODY_BYTES_MAX {
        let (what, limit) = ("record", BODY_BYTES_MAX);
        return Err(DecodeError::TooLong { what, limit }.into());
    }
    match rest.get(..length) {
        Some(body) if crc32fast::hash(body).to_le_bytes() != *checksum => Err(Damage::Checksum),
        body => Ok(body),
    }
}

const fn length_check([low, middle, high]: [u8; 3]) -> u8 {
    low ^ middle ^ high ^ 0xa5
}
