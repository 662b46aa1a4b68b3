//! Meters a TCP connection below TLS, where records without data would escape all other limits.

use std::{
    io,
    pin::Pin,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpStream, tcp::OwnedReadHalf},
};

use crate::{
    limits::{TCP_BYTES_PER_TURN, TUNNEL_MESSAGE_WORK, TUNNEL_OVERHEAD_BYTES_MAX},
    work::WorkAccount,
};

/// The bytes that TLS may add to a message. A proxy may split it into a few records of 22 each.
const RECORD_BYTES_MAX: usize = 66;

/// The bytes that a connection has brought beyond those of complete messages.
#[derive(Debug, Default)]
pub(in crate::tunnel) struct RawMeter {
    overhead: AtomicUsize,
    account: OnceLock<WorkAccount>,
}

impl RawMeter {
    /// Returns a stream that takes turns with others, and is limited for as long as the meter
    /// exists.
    pub(super) fn wrap(self: &Arc<Self>, tcp: TcpStream) -> impl AsyncRead + AsyncWrite + use<> {
        let (inner, writer) = tcp.into_split();
        let reader = RawReader {
            inner,
            meter: Arc::downgrade(self),
            turn_bytes: 0,
        };
        tokio::io::join(reader, writer)
    }

    /// Names who pays for the messages. Behind a proxy, only the request tells that.
    pub(super) fn charge_to(&self, account: WorkAccount) {
        self.account.get_or_init(|| account);
    }

    pub(in crate::tunnel) fn on_message(&self, framed_bytes: usize) {
        let allowed = framed_bytes + RECORD_BYTES_MAX;
        let left = self.overhead.load(Relaxed).saturating_sub(allowed);
        self.overhead.store(left, Relaxed);
        if let Some(account) = self.account.get() {
            account.charge(TUNNEL_MESSAGE_WORK);
        }
    }
}

struct RawReader {
    inner: OwnedReadHalf,
    meter: Weak<RawMeter>,
    turn_bytes: usize,
}

impl AsyncRead for RawReader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // A task is charged and paused only between two polls.
        if self.turn_bytes >= TCP_BYTES_PER_TURN {
            self.turn_bytes = 0;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let meter = self.meter.upgrade();
        if let Some(meter) = &meter
            && meter.overhead.load(Relaxed) > TUNNEL_OVERHEAD_BYTES_MAX
        {
            return Poll::Ready(Err(io::Error::other("too many bytes without a message")));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buffer))?;
        let bytes = buffer.filled().len() - before;
        self.turn_bytes += bytes;
        if let Some(meter) = meter {
            meter.overhead.fetch_add(bytes, Relaxed);
        }
        Poll::Ready(Ok(()))
    }
}
