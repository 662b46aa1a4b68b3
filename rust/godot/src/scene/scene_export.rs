//! Describes scenes for dedicated servers, which do not have them.

use godot::{classes::Node, prelude::*};
use synced_protocol::value::Value;
use synced_server_core::scene_rules::{NodeRules, PropertyRules, SceneEntry, SpawnerRules};

use super::instantiate::SyncedParts;
use crate::{
    classes::{node::SyncedNode, session::with_state},
    engine::{property::PropertyTarget, variant},
};

/// What a scene has, by an instance of it that is not in the tree.
pub(crate) fn describe(root: &Gd<Node>) -> SceneEntry {
    let SyncedParts {
        nodes, spawners, ..
    } = SyncedParts::of(root);
    let spawners = spawners.iter().map(|spawner| SpawnerRules {
        path: path_to(root, spawner),
        access: spawner.bind().access(),
        scenes: spawner.bind().listed_scenes(),
    });
    SceneEntry {
        nodes: nodes.iter().filter_map(|node| rules(root, node)).collect(),
        spawners: spawners.collect(),
    }
}

/// `None` for one whose root is missing: it is not synced.
fn rules(scene: &Gd<Node>, node: &Gd<SyncedNode>) -> Option<NodeRules> {
    let (root, config) = (node.bind().get_root()?, node.bind().config());
    let properties = config.properties.into_iter().map(|(path, lane)| {
        let value = value(&root, &path);
        PropertyRules { path, lane, value }
    });
    Some(NodeRules {
        path: path_to(scene, node),
        root: path_to(scene, &root),
        policy: config.policy,
        properties: properties.collect(),
    })
}

/// Outside of the tree there are no global coordinates.
fn value(root: &Gd<Node>, path: &str) -> Option<Value> {
    let property = path.split(':').nth(1).unwrap_or(path);
    if property.starts_with("global_") {
        return None;
    }
    let value = PropertyTarget::resolve(root, path).ok()?.read()?;
    with_state(|state| variant::to_value(&value, &state.directory)).ok()
}

/// A path from the scene's root, which itself has an empty one.
fn path_to<T: Inherits<Node>>(scene: &Gd<Node>, node: &Gd<T>) -> String {
    let node = node.clone().upcast::<Node>();
    if node == *scene {
        return String::new();
    }
    scene.get_path_to(&node).to_string()
}
