//! Reads and writes a pose or a velocity of a node in shared space.

use std::cell::RefCell;

use glam::Vec3;
use godot::prelude::*;

use super::{isometry::Isometry, quantity::Quantity, root};
use crate::engine::raw::{self, NodeRef};

/// The rounding error of a conversion, per meter of the coordinates involved.
const ROUNDING: f32 = 4.0 * f32::EPSILON;
/// The rounding error of a rotation, as a distance in meters.
const ROUNDING_MIN_M: f32 = 2e-5;

/// A built-in property whose value can depend on the pose of the world root.
#[derive(Debug)]
pub(crate) struct SpatialProperty {
    node: Gd<Node>,
    name: StringName,
    /// The path to a component, as in `global_transform:origin:y`.
    subnames: Vec<StringName>,
    quantity: Quantity,
    is_local: bool,
    /// A shared value that is read back exactly while the node is within this many meters of it.
    /// Rounding would otherwise count as a script's write.
    pinned: RefCell<Option<(Variant, f32)>>,
}

impl SpatialProperty {
    /// `property` includes subnames. Returns `None` for any other property.
    pub(crate) fn new(node: &Gd<Node>, property: &str) -> Option<Self> {
        let mut names = property.split(':');
        let name = names.next().filter(|_| node.is_instance_valid())?;
        let global = name.strip_prefix("global_");
        let order = || {
            let node = node
                .clone()
                .try_cast::<Node3D>()
                .ok()
                .filter(|_| global.is_none());
            node.map_or(EulerOrder::YXZ, |node| node.get_rotation_order())
        };
        let nodes = ["Node3D", "Node2D"];
        let (quantity, classes) = match (global.unwrap_or(name), global) {
            ("transform" | "position" | "basis" | "quaternion", _) => (Quantity::Pose, nodes),
            ("rotation", _) => (Quantity::Angles(order(), 1.0), nodes),
            ("rotation_degrees", _) => (Quantity::Angles(order(), 1_f32.to_radians()), nodes),
            ("linear_velocity" | "angular_velocity", None) => {
                (Quantity::Velocity, ["RigidBody3D", "RigidBody2D"])
            }
            ("velocity", None) => (Quantity::Velocity, ["CharacterBody3D", "CharacterBody2D"]),
            _ => return None,
        };
        classes
            .into_iter()
            .any(|class| node.is_class(class))
            .then(|| Self {
                node: node.clone(),
                name: name.into(),
                subnames: names.map(StringName::from).collect(),
                quantity,
                is_local: global.is_none() && quantity != Quantity::Velocity,
                pinned: RefCell::default(),
            })
    }

    pub(crate) fn is_velocity(&self) -> bool {
        self.quantity == Quantity::Velocity
    }

    /// Whether the property describes the pose of `node`.
    pub(crate) fn places(&self, node: &Gd<Node>) -> bool {
        !self.is_velocity() && self.node.instance_id_unchecked() == node.instance_id_unchecked()
    }

    /// Whether the node's value is in global coordinates.
    pub(crate) fn is_global(&self) -> bool {
        if self.is_local {
            return root::is_unattached(&self.node);
        }
        self.node.is_instance_valid() && (self.is_velocity() || self.node.is_inside_tree())
    }

    /// Reads the shared value. Requires [`Self::is_global`], as do the following methods.
    pub(crate) fn read(&self) -> Option<Variant> {
        let whole = self.read_whole()?;
        let mut pinned = self.pinned.borrow_mut();
        *pinned = pinned
            .take()
            .filter(|(value, error)| self.distance(&whole, value) <= *error);
        match &*pinned {
            Some((value, _)) => Some(value.clone()),
            None => self.part_of(whole),
        }
    }

    /// Writes a shared value. May run a script.
    pub(crate) fn write(&self, value: &Variant) {
        let Some(whole) = self
            .read_whole()
            .and_then(|whole| replaced(whole, &self.subnames, value))
        else {
            return;
        };
        let pose = root::around(&self.node);
        let global = self.quantity.convert(&whole, pose);
        // A huge value from the network can overflow.
        if !self.quantity.distance(&global, &global).is_finite() {
            return;
        }
        self.pinned
            .replace((!pose.is_identity()).then(|| (value.clone(), self.error(&whole, pose))));
        NodeRef::new(&self.node).set(&self.name, &global);
    }

    /// The shared value that the property would have if a script assigned `value`.
    pub(crate) fn to_shared(&self, value: &Variant) -> Option<Variant> {
        let present = Variant::clone(&*NodeRef::new(&self.node).get(&self.name)?);
        self.part_of(self.shared(&replaced(present, &self.subnames, value)?))
    }

    /// How far the node would be from a shared value after the global movement `step`, in meters.
    pub(crate) fn distance_after(&self, step: Isometry, value: &Variant) -> f32 {
        NodeRef::new(&self.node)
            .get(&self.name)
            .map_or(f32::INFINITY, |global| {
                self.distance(&self.shared(&self.quantity.convert(&global, step)), value)
            })
    }

    /// Keeps the shared value from before the root has left the pose `before`. Returns `false` if
    /// the value differs by more than rounding.
    pub(crate) fn pin(&self, value: &Variant, before: root::RootPose) -> bool {
        let Some(whole) = self.read_whole().filter(|_| self.node.is_instance_valid()) else {
            return false;
        };
        let errors = [before, root::pose()].map(|pose| self.error(&whole, pose.around(&self.node)));
        let earlier = self.pinned.take().map_or(0.0, |(_, error)| error);
        let error = earlier.max(errors[0]).max(errors[1]);
        let is_kept = self.distance(&whole, value) <= error;
        self.pinned.replace(is_kept.then(|| (value.clone(), error)));
        is_kept
    }

    fn error(&self, whole: &Variant, root: Isometry) -> f32 {
        let is_pose = self.quantity == Quantity::Pose;
        let offset = if is_pose {
            root.point(Vec3::ZERO).length()
        } else {
            0.0
        };
        ROUNDING_MIN_M + ROUNDING * self.quantity.magnitude(whole).max(offset)
    }

    fn read_whole(&self) -> Option<Variant> {
        Some(self.shared(&*NodeRef::new(&self.node).get(&self.name)?))
    }

    fn shared(&self, global: &Variant) -> Variant {
        self.quantity
            .convert(global, root::around(&self.node).inverse())
    }

    fn part_of(&self, whole: Variant) -> Option<Variant> {
        self.subnames
            .iter()
            .try_fold(whole, |value, name| raw::member(&value, name))
    }

    fn distance(&self, whole: &Variant, part: &Variant) -> f32 {
        replaced(whole.clone(), &self.subnames, part)
            .map_or(f32::INFINITY, |other| self.quantity.distance(whole, &other))
    }
}

fn replaced(whole: Variant, subnames: &[StringName], part: &Variant) -> Option<Variant> {
    let Some((name, rest)) = subnames.split_first() else {
        return Some(part.clone());
    };
    let member = replaced(raw::member(&whole, name)?, rest, part)?;
    raw::with_member(whole, name, &member)
}
