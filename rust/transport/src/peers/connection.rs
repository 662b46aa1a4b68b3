//! The task of one connection with another server: reads and writes its streams, reads its datagrams, and reports why it ended.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use quinn::{Connection, ConnectionError, RecvStream, SendStream};
use synced_protocol::{
    id::ServerId,
    limits::{MAX_DATAGRAM_BYTES, MAX_PEER_FRAME_BYTES},
    link::CloseCode,
};
use tokio::{
    sync::{mpsc, oneshot},
    time,
};

use super::{refusals, streams::PeerStreams};
use crate::{
    connection::{
        reader::{self, StreamEnd},
        send_queue::SendQueue,
        slots::ConnectionSlot,
        task::close,
        writer::{FrameWriteError, FrameWriter},
    },
    limits,
    stats::{self, TransportStats},
};

/// Events of peers and operators, for the driver.
#[derive(Debug)]
pub(crate) enum PeerConnectionEvent {
    Up(EstablishedPeer),
    Frame(ServerId, u64, Bytes),
    Down(ServerId, u64, String),
    /// The slot counts against the limit of incoming connections.
    Operator(Connection, ConnectionSlot),
    /// The response goes to the sender.
    Request(Bytes, oneshot::Sender<Bytes>),
}

/// A connection with a server whose certificate has been verified.
#[derive(Debug)]
pub(crate) struct EstablishedPeer {
    pub(crate) server: ServerId,
    pub(crate) connection: Connection,
    pub(crate) streams: PeerStreams,
    /// Counts against the limit of incoming connections.
    pub(crate) slot: Option<ConnectionSlot>,
}

/// A datagram or a bulk frame, with its server and the serial number of the connection.
pub(crate) type PeerPayload = (ServerId, u64, Bytes);

/// Channels to the driver. All are bounded: if the driver does not keep up, readers wait, and flow control makes the peers wait.
#[derive(Debug, Clone)]
pub(crate) struct PeerEventSenders {
    pub(crate) events: mpsc::Sender<PeerConnectionEvent>,
    pub(crate) datagrams: mpsc::Sender<PeerPayload>,
    pub(crate) bulk: mpsc::Sender<PeerPayload>,
}

/// The task of one connection. It ends with the first of its parts.
#[derive(Debug)]
pub(crate) struct PeerConnectionTask {
    pub(crate) server: ServerId,
    /// Distinguishes the successive connections with one server.
    pub(crate) serial: u64,
    pub(crate) connection: Connection,
    /// Of the ordered and of the bulk stream.
    pub(crate) queues: [Arc<SendQueue>; 2],
    pub(crate) senders: PeerEventSenders,
    pub(crate) stats: Arc<TransportStats>,
}

impl PeerConnectionTask {
    /// Runs until the connection has ended and the driver knows why.
    pub(crate) async fn run(self, streams: PeerStreams, slot: Option<ConnectionSlot>) {
        let task = self.serve_streams(streams);
        let reason = stats::sample_while(&self.connection, &self.stats, task).await;
        let down = PeerConnectionEvent::Down(self.server, self.serial, reason);
        // Fails only when the driver has ended.
        let _ = self.senders.events.send(down).await;
        drop(slot);
    }

    async fn serve_streams(&self, PeerStreams { ordered, bulk }: PeerStreams) -> String {
        tokio::select! {
            biased;
            reason = self.read_datagrams() => reason,
            reason = self.read_streams(ordered.receive, bulk.receive) => reason,
            reason = self.write_until_closed(ordered.send, bulk.send) => reason,
        }
    }

    /// Reads both streams to their ends: after one has reported the end of the connection, the other may still have frames.
    async fn read_streams(&self, ordered: RecvStream, bulk: RecvStream) -> String {
        let first = OnceLock::new();
        let note = |reason| drop(first.set(reason));
        tokio::join!(async { note(self.read_ordered(ordered).await) }, async {
            note(self.read_bulk(bulk).await)
        },);
        first.into_inner().unwrap_or_default()
    }

    async fn read_datagrams(&self) -> String {
        while let Ok(datagram) = self.connection.read_datagram().await {
            if datagram.len() > MAX_DATAGRAM_BYTES {
                return self.reject(format!("sent a datagram of {} bytes", datagram.len()));
            }
            let from = (self.server, self.serial, datagram);
            let _ = self.senders.datagrams.send(from).await;
        }
        // The readers of the streams report why the connection was lost, after the last frame.
        std::future::pending().await
    }

    async fn read_ordered(&self, mut stream: RecvStream) -> String {
        let wrap = |frame| PeerConnectionEvent::Frame(self.server, self.serial, frame);
        let sender = &self.senders.events;
        self.ended(reader::read_frames(&mut stream, MAX_PEER_FRAME_BYTES, sender, wrap).await)
            .await
    }

    async fn read_bulk(&self, mut stream: RecvStream) -> String {
        let wrap = |frame| (self.server, self.serial, frame);
        let sender = &self.senders.bulk;
        self.ended(reader::read_frames(&mut stream, MAX_PEER_FRAME_BYTES, sender, wrap).await)
            .await
    }

    async fn ended(&self, end: StreamEnd) -> String {
        match end {
            StreamEnd::Finished => self.await_close().await,
            StreamEnd::Malformed(text) => self.reject(text),
            StreamEnd::ConnectionLost(error) => self.lost(&error),
        }
    }

    /// A peer that closes finishes its streams first, and closes the connection once everything is acknowledged.
    async fn await_close(&self) -> String {
        let timeout = limits::PEER_FLUSH_TIMEOUT + limits::PEER_IDLE_TIMEOUT;
        match time::timeout(timeout, self.connection.closed()).await {
            Ok(error) => self.lost(&error),
            Err(_) => self.reject("ended a stream but not the connection".to_owned()),
        }
    }

    async fn write_until_closed(&self, frames: SendStream, bulk: SendStream) -> String {
        let [ordered_queue, bulk_queue] = &self.queues;
        let stall = limits::PEER_STALL_TIMEOUT;
        let (mut ordered, mut bulk) = (
            FrameWriter::new(ordered_queue, frames, stall),
            FrameWriter::new(bulk_queue, bulk, stall),
        );
        let flush_timeout = async {
            ordered_queue.closing().await;
            time::sleep(limits::PEER_FLUSH_TIMEOUT).await;
        };
        let written = tokio::select! {
            biased;
            written = async { tokio::try_join!(ordered.run(), bulk.run()) } => written.map(drop),
            () = flush_timeout => Ok(()),
        };
        match written {
            Ok(()) => self.close(ordered_queue.close_code().unwrap_or(CloseCode::Done)),
            Err(FrameWriteError::Stopped) => self.reject("refuses to read a stream".to_owned()),
            Err(FrameWriteError::Stalled) => self.close(CloseCode::TooSlow),
            Err(FrameWriteError::ConnectionLost) => std::future::pending().await,
        }
    }

    fn close(&self, code: CloseCode) -> String {
        close(&self.connection, code);
        format!("closed by this side: {code}")
    }

    fn reject(&self, text: String) -> String {
        close(&self.connection, CloseCode::Malformed);
        format!("the other side {text}")
    }

    fn lost(&self, error: &ConnectionError) -> String {
        match (error, self.queues[0].close_code()) {
            (ConnectionError::LocallyClosed, Some(code)) => format!("closed by this side: {code}"),
            (ConnectionError::TimedOut, _) => "the connection timed out".to_owned(),
            (ConnectionError::Reset, _) => "the other side was restarted".to_owned(),
            _ => refusals::describe(error),
        }
    }
}
