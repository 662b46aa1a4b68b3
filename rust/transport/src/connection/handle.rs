//! The state that the driver shares with the task of one connection.

use quinn::Connection;
use synced_protocol::link::CloseCode;

use super::{quic, send_queue::SendQueue};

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
}

impl ConnectionHandle {
    pub(super) fn new(connection: Connection, queue_bytes_max: usize) -> Self {
        let queues = [queue_bytes_max; 2].map(SendQueue::new);
        Self { connection, queues }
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
