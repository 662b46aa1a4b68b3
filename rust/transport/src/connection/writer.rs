//! Writes frames to a stream.

use std::{collections::VecDeque, time::Duration};

use bytes::{BufMut, Bytes, BytesMut};
use quinn::{SendStream, WriteError};
use tokio::time;

use super::{framing, send_queue::SendQueue};

/// The reason why no more frames can be written.
#[derive(Debug)]
pub(crate) enum FrameWriteError {
    /// The peer stopped the stream (STOP_SENDING).
    Stopped,
    /// The peer accepted no data within the stall timeout.
    Stalled,
    /// The connection was lost. The reader reports the reason.
    ConnectionLost,
}

/// Writes the frames of a queue to a stream without copying them.
#[derive(Debug)]
pub(crate) struct FrameWriter<'a> {
    queue: &'a SendQueue,
    stream: SendStream,
    stall_timeout: Option<Duration>,
    batch: VecDeque<Bytes>,
    prefixes: BytesMut,
    /// Length prefixes and frames, alternating.
    chunks: Vec<Bytes>,
    lengths: Vec<usize>,
}

impl<'a> FrameWriter<'a> {
    /// Writing fails if the peer accepts no data for `stall_timeout`.
    pub(crate) fn new(
        queue: &'a SendQueue,
        stream: SendStream,
        stall_timeout: Option<Duration>,
    ) -> Self {
        Self {
            queue,
            stream,
            stall_timeout,
            batch: VecDeque::new(),
            prefixes: BytesMut::new(),
            chunks: Vec::new(),
            lengths: Vec::new(),
        }
    }

    /// Returns `Ok` when the queue is closed and the peer has acknowledged all of its frames.
    pub(crate) async fn run(&mut self) -> Result<(), FrameWriteError> {
        while self.queue.take(&mut self.batch).await {
            self.frame_batch();
            self.write_batch().await?;
        }
        // Fails only if the stream has already ended, which `stopped` reports below.
        let _ = self.stream.finish();
        match self.stream.stopped().await {
            Ok(None) => Ok(()),
            Ok(Some(_)) => Err(FrameWriteError::Stopped),
            Err(_) => Err(FrameWriteError::ConnectionLost),
        }
    }

    fn frame_batch(&mut self) {
        self.prefixes
            .reserve(self.batch.len() * framing::PREFIX_BYTES);
        self.chunks.clear();
        self.lengths.clear();
        for frame in self.batch.drain(..) {
            self.prefixes.put_slice(&framing::prefix(&frame));
            self.lengths.push(frame.len());
            self.chunks.extend([self.prefixes.split().freeze(), frame]);
        }
    }

    /// Releases each frame's space in the queue as soon as QUIC has the frame.
    async fn write_batch(&mut self) -> Result<(), FrameWriteError> {
        let mut done = 0;
        while done < self.chunks.len() {
            let before = done;
            done += self.write_some(before).await?;
            for &length in &self.lengths[before / 2..done / 2] {
                self.queue.release(length);
            }
        }
        Ok(())
    }

    /// Writes as many chunks as QUIC accepts, starting at index `from`. Returns the number of fully
    /// written chunks.
    async fn write_some(&mut self, from: usize) -> Result<usize, FrameWriteError> {
        let writing = self.stream.write_chunks(&mut self.chunks[from..]);
        let written = match self.stall_timeout {
            Some(timeout) => time::timeout(timeout, writing).await,
            None => Ok(writing.await),
        };
        match written {
            Ok(Ok(written)) => Ok(written.chunks),
            Ok(Err(WriteError::Stopped(_))) => Err(FrameWriteError::Stopped),
            Ok(Err(_)) => Err(FrameWriteError::ConnectionLost),
            Err(_) => Err(FrameWriteError::Stalled),
        }
    }
}
