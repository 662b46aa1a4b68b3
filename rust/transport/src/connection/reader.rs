//! Reads frames from a stream.

use quinn::{ConnectionError, ReadError, RecvStream};
use tokio::sync::mpsc;

use bytes::Bytes;

use super::framing::FrameDecoder;

/// Why a stream has no more frames.
#[derive(Debug)]
pub(crate) enum StreamEnd {
    /// The peer finished the stream between two frames.
    Finished,
    /// The peer violated the framing; the text says how.
    Malformed(String),
    /// The connection was lost.
    ConnectionLost(ConnectionError),
}

/// Sends the frames of a stream, each of at most `bytes_max`, to the channel until there are no more. Waits while the channel is
/// full.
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
            Ok(None) => return StreamEnd::Malformed("ended its stream within a frame".to_owned()),
            Err(ReadError::ConnectionLost(error)) => return StreamEnd::ConnectionLost(error),
            Err(error) => return StreamEnd::Malformed(format!("broke its stream: {error}")),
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
