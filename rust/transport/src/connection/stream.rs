//! The frames of one bidirectional stream.

use std::{collections::VecDeque, time::Instant};

use bytes::{Bytes, BytesMut};
use quinn_proto::{Connection, ReadError, StreamId, WriteError};

use super::framing::{self, FrameDecoder, PREFIX_BYTES};

/// The memory of a queued chunk beyond its contents.
const CHUNK_OVERHEAD_BYTES: usize = size_of::<Bytes>();
/// This many length prefixes share an allocation.
const PREFIXES_PER_BUFFER: usize = 64;

/// Selects one of a connection's reliable streams.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stream {
    Ordered,
    /// Has a lower priority. Only peer connections have this stream.
    Bulk,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reading {
    /// QUIC may have data.
    Ready,
    Blocked,
    /// The remote side finished the stream at this time.
    Finished(Instant),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writing {
    Ready,
    /// QUIC has accepted no data since this time.
    Blocked(Instant),
    Finished,
    /// The remote side has acknowledged all data of the finished stream.
    Delivered,
}

/// Reads and writes frames without copying them. Errors describe what the remote side did wrong.
#[derive(Debug)]
pub(super) struct FrameStream {
    /// `None` until the stream is open. Frames can be queued before that.
    id: Option<StreamId>,
    reading: Reading,
    /// The first byte that the remote side must send, until it has.
    awaited_type: Option<u8>,
    decoder: FrameDecoder,
    undecoded: Bytes,
    writing: Writing,
    /// Length prefixes and frames that QUIC has not accepted yet, and the size of their contents.
    chunks: VecDeque<Bytes>,
    chunk_bytes: usize,
    prefixes: BytesMut,
}

impl FrameStream {
    pub(super) fn new(frame_bytes_max: usize, awaited_type: Option<u8>) -> Self {
        Self {
            id: None,
            reading: Reading::Blocked,
            awaited_type,
            decoder: FrameDecoder::new(frame_bytes_max),
            undecoded: Bytes::new(),
            writing: Writing::Ready,
            chunks: VecDeque::new(),
            chunk_bytes: 0,
            prefixes: BytesMut::new(),
        }
    }

    pub(super) const fn id(&self) -> Option<StreamId> {
        self.id
    }

    pub(super) const fn open(&mut self, id: StreamId) {
        (self.id, self.reading) = (Some(id), Reading::Ready);
    }
}

// Reading.
impl FrameStream {
    pub(super) fn on_readable(&mut self) {
        if self.reading == Reading::Blocked {
            self.reading = Reading::Ready;
        }
    }

    pub(super) fn is_readable(&self) -> bool {
        self.reading == Reading::Ready
    }

    pub(super) const fn finished_at(&self) -> Option<Instant> {
        match self.reading {
            Reading::Finished(at) => Some(at),
            _ => None,
        }
    }

    /// Returns whether the stream's type has arrived.
    pub(super) fn read_type(&mut self, quic: &mut Connection) -> Result<bool, String> {
        if let Some((id, expected)) = self.id.zip(self.awaited_type) {
            let mut stream = quic.recv_stream(id);
            match stream.read(true).map_err(aborted)?.next(1) {
                Ok(Some(found)) if found.bytes[..] == [expected] => self.awaited_type = None,
                Err(ReadError::Blocked) => {}
                _ => return Err(format!("did not begin a stream with its type {expected}")),
            }
        }
        Ok(self.awaited_type.is_none())
    }

    /// Passes at most `frames_max` frames to `deliver`.
    pub(super) fn read(
        &mut self,
        now: Instant,
        quic: &mut Connection,
        mut frames_max: usize,
        mut deliver: impl FnMut(Bytes),
    ) -> Result<(), String> {
        let (Some(id), Reading::Ready) = (self.id, self.reading) else {
            return Ok(());
        };
        let mut stream = quic.recv_stream(id);
        let mut chunks = stream.read(true).map_err(aborted)?;
        while frames_max > 0 && self.is_readable() {
            if !self.undecoded.is_empty() {
                let frame = self.decoder.next(&mut self.undecoded);
                if let Some(frame) = frame.map_err(|error| error.to_string())? {
                    frames_max -= 1;
                    deliver(frame);
                }
                continue;
            }
            match chunks.next(usize::MAX) {
                Ok(Some(chunk)) => self.undecoded = chunk.bytes,
                Ok(None) if self.decoder.is_between_frames() => {
                    self.reading = Reading::Finished(now)
                }
                Ok(None) => return Err("closed a stream mid-frame".to_owned()),
                Err(ReadError::Blocked) => self.reading = Reading::Blocked,
                Err(error) => return Err(aborted(error)),
            }
        }
        Ok(())
    }
}

// Writing.
impl FrameStream {
    /// The memory of the data that waits for QUIC, in bytes.
    pub(super) fn queued_bytes(&self) -> usize {
        self.chunk_bytes + self.chunks.len() * CHUNK_OVERHEAD_BYTES
    }

    pub(super) fn push_frame(&mut self, frame: Bytes) {
        if self.prefixes.capacity() < PREFIX_BYTES {
            self.prefixes.reserve(PREFIXES_PER_BUFFER * PREFIX_BYTES);
        }
        self.prefixes.extend_from_slice(&framing::prefix(&frame));
        let prefix = self.prefixes.split().freeze();
        self.push(prefix);
        self.push(frame);
    }

    pub(super) fn push(&mut self, chunk: Bytes) {
        self.chunk_bytes += chunk.len();
        self.chunks.push_back(chunk);
    }

    /// Hands QUIC as much as it accepts. With `finishes`, the stream ends after its last frame.
    pub(super) fn write(
        &mut self,
        now: Instant,
        quic: &mut Connection,
        finishes: bool,
    ) -> Result<(), WriteError> {
        let Some(id) = self.id else { return Ok(()) };
        while !self.chunks.is_empty() {
            match quic
                .send_stream(id)
                .write_chunks(self.chunks.as_mut_slices().0)
            {
                Ok(written) => {
                    self.chunks.drain(..written.chunks);
                    self.chunk_bytes -= written.bytes;
                    self.writing = Writing::Ready;
                }
                Err(WriteError::Blocked) => {
                    self.writing = Writing::Blocked(self.blocked_since().unwrap_or(now));
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        if finishes && self.writing == Writing::Ready {
            self.writing = Writing::Finished;
            quic.send_stream(id)
                .finish()
                .map_err(|_| WriteError::ClosedStream)?;
        }
        Ok(())
    }

    pub(super) const fn blocked_since(&self) -> Option<Instant> {
        match self.writing {
            Writing::Blocked(since) => Some(since),
            _ => None,
        }
    }

    pub(super) const fn on_delivered(&mut self) {
        self.writing = Writing::Delivered;
    }

    /// Whether a closing connection need not wait for this stream.
    pub(super) fn is_flushed(&self) -> bool {
        self.id.is_none() || self.writing == Writing::Delivered
    }
}

fn aborted(error: impl std::fmt::Display) -> String {
    format!("aborted a stream: {error}")
}
