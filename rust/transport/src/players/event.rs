//! Translates the events of player connections for the logic.

use std::net::SocketAddr;

use quinn_proto::ConnectionError;
use synced_protocol::link::{CloseCode, CloseReason, ConnectionId, Event, Measurement};

use crate::{
    connection::event::{ConnectionEnd, ServedEvent},
    sanitize::sanitize,
};

pub(super) fn connected(connection: ConnectionId, remote: SocketAddr) -> Event {
    tracing::debug!(connection = connection.0, %remote, "connected");
    Event::Connected { connection, remote }
}

pub(super) fn served(connection: ConnectionId, event: ServedEvent) -> Event {
    match event {
        ServedEvent::Datagram(bytes) => Event::Datagram { connection, bytes },
        ServedEvent::Frame(bytes) | ServedEvent::Bulk(bytes) => Event::Frame { connection, bytes },
        ServedEvent::Bandwidth(limit) => {
            Event::Measured(Measurement::Bandwidth { connection, limit })
        }
        ServedEvent::Path(stats) => Event::Measured(Measurement::Path { connection, stats }),
        ServedEvent::Unsent(bytes) => Event::Measured(Measurement::Unsent { connection, bytes }),
        ServedEvent::PortClosed => Event::Measured(Measurement::PortClosed { connection }),
        ServedEvent::Closed(end) => closed(connection, close_reason(*end)),
    }
}

pub(super) fn closed(connection: ConnectionId, reason: CloseReason) -> Event {
    tracing::debug!(connection = connection.0, %reason, "closed");
    Event::Closed { connection, reason }
}

pub(super) fn carrier_lost() -> CloseReason {
    CloseReason::Unreachable(
        "the carrier is disconnected; the other game has ended, or the network is down".to_owned(),
    )
}

pub(super) fn close_reason(end: ConnectionEnd) -> CloseReason {
    match end {
        ConnectionEnd::Local(code) => CloseReason::ByUs(code),
        ConnectionEnd::Violation(text) => CloseReason::Broken(text),
        ConnectionEnd::Lost(ConnectionError::ApplicationClosed(close)) => {
            let code = u32::try_from(close.error_code.into_inner()).unwrap_or(u32::MAX);
            CloseReason::ByPeer(CloseCode::from_code(code))
        }
        ConnectionEnd::Lost(ConnectionError::TimedOut) => CloseReason::TimedOut,
        ConnectionEnd::Lost(ConnectionError::Reset) => CloseReason::Unreachable(
            "the connection was reset, probably after a restart".to_owned(),
        ),
        ConnectionEnd::Lost(error) => CloseReason::Broken(sanitize(error)),
    }
}
