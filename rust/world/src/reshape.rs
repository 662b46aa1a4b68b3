//! Adapts the nodes of a saved world to the scenes of an updated game.

use std::fmt;

use synced_protocol::{
    id::NodeId,
    mutation::{Lane, Policy, PropertyShape, Reshape},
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
pub fn plan_reshape<'a, 'b>(
    node: NodeId,
    stored_policy: Policy,
    stored: impl Iterator<Item = (&'a str, Lane, &'a Value)> + Clone,
    policy: Policy,
    scene: impl Iterator<Item = SceneProperty<'b>> + Clone,
) -> Option<Reshape> {
    let mut synced = stored.clone().filter(|(_, lane, _)| *lane != Lane::Spawn);
    let is_current = |listed: SceneProperty<'_>| {
        synced.next().is_some_and(|(path, lane, value)| {
            (path, lane) == (listed.path, listed.lane) && listed.accepts(value)
        })
    };
    if stored_policy == policy && scene.clone().all(is_current) && synced.next().is_none() {
        return None;
    }
    let properties = scene.map(|listed| {
        let found = stored.clone().find(|(path, ..)| *path == listed.path);
        let is_kept = found.is_some_and(|(.., value)| listed.accepts(value));
        PropertyShape {
            path: listed.path.to_owned(),
            lane: listed.lane,
            value: (!is_kept).then(|| listed.default.clone()),
        }
    });
    Some(Reshape {
        node,
        policy,
        properties: properties.collect(),
    })
}

/// One thing that a [`Reshape`] does to a node. It displays as a line for the operator.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ShapeChange {
    /// The setting with this name in the inspector has a new value.
    Setting(&'static str),
    /// The property at this path is new.
    Added(String),
    /// The property at this path no longer exists.
    Dropped(String),
    /// The property at this path has another type.
    Reset(String),
    /// The property at this path is on another lane.
    Lane(String),
}

impl ShapeChange {
    /// Whether the change discards a saved value.
    #[must_use]
    pub const fn is_loss(&self) -> bool {
        matches!(self, Self::Dropped(_) | Self::Reset(_))
    }

    /// Lists what `reshape` would do to `node`. A new order of the properties is not listed.
    #[must_use]
    pub fn list(node: &Node, reshape: &Reshape) -> Vec<Self> {
        let settings = changed_settings(node.policy(), reshape.policy).map(Self::Setting);
        let listed = reshape.properties.iter().filter_map(|shape| {
            let change = match node.property_at(&shape.path) {
                None => Self::Added,
                Some(_) if shape.value.is_some() => Self::Reset,
                Some(stored) if stored.lane() != shape.lane => Self::Lane,
                Some(_) => return None,
            };
            Some(change(shape.path.clone()))
        });
        let is_dropped = |stored: &&Property| {
            stored.lane() != Lane::Spawn
                && reshape
                    .properties
                    .iter()
                    .all(|shape| shape.path != stored.path())
        };
        let dropped = node.properties().iter().filter(is_dropped);
        let dropped = dropped.map(|stored| Self::Dropped(stored.path().to_owned()));
        settings.chain(listed).chain(dropped).collect()
    }
}

impl fmt::Display for ShapeChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Setting(name) => write!(f, "the new {name} takes effect"),
            Self::Added(path) => write!(f, "{path:?} is new and gets its default"),
            Self::Dropped(path) => write!(f, "{path:?} was removed and is dropped"),
            Self::Reset(path) => write!(f, "{path:?} has another type and is reset"),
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
