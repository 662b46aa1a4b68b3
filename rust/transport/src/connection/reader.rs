//! Reads frames from a stream.

use std::{future::poll_fn, mem, task::Poll};

use bytes::Bytes;
use quinn::{ConnectionError, ReadError, RecvStream};
use tokio::sync::mpsc;

use super::framing::FrameDecoder;
use crate::limits::FRAMES_PER_TURN;

/// The reason why a stream has no more frames.
#[derive(Debug)]
pub(crate) enum StreamEnd {
    /// The peer finished the stream between two frames.
    Finished,
    /// The peer violated the framing, as described by the text.
    Malformed(String),
    ConnectionLost(ConnectionError),
}

/// Forwards the frames of a stream to the channel until the stream ends. A frame may have at most
/// `bytes_max` bytes. Waits while the channel is full.
pub(crate) async fn read_frames<T>(
    stream: &mut RecvStream,
    bytes_max: usize,
    sender: &mpsc::Sender<T>,
    wrap: impl Fn(Bytes) -> T,
) -> StreamEnd {
    let mut reader = FrameDecoder::new(bytes_max);
    loop {
        let mut chunk = match stream.read_chunk(usize::MAX, true).await {
            Ok(Some(chunk)) => chunk.bytes,
            Ok(None) if reader.is_between_frames() => return StreamEnd::Finished,
            Ok(None) => return StreamEnd::Malformed("closed a stream mid-frame".to_owned()),
            Err(ReadError::ConnectionLost(error)) => return StreamEnd::ConnectionLost(error),
            Err(error) => return StreamEnd::Malformed(format!("aborted a stream: {error}")),
        };
        while !chunk.is_empty() {
            match reader.next(&mut chunk) {
                Ok(Some(frame)) => send_in_turn(sender, wrap(frame)).await,
                Ok(None) => {}
                Err(error) => return StreamEnd::Malformed(error.to_string()),
            }
        }
    }
}

/// Sends to a channel that all connections share. Without turns, the first reader to wake would
/// refill the whole channel, and the others would get one frame through for each of its batches.
async fn send_in_turn<T>(sender: &mpsc::Sender<T>, item: T) {
    // Fails only when the driver has ended.
    let _ = sender.send(item).await;
    let queued = sender.max_capacity() - sender.capacity();
    let mut must_yield = queued.is_multiple_of(FRAMES_PER_TURN);
    // `yield_now` would also wait for the runtime to poll its sockets.
    poll_fn(|cx| {
        if mem::take(&mut must_yield) {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(())
    })
    .await;
}

#[cfg(test)]
mod tests {
    use tokio::task;

    use super::*;
    use crate::limits::CONNECTION_EVENTS_MAX;

    #[tokio::test]
    async fn two_busy_readers_share_each_batch() {
        let (sender, mut receiver) = mpsc::channel(CONNECTION_EVENTS_MAX);
        for reader in 0..2 {
            let sender = sender.clone();
            task::spawn(async move {
                loop {
                    send_in_turn(&sender, reader).await;
                }
            });
        }
        for _ in 0..10 {
            while receiver.len() < CONNECTION_EVENTS_MAX {
                task::yield_now().await;
            }
            let mut counts = [0; 2];
            while let Ok(reader) = receiver.try_recv() {
                counts[reader] += 1;
            }
            let fair = CONNECTION_EVENTS_MAX / 2 - FRAMES_PER_TURN;
            assert!(counts.iter().all(|count| *count >= fair), "{counts:?}");
        }
    }
}
