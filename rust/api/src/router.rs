//! The one router behind all listeners.

use std::sync::Arc;

use axum::{
    Extension, Router,
    extract::Request,
    middleware::{Next, from_fn, from_fn_with_state},
    routing::get,
};
use bytes::Bytes;
use http::header;
use utoipa_axum::router::OpenApiRouter;

use crate::{
    audit::{self, AuditLog},
    caller::Caller,
    dashboard,
    guard::{self, Guard},
    monitoring, openapi, proxy, routes,
    state::ApiState,
};

/// The routes that need a token or a certificate. The read-only token allows every `GET`.
fn guarded() -> OpenApiRouter<ApiState> {
    OpenApiRouter::with_openapi(openapi::base())
        .merge(monitoring::routes())
        .merge(routes::servers::routes())
        .merge(routes::maintenance::routes())
        .merge(routes::rooms::routes())
        .merge(routes::worlds::routes())
        .merge(routes::events::routes())
        .merge(routes::recording::routes())
        .merge(routes::players::routes())
        .merge(routes::reports::routes())
        .merge(routes::stored_data::routes())
        .merge(routes::internal::routes())
}

/// The routes that anybody may request. They must tell a stranger nothing about the server's state.
fn open() -> OpenApiRouter<ApiState> {
    OpenApiRouter::default().merge(monitoring::probes())
}

/// Returns the router. Each request must have its [`Caller`] as an extension.
pub(crate) fn router(state: ApiState) -> Router {
    let (guarded, guarded_description) = guarded().split_for_parts();
    let (open, open_description) = open().split_for_parts();
    let description = openapi::describe(guarded_description, open_description);
    let description = Bytes::from(description.to_json().unwrap_or_default());
    let describe = || async move { ([(header::CONTENT_TYPE, "application/json")], description) };
    let guarded = guarded.route("/v1/openapi.json", get(describe));
    // The check wraps the routing, so that not even an `Allow` header shows which paths exist.
    let guarded: Router = Router::new()
        .fallback_service(guarded.with_state::<()>(state.clone()))
        .layer(from_fn_with_state(state.clone(), proxy::pass_on))
        .layer(from_fn(guard::authorize))
        .layer(from_fn_with_state(
            AuditLog::new(state.tokens().cloned()),
            audit::record,
        ));
    let guard = Arc::new(Guard::new(state.tokens().cloned()));
    let identify = move |Extension(caller): Extension<Caller>, request: Request, next: Next| {
        let guard = guard.clone();
        async move { guard.run(&caller, request, next).await }
    };
    open.merge(dashboard::routes())
        .fallback_service(guarded)
        .layer(from_fn(identify))
        .with_state(state)
}
