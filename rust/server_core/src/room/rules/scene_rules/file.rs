//! The scene rules file, which the addon exports and a server reads.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use synced_protocol::{
    control::PROTOCOL_VERSION,
    mutation::{Access, Lane, Policy, PropertySpec},
    scene_file::SceneFile,
    value::Value,
};
use synced_world::SceneProperty;

use super::spawners::SpawnerPolicy;

const FIRST_RELEASED_PROTOCOL: u16 = 22;

/// The settings of the synced nodes in a game's scenes.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SceneRulesFile {
    /// The [`PROTOCOL_VERSION`] of the exporting addon, which determines the encoding of values.
    pub protocol: u16,
    /// The scenes that the game opens, with their paths. If two scenes have a node at the same
    /// path, the first scene's rules apply.
    pub opened: Vec<OpenedScene>,
    /// The scenes that have synced nodes or spawners, by file.
    pub scenes: BTreeMap<String, SceneEntry>,
    /// The paths of the synced properties whose amounts players can move, but not create.
    #[serde(default)]
    pub balances: BTreeSet<String>,
}

/// A scene that the game opens itself, without a spawner.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OpenedScene {
    /// The path of the scene's root, relative to `/root`.
    pub path: String,
    /// The scene's file.
    pub scene: String,
}

/// The synced content of one scene.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SceneEntry {
    /// The name of the scene's root.
    #[serde(default)]
    pub name: String,
    /// The scene's own file, if the scene is a level inside another one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// The number of the file's UID in decimal, because Godot would round a JSON number.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub uid: String,
    /// The scene's `SyncedNode`s, in spawn order.
    pub nodes: Vec<NodeRules>,
    /// The scene's `SyncedSpawner`s.
    pub spawners: Vec<SpawnerRules>,
    /// The scene's `SyncedPlayerData` nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub player_data: Vec<SectionRules>,
}

/// The rules of a `SyncedNode`. Paths are relative to the scene's root.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRules {
    /// The path of the `SyncedNode`.
    pub path: String,
    /// The path of the replicated node; empty for the scene's root.
    pub root: String,
    /// The node's permissions.
    pub policy: Policy,
    /// The replicated properties, indexed by [`PropertyId`](synced_protocol::id::PropertyId).
    pub properties: Vec<PropertyRules>,
}

/// A section of a player's own data.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SectionRules {
    /// The name under which the section is stored.
    pub name: String,
    /// Who may change the section.
    pub write: Access,
    /// The properties, with the values of a new player.
    pub properties: Vec<PropertyRules>,
}

/// A synced property.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PropertyRules {
    /// The property's path, relative to the replicated node.
    pub path: String,
    /// The lane on which the property is replicated.
    pub lane: Lane,
    /// The value in the scene, or `None` if its type cannot be replicated.
    #[serde(with = "encoded_value")]
    pub value: Option<Value>,
    /// Whether the property accepts only values of that value's type.
    #[serde(default)]
    pub is_typed: bool,
}

impl From<PropertySpec> for PropertyRules {
    fn from(PropertySpec { path, lane, value }: PropertySpec) -> Self {
        Self {
            path,
            lane,
            value: Some(value),
            is_typed: false,
        }
    }
}

impl PropertyRules {
    pub(super) fn in_scene(&self) -> SceneProperty<'_> {
        SceneProperty {
            path: &self.path,
            lane: self.lane,
            default: self.value.as_ref().unwrap_or(&Value::Nil),
            is_typed: self.is_typed && self.value.is_some(),
        }
    }
}

/// A `SyncedSpawner`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SpawnerRules {
    /// The spawner's path, relative to the scene's root.
    pub path: String,
    /// Who may use the spawner, and how often.
    pub policy: SpawnerPolicy,
    /// The files of the spawnable scenes.
    pub scenes: Vec<String>,
    /// The parent of spawned scenes: absolute, or relative to the spawner.
    #[serde(default)]
    pub spawn_path: String,
}

impl SceneRulesFile {
    /// Returns the identity of the scene with this key. Earlier addons have exported no UIDs.
    pub(super) fn identify(&self, key: &str) -> SceneFile {
        let entry = self.scenes.get(key);
        let uid = entry.and_then(|entry| entry.uid.parse().ok());
        let file = entry.map(|entry| entry.file.as_str());
        let path = file.filter(|file| !file.is_empty()).unwrap_or(key);
        SceneFile::new(uid.unwrap_or_default(), path)
    }

    /// Parses the JSON text of the file.
    ///
    /// # Errors
    /// Returns a message for the operator if the text is invalid, or needs another release.
    pub fn parse(text: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Version {
            protocol: u16,
        }
        let text = text.trim_start_matches('\u{feff}');
        let Version { protocol } = serde_json::from_str(text)
            .map_err(|error| format!("not a scene rules file: {error}"))?;
        if protocol < FIRST_RELEASED_PROTOCOL {
            return Err(format!(
                "the file has the obsolete protocol {protocol}: export the scene rules again"
            ));
        }
        // A newer file is accepted if it uses nothing new, so that a server can be rolled back.
        let advice = if protocol > PROTOCOL_VERSION {
            "; a newer addon has exported the file, so update the server"
        } else {
            ""
        };
        let file: Self = serde_json::from_str(text).map_err(|error| format!("{error}{advice}"))?;
        file.balances
            .iter()
            .try_for_each(|balance| file.check_balance(balance))?;
        file.check_sections()?;
        Ok(file)
    }

    /// Only one definition of a section can be enforced.
    fn check_sections(&self) -> Result<(), String> {
        let mut first = BTreeMap::new();
        for (file, scene) in &self.scenes {
            for section in &scene.player_data {
                let (known, other) = *first.entry(&section.name).or_insert((section, file));
                if known != section {
                    return Err(format!(
                        "the player data {:?} differs between {other} and {file}: rename one \
                         section, and export the scene rules again",
                        section.name
                    ));
                }
            }
        }
        Ok(())
    }

    /// A misspelled or live balance would silently protect nothing.
    fn check_balance(&self, path: &str) -> Result<(), String> {
        let mut is_used = false;
        for (file, scene) in &self.scenes {
            let nodes = scene
                .nodes
                .iter()
                .map(|node| (&node.path, &node.properties));
            let sections = scene
                .player_data
                .iter()
                .map(|section| (&section.name, &section.properties));
            for (name, properties) in nodes.chain(sections) {
                for property in properties.iter().filter(|property| property.path == path) {
                    if property.lane != Lane::Confirmed
                        || !matches!(property.value, Some(Value::Int(0..)))
                    {
                        return Err(format!(
                            "the balance {path:?} of {} in {file} must be a confirmed integer that \
                             is not negative",
                            name
                        ));
                    }
                    is_used = true;
                }
            }
        }
        if !is_used {
            return Err(format!(
                "no scene syncs the balance {path:?}: correct the project setting \
                 synced_node/servers/balances, and export the scene rules again"
            ));
        }
        Ok(())
    }
}

/// Serializes a value as its wire encoding in hexadecimal.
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
    use synced_protocol::{mutation::Access, short_text::Role};

    use super::*;

    #[test]
    fn a_scene_survives_a_round_trip_through_the_file() {
        let property = |path: &str, value| PropertyRules {
            path: path.to_owned(),
            lane: Lane::Confirmed,
            value,
            is_typed: true,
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
            policy: SpawnerPolicy {
                access: Access::Role(Role::new("admin")),
                ..SpawnerPolicy::default()
            },
            scenes: vec!["res://coin.tscn".to_owned()],
            spawn_path: "..".to_owned(),
        };
        let entry = SceneEntry {
            name: "Main".to_owned(),
            nodes: vec![node],
            spawners: vec![spawner],
            ..SceneEntry::default()
        };
        let scene = serde_json::to_string(&entry).unwrap();
        assert!(scene.contains("\"value\":\"0101\""), "{scene}");
        let text = format!(
            "{{\"protocol\": {PROTOCOL_VERSION}, \"opened\": [{{\"path\": \"Main\", \"scene\": \
             \"res://main.tscn\"}}], \"scenes\": {{\"res://main.tscn\": {scene}}}}}"
        );
        let file = SceneRulesFile::parse(&text).unwrap();
        assert_eq!(file.scenes["res://main.tscn"], entry);
        assert_eq!(file.opened[0].path, "Main");
    }

    #[test]
    fn a_balance_that_no_scene_syncs_is_an_error() {
        let file = serde_json::json!({
            "protocol": PROTOCOL_VERSION, "opened": [], "scenes": {}, "balances": ["cions"],
        });
        let error = SceneRulesFile::parse(&file.to_string()).unwrap_err();
        assert!(
            error.contains("no scene syncs the balance \"cions\""),
            "{error}"
        );
    }

    #[test]
    fn the_error_for_another_file_version_gives_advice() {
        let error = SceneRulesFile::parse("{\"protocol\": 0, \"more\": 1}").unwrap_err();
        assert!(error.contains("export the scene rules again"), "{error}");
    }
}
