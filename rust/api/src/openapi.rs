//! The OpenAPI description.

use serde_json::{Value, json};
use utoipa::OpenApi;

use crate::error::ErrorBody;

/// The parts of the description that belong to no route.
#[derive(Debug, OpenApi)]
#[openapi(
    info(
        title = "SyncedNode server",
        description = "Operates a server or a cluster. Any server answers for its whole cluster."
    ),
    components(schemas(ErrorBody))
)]
pub(crate) struct Base;

/// Joins the descriptions of the routes that need a token and of those that do not.
pub(crate) fn describe(
    mut guarded: utoipa::openapi::OpenApi,
    open: utoipa::openapi::OpenApi,
) -> Value {
    let guarded_paths: Vec<_> = guarded.paths.paths.keys().cloned().collect();
    guarded.merge(open);
    let mut description = json!(guarded);
    description["components"]["securitySchemes"]["token"] =
        json!({"type": "http", "scheme": "bearer"});
    for path in guarded_paths {
        let operations = description["paths"][path].as_object_mut();
        for (_, operation) in operations.into_iter().flatten() {
            operation["security"] = json!([{"token": []}]);
            operation["responses"]["default"] = json!({
                "description": "An error. After 429 or 503, repeat the request.",
                "content": {"application/json": {"schema": {"$ref": "#/components/schemas/ErrorBody"}}},
            });
        }
    }
    description
}
