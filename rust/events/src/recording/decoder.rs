//! Decodes entries from a stream of bytes.

use std::mem;

use bytes::{Buf, Bytes, BytesMut};
use synced_protocol::{
    bytes_io::Reader,
    control::decode_in,
    error::DecodeError,
    limits::MAX_WORLD_MEMORY_BYTES,
    live::Datagram,
    message::ServerMessage,
    time::Micros,
    update::{Update, ViewChange},
    versions::Format,
};
use synced_world::SnapshotReader;

use super::{
    entry::{Content, Entry},
    error::{Damage, RecordingError},
    record::{
        self, HEAD_BYTES, KIND_END, KIND_FRAME, KIND_HANDS, KIND_START, KIND_TICK, KIND_VALUE,
        MAGIC, ValueRecord,
    },
};

/// The most memory that the changes of one update may take, in bytes.
pub(super) const UPDATE_MEMORY_MAX: usize = MAX_WORLD_MEMORY_BYTES;
/// The year 9000. Later times cannot be shown as dates.
const TIME_MAX: Micros = Micros::from_secs(221_845_392_000);

/// Decodes a recording that arrives in pieces of any size.
#[derive(Debug, Default)]
pub struct Decoder {
    unread: BytesMut,
    /// The position of `unread` in the recording.
    offset: u64,
    partial: Partial,
    /// The format that the preface names.
    format: Format,
}

/// An entry whose last record has not been read.
#[derive(Debug, Default)]
enum Partial {
    #[default]
    None,
    Snapshot(Box<SnapshotReader>),
    /// The changes so far, and their memory in bytes.
    Update(Vec<ViewChange>, usize),
}

impl Decoder {
    /// Creates a decoder for the bytes behind `offset`, where an entry has ended.
    pub(super) fn behind(&self, offset: u64) -> Self {
        Self {
            offset,
            format: self.format,
            ..Self::default()
        }
    }

    /// The number of bytes that have been decoded.
    pub(super) const fn offset(&self) -> u64 {
        self.offset
    }

    /// Adds the next bytes. They are kept until [`poll`](Self::poll) has decoded them.
    pub fn push(&mut self, bytes: &[u8]) {
        self.unread.extend_from_slice(bytes);
    }

    /// Returns the next entry, or `None` if that needs more bytes.
    ///
    /// # Errors
    /// Returns an error if the bytes are not a valid recording. The decoder must then be discarded.
    pub fn poll(&mut self) -> Result<Option<Entry>, RecordingError> {
        if self.offset == 0 && !self.skip_preface()? {
            return Ok(None);
        }
        loop {
            let offset = self.offset;
            let damaged = |damage| RecordingError::Damaged { offset, damage };
            let Some(body) = record::body(&self.unread).map_err(damaged)? else {
                return Ok(None);
            };
            let entry = self.partial.add(body, self.format).map_err(damaged)?;
            self.advance(HEAD_BYTES + body.len());
            if entry.is_some() {
                return Ok(entry);
            }
        }
    }

    /// Returns `false` if the preface is incomplete.
    fn skip_preface(&mut self) -> Result<bool, RecordingError> {
        if self.unread.iter().zip(MAGIC).any(|(is, due)| is != due) {
            return Err(RecordingError::NotARecording);
        }
        let Some(&[zero, number, ..]) = self.unread.get(MAGIC.len()..) else {
            return Ok(false);
        };
        self.format = Format::try_from(number)?;
        if zero != 0 {
            return Err(RecordingError::NotARecording);
        }
        self.advance(MAGIC.len() + 2);
        Ok(true)
    }

    fn advance(&mut self, bytes: usize) {
        self.unread.advance(bytes);
        self.offset += bytes as u64;
    }
}

impl Partial {
    /// Adds the body of a record. Returns the entry that it completes.
    fn add(&mut self, body: &[u8], format: Format) -> Result<Option<Entry>, Damage> {
        let mut reader = Reader::new(body);
        let (kind, time) = (reader.u8()?, Micros(reader.u64()?));
        if time > TIME_MAX {
            return Err(DecodeError::OutOfRange { what: "time" }.into());
        }
        let content = match kind {
            KIND_FRAME => {
                let digest = reader.u64()?;
                let content =
                    self.add_frame(decode_in(format, reader.rest())?, (digest, format))?;
                return Ok(content.map(|content| Entry { time, content }));
            }
            _ if !matches!(self, Self::None) => return Err(Damage::OutOfOrder),
            KIND_START => Content::Start(decode_in(format, reader.rest())?),
            KIND_VALUE => Content::Value(decode_in::<ValueRecord>(format, reader.rest())?.0),
            KIND_HANDS => match Datagram::decode(reader.rest())? {
                Datagram::Down { .. } => Content::Hands(Bytes::copy_from_slice(reader.rest())),
                _ => return Err(DecodeError::BadMessage.into()),
            },
            KIND_TICK => Content::Tick,
            KIND_END => Content::End,
            tag => {
                let what = "record";
                return Err(DecodeError::BadTag { what, tag }.into());
            }
        };
        Ok(Some(Entry { time, content }))
    }

    fn add_frame(
        &mut self,
        frame: ServerMessage,
        digest: (u64, Format),
    ) -> Result<Option<Content>, Damage> {
        match (mem::take(self), frame) {
            (Self::None, frame @ ServerMessage::Snapshot(_)) => {
                *self = Self::Snapshot(Box::default());
                self.add_frame(frame, digest)
            }
            (Self::Snapshot(mut reader), ServerMessage::Snapshot(part)) => {
                if !reader.add(part)? {
                    *self = Self::Snapshot(reader);
                    return Ok(None);
                }
                let world = reader.finish()?;
                if world.digest_in(digest.1) != digest.0 {
                    return Err(Damage::Digest);
                }
                Ok(Some(Content::Snapshot(Box::new(world))))
            }
            (Self::None, ServerMessage::Update(update)) => {
                self.add_update(Vec::new(), 0, update, digest)
            }
            (Self::Update(changes, bytes), ServerMessage::Update(update)) => {
                self.add_update(changes, bytes, update, digest)
            }
            _ => Err(Damage::OutOfOrder),
        }
    }

    fn add_update(
        &mut self,
        mut changes: Vec<ViewChange>,
        mut bytes: usize,
        mut update: Update,
        digest: (u64, Format),
    ) -> Result<Option<Content>, Damage> {
        // A vector may have room for twice its items.
        let memory = |change: &ViewChange| 2 * size_of::<ViewChange>() + change.memory_bytes();
        bytes += update.changes.iter().map(memory).sum::<usize>();
        if bytes > UPDATE_MEMORY_MAX {
            let (what, limit) = ("update memory", UPDATE_MEMORY_MAX);
            return Err(DecodeError::TooLong { what, limit }.into());
        }
        changes.extend(update.changes.drain(..));
        if !update.is_last {
            *self = Self::Update(changes, bytes);
            return Ok(None);
        }
        update.changes = changes.into();
        let (digest, format) = digest;
        Ok(Some(Content::Update {
            update,
            digest,
            format,
        }))
    }
}
