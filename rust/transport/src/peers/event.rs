//! The events of the port for peers and operators.

use bytes::Bytes;
use quinn::Connection;
use synced_protocol::id::ServerId;
use tokio::sync::oneshot;

use crate::connection::{event::ConnectionEvent, slots::ConnectionSlot};

pub(super) type PeerConnectionEvent = ConnectionEvent<ServerId, OperatorEvent>;

#[derive(Debug)]
pub(crate) enum OperatorEvent {
    Connected(Connection, ConnectionSlot),
    /// A request, and the channel for its response.
    Request(Bytes, oneshot::Sender<Bytes>),
}
