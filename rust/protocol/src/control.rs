//! Encodes and decodes the frames of reliable streams, with bincode.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    error::DecodeError,
    limits::{MAX_FRAME_BYTES, MAX_NODE_BYTES},
    memory,
    message::{ClientMessage, ServerMessage},
    scratch,
    update::{Update, ViewChanges},
};

/// The protocol version, sent in the connection preface.
pub const PROTOCOL_VERSION: u16 = 21;
/// The magic bytes that start a connection in both directions. They are the same in every version.
pub const MAGIC: [u8; 4] = *b"SYND";

const PREFACE_BYTES: usize = MAGIC.len() + 2;

/// The first frame that a peer sends.
#[derive(Debug, Clone, PartialEq)]
pub enum FirstFrame<M> {
    /// The peer uses the same protocol version.
    SameVersion(M),
    /// The peer uses a different protocol version, so the rest of the frame cannot be decoded.
    OtherVersion(u16),
}

/// A top-level message, which is encoded as one frame.
pub trait Message: Serialize + DeserializeOwned {}

impl Message for ClientMessage {}
impl Message for ServerMessage {}

/// Encodes a frame.
///
/// # Errors
/// Returns [`DecodeError::TooLong`] if the frame would exceed [`MAX_FRAME_BYTES`].
pub fn encode(message: &impl Message) -> Result<Bytes, DecodeError> {
    encode_behind(&[], message)
}

/// Encodes an update as one frame, or as several if it is large.
///
/// # Errors
/// Returns [`DecodeError::TooLong`] if a single change exceeds the protocol's limits.
pub fn encode_update(mut update: Update, mut each: impl FnMut(Bytes)) -> Result<(), DecodeError> {
    if update.changes.len() > 1 && update.weight() > MAX_NODE_BYTES {
        let (mut part, mut weight) = (ViewChanges::new(), 0);
        for change in std::mem::take(&mut update.changes) {
            weight += change.weight();
            if weight > MAX_NODE_BYTES && !part.is_empty() {
                let changes = std::mem::take(&mut part);
                let part = Update {
                    changes,
                    is_last: false,
                    ..update
                };
                each(encode(&ServerMessage::Update(part))?);
                weight = change.weight();
            }
            part.push(change);
        }
        update.changes = part;
    }
    encode(&ServerMessage::Update(update)).map(each)
}

/// Encodes the first frame of a connection: magic bytes, protocol version, message.
///
/// # Errors
/// Returns the same errors as [`encode`].
pub fn encode_first(message: &impl Message) -> Result<Bytes, DecodeError> {
    let ([m0, m1, m2, m3], [v0, v1]) = (MAGIC, PROTOCOL_VERSION.to_le_bytes());
    encode_behind(&[m0, m1, m2, m3, v0, v1], message)
}

/// Decodes a frame.
///
/// Allocates only for items that are present in the frame, regardless of the lengths it claims.
///
/// # Errors
/// Returns [`DecodeError::BadMessage`] if the frame is malformed, [`DecodeError::Trailing`] if
/// bytes follow the message, or [`DecodeError::TooLong`] if it exceeds [`MAX_FRAME_BYTES`] or
/// [`MAX_MESSAGE_MEMORY_BYTES`](crate::limits::MAX_MESSAGE_MEMORY_BYTES).
pub fn decode<M: Message>(frame: &[u8]) -> Result<M, DecodeError> {
    if frame.len() > MAX_FRAME_BYTES {
        return Err(TOO_LONG);
    }
    let decode = || bincode::serde::borrow_decode_from_slice(frame, CONFIG);
    let decoded = memory::with_message_budget(decode)?;
    let (message, read) = decoded.map_err(|_| DecodeError::BadMessage)?;
    if read == frame.len() {
        Ok(message)
    } else {
        Err(DecodeError::Trailing)
    }
}

/// Decodes the first frame of a connection.
///
/// # Errors
/// Returns [`DecodeError::Truncated`] or [`DecodeError::BadMessage`] if the preface is missing or
/// invalid. Otherwise returns the same errors as [`decode`].
pub fn decode_first<M: Message>(frame: &[u8]) -> Result<FirstFrame<M>, DecodeError> {
    if frame.len() > MAX_FRAME_BYTES {
        return Err(TOO_LONG);
    }
    let (preface, body) = frame
        .split_at_checked(PREFACE_BYTES)
        .ok_or(DecodeError::Truncated)?;
    let [m0, m1, m2, m3, v0, v1] = *preface else {
        return Err(DecodeError::Truncated);
    };
    if [m0, m1, m2, m3] != MAGIC {
        return Err(DecodeError::BadMessage);
    }
    match u16::from_le_bytes([v0, v1]) {
        PROTOCOL_VERSION => decode(body).map(FirstFrame::SameVersion),
        other => Ok(FirstFrame::OtherVersion(other)),
    }
}

/// A second safeguard in addition to [`crate::bounded`]. The limit exceeds the frame size, because
/// bincode counts every number at its full width even if it occupies only one byte.
const MAX_COUNTED_BYTES: usize = 8 * MAX_FRAME_BYTES;
const CONFIG: Configuration<LittleEndian, Varint, Limit<MAX_COUNTED_BYTES>> =
    bincode::config::standard().with_limit::<MAX_COUNTED_BYTES>();

const TOO_LONG: DecodeError = DecodeError::TooLong {
    what: "frame",
    limit: MAX_FRAME_BYTES,
};

/// Encodes a message behind a prefix, which counts toward the size limit. The result has no spare
/// capacity, because servers keep frames in buffers whose limits count only their length.
pub(crate) fn encode_behind(prefix: &[u8], message: &impl Message) -> Result<Bytes, DecodeError> {
    scratch::with_buffer(|bytes| {
        bytes.extend_from_slice(prefix);
        bincode::serde::encode_into_std_write(message, bytes, CONFIG).map_err(|_| TOO_LONG)?;
        if bytes.len() > MAX_FRAME_BYTES {
            return Err(TOO_LONG);
        }
        Ok(Bytes::copy_from_slice(bytes))
    })
}
