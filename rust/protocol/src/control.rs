//! Encodes and decodes the frames of reliable streams, with bincode.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

pub use crate::versions::PROTOCOL_VERSION;
use crate::{
    bytes_io::Reader,
    error::DecodeError,
    limits::{MAX_FRAME_BYTES, MAX_NODE_BYTES},
    memory,
    message::{ClientMessage, ServerMessage},
    scratch,
    update::{Update, ViewChanges},
    versions::{Dialect, Features, Offer},
};

/// The magic bytes that start a connection in both directions. They are the same in every version.
pub const MAGIC: [u8; 4] = *b"SYND";

/// The first frame that a peer sends.
#[derive(Debug, Clone, PartialEq)]
pub enum FirstFrame<M> {
    /// The peer has a protocol version in common with this end.
    Compatible(M),
    /// The peer has none, and this is its newest. The rest of the frame cannot be decoded.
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
    encode_with(Features::ALL, message)
}

/// Encodes a frame for a reader that has only these features.
///
/// # Errors
/// Returns [`DecodeError::Unsupported`] if the message has a kind that the reader lacks. Otherwise
/// returns the same errors as [`encode`].
pub fn encode_with(features: Features, message: &impl Message) -> Result<Bytes, DecodeError> {
    encode_behind(&[], features, message)
}

/// Converts a frame from one set of features to another. Equal sets cost nothing.
///
/// # Errors
/// Returns the errors of [`decode`] and of [`encode_with`].
pub fn translate<M: Message>(
    frame: Bytes,
    from: Features,
    to: Features,
) -> Result<Bytes, DecodeError> {
    if from == to {
        return Ok(frame);
    }
    encode_with(to, &decode_with::<M>(from, &frame)?)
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

/// Encodes the first frame of a connection: this program's preface, and the message.
///
/// # Errors
/// Returns the same errors as [`encode`].
pub fn encode_first(message: &impl Message) -> Result<Bytes, DecodeError> {
    Negotiation::default().with_preface(encode(message)?)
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
    decode_with(Features::ALL, frame)
}

/// Decodes a frame of a writer that has only these features.
///
/// # Errors
/// Returns the same errors as [`decode`].
pub fn decode_with<M: Message>(features: Features, frame: &[u8]) -> Result<M, DecodeError> {
    if frame.len() > MAX_FRAME_BYTES {
        return Err(TOO_LONG);
    }
    let decode = || bincode::serde::borrow_decode_from_slice(frame, CONFIG);
    let _scope = features.enter();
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
    Negotiation::default().decode(frame)
}

/// One end's exchange of prefaces, and its result. A preface has the same layout in every version:
/// `MAGIC [newest u16] [oldest u16] [features u64]`, little-endian.
#[derive(Debug, Clone, Copy)]
pub struct Negotiation {
    own: Offer,
    has_sent: bool,
    dialect: Option<Dialect>,
}

impl Default for Negotiation {
    fn default() -> Self {
        Self::new(Offer::OURS)
    }
}

impl Negotiation {
    /// Begins a connection at an end that speaks `own`.
    #[must_use]
    pub const fn new(own: Offer) -> Self {
        Self {
            own,
            has_sent: false,
            dialect: None,
        }
    }

    /// Returns `None` until a compatible preface has arrived.
    #[must_use]
    pub const fn dialect(&self) -> Option<Dialect> {
        self.dialect
    }

    /// The features that the other end is known to have.
    #[must_use]
    pub fn features(&self) -> Features {
        self.dialect
            .map_or(Features::NONE, |dialect| dialect.features)
    }

    /// Whether the next frame is sent as it is, without a preface or a translation.
    #[must_use]
    #[inline]
    pub const fn is_plain(&self) -> bool {
        self.has_sent
            && matches!(
                self.dialect,
                Some(Dialect {
                    features: Features::ALL,
                    ..
                })
            )
    }

    /// Returns the next frame to send, behind the preface if it is the first. The frame must have
    /// the connection's [features](Self::features).
    ///
    /// # Errors
    /// Returns [`DecodeError::TooLong`] if the result would exceed [`MAX_FRAME_BYTES`].
    pub fn with_preface(&mut self, frame: Bytes) -> Result<Bytes, DecodeError> {
        if self.has_sent {
            return Ok(frame);
        }
        let Offer {
            newest,
            oldest,
            features,
        } = self.own;
        let first = [
            &MAGIC[..],
            &newest.to_le_bytes(),
            &oldest.to_le_bytes(),
            &features.0.to_le_bytes(),
            &frame,
        ]
        .concat();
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
        if self.dialect.is_none() {
            let (magic, newest) = (reader.array()?, u16::from_le_bytes(reader.array()?));
            if magic != MAGIC {
                return Err(DecodeError::BadMessage);
            }
            // The preface of a version before the baseline ends here.
            if newest >= self.own.oldest {
                let oldest = u16::from_le_bytes(reader.array()?);
                let features = Features(reader.u64()?);
                self.dialect = self.own.common(Offer {
                    newest,
                    oldest,
                    features,
                });
            }
            if self.dialect.is_none() {
                return Ok(FirstFrame::Incompatible(newest));
            }
        }
        decode_with(self.features(), reader.rest()).map(FirstFrame::Compatible)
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
    features: Features,
    message: &impl Message,
) -> Result<Bytes, DecodeError> {
    scratch::with_buffer(|bytes| {
        bytes.extend_from_slice(prefix);
        let _scope = features.enter();
        bincode::serde::encode_into_std_write(message, bytes, CONFIG)
            .map_err(|_| DecodeError::Unsupported)?;
        if bytes.len() > MAX_FRAME_BYTES {
            return Err(TOO_LONG);
        }
        Ok(Bytes::copy_from_slice(bytes))
    })
}
