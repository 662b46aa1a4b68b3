//! The OpenAPI description.

use utoipa::{
    OpenApi as _,
    openapi::{
        Content, Object, OpenApi, Ref, RefOr, ResponseBuilder, Schema,
        path::{Operation, PathItem},
        schema::{AdditionalProperties, AllOf, SchemaType},
        security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme},
    },
};

use crate::error::ErrorBody;

const TOKEN: &str = "token";
/// These schemas name the fields that programs can rely on, and allow other counters.
const OPEN_SCHEMAS: [&str; 2] = ["ServerStats", "ClusterStats"];

/// The parts of the description that belong to no route.
#[derive(Debug, utoipa::OpenApi)]
#[openapi(
    info(
        title = "SyncedNode server",
        description = "Operates a server or a cluster. Any server answers for its whole cluster."
    ),
    components(schemas(ErrorBody))
)]
struct Base;

pub(crate) fn base() -> OpenApi {
    Base::openapi()
}

/// Joins the descriptions of the routes that need a token and of those that do not.
pub(crate) fn describe(mut guarded: OpenApi, open: OpenApi) -> OpenApi {
    for path in guarded.paths.paths.values_mut() {
        let PathItem {
            get,
            post,
            put,
            patch,
            delete,
            ..
        } = path;
        [get, post, put, patch, delete]
            .into_iter()
            .flatten()
            .for_each(guard);
    }
    guarded.merge(open);
    let components = guarded.components.get_or_insert_default();
    let bearer = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    components.add_security_scheme(TOKEN, bearer);
    for (name, schema) in &mut components.schemas {
        match schema {
            RefOr::T(Schema::AllOf(parts)) => *schema = merged(parts).into(),
            RefOr::T(Schema::Object(object)) if OPEN_SCHEMAS.contains(&name.as_str()) => {
                allow_other_fields(object);
            }
            _ => {}
        }
    }
    guarded
}

fn guard(operation: &mut Operation) {
    operation.security = Some(vec![SecurityRequirement::new(TOKEN, [""; 0])]);
    let body = Content::new(Some(Ref::from_schema_name("ErrorBody")));
    let error = ResponseBuilder::new()
        .description("An error. After 429 or 503, repeat the request.")
        .content("application/json", body);
    let responses = &mut operation.responses.responses;
    responses.insert("default".to_owned(), error.into());
}

/// Describes a struct with an inlined, flattened field as the one object that a client sees.
fn merged(parts: &AllOf) -> Object {
    let mut whole = Object::new();
    whole.description.clone_from(&parts.description);
    for part in &parts.items {
        let part = match part {
            RefOr::T(Schema::Object(part)) => part.clone(),
            // The field's doc comment adds a level.
            RefOr::T(Schema::AllOf(inner)) => merged(inner),
            _ => continue,
        };
        whole.properties.extend(part.properties);
        whole.required.extend(part.required);
    }
    whole
}

fn allow_other_fields(object: &mut Object) {
    let any = Object::with_type(SchemaType::AnyValue);
    object.additional_properties = Some(Box::new(AdditionalProperties::RefOr(any.into())));
    // The defaults serve the parsers in other servers. A response has every required field.
    for property in object.properties.values_mut() {
        match property {
            RefOr::T(Schema::Object(property)) => property.default = None,
            RefOr::T(Schema::Array(property)) => property.default = None,
            _ => {}
        }
    }
}
