//! Passes a request on to the server that has its room.

use axum::{
    Extension,
    extract::{Request, State},
    middleware::Next,
    response::Response,
};
use bytes::Bytes;
use http::{HeaderName, Method};
use tokio::time;

use crate::{
    caller::{Access, Caller},
    error::{ApiError, Elsewhere},
    guard::READ_ONLY,
    limits,
    state::ApiState,
};

/// How often a request has been passed on. Servers with outdated directories can name each other.
pub(crate) const HOPS: HeaderName = HeaderName::from_static("synced-hops");

/// Repeats a `GET` that failed with [`ApiError::elsewhere`] at that server, and streams the
/// response. The other server trusts this one to have authorized the request.
pub(crate) async fn pass_on(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    Extension(access): Extension<Access>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let hops = request
        .headers()
        .get(HOPS)
        .filter(|_| caller.certificate().is_some());
    let hops: u8 = hops
        .and_then(|hops| hops.to_str().ok()?.parse().ok())
        .unwrap_or(0);
    let can_pass_on = request.method() == Method::GET && hops < limits::HOPS_MAX;
    let uri = request.uri().clone();
    let mut response = next.run(request).await;
    let elsewhere = response.extensions_mut().remove();
    let Some(Elsewhere(address)) = elsewhere.filter(|_| can_pass_on) else {
        return Ok(response);
    };
    let mut request = http::Request::get(uri).header(HOPS, u16::from(hops + 1));
    if access == Access::ReadOnly {
        request = request.header(READ_ONLY, 1);
    }
    let request = request.body(Bytes::new()).map_err(ApiError::internal)?;
    let response = state.client().stream(&address, request);
    let response = time::timeout(limits::OWN_RESPONSE_TIMEOUT, response).await;
    let silent = |_| ApiError::unavailable(format_args!("no answer from {address}: timed out"));
    let mut response = response.map_err(silent)?.map_err(ApiError::unavailable)?;
    *response.version_mut() = http::Version::default();
    Ok(response)
}
