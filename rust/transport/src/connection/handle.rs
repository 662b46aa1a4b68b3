//! The state that the driver shares with the task of one connection.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quinn::Connection;
use synced_protocol::link::CloseCode;

use super::{quic, send_queue::SendQueue};
use crate::congestion::controller::PathCongestion;

/// Selects one of a connection's reliable streams.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stream {
    Ordered,
    /// Has a lower priority. Only peer connections have this stream.
    Bulk,
}

/// A connection with the send queues of its streams. No method blocks.
#[derive(Debug)]
pub(super) struct ConnectionHandle {
    connection: Connection,
    queues: [SendQueue; 2],
    /// `None` with a fixed window.
    congestion: Mutex<Option<Arc<PathCongestion>>>,
}

impl ConnectionHandle {
    pub(super) fn new(connection: Connection, queue_bytes_max: usize) -> Self {
        let queues = [queue_bytes_max; 2].map(SendQueue::new);
        let congestion = Mutex::new(PathCongestion::of(&connection));
        Self {
            connection,
            queues,
            congestion,
        }
    }

    /// Returns the congestion state of the connection's path. It is replaced when the path changes.
    pub(super) fn congestion(&self) -> MutexGuard<'_, Option<Arc<PathCongestion>>> {
        self.congestion
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn connection(&self) -> &Connection {
        &self.connection
    }

    pub(super) fn queue(&self, stream: Stream) -> &SendQueue {
        &self.queues[stream as usize]
    }

    /// Returns the code of the first close request, if there was one.
    pub(super) fn close_code(&self) -> Option<CloseCode> {
        self.queue(Stream::Ordered).close_code()
    }

    /// Closes the connection once the queued frames have been delivered.
    pub(super) fn close(&self, code: CloseCode) {
        self.queues.iter().for_each(|queue| queue.close(code));
    }

    /// Closes the connection immediately.
    pub(super) fn close_now(&self, code: CloseCode) {
        self.close(code);
        quic::close(&self.connection, code);
    }
}
