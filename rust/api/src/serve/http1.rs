//! Serves HTTP/1.1.

use axum::Router;
use futures_util::TryFutureExt as _;
use http::{HeaderValue, Request, header};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use synced_transport::http::ByteStream;
use tower::ServiceExt as _;

use crate::{caller::Caller, limits};

/// Serves a connection until it ends. The responses advertise HTTP/3 on `udp_port`.
pub(super) async fn serve(
    stream: Box<dyn ByteStream>,
    router: Router,
    caller: Caller,
    udp_port: Option<u16>,
) {
    let alternative =
        udp_port.and_then(|port| HeaderValue::try_from(format!("h3=\":{port}\"")).ok());
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(caller.clone());
        let alternative = alternative.clone();
        router.clone().oneshot(request).map_ok(|mut response| {
            if let Some(alternative) = alternative {
                response.headers_mut().insert(header::ALT_SVC, alternative);
            }
            response
        })
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(limits::RECEIVE_TIMEOUT)
        .max_buf_size(limits::HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    if let Err(error) = connection.await {
        tracing::debug!("an HTTP connection failed: {error}");
    }
}
