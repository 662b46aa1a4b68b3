//! Derives poses in shared space from synced properties. A transform that is not synced counts as
//! the identity, because servers have no scenes.

use glam::{Affine3A, EulerRot, Mat3A, Quat, Vec3, Vec3A};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    message::LiveEntry,
    mutation::Lane,
    value::Value,
};
use synced_world::{Node, Property, World};

use crate::room::live::values::LiveValues;

/// The maximum number of ancestors whose poses are applied.
const ANCESTORS_MAX: usize = 4;
const PIXELS_PER_M: f32 = 100.0;
const SCALE_MIN: f32 = 1e-3;
const DISTANCE_MAX_M: f32 = 1e6;

/// The present poses of one player's nodes.
#[derive(Debug, Clone, Copy)]
pub(in crate::room::live) struct Poses<'a> {
    pub(super) player: PlayerId,
    pub(super) world: &'a World,
    values: &'a LiveValues,
    arrival: Option<&'a LiveEntry>,
}

impl<'a> Poses<'a> {
    pub(in crate::room::live) const fn new(
        player: PlayerId,
        world: &'a World,
        values: &'a LiveValues,
    ) -> Self {
        Self {
            player,
            world,
            values,
            arrival: None,
        }
    }

    /// Lets a value that has just arrived replace the stored one, whatever their timestamps are.
    pub(super) const fn with_arrival(self, entry: &'a LiveEntry) -> Self {
        Self {
            arrival: Some(entry),
            ..self
        }
    }

    fn live(self, node: NodeId, property: PropertyId) -> Option<&'a Value> {
        match self.arrival {
            Some(entry) if (entry.node, entry.property) == (node, property) => Some(&entry.value),
            _ => self.values.get((node, property)),
        }
    }

    /// Returns a node while the player is the one who moves it.
    pub(super) fn streamed(self, node: NodeId) -> Option<&'a Node> {
        let node = self.world.node(node)?;
        self.world.may_stream(self.player, node).then_some(node)
    }

    /// Returns the position and the rotation that one live property contributes to its target.
    pub(super) fn part(self, node: &Node, id: PropertyId, target: &str) -> (Vec3, Quat) {
        let mut part = Affine3A::IDENTITY;
        if let Some(name) = node
            .property(id)
            .and_then(|property| name_in(property, target))
            && let Some(value) = self.live(node.id(), id)
        {
            set(
                &mut part,
                name.strip_prefix("global_").unwrap_or(name),
                value,
            );
        }
        // The conversion needs axes of length 1, but a player can send any scale.
        let [x, y, z] = [0, 1, 2].map(|index| match part.matrix3.col(index) {
            axis if axis.length() > SCALE_MIN => axis.normalize_or(Vec3A::AXES[index]),
            _ => Vec3A::AXES[index],
        });
        let rotation = Quat::from_mat3a(&Mat3A::from_cols(x, y, z));
        (part.translation.into(), rotation)
    }

    /// Converts a pose from the space of a node's parent.
    pub(super) fn beside(self, node: &Node, mut pose: Affine3A) -> Affine3A {
        let mut parent = node.parent();
        for _ in 0..ANCESTORS_MAX {
            let Some(anchor) = self.world.node(parent.anchor) else {
                break;
            };
            if self.apply_from(anchor, &parent.path, &mut pose) {
                break;
            }
            parent = anchor.parent();
        }
        pose
    }

    /// Returns the pose of the node at the path `target` below a synced node.
    pub(super) fn of(self, node: &Node, target: &str) -> Affine3A {
        let mut pose = Affine3A::IDENTITY;
        if self.apply_from(node, target, &mut pose) {
            return pose;
        }
        self.beside(node, pose)
    }

    /// Applies the transforms of `target` and of its synced node. Returns whether one was global.
    fn apply_from(self, node: &Node, target: &str, pose: &mut Affine3A) -> bool {
        !target.is_empty() && self.apply(node, target, pose) || self.apply(node, "", pose)
    }

    fn apply(self, node: &Node, target: &str, pose: &mut Affine3A) -> bool {
        let (mut transform, mut is_global) = (Affine3A::IDENTITY, false);
        // A node can have a pose from its spawn, which its live properties then replace.
        for is_live in [false, true] {
            for (index, property) in node.properties().iter().enumerate() {
                if property.lane().is_live() == is_live
                    && let Some(name) = name_in(property, target)
                {
                    let live = self.live(node.id(), PropertyId(index as _));
                    let value = live.unwrap_or(property.value());
                    let local_name = name.strip_prefix("global_");
                    if set(&mut transform, local_name.unwrap_or(name), value) {
                        is_global = local_name.is_some() || node.is_body() && target.is_empty();
                    }
                }
            }
        }
        // A transform that collapses its children, or throws them far away, would hide gestures.
        let moved = transform * *pose;
        if moved.is_finite()
            && moved.matrix3.determinant().abs() > SCALE_MIN.powi(3)
            && moved.translation.length_squared() < DISTANCE_MAX_M.powi(2)
        {
            *pose = moved;
        }
        is_global
    }
}

/// Returns the path of the node that a property moves or turns. It is empty for the root.
pub(super) fn moved_by(property: &Property) -> Option<&str> {
    let (target, name) = match property.path().split_once(':') {
        Some((".", name)) => ("", name),
        parts => parts.unwrap_or(("", property.path())),
    };
    is_pose(name).then_some(target)
}

/// Returns the name of a property that is part of the pose of `target`. It reads only the start of
/// other paths, of which a player can declare many long ones.
fn name_in<'a>(property: &'a Property, target: &str) -> Option<&'a str> {
    let path = property.path();
    let name = match target {
        "" => path.strip_prefix(".:").unwrap_or(path),
        _ => path.strip_prefix(target)?.strip_prefix(':')?,
    };
    (is_pose(name) || property.lane() == Lane::Body).then_some(name)
}

fn is_pose(name: &str) -> bool {
    matches!(
        name.strip_prefix("global_").unwrap_or(name),
        "transform" | "position" | "basis" | "quaternion" | "rotation" | "rotation:y"
    )
}

/// Applies a property to a transform. Returns whether it has set the position.
fn set(transform: &mut Affine3A, name: &str, value: &Value) -> bool {
    let euler = |[x, y, z]: [f32; 3]| Mat3A::from_euler(EulerRot::YXZ, y, x, z);
    let rotation = |parts| Mat3A::from_quat(Quat::from_array(parts).normalize());
    let flat = |x, y| Vec3A::from(Vec3::new(x, 0.0, y) / PIXELS_PER_M);
    let (basis, position) = match (name, value) {
        (_, Value::Body(body)) => (Some(rotation(body.rotation)), Some(body.position.into())),
        ("transform", Value::Transform3D(parts)) => {
            let whole = Affine3A::from_cols_array(parts);
            (Some(whole.matrix3), Some(whole.translation))
        }
        ("position", &Value::Vector3(position)) => (None, Some(position.into())),
        ("position", &Value::Vector2([x, y])) | ("transform", &Value::Transform2D([.., x, y])) => {
            (None, Some(flat(x, y)))
        }
        ("basis", Value::Basis(parts)) => (Some(Mat3A::from_cols_array(parts)), None),
        ("quaternion", &Value::Quaternion(parts)) => (Some(rotation(parts)), None),
        ("rotation", &Value::Vector3(angles)) => (Some(euler(angles)), None),
        ("rotation:y", &Value::Float(angle)) => (Some(euler([0.0, angle as f32, 0.0])), None),
        _ => return false,
    };
    transform.matrix3 = basis.unwrap_or(transform.matrix3);
    transform.translation = position.unwrap_or(transform.translation);
    position.is_some()
}
