//! The JSON forms of a room, its players, its nodes and their values.
//!
//! `addons/synced_node/docs/events.md` describes them for their readers.

use std::fmt;

use jiff::Timestamp;
use serde::{Serialize, Serializer};
use synced_protocol::{
    hexadecimal,
    id::NodeId,
    message::PlayerEntry,
    mutation::{Origin, ParentRef},
    presence::Presence,
    time::Micros,
    value::Value,
};
use synced_world::{Node, Property, World};

use crate::floats::Floats;

/// Players choose the names, and each change repeats the path of its node.
const PATH_BYTES_MAX: usize = 1024;

/// Formats a session time as RFC 3339, in UTC and with microseconds.
#[must_use]
pub fn time(time: Micros) -> String {
    let time = Timestamp::from_microsecond(time.0.try_into().unwrap_or(i64::MAX));
    format!("{:.6}", time.unwrap_or(Timestamp::MAX))
}

/// Returns the whole state of a room.
#[must_use]
pub fn room(world: &World) -> impl Serialize {
    #[derive(Serialize)]
    struct Room<P, N> {
        log_index: u64,
        digest: Hex,
        host: u32,
        players: P,
        nodes: N,
    }
    Room {
        log_index: world.log_index().0,
        digest: Hex(world.digest()),
        host: world.host().0,
        players: List(move || world.players().map(|(id, known)| player(known.entry(id)))),
        nodes: List(move || world.nodes().map(move |stored| node(world, stored))),
    }
}

/// Returns what all players know about a player.
#[must_use]
pub fn player(entry: PlayerEntry) -> impl Serialize {
    #[derive(Serialize)]
    struct Player<R> {
        id: u32,
        name: String,
        identity: Option<String>,
        team: u8,
        roles: R,
        muted: bool,
        presence: &'static str,
    }
    Player {
        id: entry.player.0,
        name: entry.name,
        identity: entry.identity.map(|identity| identity.to_string()),
        team: entry.team.0,
        roles: entry.roles,
        muted: entry.is_muted,
        presence: match entry.presence {
            Presence::Present => "present",
            Presence::Away => "away",
            Presence::Absent => "absent",
        },
    }
}

/// Returns a node of `world` with its properties.
#[must_use]
pub fn node<'a>(world: &World, node: &'a Node) -> impl Serialize + use<'a> {
    #[derive(Serialize)]
    struct Described<'a, P> {
        id: Hex,
        parent: Option<Hex>,
        path: String,
        name: &'a str,
        spawned: bool,
        owner: u32,
        properties: P,
    }
    Described {
        id: Hex(node.id().0),
        parent: parent(node.parent()),
        path: path(world, node.id()),
        name: node.name(),
        spawned: node.origin() != Origin::Authored,
        owner: node.owner().0,
        properties: Map(move || {
            node.properties()
                .iter()
                .map(|property| (property_name(property), value(property.value())))
        }),
    }
}

/// Returns a node's path from the session's root, or an empty text if `world` lacks the node. If
/// the path would take more than 1024 bytes as JSON, `…` replaces its first names.
#[must_use]
pub fn path(world: &World, node: NodeId) -> String {
    let (mut names, mut bytes) = (Vec::new(), 0);
    let all = world
        .lineage(node)
        .flat_map(|node| [node.name(), node.parent().path.as_str()]);
    for name in all.filter(|name| !name.is_empty()) {
        let escaped = name
            .bytes()
            .filter(|byte| matches!(byte, ..b' ' | b'"' | b'\\'))
            .count();
        bytes += name.len() + 1 + 5 * escaped;
        if bytes > PATH_BYTES_MAX {
            names.push("…");
            break;
        }
        names.push(name);
    }
    names.reverse();
    names.join("/")
}

/// Returns `score` for a property of the node itself, and `Label:text` for one of a child.
#[must_use]
pub fn property_name(property: &Property) -> &str {
    let path = property.path();
    path.strip_prefix(".:")
        .filter(|name| !name.contains(':'))
        .unwrap_or(path)
}

/// Returns the nearest synced node above a node, if there is one.
#[must_use]
pub fn parent(parent: &ParentRef) -> Option<Hex> {
    (parent.anchor != NodeId::ROOT).then_some(Hex(parent.anchor.0))
}

/// Returns a value. Vectors, colors and transforms become arrays of numbers.
#[must_use]
pub const fn value(value: &Value) -> JsonValue<'_> {
    JsonValue(value)
}

/// A node id or a digest, as 16 hexadecimal digits. JavaScript's numbers cannot hold 64 bits.
#[derive(Debug, Clone, Copy)]
pub struct Hex(pub u64);

impl fmt::Display for Hex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// The result of [`value`].
#[derive(Debug, Clone, Copy)]
pub struct JsonValue<'a>(&'a Value);

impl Serialize for JsonValue<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Nil => out.serialize_none(),
            Value::Bool(content) => content.serialize(out),
            Value::Int(content) => content.serialize(out),
            Value::Float(content) => Floats(content).serialize(out),
            Value::String(content) | Value::StringName(content) | Value::NodePath(content) => {
                content.serialize(out)
            }
            Value::Vector2(content) => Floats(content).serialize(out),
            Value::Vector2i(content) => content.serialize(out),
            Value::Vector3(content) => Floats(content).serialize(out),
            Value::Vector3i(content) => content.serialize(out),
            Value::Vector4(content) | Value::Quaternion(content) | Value::Color(content) => {
                Floats(content).serialize(out)
            }
            Value::Basis(content) => Floats(content).serialize(out),
            Value::Transform2D(content) => Floats(content).serialize(out),
            Value::Transform3D(content) => Floats(content).serialize(out),
            Value::Node(_) if *self.0 == synced_protocol::dormant::SEALED => {
                "sealed".serialize(out)
            }
            Value::Node(content) => Hex(content.0).serialize(out),
            Value::PackedByteArray(content) => hexadecimal::encode(content).serialize(out),
            Value::PackedInt32Array(content) => content.serialize(out),
            Value::PackedInt64Array(content) => content.serialize(out),
            Value::PackedFloat32Array(content) => Floats(&content[..]).serialize(out),
            Value::PackedFloat64Array(content) => Floats(&content[..]).serialize(out),
            Value::PackedStringArray(content) => content.serialize(out),
            Value::PackedVector2Array(content) => Floats(&content[..]).serialize(out),
            Value::PackedVector3Array(content) => Floats(&content[..]).serialize(out),
            Value::PackedVector4Array(content) | Value::PackedColorArray(content) => {
                Floats(&content[..]).serialize(out)
            }
            Value::Array(items) => out.collect_seq(items.iter().map(value)),
            Value::Dictionary(pairs) => {
                let converted = pairs.iter().map(|(key, item)| (value(key), value(item)));
                if has_object_keys(pairs) {
                    out.collect_map(converted)
                } else {
                    out.collect_seq(converted)
                }
            }
            Value::Body(body) => out.collect_map(
                [
                    ("position", &body.position[..]),
                    ("rotation", &body.rotation),
                    ("linear_velocity", &body.linear_velocity),
                    ("angular_velocity", &body.angular_velocity),
                ]
                .map(|(name, numbers)| (name, Floats(numbers))),
            ),
        }
    }
}

/// Whether the keys are all texts or all integers. Mixed keys could collide in an object.
fn has_object_keys(pairs: &[(Value, Value)]) -> bool {
    let keys = || pairs.iter().map(|(key, _)| key);
    keys().all(|key| matches!(key, Value::String(_) | Value::StringName(_)))
        || keys().all(|key| matches!(key, Value::Int(_)))
}

/// Serializes the items of an iterator without collecting them.
struct List<F>(F);

impl<F: Fn() -> I, I: Iterator<Item: Serialize>> Serialize for List<F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0())
    }
}

/// Serializes the pairs of an iterator as an object.
struct Map<F>(F);

impl<F: Fn() -> I, I: Iterator<Item = (K, V)>, K: Serialize, V: Serialize> Serialize for Map<F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_become_plain_json() {
        let (one, text) = (Value::Int(1), Value::String("1".to_owned()));
        for (given, expected) in [
            (
                Value::Vector3([0.1, 1.0, f32::INFINITY]),
                r#"[0.1,1.0,"inf"]"#,
            ),
            (Value::Node(NodeId(255)), r#""00000000000000ff""#),
            (
                Value::Dictionary(vec![(one.clone(), Value::Nil)]),
                r#"{"1":null}"#,
            ),
            (
                Value::Dictionary(vec![(one, Value::Nil), (text, Value::Bool(true))]),
                r#"[[1,null],["1",true]]"#,
            ),
        ] {
            assert_eq!(serde_json::to_string(&value(&given)).unwrap(), expected);
        }
    }
}
