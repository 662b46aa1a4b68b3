//! The properties that a spawn may set in addition to the scene's synced properties.

use godot::{
    classes::{ClassDb, Node},
    obj::EngineBitfield as _,
    prelude::*,
    register::info::PropertyUsageFlags,
};

use crate::{engine::pose, state::SpawnerHandle};

/// Whether a spawn may set the property at `path`. It may set the root's transform, the exported
/// variables of the root's script, and the properties that the spawner lists.
///
/// `path` is in canonical form and may come from the network. It must match a name in the local
/// project exactly, because the engine would normalize it.
pub(crate) fn is_allowed(spawner: &SpawnerHandle, root: &Gd<Node>, path: &str) -> bool {
    root.is_instance_valid()
        && (is_transform(root, path) || is_listed(spawner, path) || is_exported(root, path))
}

fn is_transform(root: &Gd<Node>, path: &str) -> bool {
    let class = if root.is_class("Node3D") {
        "Node3D"
    } else if root.is_class("Node2D") {
        "Node2D"
    } else {
        "Control"
    };
    // A script may declare a variable with such a name if the class lacks the property.
    let is_class_property = || {
        let getter = ClassDb::singleton().class_get_property_getter(class, path);
        root.is_class(class) && !getter.is_empty()
    };
    pose::is_part(path) && is_class_property()
}

fn is_listed(spawner: &SpawnerHandle, path: &str) -> bool {
    spawner.is_instance_valid() && spawner.class().lists_property(path)
}

fn is_exported(root: &Gd<Node>, path: &str) -> bool {
    let Some(script) = root.get_script() else {
        return false;
    };
    script
        .get_script_property_list()
        .iter_shared()
        .any(|entry| {
            let usage = entry.get("usage").and_then(|usage| usage.try_to().ok());
            let is_exported = usage.is_some_and(|usage: PropertyUsageFlags| {
                usage.is_set(PropertyUsageFlags::SCRIPT_VARIABLE)
                    && usage.is_set(PropertyUsageFlags::STORAGE)
            });
            is_exported
                && entry
                    .get("name")
                    .is_some_and(|name| name.to_string() == path)
        })
}
