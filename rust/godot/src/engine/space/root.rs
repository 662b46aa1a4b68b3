//! The world root as it was last seen, and the nodes whose poses it affects.

use std::{
    cell::{Cell, RefCell},
    mem::ManuallyDrop,
};

use glam::Quat;
use godot::{classes::CanvasItem, prelude::*};
use synced_protocol::input::Pose;

use super::isometry::Isometry;
use crate::engine::{hierarchy::self_and_ancestors, math, raw::NodeRef};

thread_local! {
    /// Never dropped, because the thread outlasts the engine.
    static NODE: RefCell<ManuallyDrop<Option<RootNode>>> =
        const { RefCell::new(ManuallyDrop::new(None)) };
    static POSE: Cell<RootPose> = const { Cell::new(RootPose::ORIGIN) };
    static IS_DISPLACED: Cell<bool> = const { Cell::new(false) };
}

/// The root, cast only once. A cast costs more than reading the pose.
struct RootNode {
    node: Gd<Node>,
    spatial: Option<Gd<Node3D>>,
    planar: Option<Gd<Node2D>>,
}

/// Converts shared to global coordinates. A 3D root does not affect 2D nodes, and vice versa.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub(crate) struct RootPose {
    pub spatial: Isometry,
    pub planar: Isometry,
}

impl RootPose {
    const ORIGIN: Self = Self {
        spatial: Isometry::IDENTITY,
        planar: Isometry::IDENTITY,
    };

    fn of(root: &RootNode) -> Self {
        let mut pose = Self::ORIGIN;
        if let Some(root) = &root.spatial {
            let global = math::pose(root.get_global_transform());
            pose.spatial = Isometry::new(global.orientation, global.position);
        } else if let Some(root) = &root.planar {
            let global = root.get_global_transform();
            let rotation = Quat::from_rotation_z(global.rotation());
            pose.planar = Isometry::new(rotation, math::meters(global.origin).into());
        }
        pose
    }

    /// The conversion for a node of the same kind as `node` that is at `place` in the tree. A
    /// canvas layer or a viewport with its own world is not part of the shared world.
    pub(crate) fn at(self, node: &Gd<Node>, place: &Gd<Node>) -> Isometry {
        let root = self::node().filter(|_| place.is_inside_tree());
        if node.clone().try_cast::<Node3D>().is_ok() {
            if root.is_none_or(|root| shares_world(&root, place)) {
                return self.spatial;
            }
        } else if node.clone().try_cast::<Node2D>().is_ok()
            && root.is_none_or(|root| canvas_owner(&root) == canvas_owner(place))
        {
            return self.planar;
        }
        Isometry::IDENTITY
    }

    /// The conversion for a node's global pose. The root and its ancestors have none, or their
    /// synced poses could never change.
    pub(crate) fn around(self, node: &Gd<Node>) -> Isometry {
        if self::node().is_some_and(|root| root == *node || node.is_ancestor_of(&root)) {
            return Isometry::IDENTITY;
        }
        self.at(node, node)
    }
}

/// Records the present root, which is in the tree. Returns the previous pose if it was different.
pub(crate) fn update(root: Option<&Gd<Node>>) -> Option<RootPose> {
    if root.map(Gd::instance_id_unchecked) != id() {
        let root = root.map(|root| RootNode {
            node: root.clone(),
            spatial: root.clone().try_cast().ok(),
            planar: root.clone().try_cast().ok(),
        });
        NODE.with_borrow_mut(|slot| **slot = root);
    }
    let pose = NODE.with_borrow(|root| root.as_ref().map_or(RootPose::ORIGIN, RootPose::of));
    IS_DISPLACED.set(pose != RootPose::ORIGIN);
    Some(POSE.replace(pose)).filter(|before| *before != pose)
}

pub(crate) fn id() -> Option<InstanceId> {
    NODE.with_borrow(|root| Some(root.as_ref()?.node.instance_id_unchecked()))
}

pub(crate) fn node() -> Option<Gd<Node>> {
    NODE.with_borrow(|root| {
        let node = &root.as_ref()?.node;
        (node.is_instance_valid() && node.is_inside_tree()).then(|| node.clone())
    })
}

pub(crate) fn pose() -> RootPose {
    POSE.get()
}

/// The pose of a node in shared space.
pub(crate) fn shared_pose(node: &Gd<Node3D>) -> Pose {
    math::pose(
        pose()
            .spatial
            .inverse()
            .transform(node.get_global_transform()),
    )
}

/// Whether shared space differs from global space.
pub(crate) fn is_displaced() -> bool {
    IS_DISPLACED.get()
}

/// Converts a node's global pose from shared to global coordinates.
pub(crate) fn around<T: Inherits<Node>>(node: &Gd<T>) -> Isometry {
    if !is_displaced() || !node.is_instance_valid() {
        return Isometry::IDENTITY;
    }
    pose().around(&node.clone().upcast())
}

/// Converts a node's local pose from its shared value. The root stands in for a missing parent.
pub(crate) fn above<T: Inherits<Node>>(node: &Gd<T>) -> Isometry {
    if is_displaced() && node.is_instance_valid() && is_unattached(&node.clone().upcast()) {
        return around(node);
    }
    Isometry::IDENTITY
}

/// What [`above`] would return if the node were a child of `parent`.
pub(crate) fn above_child(node: &Gd<Node>, parent: &Gd<Node>) -> Isometry {
    if is_displaced()
        && node.is_instance_valid()
        && parent.is_instance_valid()
        && ignores(node, parent)
    {
        return pose().at(node, parent);
    }
    Isometry::IDENTITY
}

/// Whether a node is in the tree and has a transform, but inherits none.
pub(crate) fn is_unattached(node: &Gd<Node>) -> bool {
    node.is_instance_valid()
        && node.is_inside_tree()
        && node
            .get_parent()
            .is_some_and(|parent| ignores(node, &parent))
}

fn ignores(node: &Gd<Node>, parent: &Gd<Node>) -> bool {
    match node.clone().try_cast::<Node3D>() {
        Ok(node) => node.is_set_as_top_level() || parent.clone().try_cast::<Node3D>().is_err(),
        Err(node) => node.try_cast::<Node2D>().is_ok_and(|node| {
            node.is_set_as_top_level() || parent.clone().try_cast::<CanvasItem>().is_err()
        }),
    }
}

fn shares_world(one: &Gd<Node>, other: &Gd<Node>) -> bool {
    // The bindings lack `World3D`.
    let world = |node: &Gd<Node>| {
        NodeRef::new(&node.get_viewport()?.upcast()).call(&"find_world_3d".into(), &[])
    };
    one.get_viewport() == other.get_viewport() || world(one) == world(other)
}

fn canvas_owner(node: &Gd<Node>) -> Option<Gd<Node>> {
    let classes = ["CanvasLayer", "Viewport"].map(GString::from);
    self_and_ancestors(node).find(|ancestor| classes.iter().any(|class| ancestor.is_class(class)))
}
