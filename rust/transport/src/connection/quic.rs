//! Helpers for quinn's connections.

use std::{net::SocketAddr, time::Duration};

use quinn::{Connection, VarInt};
use synced_protocol::{
    limits::MAX_DATAGRAM_BYTES,
    link::{CloseCode, CloseReason},
};
use tokio::time;

/// The TLS alert `no_application_protocol` as a QUIC error code (RFC 9001 section 4.8).
pub(crate) const NO_APPLICATION_PROTOCOL: u64 = 0x100 + 120;
/// quinn has no event for the confirmation of a handshake, so its statistics are polled.
const CONFIRMATION_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Closes a connection immediately. Unsent data is lost.
pub(crate) fn close(connection: &Connection, code: CloseCode) {
    connection.close(VarInt::from_u32(code.code()), code.to_string().as_bytes());
}

/// Waits until a client knows that the server has completed the handshake too (RFC 9001 section
/// 4.1.2). Never returns if the connection ends before that.
pub(crate) async fn handshake_confirmed(connection: Connection) {
    while connection.stats().frame_rx.handshake_done == 0 {
        time::sleep(CONFIRMATION_POLL_INTERVAL).await;
    }
}

/// Converts an IPv4-mapped IPv6 address to IPv4.
pub(crate) fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

/// Closes the connection and returns the reason if the remote side cannot receive datagrams of
/// [`MAX_DATAGRAM_BYTES`].
pub(crate) fn require_datagrams(connection: &Connection) -> Result<(), CloseReason> {
    let supported = connection.max_datagram_size().unwrap_or(0);
    if supported >= MAX_DATAGRAM_BYTES {
        return Ok(());
    }
    close(connection, CloseCode::Malformed);
    Err(CloseReason::Broken(format!(
        "accepts datagrams of only {supported} bytes, but {MAX_DATAGRAM_BYTES} are required"
    )))
}
