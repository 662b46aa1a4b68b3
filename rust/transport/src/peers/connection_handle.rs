//! The driver's handle to a connection with another server.

use std::sync::Arc;

use bytes::Bytes;
use quinn::Connection;
use synced_protocol::link::CloseCode;

use crate::{
    connection::{
        send_queue::{SendQueue, SendQueueFull},
        task::{self, DatagramDropped},
    },
    limits,
};

/// Sends on a connection and closes it, without blocking.
#[derive(Debug)]
pub(crate) struct PeerConnectionHandle {
    pub(crate) serial: u64,
    connection: Connection,
    ordered: Arc<SendQueue>,
    bulk: Arc<SendQueue>,
}

impl PeerConnectionHandle {
    pub(crate) fn new(serial: u64, connection: Connection) -> Self {
        let queue = || Arc::new(SendQueue::new(limits::PEER_QUEUE_BYTES_MAX));
        Self {
            serial,
            connection,
            ordered: queue(),
            bulk: queue(),
        }
    }

    pub(crate) fn queues(&self) -> [Arc<SendQueue>; 2] {
        [self.ordered.clone(), self.bulk.clone()]
    }

    pub(crate) fn send_frame(&self, frame: Bytes) -> Result<(), SendQueueFull> {
        self.ordered.push(frame)
    }

    pub(crate) fn send_bulk(&self, frame: Bytes) -> Result<(), SendQueueFull> {
        self.bulk.push(frame)
    }

    pub(crate) fn send_datagram(&self, datagram: Bytes) -> Result<(), DatagramDropped> {
        task::send_datagram(&self.connection, datagram)
    }

    /// Closes the connection once the queued frames have been delivered.
    pub(crate) fn close(&self, code: CloseCode) {
        self.ordered.close(code);
        self.bulk.close(code);
    }

    /// Closes the connection immediately.
    pub(crate) fn close_now(&self, code: CloseCode) {
        self.close(code);
        task::close(&self.connection, code);
    }
}
