//! Passes accepted connections to the thread that serves HTTP.

use std::{fmt, net::IpAddr};

use quinn::{Connection, VarInt};
use tokio::sync::mpsc;

use crate::{cluster::Subject, limits, tunnel::stream::ByteStream};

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

/// Allows concurrent requests, which share the receive window, and hands the connection over.
/// Returns `false` if the channel is full.
pub(crate) fn hand_over(
    sender: &HttpSender,
    connection: Connection,
    client: IpAddr,
    certificate: Option<Subject>,
) -> bool {
    connection.set_max_concurrent_bi_streams(VarInt::from_u32(limits::HTTP_REQUESTS_MAX));
    sender
        .try_send(HttpConnection::Quic {
            connection,
            client,
            certificate,
        })
        .is_ok()
}
