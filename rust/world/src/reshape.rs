//! Adapts the nodes of a saved world to the scenes of an updated game. The values that an update
//! would discard become dormant, and return with their property.

use std::fmt;

use synced_protocol::{
    dormant::{DormantValue, SEALED},
    id::{NodeId, PropertyId},
    limits::MAX_PROPERTIES,
    mutation::{Lane, Limit, Policy, PropertyShape, PropertySpec, Rejection, Reshape},
    scene_file::SceneFile,
    value::Value,
};

use crate::node::{Node, Property};

/// A synced property as a scene declares it.
#[derive(Debug, Clone, Copy)]
pub struct SceneProperty<'a> {
    /// The property path, relative to the synced node.
    pub path: &'a str,
    /// How the property is replicated.
    pub lane: Lane,
    /// The value that the scene's file gives the property.
    pub default: &'a Value,
    /// Whether the property accepts only values of the default's type. A typed property whose
    /// default is null refers to a node.
    pub is_typed: bool,
}

impl SceneProperty<'_> {
    /// Whether the property can keep a stored value. Types that the engine converts into each other
    /// count as one, because a running game may store either of them.
    #[must_use]
    pub fn accepts(&self, stored: &Value) -> bool {
        use Value as V;
        if !self.lane.can_hold(stored) {
            return false;
        }
        let name = self.path.rsplit(':').next().unwrap_or_default();
        match (stored, self.default) {
            _ if !self.is_typed => true,
            (V::Nil | V::Node(_), V::Nil | V::Node(_))
            | (V::Int(_) | V::Float(_), V::Int(_) | V::Float(_))
            | (V::String(_) | V::StringName(_), V::String(_) | V::StringName(_) | V::NodePath(_))
            | (
                V::Array(_),
                V::PackedByteArray(_)
                | V::PackedInt32Array(_)
                | V::PackedInt64Array(_)
                | V::PackedFloat32Array(_)
                | V::PackedFloat64Array(_)
                | V::PackedStringArray(_)
                | V::PackedVector2Array(_)
                | V::PackedVector3Array(_)
                | V::PackedVector4Array(_)
                | V::PackedColorArray(_),
            ) => true,
            // Null removes a theme override or a shader parameter.
            (V::Nil, _) => name.contains('/'),
            _ => stored.has_type_of(self.default),
        }
    }
}

/// Returns the step that gives a node the policy and the properties of its `scene`, or `None` if it
/// has them already. `stored` is the node's policy, and the path, lane and value of its properties.
/// `new_file` is the file that a spawned scene is to record in place of its present one.
pub fn plan_reshape<'a, 'b>(
    (node, new_file): (NodeId, Option<SceneFile>),
    stored_policy: Policy,
    stored: impl Iterator<Item = (&'a str, Lane, &'a Value)> + Clone,
    policy: Policy,
    scene: impl Iterator<Item = SceneProperty<'b>> + Clone,
) -> Option<Reshape> {
    let mut synced = stored.clone().filter(|(_, lane, _)| *lane != Lane::Spawn);
    let scene = (0..).map(PropertyId).zip(scene);
    let keeps = |(id, listed): (PropertyId, &SceneProperty<'_>), value: &Value| {
        if *value == SEALED {
            policy.visibility.is_sealable(id)
        } else {
            listed.accepts(value)
        }
    };
    let is_current = |(id, listed): (PropertyId, SceneProperty<'_>)| {
        synced.next().is_some_and(|(path, lane, value)| {
            (path, lane) == (listed.path, listed.lane) && keeps((id, &listed), value)
        })
    };
    if new_file.is_none()
        && stored_policy == policy
        && scene.clone().all(is_current)
        && synced.next().is_none()
    {
        return None;
    }
    let properties = scene.map(|(id, listed)| {
        let found = stored.clone().find(|(path, ..)| *path == listed.path);
        let is_kept = found.is_some_and(|(.., value)| keeps((id, &listed), value));
        PropertyShape {
            path: listed.path.to_owned(),
            lane: listed.lane,
            value: (!is_kept).then(|| listed.default.clone()),
            is_typed: listed.is_typed,
        }
    });
    Some(Reshape {
        node,
        policy,
        properties: properties.collect(),
        file: new_file.unwrap_or_default(),
    })
}

/// Returns the synced properties of a node after `reshape`, and its dormant values. Unless
/// `may_reveal` is set, an owner-only value returns only to an owner-only property.
pub(crate) fn exchange(
    node: &Node,
    reshape: &Reshape,
    may_reveal: bool,
) -> Result<(Vec<PropertySpec>, Vec<DormantValue>), Rejection> {
    if reshape.properties.len() > MAX_PROPERTIES {
        return Err(Rejection::TooLarge(Limit::Properties));
    }
    let mut dormant = node.dormant().to_vec();
    let mut properties = Vec::with_capacity(reshape.properties.len());
    for (property, shape) in (0..).map(PropertyId).zip(&reshape.properties) {
        let may_reveal = may_reveal || reshape.policy.visibility.is_owner_only(property);
        let returning = returning(node, shape, &dormant)
            .filter(|index| may_reveal || !dormant[*index].is_owner_only);
        let kept = || node.property_at(&shape.path).map(Property::value);
        let value = match returning {
            Some(index) => Some(dormant.remove(index).value),
            None => shape.value.as_ref().or_else(kept).cloned(),
        };
        let node = node.id();
        properties.push(PropertySpec {
            path: shape.path.clone(),
            lane: shape.lane,
            value: value.ok_or(Rejection::PropertyMissing { node, property })?,
        });
    }
    dormant.extend(displaced(node, reshape).map(|(id, property)| DormantValue {
        path: property.path().to_owned(),
        value: property.value().clone(),
        is_saved: node.policy().is_saved(id.0.into()),
        is_owner_only: node.visibility().is_owner_only(id),
        sealed_for: None,
    }));
    Ok((properties, dormant))
}

/// Returns the position of the newest value in `dormant` that a property of a reshape gets.
fn returning(node: &Node, shape: &PropertyShape, dormant: &[DormantValue]) -> Option<usize> {
    // A spawn property is older than any value that was synced at its path.
    let spawned = || {
        let stored = node.property_at(&shape.path)?;
        (stored.lane() == Lane::Spawn).then_some(stored.value())
    };
    let listed = SceneProperty {
        path: &shape.path,
        lane: shape.lane,
        default: shape.value.as_ref().or_else(spawned)?,
        is_typed: shape.is_typed,
    };
    let suits = |kept: &DormantValue| {
        kept.path == shape.path && kept.sealed_for.is_none() && listed.accepts(&kept.value)
    };
    dormant.iter().rposition(suits)
}

/// Returns the synced properties whose values `reshape` does not keep.
fn displaced<'a>(
    node: &'a Node,
    reshape: &Reshape,
) -> impl Iterator<Item = (PropertyId, &'a Property)> {
    let is_displaced = |(_, stored): &(PropertyId, &Property)| {
        let keeps = |shape: &PropertyShape| shape.path == stored.path() && shape.value.is_none();
        stored.lane() != Lane::Spawn
            && *stored.value() != SEALED
            && !reshape.properties.iter().any(keeps)
    };
    let properties = (0..).map(PropertyId).zip(node.properties());
    properties.filter(is_displaced)
}

/// One thing that a [`Reshape`] does to a node. It displays as a line for the operator.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ShapeChange {
    /// The setting with this name in the inspector has a new value.
    Setting(&'static str),
    /// The property at this path is new.
    Added(String),
    /// The property at this path no longer exists, and its value becomes dormant.
    Removed(String),
    /// The property at this path has another type, and its value becomes dormant.
    Retyped(String),
    /// The property at this path gets a dormant value back.
    Returned(String),
    /// The property at this path is on another lane.
    Lane(String),
}

impl ShapeChange {
    /// Whether the change takes a value away from the game.
    #[must_use]
    pub const fn displaces_value(&self) -> bool {
        matches!(self, Self::Removed(_) | Self::Retyped(_))
    }

    /// Lists what `reshape` would do to `node`. A new order of the properties is not listed.
    #[must_use]
    pub fn list(node: &Node, reshape: &Reshape) -> Vec<Self> {
        let settings = changed_settings(node.policy(), reshape.policy).map(Self::Setting);
        let listed = reshape.properties.iter().filter_map(|shape| {
            let change = match node.property_at(&shape.path) {
                _ if returning(node, shape, node.dormant()).is_some() => Self::Returned,
                Some(stored) if shape.value.is_none() && stored.lane() != shape.lane => Self::Lane,
                Some(stored) if stored.lane() != Lane::Spawn => return None,
                _ => Self::Added,
            };
            Some(change(shape.path.clone()))
        });
        let displaced = displaced(node, reshape).map(|(_, stored)| {
            let mut shapes = reshape.properties.iter();
            let is_listed = shapes.any(|shape| shape.path == stored.path());
            let change = if is_listed {
                Self::Retyped
            } else {
                Self::Removed
            };
            change(stored.path().to_owned())
        });
        settings.chain(listed).chain(displaced).collect()
    }
}

impl fmt::Display for ShapeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(name) => write!(f, "the new {name} takes effect"),
            Self::Added(path) => write!(f, "{path:?} is new and gets its default"),
            Self::Removed(path) => write!(f, "{path:?} was removed, and its value stays dormant"),
            Self::Retyped(path) => {
                write!(
                    f,
                    "{path:?} has another type, and its former value stays dormant"
                )
            }
            Self::Returned(path) => write!(f, "{path:?} gets its dormant value back"),
            Self::Lane(path) => write!(f, "{path:?} is synced in another way and keeps its value"),
        }
    }
}

/// Returns the inspector's names of the settings in which two policies differ.
pub fn changed_settings(one: Policy, other: Policy) -> impl Iterator<Item = &'static str> {
    let (sees, other_sees) = (one.visibility, other.visibility);
    let settings = [
        ("write_access", one.write != other.write),
        ("call_access", one.call != other.call),
        ("ownership_transfer", one.transfer != other.transfer),
        (
            "despawn_with_owner",
            one.on_owner_left != other.on_owner_left,
        ),
        (
            "players_can_despawn",
            one.players_can_despawn != other.players_can_despawn,
        ),
        ("saved_properties", one.saved != other.saved),
        ("public_visibility", sees.is_public != other_sees.is_public),
        ("visibility_team", sees.team != other_sees.team),
        ("visibility_role", sees.role != other_sees.role),
        ("visibility_radius", sees.radius_cm != other_sees.radius_cm),
        (
            "owner_only_properties",
            sees.owner_only != other_sees.owner_only,
        ),
    ];
    settings
        .into_iter()
        .filter_map(|(name, differs)| differs.then_some(name))
}
