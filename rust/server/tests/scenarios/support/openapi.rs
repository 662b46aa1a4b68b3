//! Checks JSON against the schemas of an OpenAPI description.

use serde_json::Value;

/// Returns the first difference between `value` and `schema`. Unlike JSON Schema, this rejects a
/// field that is not described, unless the schema allows further fields explicitly.
pub fn check(description: &Value, schema: &Value, value: &Value) -> Result<(), String> {
    let require = |holds: bool| {
        holds
            .then_some(())
            .ok_or_else(|| format!("{value} is not {schema}"))
    };
    require(schema.is_object())?;
    if let Some(reference) = schema["$ref"].as_str() {
        return check(
            description,
            description.pointer(&reference[1..]).unwrap(),
            value,
        );
    }
    if let Some(options) = schema["oneOf"].as_array() {
        let errors: Vec<_> = options
            .iter()
            .filter_map(|option| check(description, option, value).err())
            .collect();
        return (errors.len() + 1 == options.len())
            .then_some(())
            .ok_or_else(|| errors.join("; "));
    }
    let is_of = |name: &Value| match value {
        Value::Null => name == "null",
        Value::Bool(_) => name == "boolean",
        Value::Number(number) => name == "number" || name == "integer" && !number.is_f64(),
        Value::String(_) => name == "string",
        Value::Array(_) => name == "array",
        Value::Object(_) => name == "object",
    };
    match &schema["type"] {
        Value::Null => return Ok(()),
        Value::Array(names) => require(names.iter().any(is_of))?,
        name => require(is_of(name))?,
    }
    for name in schema["required"].as_array().into_iter().flatten() {
        require(value.get(name.as_str().unwrap()).is_some())?;
    }
    for item in value.as_array().into_iter().flatten() {
        check(description, &schema["items"], item)?;
    }
    for (name, field) in value.as_object().into_iter().flatten() {
        let schema = schema["properties"]
            .get(name)
            .unwrap_or(&schema["additionalProperties"]);
        check(description, schema, field).map_err(|error| format!("{name}: {error}"))?;
    }
    Ok(())
}
