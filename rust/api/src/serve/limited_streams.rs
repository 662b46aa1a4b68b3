//! Limits what h3 reads from a stranger's streams.
//!
//! h3 buffers a whole frame, and visits all of its pieces for each value that it decodes. It also
//! reads for as long as data arrives, so a check between two polls would come too late.

use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h3::{
    error::Code,
    quic::{
        BidiStream, Connection, ConnectionErrorIncoming, OpenStreams, RecvStream, SendStream,
        StreamErrorIncoming, StreamId, WriteBuf,
    },
};
use quinn::VarInt;

use crate::{
    caller::{Access, Caller},
    limits::{ANONYMOUS_PIECE_BYTES, ANONYMOUS_STREAM_BYTES_MAX},
};

type Polled<T> = Poll<Result<T, StreamErrorIncoming>>;
type Accepted<T> = Poll<Result<T, ConnectionErrorIncoming>>;

/// A connection or a stream of h3-quinn. Only [`RecvStream::poll_data`] differs from it.
pub(super) struct Limited<T> {
    inner: T,
    reader: Reader,
}

struct Reader {
    quic: quinn::Connection,
    caller: Caller,
    bytes_left: usize,
    /// The part of a piece beyond the limit, which may be the body of a request with a token.
    held: Bytes,
}

/// Closes a stranger's connection that has sent too much.
pub(super) fn close_for_load(quic: &quinn::Connection) {
    let code = VarInt::from_u64(Code::H3_EXCESSIVE_LOAD.value());
    quic.close(code.unwrap_or_default(), b"too much data without a token");
}

impl<T> Limited<T> {
    pub(super) const fn new(inner: T, quic: quinn::Connection, caller: Caller) -> Self {
        let reader = Reader {
            quic,
            caller,
            bytes_left: ANONYMOUS_STREAM_BYTES_MAX,
            held: Bytes::new(),
        };
        Self { inner, reader }
    }

    fn limit<U>(&self, inner: U) -> Limited<U> {
        Limited::new(inner, self.reader.quic.clone(), self.reader.caller.clone())
    }
}

impl<T: RecvStream<Buf = Bytes>> RecvStream for Limited<T> {
    type Buf = Bytes;

    fn poll_data(&mut self, cx: &mut Context<'_>) -> Polled<Option<Bytes>> {
        let reader = &mut self.reader;
        if reader.held.is_empty() {
            let Some(piece) = ready!(self.inner.poll_data(cx))? else {
                return Poll::Ready(Ok(None));
            };
            reader.held = piece;
        }
        let mut length = reader.held.len();
        if reader.caller.proven() == Access::Anonymous {
            if reader.bytes_left == 0 {
                close_for_load(&reader.quic);
                let error_code = Code::H3_EXCESSIVE_LOAD.value();
                return Poll::Ready(Err(StreamErrorIncoming::ConnectionErrorIncoming {
                    connection_error: ConnectionErrorIncoming::ApplicationClose { error_code },
                }));
            }
            length = length.min(reader.bytes_left);
            reader.bytes_left = reader
                .bytes_left
                .saturating_sub(length + ANONYMOUS_PIECE_BYTES);
        }
        Poll::Ready(Ok(Some(reader.held.split_to(length))))
    }

    fn stop_sending(&mut self, code: u64) {
        self.inner.stop_sending(code);
    }

    fn recv_id(&self) -> StreamId {
        self.inner.recv_id()
    }
}

impl<T: SendStream<Bytes>> SendStream<Bytes> for Limited<T> {
    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Polled<()> {
        self.inner.poll_ready(cx)
    }

    fn send_data<D: Into<WriteBuf<Bytes>>>(&mut self, data: D) -> Result<(), StreamErrorIncoming> {
        self.inner.send_data(data)
    }

    fn poll_finish(&mut self, cx: &mut Context<'_>) -> Polled<()> {
        self.inner.poll_finish(cx)
    }

    fn reset(&mut self, code: u64) {
        self.inner.reset(code);
    }

    fn send_id(&self) -> StreamId {
        self.inner.send_id()
    }
}

impl BidiStream<Bytes> for Limited<h3_quinn::BidiStream<Bytes>> {
    type SendStream = h3_quinn::SendStream<Bytes>;
    type RecvStream = Limited<h3_quinn::RecvStream>;

    fn split(self) -> (Self::SendStream, Self::RecvStream) {
        let ((sender, inner), reader) = (self.inner.split(), self.reader);
        (sender, Limited { inner, reader })
    }
}

impl<T: OpenStreams<Bytes, BidiStream = h3_quinn::BidiStream<Bytes>>> OpenStreams<Bytes>
    for Limited<T>
{
    type BidiStream = Limited<T::BidiStream>;
    type SendStream = T::SendStream;

    fn poll_open_bidi(&mut self, cx: &mut Context<'_>) -> Polled<Self::BidiStream> {
        self.inner
            .poll_open_bidi(cx)
            .map_ok(|stream| self.limit(stream))
    }

    fn poll_open_send(&mut self, cx: &mut Context<'_>) -> Polled<Self::SendStream> {
        self.inner.poll_open_send(cx)
    }

    fn close(&mut self, code: Code, reason: &[u8]) {
        self.inner.close(code, reason);
    }
}

impl Connection<Bytes> for Limited<h3_quinn::Connection> {
    type RecvStream = Limited<h3_quinn::RecvStream>;
    type OpenStreams = Limited<h3_quinn::OpenStreams>;

    fn poll_accept_recv(&mut self, cx: &mut Context<'_>) -> Accepted<Self::RecvStream> {
        Connection::<Bytes>::poll_accept_recv(&mut self.inner, cx)
            .map_ok(|stream| self.limit(stream))
    }

    fn poll_accept_bidi(&mut self, cx: &mut Context<'_>) -> Accepted<Self::BidiStream> {
        Connection::<Bytes>::poll_accept_bidi(&mut self.inner, cx)
            .map_ok(|stream| self.limit(stream))
    }

    fn opener(&self) -> Self::OpenStreams {
        self.limit(Connection::<Bytes>::opener(&self.inner))
    }
}
