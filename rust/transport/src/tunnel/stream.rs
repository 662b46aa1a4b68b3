//! The byte stream below a tunnel.

use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};

/// The ALPN protocol of a tunnel's TLS connection.
pub(super) const ALPN: &[u8] = b"http/1.1";

/// A TCP connection, with or without TLS.
pub(super) trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for S {}

/// Makes the system send at once, and accept little data that it cannot send yet. A tunnel also
/// works without these options.
pub(super) fn minimize_delay(stream: &TcpStream) {
    let _ = stream.set_nodelay(true);
    #[cfg(any(target_os = "linux", target_os = "android"))]
    let _ = socket2::SockRef::from(stream)
        .set_tcp_notsent_lowat(crate::limits::TUNNEL_UNSENT_BYTES_MAX);
}
