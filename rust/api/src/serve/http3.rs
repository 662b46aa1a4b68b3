//! Serves HTTP/3.

use std::{future::poll_fn, pin::pin, task::Poll};

use axum::{Router, body::Body};
use bytes::{Buf as _, Bytes};
use futures_util::{
    StreamExt as _,
    stream::{self, FuturesUnordered},
};
use h3::{
    error::{Code, ConnectionError, StreamError},
    server::RequestResolver,
};
use quinn::VarInt;
use synced_transport::limits::STREAM_WINDOW_BYTES;
use tokio::time;
use tower::ServiceExt as _;

use super::limited_streams::{Limited, close_for_load};
use crate::{
    caller::{Access, Caller},
    limits,
};

/// Serves a connection until it ends.
pub(super) async fn serve(quic: quinn::Connection, router: Router, caller: Caller) {
    let mut served = pin!(serve_requests(quic.clone(), &router, &caller));
    // One poll reads for as long as the network's thread delivers, so a stranger gets no credit
    // beyond the initial window.
    let mut is_anonymous = caller.proven() == Access::Anonymous;
    if is_anonymous {
        quic.set_receive_window(VarInt::from_u32(0));
    }
    let limited = poll_fn(|cx| {
        let poll = served.as_mut().poll(cx);
        if is_anonymous && caller.proven() != Access::Anonymous {
            is_anonymous = false;
            quic.set_receive_window(VarInt::from_u32(STREAM_WINDOW_BYTES));
        }
        if is_anonymous && quic.stats().udp_rx.bytes > limits::ANONYMOUS_BYTES_MAX {
            close_for_load(&quic);
            return Poll::Ready(Ok(()));
        }
        poll
    });
    if let Err(error) = limited.await {
        tracing::debug!("an HTTP/3 connection ended: {error}");
    }
}

async fn serve_requests(
    quic: quinn::Connection,
    router: &Router,
    caller: &Caller,
) -> Result<(), ConnectionError> {
    // Is dropped after the connection has closed. Otherwise, an unfinished response would end like
    // a complete one.
    let mut requests = FuturesUnordered::new();
    let mut builder = h3::server::builder();
    builder
        .max_field_section_size(limits::HEAD_BYTES_MAX as u64)
        .send_grease(false);
    let streams = Limited::new(
        h3_quinn::Connection::new(quic.clone()),
        quic,
        caller.clone(),
    );
    let mut connection = builder.build(streams).await?;
    loop {
        tokio::select! {
            Some(result) = requests.next() => if let Err(error) = result {
                tracing::debug!("an HTTP/3 request failed: {error}");
            },
            request = connection.accept() => match request? {
                Some(request) => requests.push(respond(request, router.clone(), caller.clone())),
                None => return Ok(()),
            },
        }
    }
}

async fn respond(
    request: RequestResolver<Limited<h3_quinn::Connection>, Bytes>,
    router: Router,
    caller: Caller,
) -> Result<(), StreamError> {
    let Ok(resolved) = time::timeout(limits::RECEIVE_TIMEOUT, request.resolve_request()).await
    else {
        return Ok(());
    };
    let (mut request, stream) = resolved?;
    let (mut sender, receiver) = stream.split();
    let body = stream::try_unfold(receiver, |mut receiver| async move {
        let chunk = receiver.recv_data().await?;
        let chunk = chunk.map(|mut chunk| chunk.copy_to_bytes(chunk.remaining()));
        Ok::<_, StreamError>(chunk.map(|chunk| (chunk, receiver)))
    });
    request.extensions_mut().insert(caller);
    let Ok(response) = router
        .oneshot(request.map(|()| Body::from_stream(body)))
        .await;
    let (head, body) = response.into_parts();
    sender
        .send_response(http::Response::from_parts(head, ()))
        .await?;
    let mut chunks = body.into_data_stream();
    while let Some(chunk) = chunks.next().await {
        let Ok(chunk) = chunk else {
            sender.stop_stream(Code::H3_INTERNAL_ERROR);
            return Ok(());
        };
        if !chunk.is_empty() {
            sender.send_data(chunk).await?;
        }
    }
    sender.finish().await
}
