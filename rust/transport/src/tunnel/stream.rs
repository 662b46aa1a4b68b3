//! The byte stream below a tunnel.

use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};

use super::server::raw::RawMeter;

/// The ALPN protocol of a tunnel's TLS connection.
pub(super) const ALPN: &[u8] = b"http/1.1";

/// The bytes that a message may take besides its payload. A proxy may split it into a few frames.
const FRAMING_BYTES_MAX: usize = 32;
/// The most bytes that may arrive beyond those of complete messages.
const UNACCOUNTED_BYTES_MAX: usize = 4 * 1024;

/// A TCP connection, with or without TLS.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for S {}

/// A stream that fails if it brings many bytes but few messages. The WebSocket library joins
/// fragments internally, so an endless message of empty fragments would escape all other limits.
pub(super) struct MeteredStream {
    inner: Box<dyn ByteStream>,
    meter: Meter,
}

/// The bytes that a [`MeteredStream`] has read beyond those of complete messages.
#[derive(Debug, Clone, Default)]
pub(super) struct Meter {
    unaccounted: Arc<AtomicUsize>,
    /// A server also counts the bytes below TLS.
    raw: Option<Arc<RawMeter>>,
}

impl Meter {
    pub(super) fn on_message(&self, payload_bytes: usize) {
        let left = self
            .unaccounted
            .load(Relaxed)
            .saturating_sub(payload_bytes + FRAMING_BYTES_MAX);
        self.unaccounted.store(left, Relaxed);
        if let Some(raw) = &self.raw {
            raw.on_message(payload_bytes + FRAMING_BYTES_MAX);
        }
    }
}

impl MeteredStream {
    pub(super) fn new(inner: Box<dyn ByteStream>) -> Self {
        Self {
            inner,
            meter: Meter::default(),
        }
    }

    pub(super) fn above(mut self, raw: Arc<RawMeter>) -> Self {
        self.meter.raw = Some(raw);
        self
    }

    pub(super) fn meter(&self) -> Meter {
        self.meter.clone()
    }
}

impl AsyncRead for MeteredStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // The library reads only after it has returned all complete messages.
        if self.meter.unaccounted.load(Relaxed) > UNACCOUNTED_BYTES_MAX {
            return Poll::Ready(Err(io::Error::other("too many fragments")));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buffer))?;
        self.meter
            .unaccounted
            .fetch_add(buffer.filled().len() - before, Relaxed);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for MeteredStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

/// Makes the system send at once, and accept little data that it cannot send yet. A tunnel also
/// works without these options.
pub(super) fn minimize_delay(stream: &TcpStream) {
    let _ = stream.set_nodelay(true);
    #[cfg(any(target_os = "linux", target_os = "android"))]
    let _ = socket2::SockRef::from(stream)
        .set_tcp_notsent_lowat(crate::limits::TUNNEL_UNSENT_BYTES_MAX);
}
