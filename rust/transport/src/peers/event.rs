//! The events of the connections with peers.

use std::convert::Infallible;

use synced_protocol::id::ServerId;

use crate::connection::event::ConnectionEvent;

pub(super) type PeerConnectionEvent = ConnectionEvent<ServerId, Infallible>;
