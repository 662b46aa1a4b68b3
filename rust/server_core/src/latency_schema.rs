//! The OpenAPI schema of a [`LatencySummary`], whose crate must not wait for `utoipa` to compile.

use serde_json::Value;
use synced_protocol::latency::LatencySummary;
use utoipa::{
    PartialSchema, ToSchema,
    openapi::{ObjectBuilder, RefOr, Schema},
};

/// Stands for a [`LatencySummary`], all of whose fields are integers.
pub(crate) struct Latency;

impl PartialSchema for Latency {
    fn schema() -> RefOr<Schema> {
        let description = "Percentiles of a latency in microseconds, and the number of samples.";
        let mut object = ObjectBuilder::new().description(Some(description));
        if let Ok(Value::Object(fields)) = serde_json::to_value(LatencySummary::default()) {
            for name in fields.keys() {
                object = object.property(name, u64::schema()).required(name);
            }
        }
        object.into()
    }
}

impl ToSchema for Latency {}
