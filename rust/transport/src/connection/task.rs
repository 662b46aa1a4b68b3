//! The task of one player's connection: reads and writes its stream, reads its datagrams, and reports why it ended.

use std::{net::SocketAddr, sync::Arc};

use bytes::Bytes;
use quinn::{ConnectionError, RecvStream, SendStream, Side, VarInt};
use synced_protocol::{
    limits::{MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES},
    link::{CloseCode, CloseReason, ConnectionId},
};
use tokio::{sync::mpsc, time};

use super::{
    reader::{self, StreamEnd},
    send_queue::SendQueue,
    slots::ConnectionSlot,
    writer::{FrameWriteError, FrameWriter},
};
use crate::{
    limits,
    sanitize::sanitize,
    stats::{self, TransportStats},
};

/// Events of connections for the driver, in order for each connection.
#[derive(Debug)]
pub(crate) enum ConnectionEvent {
    /// On a client, with the id that its logic chose.
    Established(Option<ConnectionId>, EstablishedConnection),
    ConnectFailed(ConnectionId, CloseReason),
    Frame(ConnectionId, Bytes),
    Closed(ConnectionId, CloseReason),
}

/// A connection whose TLS handshake is complete.
#[derive(Debug)]
pub(crate) struct EstablishedConnection {
    pub(crate) connection: quinn::Connection,
    /// The endpoint, if this connection has one of its own.
    pub(crate) endpoint: Option<quinn::Endpoint>,
    /// Counts against the server's limit of connections.
    pub(crate) slot: Option<ConnectionSlot>,
}

/// Channels to the driver. Both are bounded: if the driver does not keep up, readers wait, and flow control makes the peers wait.
#[derive(Debug, Clone)]
pub(crate) struct EventSenders {
    pub(crate) events: mpsc::Sender<ConnectionEvent>,
    pub(crate) datagrams: mpsc::Sender<(ConnectionId, Bytes)>,
}

/// The task of one connection. It ends with the first of its parts.
#[derive(Debug)]
pub(crate) struct ConnectionTask {
    pub(crate) id: ConnectionId,
    pub(crate) connection: quinn::Connection,
    pub(crate) queue: Arc<SendQueue>,
    pub(crate) senders: EventSenders,
    pub(crate) stats: Arc<TransportStats>,
}

impl ConnectionTask {
    /// Runs until the connection has ended and the driver knows why, then until the peer has been notified.
    pub(crate) async fn run(self, endpoint: Option<quinn::Endpoint>, slot: Option<ConnectionSlot>) {
        let reason = stats::sample_while(&self.connection, &self.stats, self.serve_streams()).await;
        // Fails only when the driver has ended.
        let _ = self
            .senders
            .events
            .send(ConnectionEvent::Closed(self.id, reason))
            .await;
        drop(slot);
        if let Some(endpoint) = endpoint {
            let _ = time::timeout(limits::DRAIN_TIMEOUT, endpoint.wait_idle()).await;
        }
    }

    async fn serve_streams(&self) -> CloseReason {
        let (send, receive) = tokio::select! {
            biased;
            streams = self.open_stream() => match streams {
                Ok(streams) => streams,
                Err(error) => return self.lost(error),
            },
            // Without a stream there is nothing to flush.
            code = self.queue.closing() => return self.close(code),
        };
        tokio::select! {
            biased;
            reason = self.read_datagrams() => reason,
            reason = self.read_frames(receive) => reason,
            reason = self.write_until_closed(send) => reason,
        }
    }

    async fn open_stream(&self) -> Result<(SendStream, RecvStream), ConnectionError> {
        match self.connection.side() {
            Side::Client => self.connection.open_bi().await,
            Side::Server => self.connection.accept_bi().await,
        }
    }

    async fn read_datagrams(&self) -> CloseReason {
        while let Ok(datagram) = self.connection.read_datagram().await {
            if datagram.len() > MAX_DATAGRAM_BYTES {
                return self.reject(format!(
                    "sent a datagram of {} bytes; one has at most {MAX_DATAGRAM_BYTES}",
                    datagram.len()
                ));
            }
            let _ = self.senders.datagrams.send((self.id, datagram)).await;
        }
        // The reader of the stream reports why the connection was lost, after its last frame.
        std::future::pending().await
    }

    async fn read_frames(&self, mut stream: RecvStream) -> CloseReason {
        let wrap = |frame| ConnectionEvent::Frame(self.id, frame);
        let sender = &self.senders.events;
        match reader::read_frames(&mut stream, MAX_FRAME_BYTES, sender, wrap).await {
            StreamEnd::Finished => self.await_close().await,
            StreamEnd::Malformed(text) => self.reject(text),
            StreamEnd::ConnectionLost(error) => self.lost(error),
        }
    }

    /// A peer that closes finishes its stream first, and closes the connection once everything is acknowledged.
    async fn await_close(&self) -> CloseReason {
        let timeout = limits::CLOSE_FLUSH_TIMEOUT + limits::IDLE_TIMEOUT;
        match time::timeout(timeout, self.connection.closed()).await {
            Ok(error) => self.lost(error),
            Err(_) => self.reject("ended its stream but not the connection".to_owned()),
        }
    }

    async fn write_until_closed(&self, stream: SendStream) -> CloseReason {
        let mut writer = FrameWriter::new(&self.queue, stream, limits::SEND_STALL_TIMEOUT);
        let flush_timeout = async {
            self.queue.closing().await;
            time::sleep(limits::CLOSE_FLUSH_TIMEOUT).await;
        };
        let written = tokio::select! {
            biased;
            written = writer.run() => written,
            () = flush_timeout => Ok(()),
        };
        match written {
            Ok(()) => self.close(self.queue.close_code().unwrap_or(CloseCode::Done)),
            Err(FrameWriteError::Stopped) => self.reject("refuses to read its stream".to_owned()),
            Err(FrameWriteError::Stalled) => self.close(CloseCode::TooSlow),
            Err(FrameWriteError::ConnectionLost) => std::future::pending().await,
        }
    }

    fn close(&self, code: CloseCode) -> CloseReason {
        close(&self.connection, code);
        CloseReason::ByUs(code)
    }

    fn reject(&self, text: String) -> CloseReason {
        close(&self.connection, CloseCode::Malformed);
        CloseReason::Broken(text)
    }

    fn lost(&self, error: ConnectionError) -> CloseReason {
        match error {
            ConnectionError::LocallyClosed => {
                CloseReason::ByUs(self.queue.close_code().unwrap_or(CloseCode::Done))
            }
            error => close_reason(error),
        }
    }
}

/// Closes a connection immediately; data that has not been sent is lost.
pub(crate) fn close(connection: &quinn::Connection, code: CloseCode) {
    connection.close(VarInt::from_u32(code.code()), code.to_string().as_bytes());
}

/// The datagram was not sent, or it replaced an older one.
#[derive(Debug)]
pub(crate) struct DatagramDropped;

/// Sends a datagram. If the send buffer is full, the oldest datagrams are dropped.
pub(crate) fn send_datagram(
    connection: &quinn::Connection,
    datagram: Bytes,
) -> Result<(), DatagramDropped> {
    let room = connection.datagram_send_buffer_space() >= datagram.len();
    match connection.send_datagram(datagram) {
        Ok(()) if room => Ok(()),
        _ => Err(DatagramDropped),
    }
}

/// Closes an endpoint and the connections that it still has.
pub(crate) fn close_endpoint(endpoint: &quinn::Endpoint, code: CloseCode) {
    endpoint.close(VarInt::from_u32(code.code()), code.to_string().as_bytes());
}

/// The peer's address, where an IPv4 address mapped to IPv6 is shown as IPv4.
pub(crate) fn remote(connection: &quinn::Connection) -> SocketAddr {
    let address = connection.remote_address();
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Closes a connection whose peer does not accept datagrams of the largest size.
///
/// # Errors
/// Why it was closed.
pub(crate) fn require_datagrams(connection: &quinn::Connection) -> Result<(), CloseReason> {
    match connection.max_datagram_size() {
        Some(bytes) if bytes >= MAX_DATAGRAM_BYTES => Ok(()),
        possible => {
            close(connection, CloseCode::Malformed);
            let possible = possible.unwrap_or(0);
            Err(CloseReason::Broken(format!(
                "takes datagrams of {possible} bytes; {MAX_DATAGRAM_BYTES} are needed"
            )))
        }
    }
}

/// Why an established connection ended, if this side did not close it.
fn close_reason(error: ConnectionError) -> CloseReason {
    match error {
        ConnectionError::ApplicationClosed(close) => {
            CloseReason::ByPeer(close_code(close.error_code))
        }
        ConnectionError::TimedOut => CloseReason::TimedOut,
        ConnectionError::Reset => CloseReason::Unreachable(
            "it no longer knows this connection, as after a restart".to_owned(),
        ),
        error => CloseReason::Broken(sanitize(error)),
    }
}

fn close_code(code: VarInt) -> CloseCode {
    CloseCode::from_code(u32::try_from(code.into_inner()).unwrap_or(u32::MAX))
}
