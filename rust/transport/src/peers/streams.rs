//! Opens the ordered stream and the bulk stream of a peer connection.

use std::error::Error;

use quinn::{Connection, RecvStream, Side};
use tokio::time;

use super::refusals;
use crate::{connection::event::BidiStream, limits};

/// The stream types. The first byte of a stream, in each direction, is its type.
const ORDERED: u8 = 1;
const BULK: u8 = 2;

type StreamResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// Returns the ordered and the bulk stream, or the reason why they could not be opened.
///
/// The connecting side opens both streams. The other side accepts the connection by echoing the
/// type of each stream.
pub(super) async fn open(connection: &Connection) -> Result<[BidiStream; 2], String> {
    let streams = time::timeout(limits::PEER_HANDSHAKE_TIMEOUT, exchange_types(connection)).await;
    let streams = streams.unwrap_or_else(|_| Err("timed out waiting for the streams".into()));
    streams.map_err(|error| refusals::describe_stream_error(connection, &error))
}

async fn exchange_types(connection: &Connection) -> StreamResult<[BidiStream; 2]> {
    let mut streams = [
        begin(connection, ORDERED).await?,
        begin(connection, BULK).await?,
    ];
    for ((send, receive), stream_type) in streams.iter_mut().zip([ORDERED, BULK]) {
        match connection.side() {
            Side::Client => expect_type(receive, stream_type).await?,
            Side::Server => send.write_all(&[stream_type]).await?,
        }
    }
    for ((send, _), priority) in streams.iter().zip([1, 0]) {
        send.set_priority(priority)?;
    }
    Ok(streams)
}

/// Streams are accepted in the order in which the peer opened them.
async fn begin(connection: &Connection, stream_type: u8) -> StreamResult<BidiStream> {
    if connection.side() == Side::Client {
        let (mut send, receive) = connection.open_bi().await?;
        send.write_all(&[stream_type]).await?;
        Ok((send, receive))
    } else {
        let (send, mut receive) = connection.accept_bi().await?;
        expect_type(&mut receive, stream_type).await?;
        Ok((send, receive))
    }
}

async fn expect_type(stream: &mut RecvStream, expected: u8) -> StreamResult<()> {
    let mut found = [0];
    stream.read_exact(&mut found).await?;
    if found != [expected] {
        return Err(format!("expected stream type {expected}, found {}", found[0]).into());
    }
    Ok(())
}
