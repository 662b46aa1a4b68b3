//! Encodes entries.

use bytes::Bytes;
use synced_protocol::{
    control::{encode, encode_update},
    error::DecodeError,
    hlc::HlcTimestamp,
    limits::PART_BYTES,
    message::ServerMessage,
    time::Micros,
    versions::Format,
};
use synced_world::SnapshotWriter;

use super::{
    entry::{Content, Entry},
    record::{
        self, KIND_END, KIND_FRAME, KIND_HANDS, KIND_START, KIND_TICK, KIND_VALUE, MAGIC,
        ValueRecord,
    },
};

/// Encodes the entries of one recording.
///
/// It writes only what a client may receive, so the secrets that a server's world holds about its
/// players never reach a recording.
#[derive(Debug, Default)]
pub struct Writer {
    bytes: Vec<u8>,
    time: Micros,
}

impl Writer {
    /// Adds an entry. An entry that is older than the previous one gets that one's time.
    ///
    /// # Errors
    /// Returns [`DecodeError::TooLong`] if a change exceeds the protocol's limits. The recording
    /// cannot be continued then.
    pub fn write(&mut self, entry: Entry) -> Result<(), DecodeError> {
        self.time = self.time.max(entry.time);
        match entry.content {
            Content::Start(description) => {
                self.bytes.extend_from_slice(MAGIC);
                self.bytes.extend([0, Format::NEWEST.number()]);
                self.put(KIND_START, &[&encode(&description)?]);
            }
            Content::Snapshot(world) => {
                let (digest, hlc) = (world.digest(), HlcTimestamp::from_physical(self.time));
                for part in SnapshotWriter::new(*world, hlc, PART_BYTES) {
                    self.put_frame(digest, &encode(&ServerMessage::Snapshot(part))?);
                }
            }
            Content::Update { update, digest, .. } => {
                encode_update(update, |frame| self.put_frame(digest, &frame))?;
            }
            Content::Value(value) => self.put(KIND_VALUE, &[&encode(&ValueRecord(value))?]),
            Content::Hands(datagram) => self.put(KIND_HANDS, &[&datagram]),
            Content::Tick => self.put(KIND_TICK, &[]),
            Content::End => self.put(KIND_END, &[]),
        }
        Ok(())
    }

    /// The time of the last entry.
    #[must_use]
    pub const fn time(&self) -> Micros {
        self.time
    }

    /// Takes the bytes of the entries that were added since the last call.
    pub fn take_bytes(&mut self) -> Bytes {
        std::mem::take(&mut self.bytes).into()
    }

    fn put_frame(&mut self, digest: u64, frame: &[u8]) {
        self.put(KIND_FRAME, &[&digest.to_le_bytes(), frame]);
    }

    fn put(&mut self, kind: u8, parts: &[&[u8]]) {
        record::put(&mut self.bytes, kind, self.time, parts);
    }
}
