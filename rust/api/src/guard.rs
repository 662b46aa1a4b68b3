//! The checks that every request passes, and the headers of every response.

use std::sync::{Mutex, PoisonError};

use axum::{
    Extension,
    extract::Request,
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use synced_protocol::{
    network::Network,
    rate_limit::{Buckets, TokenBucket},
    time::Micros,
};
use synced_transport::clock;

use crate::{
    caller::{Access, Caller},
    error::ApiError,
    limits,
    token::Tokens,
};

/// Marks a request that another server passes on for the read-only token.
pub(crate) const READ_ONLY: HeaderName = HeaderName::from_static("synced-read-only");

/// Identifies the sender of each request, and limits its rate.
#[derive(Debug)]
pub(crate) struct Guard {
    tokens: Option<Tokens>,
    /// Each token has one bucket and each anonymous site another, so that strangers use up nothing
    /// of the operator's.
    rates: Mutex<Buckets<(Access, Option<Network>)>>,
}

impl Guard {
    pub(crate) fn new(tokens: Option<Tokens>) -> Self {
        Self {
            tokens,
            rates: Mutex::default(),
        }
    }

    /// Runs a request with its [`Access`] as an extension, unless it exceeds its rate limit.
    pub(crate) async fn run(&self, caller: &Caller, mut request: Request, next: Next) -> Response {
        let access = self.access(caller, request.headers());
        caller.prove(access);
        // A refused probe would restart the server, and a neighbor can use up its site's rate.
        let is_probe = matches!(request.uri().path(), "/health" | "/ready");
        let is_admitted = self.admits(clock::now(), access, caller.site());
        if !is_admitted && access == Access::Anonymous {
            // An immediate answer would let a stranger keep this thread busy.
            tokio::time::sleep(limits::ANONYMOUS_DELAY).await;
        }
        let mut response = if is_probe || is_admitted {
            request.extensions_mut().insert(access);
            next.run(request).await
        } else {
            let message = "too many requests: try again in a second";
            ApiError::new(StatusCode::TOO_MANY_REQUESTS, message).into_response()
        };
        if access == Access::ReadOnly {
            // The dashboard then offers no actions.
            (response.headers_mut()).insert(READ_ONLY, HeaderValue::from(1));
        }
        for (name, value) in [
            (header::CACHE_CONTROL, "no-store"),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ] {
            let entry = response.headers_mut().entry(name);
            entry.or_insert(HeaderValue::from_static(value));
        }
        response
    }

    fn access(&self, caller: &Caller, headers: &HeaderMap) -> Access {
        let is_certified = caller.certificate().is_some();
        match (&self.tokens, bearer(headers)) {
            _ if is_certified && headers.contains_key(READ_ONLY) => Access::ReadOnly,
            _ if is_certified => Access::Certificate,
            (Some(tokens), Some(shown)) if tokens.operator.matches(shown) => Access::Operator,
            (Some(tokens), Some(shown)) if tokens.read_only.matches(shown) => Access::ReadOnly,
            _ => Access::Anonymous,
        }
    }

    fn admits(&self, now: Micros, access: Access, site: Option<Network>) -> bool {
        let (limit, site) = match access {
            Access::Anonymous => (limits::ANONYMOUS_REQUESTS, site),
            Access::ReadOnly => (limits::READER_REQUESTS, None),
            Access::Operator => (limits::OPERATOR_REQUESTS, None),
            Access::Certificate => return true,
        };
        let mut rates = self.rates.lock().unwrap_or_else(PoisonError::into_inner);
        let (key, full) = ((access, site), || TokenBucket::new(limit, now));
        (site.is_none() || rates.has_room(now, &key, limits::SITES_MAX))
            && rates.entry(now, key, full).take(now, 1)
    }
}

fn bearer(headers: &HeaderMap) -> Option<&[u8]> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, token) = value.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| token.trim().as_bytes())
}

/// Refuses a request that its sender may not make, before its path or body is looked at.
pub(crate) async fn authorize(
    Extension(access): Extension<Access>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    match access {
        Access::Anonymous => Err(ApiError::new(
            StatusCode::UNAUTHORIZED,
            "send a valid token in the header `Authorization: Bearer TOKEN`",
        )),
        Access::ReadOnly if ![Method::GET, Method::HEAD].contains(request.method()) => {
            Err(ApiError::new(
                StatusCode::FORBIDDEN,
                "this token is read-only: use the one that `synced token api` prints",
            ))
        }
        _ => Ok(as_json_error(next.run(request).await).await),
    }
}

/// Gives axum's own errors, which are plain text, the form of all others.
async fn as_json_error(response: Response) -> Response {
    let status = response.status();
    let content_type = response.headers().get(header::CONTENT_TYPE);
    if !status.is_client_error()
        || content_type.is_some_and(|media_type| media_type == "application/json")
    {
        return response;
    }
    let text = axum::body::to_bytes(response.into_body(), limits::BODY_BYTES_MAX).await;
    match text.unwrap_or_default() {
        text if text.is_empty() => {
            ApiError::new(status, format_args!("{status}: see /v1/openapi.json"))
        }
        text => ApiError::new(status, String::from_utf8_lossy(&text)),
    }
    .into_response()
}

#[cfg(test)]
mod tests {
    use synced_protocol::id::ServerId;
    use synced_transport::cluster::Subject;

    use super::*;

    #[test]
    fn a_request_that_is_passed_on_stays_read_only() {
        let marked = HeaderMap::from_iter([(READ_ONLY, HeaderValue::from(1))]);
        let access = |certificate, headers: &HeaderMap| {
            Guard::new(None).access(&Caller::new([10, 0, 0, 1].into(), certificate), headers)
        };
        let server = Some(Subject::Server(ServerId(2)));
        assert_eq!(access(server, &HeaderMap::new()), Access::Certificate);
        assert_eq!(access(server, &marked), Access::ReadOnly);
        assert_eq!(access(None, &marked), Access::Anonymous);
    }

    #[test]
    fn strangers_use_up_only_their_own_rate_and_bounded_memory() {
        let guard = Guard::new(None);
        let site = |number: u32| Network::of((0x0a00_0000 + number).to_be_bytes().into());
        let admitted = |access, number| {
            let admits = |_: &u32| guard.admits(Micros::from_secs(1), access, site(number));
            (0..2_000).filter(admits).count() as u32
        };
        assert_eq!(
            admitted(Access::Anonymous, 0),
            limits::ANONYMOUS_REQUESTS.burst
        );
        assert_eq!(
            admitted(Access::Anonymous, 1),
            limits::ANONYMOUS_REQUESTS.burst
        );
        assert_eq!(admitted(Access::ReadOnly, 0), limits::READER_REQUESTS.burst);
        for number in 0..2 * limits::SITES_MAX as u32 {
            guard.admits(Micros::from_secs(1), Access::Anonymous, site(number));
        }
        assert_eq!(guard.rates.lock().unwrap().key_count(), limits::SITES_MAX);
        assert_eq!(admitted(Access::ReadOnly, 1), 0);
        assert_eq!(
            admitted(Access::Operator, 0),
            limits::OPERATOR_REQUESTS.burst
        );
    }
}
