//! The file with the rules of a game's scenes: the addon writes it, and a server reads it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::PROTOCOL_VERSION,
    mutation::{Access, Lane, Policy},
    value::Value,
};

/// What the scenes of a game say about their synced nodes.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SceneRulesFile {
    /// The [`PROTOCOL_VERSION`] of the addon that wrote the file: it says how values are encoded.
    pub protocol: u16,
    /// Where which scene can be opened. Where two have a node of the same path, the first counts.
    pub opened: Vec<OpenedScene>,
    /// The scenes that have synced nodes or spawners, by file.
    pub scenes: BTreeMap<String, SceneEntry>,
}

/// A scene that is opened, and not spawned.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OpenedScene {
    /// The path of its root below the root of the tree.
    pub path: String,
    /// Its file.
    pub scene: String,
}

/// What one scene has.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SceneEntry {
    /// Its `SyncedNode`s, in the order in which they are spawned.
    pub nodes: Vec<NodeRules>,
    /// Its `SyncedSpawner`s.
    pub spawners: Vec<SpawnerRules>,
}

/// The rules of a `SyncedNode`. Its paths are from the scene's root.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRules {
    /// Its own path.
    pub path: String,
    /// The path of the node that it syncs; empty for the scene's root.
    pub root: String,
    /// Who may do what.
    pub policy: Policy,
    /// What is synced, by [`PropertyId`](synced_protocol::id::PropertyId).
    pub properties: Vec<PropertyRules>,
}

/// A synced property.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PropertyRules {
    /// Its path from the node that is synced.
    pub path: String,
    /// How it is replicated.
    pub lane: Lane,
    /// Its value in the scene, unless that has none that can be sent.
    #[serde(with = "encoded_value")]
    pub value: Option<Value>,
}

/// A `SyncedSpawner`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpawnerRules {
    /// Its path from the scene's root.
    pub path: String,
    /// Who may spawn with it.
    pub access: Access,
    /// The files of the scenes in its list.
    pub scenes: Vec<String>,
}

impl SceneRulesFile {
    /// Reads the file's text.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Version {
            protocol: u16,
        }
        let Version { protocol } = serde_json::from_str(text)
            .map_err(|error| format!("it has no scene rules: {error}"))?;
        if protocol != PROTOCOL_VERSION {
            return Err(format!(
                "the addon that wrote it has protocol {protocol}, and this server {PROTOCOL_VERSION}: export the scene rules again"
            ));
        }
        serde_json::from_str(text).map_err(|error| error.to_string())
    }
}

/// A value as the hexadecimal digits of its encoding.
mod encoded_value {
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};
    use synced_protocol::{hexadecimal, value::Value};

    pub(super) fn serialize<S: Serializer>(
        value: &Option<Value>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let text = value.as_ref().map(|value| {
            let mut bytes = Vec::new();
            value.encode(&mut bytes);
            hexadecimal::encode(&bytes)
        });
        text.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Value>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        text.map(|text| {
            let bytes = hexadecimal::decode(&text);
            let bytes = bytes.ok_or_else(|| D::Error::custom("a value is not hexadecimal"))?;
            Value::from_bytes(&bytes).map_err(D::Error::custom)
        })
        .transpose()
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::short_text::Role;

    use super::*;

    #[test]
    fn what_a_scene_has_is_read_as_it_was_written() {
        let property = |path: &str, value| PropertyRules {
            path: path.to_owned(),
            lane: Lane::Confirmed,
            value,
        };
        let node = NodeRules {
            path: "Door/SyncedNode".to_owned(),
            root: "Door".to_owned(),
            policy: Policy::default(),
            properties: vec![
                property("is_open", Some(Value::Bool(true))),
                property("guest", None),
            ],
        };
        let spawner = SpawnerRules {
            path: "Spawner".to_owned(),
            access: Access::Role(Role::new("admin")),
            scenes: vec!["res://coin.tscn".to_owned()],
        };
        let entry = SceneEntry {
            nodes: vec![node],
            spawners: vec![spawner],
        };
        let scene = serde_json::to_string(&entry).unwrap();
        assert!(scene.contains("\"value\":\"0101\""), "{scene}");
        let text = format!(
            "{{\"protocol\": {PROTOCOL_VERSION}, \"opened\": [{{\"path\": \"Main\", \"scene\": \"res://main.tscn\"}}], \
             \"scenes\": {{\"res://main.tscn\": {scene}}}}}"
        );
        let file = SceneRulesFile::parse(&text).unwrap();
        assert_eq!(file.scenes["res://main.tscn"], entry);
        assert_eq!(file.opened[0].path, "Main");
    }

    #[test]
    fn a_file_of_another_version_says_what_to_do() {
        let error = SceneRulesFile::parse("{\"protocol\": 0, \"more\": 1}").unwrap_err();
        assert!(error.contains("export the scene rules again"), "{error}");
    }
}
