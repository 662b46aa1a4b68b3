//! The task of one connection: reads its datagrams, reads and writes its streams, and reports why
//! the connection ended.

use std::{
    future::pending,
    mem, panic,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use quinn::{ConnectionError, RecvStream, SendStream, Side};
use synced_protocol::{limits::MAX_DATAGRAM_BYTES, link::CloseCode};
use tokio::{
    sync::mpsc,
    task::{JoinError, JoinSet},
    time,
};

use super::{
    event::{BidiStream, ConnectionEnd, ConnectionEvent, ConnectionKey, EstablishedConnection},
    handle::{ConnectionHandle, Stream},
    policy::ConnectionPolicy,
    quic,
    reader::{self, StreamEnd},
    writer::{FrameWriteError, FrameWriter},
};
use crate::{
    congestion::controller::PathCongestion,
    limits,
    stats::{self, TransportStats},
};

/// The data that all connection tasks of an endpoint share.
///
/// The channels to the driver are bounded. If the driver falls behind, the readers wait, and flow
/// control slows the senders down. Sending fails only after the driver has ended.
#[derive(Debug)]
pub(super) struct TaskContext<I, C> {
    pub(super) policy: &'static ConnectionPolicy,
    pub(super) events: mpsc::Sender<ConnectionEvent<I, C>>,
    pub(super) datagrams: mpsc::Sender<(ConnectionKey<I>, Bytes)>,
    pub(super) bulk: mpsc::Sender<(ConnectionKey<I>, Bytes)>,
    pub(super) stats: Arc<TransportStats>,
}

#[derive(Debug)]
pub(super) struct ConnectionTask<I, C> {
    key: ConnectionKey<I>,
    handle: Arc<ConnectionHandle>,
    context: Arc<TaskContext<I, C>>,
}

impl<I: Copy + Send + Sync + 'static, C: Send + 'static> ConnectionTask<I, C> {
    pub(super) fn new(
        key: ConnectionKey<I>,
        handle: Arc<ConnectionHandle>,
        context: Arc<TaskContext<I, C>>,
    ) -> Self {
        Self {
            key,
            handle,
            context,
        }
    }

    /// Runs until the connection has ended and both the driver and the remote side are notified.
    pub(super) async fn run(self, established: EstablishedConnection) {
        let context = &self.context;
        let serving = self.serve(established.streams);
        let connection = &established.connection;
        let on_path = |stats| {
            if connection.side() == Side::Server {
                let _ = context
                    .events
                    .try_send(ConnectionEvent::Path(self.key, stats));
            }
        };
        let end = stats::sample_while(connection, &context.stats, on_path, serving).await;
        if context.policy.has_bulk_stream {
            // Bulk frames use a separate channel. Wait until it is empty, so that `Closed` does not
            // overtake them.
            drop(context.bulk.reserve_many(context.bulk.max_capacity()).await);
        }
        let closed = ConnectionEvent::Closed(self.key, end);
        let _ = context.events.send(closed).await;
        drop(established.slot);
        if let Some(endpoint) = established.endpoint {
            let _ = time::timeout(limits::DRAIN_TIMEOUT, endpoint.wait_idle()).await;
        }
    }

    async fn serve(&self, streams: Option<[BidiStream; 2]>) -> ConnectionEnd {
        let ((send, receive), bulk) = match streams {
            Some([ordered, bulk]) => (ordered, Some(bulk)),
            None => match self.open_stream().await {
                Ok(ordered) => (ordered, None),
                Err(end) => return end,
            },
        };
        let (bulk_send, bulk_receive) = bulk.unzip();
        // In this task, each datagram would cause a poll of all streams too.
        let mut datagrams = JoinSet::new();
        let reader = Self::new(self.key, self.handle.clone(), self.context.clone());
        datagrams.spawn(async move { reader.read_datagrams().await });
        tokio::select! {
            biased;
            Some(ended) = datagrams.join_next() => match ended.map_err(JoinError::try_into_panic) {
                Ok(end) => end,
                // The manager reports the failure of this task.
                Err(Ok(payload)) => panic::resume_unwind(payload),
                // Only the runtime's shutdown cancels the reader.
                Err(Err(_)) => self.close(CloseCode::Done),
            },
            end = self.read_streams(receive, bulk_receive) => end,
            end = self.write_streams(send, bulk_send) => end,
            end = self.report_bandwidth() => end,
            end = self.report_unsent() => end,
        }
    }

    async fn open_stream(&self) -> Result<BidiStream, ConnectionEnd> {
        let connection = self.handle.connection();
        let opening = async {
            match connection.side() {
                Side::Client => connection.open_bi().await,
                Side::Server => connection.accept_bi().await,
            }
        };
        tokio::select! {
            biased;
            stream = opening => stream.map_err(|error| self.lost(error)),
            // Without a stream there is nothing to flush.
            code = self.handle.queue(Stream::Ordered).closing() => Err(self.close(code)),
        }
    }

    /// Never ends.
    async fn report_bandwidth(&self) -> ConnectionEnd {
        let connection = self.handle.connection();
        let (mut remote, mut reported) = (connection.remote_address(), None);
        loop {
            let Some(path) = self.handle.congestion().clone() else {
                break;
            };
            let rate = path.datagram_rate();
            if mem::replace(&mut reported, rate) != rate {
                let event = ConnectionEvent::Bandwidth(self.key, rate);
                let _ = self.context.events.send(event).await;
            }
            path.changed().await;
            if remote != connection.remote_address() {
                remote = connection.remote_address();
                *self.handle.congestion() = PathCongestion::of(connection);
            }
        }
        pending().await
    }

    /// Never ends. It is polled after the writer, so frames that QUIC takes at once do not count.
    async fn report_unsent(&self) -> ConnectionEnd {
        let mut bytes = 0;
        while self.handle.connection().side() == Side::Server {
            bytes = self.handle.queue(Stream::Ordered).resized(bytes).await;
            let event = ConnectionEvent::Unsent(self.key, bytes);
            let _ = self.context.events.send(event).await;
        }
        pending().await
    }

    async fn read_datagrams(&self) -> ConnectionEnd {
        while let Ok(datagram) = self.handle.connection().read_datagram().await {
            if datagram.len() > MAX_DATAGRAM_BYTES {
                return self.reject(format!(
                    "sent a datagram of {} bytes, but the limit is {MAX_DATAGRAM_BYTES}",
                    datagram.len()
                ));
            }
            let _ = self.context.datagrams.send((self.key, datagram)).await;
        }
        // The stream readers report why the connection was lost, after the last frame.
        pending().await
    }

    /// Reads every stream to its end, because one stream may still hold frames after the other has
    /// reported the end of the connection. Returns the first reason.
    async fn read_streams(&self, ordered: RecvStream, bulk: Option<RecvStream>) -> ConnectionEnd {
        let first = OnceLock::new();
        let ordered = async {
            let wrap = |frame| ConnectionEvent::Frame(self.key, frame);
            let _ = first.set(self.read(ordered, &self.context.events, wrap).await);
        };
        let bulk = async {
            let Some(bulk) = bulk else { return };
            let wrap = |frame| (self.key, frame);
            let _ = first.set(self.read(bulk, &self.context.bulk, wrap).await);
        };
        tokio::join!(ordered, bulk);
        let end = first.into_inner();
        end.unwrap_or(ConnectionEnd::Local(CloseCode::Done))
    }

    async fn read<T>(
        &self,
        mut stream: RecvStream,
        sender: &mpsc::Sender<T>,
        wrap: impl Fn(Bytes) -> T,
    ) -> ConnectionEnd {
        let policy = self.context.policy;
        match reader::read_frames(&mut stream, policy.frame_bytes_max, sender, wrap).await {
            StreamEnd::Malformed(text) => self.reject(text),
            StreamEnd::ConnectionLost(error) => self.lost(error),
            // A graceful close finishes the streams first, and closes the connection once all data
            // is acknowledged.
            StreamEnd::Finished => {
                let timeout = policy.flush_timeout + policy.idle_timeout;
                match time::timeout(timeout, self.handle.connection().closed()).await {
                    Ok(error) => self.lost(error),
                    Err(_) => self.reject("closed a stream but not the connection".to_owned()),
                }
            }
        }
    }

    async fn write_streams(&self, ordered: SendStream, bulk: Option<SendStream>) -> ConnectionEnd {
        let flush_timeout = async {
            self.handle.queue(Stream::Ordered).closing().await;
            time::sleep(self.context.policy.flush_timeout).await;
        };
        let written = tokio::select! {
            biased;
            written = async {
                tokio::try_join!(
                    self.write(Stream::Ordered, Some(ordered)),
                    self.write(Stream::Bulk, bulk),
                )
            } => written.map(drop),
            () = flush_timeout => Ok(()),
        };
        match written {
            Ok(()) => self.close(self.handle.close_code().unwrap_or(CloseCode::Done)),
            Err(FrameWriteError::Stopped) => self.reject("stopped reading a stream".to_owned()),
            Err(FrameWriteError::Stalled) => self.close(CloseCode::TooSlow),
            Err(FrameWriteError::ConnectionLost) => pending().await,
        }
    }

    async fn write(&self, stream: Stream, send: Option<SendStream>) -> Result<(), FrameWriteError> {
        let Some(send) = send else { return Ok(()) };
        let (queue, policy) = (self.handle.queue(stream), self.context.policy);
        let is_server = self.handle.connection().side() == Side::Server;
        let timeout = (is_server || policy.client_detects_stalls).then_some(policy.stall_timeout);
        FrameWriter::new(queue, send, timeout).run().await
    }

    fn close(&self, code: CloseCode) -> ConnectionEnd {
        quic::close(self.handle.connection(), code);
        ConnectionEnd::Local(code)
    }

    fn reject(&self, violation: String) -> ConnectionEnd {
        quic::close(self.handle.connection(), CloseCode::Malformed);
        ConnectionEnd::Violation(violation)
    }

    fn lost(&self, error: ConnectionError) -> ConnectionEnd {
        match error {
            ConnectionError::LocallyClosed => {
                ConnectionEnd::Local(self.handle.close_code().unwrap_or(CloseCode::Done))
            }
            error => ConnectionEnd::Lost(error),
        }
    }
}
