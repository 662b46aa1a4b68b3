//! Imports the settings of Godot's own multiplayer nodes, which the editor's *Change Type…* passes
//! to the replacement node.

use godot::{classes::Resource, prelude::*};

use crate::engine::property_path::PropertyPath;

/// `SceneReplicationConfig.REPLICATION_MODE_NEVER`. The bindings do not include this class.
const NEVER: i64 = 0;
/// `SceneReplicationConfig.REPLICATION_MODE_ALWAYS`.
const ALWAYS: i64 = 1;

/// The scenes of a `MultiplayerSpawner`.
pub(crate) fn spawnable_scenes(
    property: &StringName,
    value: &Variant,
) -> Option<PackedStringArray> {
    let is_list = *property == "_spawnable_scenes";
    is_list.then(|| value.try_to().ok())?
}

/// The properties of a `MultiplayerSynchronizer`, split into confirmed and live.
pub(crate) fn synced_properties(
    property: &StringName,
    value: &Variant,
) -> Option<[PackedStringArray; 2]> {
    if *property != "replication_config" {
        return None;
    }
    let config: Gd<Resource> = value.try_to().ok()?;
    if !config.is_class("SceneReplicationConfig") {
        return None;
    }
    let get = |method: &str, path: &NodePath| config.clone().call(method, &[path.to_variant()]);
    let paths: Array<NodePath> = config.clone().call("get_properties", &[]).try_to().ok()?;
    let mut lists = [PackedStringArray::new(), PackedStringArray::new()];
    for path in paths.iter_shared() {
        let mode = get("property_get_replication_mode", &path);
        if mode == NEVER.to_variant() && !get("property_get_spawn", &path).booleanize() {
            continue;
        }
        let is_streamed = mode == ALWAYS.to_variant();
        let path = path.to_string();
        lists[usize::from(is_streamed)].push(&PropertyPath::parse(&path).canonical());
    }
    Some(lists)
}
