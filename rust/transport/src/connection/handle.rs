//! The driver's handle to one player's connection.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::link::CloseCode;

use super::{
    send_queue::{SendQueue, SendQueueFull},
    task::{self, DatagramDropped},
};
use crate::limits::SEND_QUEUE_BYTES_MAX;

/// Sends on a connection and closes it, without blocking.
#[derive(Debug)]
pub(crate) struct ConnectionHandle {
    connection: quinn::Connection,
    queue: Arc<SendQueue>,
}

impl ConnectionHandle {
    pub(crate) fn new(connection: quinn::Connection) -> Self {
        Self {
            connection,
            queue: Arc::new(SendQueue::new(SEND_QUEUE_BYTES_MAX)),
        }
    }

    pub(crate) fn queue(&self) -> Arc<SendQueue> {
        self.queue.clone()
    }

    /// Whether the logic has not closed the connection yet.
    pub(crate) fn is_open(&self) -> bool {
        self.queue.close_code().is_none()
    }

    pub(crate) fn send_frame(&self, frame: Bytes) -> Result<(), SendQueueFull> {
        self.queue.push(frame)
    }

    pub(crate) fn send_datagram(&self, datagram: Bytes) -> Result<(), DatagramDropped> {
        task::send_datagram(&self.connection, datagram)
    }

    /// Closes the connection once the queued frames have been delivered.
    pub(crate) fn close(&self, code: CloseCode) {
        self.queue.close(code);
    }

    /// Closes the connection immediately.
    pub(crate) fn close_now(&self, code: CloseCode) {
        self.queue.close(code);
        task::close(&self.connection, code);
    }
}
