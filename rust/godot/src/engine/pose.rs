//! Classifies transform properties, and reads and writes global transforms.

use glam::Vec3;
use godot::{
    classes::{Node, Node2D, Node3D},
    prelude::*,
};

use super::{
    math,
    property_path::PropertyPath,
    space::{Isometry, root},
};

/// The properties of `Node3D` and `Node2D` that are relative to the parent. Most have a global
/// counterpart, whose name begins with `global_`.
const LOCAL: [&str; 8] = [
    "transform",
    "position",
    "rotation",
    "rotation_degrees",
    "quaternion",
    "basis",
    "scale",
    "skew",
];

/// Whether a property name denotes a local or global transform, or a component of one.
pub(crate) fn is_part(name: &str) -> bool {
    LOCAL.contains(&name.strip_prefix("global_").unwrap_or(name))
}

/// Whether a canonical path refers to the root's local transform, or to a component of it.
pub(crate) fn is_local_of_root(path: &str) -> bool {
    let path = PropertyPath::parse(path);
    path.node() == "." && LOCAL.contains(&path.name())
}

/// Whether a canonical path refers to a global transform, or to a component of one. The engine
/// prints an error if such a property is used outside the tree.
pub(crate) fn is_global(path: &str) -> bool {
    let local = PropertyPath::parse(path).name().strip_prefix("global_");
    local.is_some_and(|local| LOCAL.contains(&local))
}

/// Whether a canonical path refers to any node's local or global transform, or to a component of
/// one.
pub(crate) fn is_pose(path: &str) -> bool {
    is_part(PropertyPath::parse(path).name())
}

/// The global transform of a node.
#[derive(Debug, Clone, Copy)]
pub(crate) enum GlobalPose {
    Spatial(Transform3D),
    Planar(Transform2D),
}

impl GlobalPose {
    /// `None` if the node has no transform or is not in the tree.
    pub(crate) fn of(node: &Gd<Node>) -> Option<Self> {
        if !node.is_instance_valid() || !node.is_inside_tree() {
            return None;
        }
        match node.clone().try_cast::<Node3D>() {
            Ok(node) => Some(Self::Spatial(node.get_global_transform())),
            Err(node) => {
                let node = node.try_cast::<Node2D>().ok()?;
                Some(Self::Planar(node.get_global_transform()))
            }
        }
    }

    /// The position in shared space, in meters.
    pub(crate) fn shared_position(self) -> Vec3 {
        match self {
            Self::Spatial(pose) => root::pose()
                .spatial
                .inverse()
                .point(math::vec3(pose.origin)),
            Self::Planar(pose) => root::pose()
                .planar
                .inverse()
                .point(math::meters(pose.origin).into()),
        }
    }

    pub(crate) fn moved(self, step: Isometry) -> Self {
        match self {
            Self::Spatial(pose) => Self::Spatial(step.transform(pose)),
            Self::Planar(pose) => Self::Planar(step.transform_2d(pose)),
        }
    }

    /// Moves a node to this pose, if the node is in the tree.
    pub(crate) fn apply(self, node: &Gd<Node>) {
        if !node.is_instance_valid() || !node.is_inside_tree() {
            return;
        }
        let transform = match self {
            Self::Spatial(transform) => transform.to_variant(),
            Self::Planar(transform) => transform.to_variant(),
        };
        node.clone().set("global_transform", &transform);
    }

    /// The value that a local pose property of `node` needs to keep the node's global pose below
    /// `parent`. A missing parent counts as the world root. `None` if the present value does that.
    pub(crate) fn local_value(
        node: &Gd<Node>,
        parent: Option<&Gd<Node>>,
        path: &str,
    ) -> Option<Variant> {
        let pose = Self::of(node).filter(|_| {
            node.get_parent().as_ref() != parent && !node.get("top_level").booleanize()
        })?;
        // A stand-in converts the transform, because moving the node itself would disturb its body.
        let stand_in: Gd<Node> = match (pose, parent.and_then(Self::of)) {
            (Self::Spatial(pose), above) => {
                let mut stand_in = Node3D::new_alloc();
                stand_in.set("rotation_order", &node.get("rotation_order"));
                stand_in.set_transform(match above {
                    Some(Self::Spatial(above)) => above.affine_inverse() * pose,
                    _ => root::around(node).inverse().transform(pose),
                });
                stand_in.upcast()
            }
            (Self::Planar(pose), above) => {
                let mut stand_in = Node2D::new_alloc();
                stand_in.set_transform(match above {
                    Some(Self::Planar(above)) => above.affine_inverse() * pose,
                    _ => root::around(node).inverse().transform_2d(pose),
                });
                stand_in.upcast()
            }
        };
        let value = stand_in.get_indexed(PropertyPath::parse(path).property());
        stand_in.free();
        Some(value)
    }
}

/// Sets a global property of a node that is not in the tree yet, as if the node were a child of
/// `parent`. `set_local` sets the local counterpart. The node is left with its shared transform.
pub(crate) fn set_global(node: &Gd<Node>, parent: &Gd<Node>, set_local: impl FnOnce()) {
    let stand_in = root::above_child(node, parent);
    let is_top_level = node.get("top_level").booleanize();
    let above = GlobalPose::of(parent).filter(|_| !is_top_level);
    if let Ok(mut node) = node.clone().try_cast::<Node3D>() {
        let above = match above {
            Some(GlobalPose::Spatial(above)) => above,
            _ => stand_in.transform(Transform3D::IDENTITY),
        };
        let global = above * node.get_transform();
        node.set_transform(global);
        set_local();
        if node.is_instance_valid() {
            let local = above.affine_inverse() * node.get_transform();
            node.set_transform(local);
        }
    } else if let Ok(mut node) = node.clone().try_cast::<Node2D>() {
        let above = match above {
            Some(GlobalPose::Planar(above)) => above,
            _ => stand_in.transform_2d(Transform2D::IDENTITY),
        };
        let global = above * node.get_transform();
        node.set_transform(global);
        set_local();
        if node.is_instance_valid() {
            let local = above.affine_inverse() * node.get_transform();
            node.set_transform(local);
        }
    }
}

/// The global transform of the space in which a node's local pose is shared.
pub(crate) fn parent_transform(node: &Gd<Node3D>) -> Transform3D {
    match node.get_parent_node_3d() {
        Some(parent) => parent.get_global_transform(),
        None => root::around(node).transform(Transform3D::IDENTITY),
    }
}

/// Passes the changed transforms of a node and its descendants to the physics server now, so that
/// queries find them there. The engine would wait for the end of the tick. May run scripts.
pub(crate) fn flush(node: &mut Gd<Node3D>) {
    if !node.is_instance_valid() || !node.is_inside_tree() {
        return;
    }
    node.force_update_transform();
    let mut index = 0;
    while node.is_instance_valid() && index < node.get_child_count() {
        if let Some(Ok(mut child)) = node.get_child(index).map(Gd::try_cast::<Node3D>) {
            flush(&mut child);
        }
        index += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_classified_by_their_node_and_property() {
        for (path, of_root, global, pose) in [
            ("position", true, false, true),
            (".:rotation:y", true, false, true),
            ("Lid:transform", false, false, true),
            ("Lid:global_position:x", false, true, true),
            ("global_transform", false, true, true),
            ("global_score", false, false, false),
            ("position:visible", false, false, false),
        ] {
            let found = (is_local_of_root(path), is_global(path), is_pose(path));
            assert_eq!(found, (of_root, global, pose), "{path}");
        }
    }
}
