//! Encodes and decodes the frames of reliable streams, with bincode.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

pub use crate::versions::PROTOCOL_VERSION;
use crate::{
    bytes_io::Reader,
    error::DecodeError,
    limits::{MAX_FRAME_BYTES, PART_BYTES},
    memory,
    message::{ClientMessage, ServerMessage},
    scratch,
    update::{Update, ViewChanges},
    versions::{self, Format},
};

/// The magic bytes that start a connection in both directions. They are the same in every version.
pub const MAGIC: [u8; 4] = *b"SYND";
/// The end of the preface. Releases up to protocol 37 read it as a range of versions that excludes
/// their own, so their games too learn that they need an update.
const FILLER: [u8; 10] = [u8::MAX; 10];

/// The first frame that a peer sends.
#[derive(Debug, Clone, PartialEq)]
pub enum FirstFrame<M> {
    /// The peer has the protocol version of this end.
    Compatible(M),
    /// The peer has this other version. The rest of the frame cannot be decoded.
    Incompatible(u16),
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
    encode_behind(&[], Format::NEWEST, message)
}

/// Encodes an update as one frame, or as several if it is large.
///
/// # Errors
/// Returns [`DecodeError::TooLong`] if a single change exceeds the protocol's limits.
pub fn encode_update(mut update: Update, mut each: impl FnMut(Bytes)) -> Result<(), DecodeError> {
    let part_max = PART_BYTES / 4 * 3;
    if update.changes.len() > 1 && update.weight() > part_max {
        let (mut part, mut weight) = (ViewChanges::new(), 0);
        for change in std::mem::take(&mut update.changes) {
            weight += change.weight();
            if weight > part_max && !part.is_empty() {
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

/// Encodes the first frame of a connection: this program's preface, and the message.
///
/// # Errors
/// Returns the same errors as [`encode`].
pub fn encode_first(message: &impl Message) -> Result<Bytes, DecodeError> {
    Prefaces::default().put(encode(message)?)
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
    decode_in(Format::NEWEST, frame)
}

/// Decodes a frame that was stored in this format.
///
/// # Errors
/// Returns the same errors as [`decode`].
pub fn decode_in<M: Message>(format: Format, frame: &[u8]) -> Result<M, DecodeError> {
    if frame.len() > MAX_FRAME_BYTES {
        return Err(TOO_LONG);
    }
    let decode = || bincode::serde::borrow_decode_from_slice(frame, CONFIG);
    let _scope = versions::enter(format);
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
    Prefaces::default().decode(frame)
}

/// One end's exchange of prefaces. A preface starts with [`MAGIC`] and the protocol version as a
/// little-endian `u16`, in every version.
#[derive(Debug, Default, Clone, Copy)]
pub struct Prefaces {
    has_sent: bool,
    has_received: bool,
}

impl Prefaces {
    /// Whether the preface of a compatible end has arrived.
    #[must_use]
    pub const fn has_received(&self) -> bool {
        self.has_received
    }

    /// Returns the next frame to send, behind the preface if it is the first.
    ///
    /// # Errors
    /// Returns [`DecodeError::TooLong`] if the result would exceed [`MAX_FRAME_BYTES`].
    #[inline]
    pub fn put(&mut self, frame: Bytes) -> Result<Bytes, DecodeError> {
        if self.has_sent {
            return Ok(frame);
        }
        let first = [&MAGIC[..], &PROTOCOL_VERSION.to_le_bytes(), &FILLER, &frame].concat();
        if first.len() > MAX_FRAME_BYTES {
            return Err(TOO_LONG);
        }
        self.has_sent = true;
        Ok(first.into())
    }

    /// Decodes the next received frame, and its preface if it is the first.
    ///
    /// # Errors
    /// Returns the same errors as [`decode_first`].
    pub fn decode<M: Message>(&mut self, frame: &[u8]) -> Result<FirstFrame<M>, DecodeError> {
        if frame.len() > MAX_FRAME_BYTES {
            return Err(TOO_LONG);
        }
        let mut reader = Reader::new(frame);
        if !self.has_received {
            let (magic, version) = (reader.array()?, u16::from_le_bytes(reader.array()?));
            if magic != MAGIC {
                return Err(DecodeError::BadMessage);
            }
            if version != PROTOCOL_VERSION {
                return Ok(FirstFrame::Incompatible(version));
            }
            if reader.array()? != FILLER {
                return Err(DecodeError::BadMessage);
            }
            self.has_received = true;
        }
        decode(reader.rest()).map(FirstFrame::Compatible)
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
pub(crate) fn encode_behind(
    prefix: &[u8],
    format: Format,
    message: &impl Message,
) -> Result<Bytes, DecodeError> {
    scratch::with_buffer(|bytes| {
        bytes.extend_from_slice(prefix);
        let _scope = versions::enter(format);
        bincode::serde::encode_into_std_write(message, bytes, CONFIG)
            .map_err(|_| DecodeError::BadMessage)?;
        if bytes.len() > MAX_FRAME_BYTES {
            return Err(TOO_LONG);
        }
        Ok(Bytes::copy_from_slice(bytes))
    })
}
