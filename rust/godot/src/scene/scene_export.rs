//! Describes scenes for dedicated servers, which do not have the scene files.

use godot::{classes::Node, prelude::*};
use synced_protocol::value::Value;
use synced_server_core::scene_rules::{NodeRules, PropertyRules, SceneEntry, SpawnerRules};

use super::parts::SyncedParts;
use crate::{
    engine::{property::PropertyTarget, scene_file, variant},
    state::{NodeHandle, SessionHandle},
};

/// Describes a scene from an instance that is not in the tree.
pub(crate) fn describe(session: &SessionHandle, root: &Gd<Node>) -> SceneEntry {
    let SyncedParts {
        nodes, spawners, ..
    } = SyncedParts::of(session, root);
    let spawners = spawners.iter().map(|spawner| SpawnerRules {
        path: path_to(root, spawner),
        policy: spawner.class().policy(),
        scenes: spawner.class().listed_scenes(),
        spawn_path: spawner.class().plain_spawn_path(),
    });
    let file = root.get_scene_file_path().to_string();
    let uid = Some(scene_file::identify(&file).uid).filter(|uid| *uid != 0);
    SceneEntry {
        uid: uid.map(|uid| uid.to_string()).unwrap_or_default(),
        file: if root.get_parent().is_some() {
            file
        } else {
            String::new()
        },
        name: root.get_name().to_string(),
        nodes: nodes
            .iter()
            .filter_map(|node| rules(session, root, node))
            .collect(),
        spawners: spawners.collect(),
        player_data: Vec::new(),
    }
}

/// Returns `None` for a `SyncedNode` without a root, which is not synced.
fn rules(session: &SessionHandle, scene: &Gd<Node>, node: &NodeHandle) -> Option<NodeRules> {
    let (root, config) = (node.class().get_root()?, node.class().config());
    let properties = config.properties.iter().cloned().map(|(path, lane)| {
        let value = value(session, &root, &path);
        let is_typed = value.is_some()
            && PropertyTarget::resolve(&root, &path).is_ok_and(|target| target.is_typed());
        PropertyRules {
            path,
            lane,
            value,
            is_typed,
        }
    });
    Some(NodeRules {
        path: path_to(scene, node),
        root: path_to(scene, &root),
        policy: config.policy,
        properties: properties.collect(),
    })
}

/// Returns `None` for global coordinates, which do not exist outside the tree.
fn value(session: &SessionHandle, root: &Gd<Node>, path: &str) -> Option<Value> {
    if is_global(path) {
        return None;
    }
    let value = PropertyTarget::resolve(root, path).ok()?.read()?;
    session
        .with(|state| variant::to_value(&value, &state.directory))
        .ok()
}

/// Whether a property path refers to global coordinates.
pub(crate) fn is_global(path: &str) -> bool {
    path.split(':')
        .take(2)
        .any(|name| name.starts_with("global_"))
}

/// The path from the scene's root. Empty for the root itself.
fn path_to(scene: &Gd<Node>, node: &Gd<Node>) -> String {
    if node == scene {
        return String::new();
    }
    scene.get_path_to(node).to_string()
}
