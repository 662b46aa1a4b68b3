//! Passes accepted connections to the thread that serves HTTP.

use std::{fmt, net::IpAddr};

use quinn::{Connection, VarInt, crypto::rustls::HandshakeData};
use tokio::sync::mpsc;

use crate::{cluster::Subject, limits, tunnel::stream::ByteStream};

/// The ALPN protocol of HTTP/3.
pub(crate) const H3: &[u8] = b"h3";

/// Receives the connections for HTTP. A connection is closed if the channel is full.
///
/// A connection that was handed over no longer counts against the limits of its port, so that it
/// cannot displace a player or a peer. The receiver must limit the number of connections.
pub type HttpSender = mpsc::Sender<HttpConnection>;

/// A connection whose client wants to speak HTTP.
pub enum HttpConnection {
    /// A connection for HTTP/3.
    Quic {
        /// The connection, after its handshake.
        connection: Connection,
        /// The client's address.
        client: IpAddr,
        /// The holder of the client's verified certificate. `None` on the port for players.
        certificate: Option<Subject>,
    },
    /// A connection for HTTP/1.1.
    Tcp {
        /// The decrypted stream, which starts with the first request.
        stream: Box<dyn ByteStream>,
        /// The client's address, as reported by a trusted proxy if there is one.
        client: IpAddr,
        /// The UDP port on which the same server accepts HTTP/3.
        udp_port: u16,
    },
}

impl fmt::Debug for HttpConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Quic { client, .. } | Self::Tcp { client, .. }) = self;
        write!(f, "HttpConnection({client})")
    }
}

pub(crate) fn is_http(connection: &Connection) -> bool {
    let data = connection.handshake_data();
    let data = data.and_then(|data| data.downcast::<HandshakeData>().ok());
    data.is_some_and(|data| data.protocol.as_deref() == Some(H3))
}

/// Allows the streams of HTTP/3, and hands the connection over. Stream limits are announced before
/// the protocol is known, so a connection starts with those of players or peers.
pub(crate) fn hand_over(
    sender: &HttpSender,
    connection: Connection,
    client: IpAddr,
    certificate: Option<Subject>,
) {
    connection.set_max_concurrent_uni_streams(VarInt::from_u32(limits::HTTP_CONTROL_STREAMS));
    connection.set_max_concurrent_bi_streams(VarInt::from_u32(limits::HTTP_REQUESTS_MAX));
    let _ = sender.try_send(HttpConnection::Quic {
        connection,
        client,
        certificate,
    });
}
