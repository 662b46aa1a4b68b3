//! Reads the JSON form of values. That form has no types, so they come from the present value.

use serde::Deserialize;
use serde_json::Value as Json;
use synced_events::json;
use synced_protocol::{hexadecimal, id::NodeId, value::Value};

/// Returns the text by which an operator names a dictionary's key.
pub(super) fn key_text(key: &Value) -> String {
    match to_json(key) {
        Json::String(text) => text,
        other => other.to_string(),
    }
}

pub(super) fn to_json(value: &Value) -> Json {
    // A direct conversion would widen each `f32`, and turn 0.1 into 0.10000000149.
    let text = serde_json::to_vec(&json::value(value));
    text.and_then(|text| serde_json::from_slice(&text))
        .unwrap_or_default()
}

/// Returns a value of the same type as `present`. Null has no type, so JSON's own types replace it.
pub(super) fn parse_like(present: &Value, given: &Json) -> Result<Value, String> {
    let parsed = match (present, given) {
        (Value::Array(known), Json::Array(items)) => return array(known, items),
        (Value::Nil, Json::Array(items)) => return array(&[], items),
        (Value::Dictionary(known), Json::Object(pairs)) => return dictionary(known, pairs),
        (Value::Nil, Json::Object(pairs)) => return dictionary(&[], pairs),
        (Value::Nil, Json::Null) => Some(Value::Nil),
        (Value::Nil, Json::Bool(flag)) => Some(Value::Bool(*flag)),
        (Value::Nil, Json::String(text)) => Some(Value::String(text.clone())),
        (Value::Nil, Json::Number(number)) => number
            .as_i64()
            .map(Value::Int)
            .or(number.as_f64().map(Value::Float)),
        _ => plain(present, given),
    };
    let fits = |value: &Value| count_texts(&to_json(value)) == count_texts(given);
    parsed.filter(fits).ok_or_else(|| {
        let [given, present] = [given, &to_json(present)].map(Json::to_string);
        format!(
            "{given:.80} does not have the type of the present value, {present:.80}, or exceeds \
             its range: the parts of vectors have 32 bits, and single numbers 64"
        )
    })
}

/// A number that overflows a float is written as the text `"inf"`.
fn count_texts(json: &Json) -> usize {
    match json {
        Json::Array(items) => items.iter().map(count_texts).sum(),
        json => json.is_string().into(),
    }
}

/// An added item has the type of the last one.
fn array(known: &[Value], items: &[Json]) -> Result<Value, String> {
    let items = items.iter().enumerate().map(|(index, item)| {
        parse_like(
            known.get(index).or(known.last()).unwrap_or(&Value::Nil),
            item,
        )
    });
    items.collect::<Result<_, _>>().map(Value::Array)
}

/// Known keys keep their order. An added key has the type of the last one.
fn dictionary(
    known: &[(Value, Value)],
    given: &serde_json::Map<String, Json>,
) -> Result<Value, String> {
    let (mut added, mut pairs) = (given.clone(), Vec::new());
    for (key, present) in known {
        if let Some(item) = added.remove(&key_text(key)) {
            pairs.push((key.clone(), parse_like(present, &item)?));
        }
    }
    let model = known.last().map_or(&Value::Nil, |(key, _)| key);
    for (text, item) in added {
        let key = parse_like(model, &text.as_str().into())
            .or_else(|error| parse_like(model, &text.parse().map_err(|_| error)?))?;
        pairs.push((key, parse_like(&Value::Nil, &item)?));
    }
    Ok(Value::Dictionary(pairs))
}

fn plain(present: &Value, given: &Json) -> Option<Value> {
    fn read<'a, T: Deserialize<'a>>(given: &'a Json) -> Option<T> {
        T::deserialize(given).ok()
    }
    Some(match present {
        Value::Bool(_) => Value::Bool(read(given)?),
        Value::Int(_) => Value::Int(read(given)?),
        Value::Float(_) => Value::Float(read(given)?),
        Value::String(_) => Value::String(read(given)?),
        Value::StringName(_) => Value::StringName(read(given)?),
        Value::NodePath(_) => Value::NodePath(read(given)?),
        Value::Vector2(_) => Value::Vector2(read(given)?),
        Value::Vector2i(_) => Value::Vector2i(read(given)?),
        Value::Vector3(_) => Value::Vector3(read(given)?),
        Value::Vector3i(_) => Value::Vector3i(read(given)?),
        Value::Vector4(_) => Value::Vector4(read(given)?),
        Value::Quaternion(_) => Value::Quaternion(read(given)?),
        Value::Basis(_) => Value::Basis(read(given)?),
        Value::Transform2D(_) => Value::Transform2D(read(given)?),
        Value::Transform3D(_) => Value::Transform3D(read(given)?),
        Value::Color(_) => Value::Color(read(given)?),
        Value::PackedInt32Array(_) => Value::PackedInt32Array(read(given)?),
        Value::PackedInt64Array(_) => Value::PackedInt64Array(read(given)?),
        Value::PackedFloat32Array(_) => Value::PackedFloat32Array(read(given)?),
        Value::PackedFloat64Array(_) => Value::PackedFloat64Array(read(given)?),
        Value::PackedStringArray(_) => Value::PackedStringArray(read(given)?),
        Value::PackedVector2Array(_) => Value::PackedVector2Array(read(given)?),
        Value::PackedVector3Array(_) => Value::PackedVector3Array(read(given)?),
        Value::PackedVector4Array(_) => Value::PackedVector4Array(read(given)?),
        Value::PackedColorArray(_) => Value::PackedColorArray(read(given)?),
        Value::PackedByteArray(_) => Value::PackedByteArray(hexadecimal::decode(given.as_str()?)?),
        Value::Node(_) => Value::Node(NodeId(u64::from_str_radix(given.as_str()?, 16).ok()?)),
        Value::Nil | Value::Array(_) | Value::Dictionary(_) | Value::Body(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_number_that_overflows_its_float_is_refused() {
        let parse = |x: f64| parse_like(&Value::Vector2([0.0; 2]), &json!([x, 0]));
        assert_eq!(parse(1e38), Ok(Value::Vector2([1e38, 0.0])));
        assert!(parse(1e40).unwrap_err().contains("exceeds its range"));
    }

    #[test]
    fn a_value_keeps_its_types_and_its_order() {
        let items = vec![
            Value::Color([0.1; 4]),
            Value::StringName("a".into()),
            Value::Node(NodeId(255)),
            Value::PackedByteArray(vec![1, 2]),
            Value::Nil,
        ];
        let value = Value::Dictionary(vec![
            (Value::Int(9), Value::Float(1.0)),
            (Value::Int(1), Value::Array(items)),
        ]);
        assert_eq!(parse_like(&value, &to_json(&value)).as_ref(), Ok(&value));
        let changed = vec![
            (Value::Int(9), Value::Float(2.0)),
            (Value::Int(3), Value::Int(4)),
        ];
        assert_eq!(
            parse_like(&value, &json!({"3": 4, "9": 2})),
            Ok(Value::Dictionary(changed))
        );
        for wrong in [
            json!(1),
            json!({"9": "2"}),
            json!({"x": 2}),
            json!({"1": [[1, 2]]}),
        ] {
            assert!(parse_like(&value, &wrong).is_err(), "{wrong}");
        }
    }
}
