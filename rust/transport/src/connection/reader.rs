//! Reads frames from a stream.

use quinn::{ConnectionError, ReadError, RecvStream};
use tokio::sync::mpsc;

use bytes::Bytes;

use super::framing::FrameDecoder;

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
                // Fails only when the driver has ended.
                Ok(Some(frame)) => drop(sender.send(wrap(frame)).await),
                Ok(None) => {}
                Err(error) => return StreamEnd::Malformed(error.to_string()),
            }
        }
    }
}
