//! Builds the spawns of a scene from its rules, as a client does from the scene itself.

use synced_protocol::{
    id::{NodeId, PlayerId},
    limits::MAX_PROPERTIES,
    mutation::{Lane, Origin, ParentRef, PropertySpec, Spawn},
    value::Value,
};

use super::file::NodeRules;

/// Returns the spawns of a scene's root and of its parts, with the scene's own values.
///
/// # Errors
/// Returns a message if a client would refuse to spawn the scene too.
pub(super) fn spawns_of(
    nodes: &[NodeRules],
    id: NodeId,
    name: &str,
    origin: Origin,
    parent: &ParentRef,
    owner: PlayerId,
) -> Result<Vec<Spawn>, String> {
    if nodes.first().is_none_or(|own| !own.root.is_empty()) {
        return Err("the scene's root has no SyncedNode. Add one".to_owned());
    }
    if let Some(exposed) = nodes.iter().find(|part| is_exposed(part, nodes)) {
        return Err(format!(
            "{} is public, but is below a private node of the scene, which cannot hide it. Disable \
             its Public Visibility too",
            exposed.path
        ));
    }
    let spawn = |(index, rules): (usize, &NodeRules)| {
        let (path, own_name) = rules.root.rsplit_once('/').unwrap_or(("", &rules.root));
        let (node, origin, parent) = match index {
            0 => (id, origin, parent.clone()),
            _ => (
                NodeId::derived(id, &rules.path),
                Origin::Part,
                ParentRef {
                    anchor: id,
                    path: path.to_owned(),
                },
            ),
        };
        let properties = rules.properties.iter().map(|property| PropertySpec {
            path: property.path.clone(),
            lane: property.lane,
            value: property.value.clone().unwrap_or(Value::Nil),
        });
        Spawn {
            node,
            origin,
            parent,
            name: match own_name {
                "" => format!("{name}_{}_{}", PlayerId::SERVER.0, id.counter()),
                _ => own_name.to_owned(),
            },
            policy: rules.policy,
            owner,
            properties: properties.collect(),
        }
    };
    Ok(nodes.iter().enumerate().map(spawn).collect())
}

/// Whether a part is public and below a private one. In the world, both are children of the root.
fn is_exposed(part: &NodeRules, nodes: &[NodeRules]) -> bool {
    let hides = |above: &NodeRules| {
        !above.policy.visibility.is_public
            && part
                .root
                .strip_prefix(&above.root)
                .is_some_and(|rest| rest.starts_with('/'))
    };
    part.policy.visibility.is_public && nodes.iter().any(hides)
}

/// Sets a property in the result of [`spawns_of`]. A property that is not synced becomes a spawn
/// property, which each receiver checks against its own allow-list.
///
/// # Errors
/// Returns a message if the value could not take effect.
pub(super) fn set(
    spawns: &mut [Spawn],
    nodes: &[NodeRules],
    path: &str,
    value: Value,
) -> Result<(), String> {
    let in_part = path.split_once(':');
    let synced = nodes.iter().enumerate().find_map(|(node, rules)| {
        let path = match in_part {
            _ if rules.root.is_empty() => path,
            Some((root, rest)) if root == rules.root => rest,
            _ => return None,
        };
        Some((
            node,
            rules
                .properties
                .iter()
                .position(|property| property.path == path)?,
        ))
    });
    let components = pose_components(path);
    if let Some((node, index)) = synced {
        let property = &mut spawns[node].properties[index];
        if !property.lane.can_hold(&value) {
            return Err(format!(
                "the value of \"{path}\" is not valid for a physics body"
            ));
        }
        property.value.clone_from(&value);
        // A scene enters the tree in the pose of its spawn properties.
        if components == 0 {
            return Ok(());
        }
    } else {
        // The scene's value of a synced pose would move the instance back.
        let listed = spawns[0]
            .properties
            .iter_mut()
            .filter(|property| property.lane != Lane::Spawn);
        for pose in listed.filter(|property| pose_components(&property.path) & components != 0) {
            match (path, &mut pose.value, &value) {
                ("position", Value::Transform3D([.., x, y, z]), Value::Vector3(to)) => {
                    [*x, *y, *z] = *to
                }
                ("position", Value::Transform2D([.., x, y]), Value::Vector2(to)) => [*x, *y] = *to,
                _ => {
                    return Err(format!(
                        "the scene syncs \"{}\". Set that instead of \"{path}\"",
                        pose.path
                    ));
                }
            }
        }
    }
    let properties = &mut spawns[0].properties;
    if properties.len() >= MAX_PROPERTIES {
        return Err(format!(
            "the root would have over {MAX_PROPERTIES} properties. Set fewer"
        ));
    }
    let (path, lane) = (path.to_owned(), Lane::Spawn);
    properties.push(PropertySpec { path, lane, value });
    Ok(())
}

/// Returns one bit each for the position, rotation and scale that a property of the root sets.
pub(super) fn pose_components(path: &str) -> u8 {
    match path.strip_prefix("global_").unwrap_or(path) {
        "position" => 0b001,
        "rotation" | "rotation_degrees" | "quaternion" => 0b010,
        "scale" => 0b100,
        "basis" => 0b110,
        "transform" => 0b111,
        _ => 0,
    }
}
