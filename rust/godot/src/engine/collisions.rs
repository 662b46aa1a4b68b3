//! Queries and exceptions for the collisions of a rigid body. Positions are in shared space.

use glam::Vec3;
use godot::{
    classes::{Node, PhysicsBody2D, PhysicsBody3D},
    prelude::*,
};
use synced_physics::{ObjectId, PENETRATION_M};

use super::{
    math::{meters, pixels, vec3, vector3},
    rigid_body::RigidBody,
    viewpoint,
};

impl RigidBody {
    const fn rid(&self) -> Rid {
        let (Self::Flat(.., rid) | Self::Solid(.., rid)) = self;
        *rid
    }

    /// The acceleration by gravity, in m/s².
    pub(crate) fn gravity(&self) -> Vec3 {
        self.space().inverse().vector(match self {
            Self::Flat(body, ..) => meters(body.get_gravity()).into(),
            Self::Solid(body, ..) => vec3(body.get_gravity()),
        })
    }

    /// Whether the body would hit anything on a straight way.
    pub(crate) fn would_collide(&self, from: Vec3, to: Vec3) -> bool {
        let space = self.space();
        let (from, to) = (space.point(from), space.point(to));
        let (motion, normal) = (
            to - from,
            self.find_contact(|_, _| true).unwrap_or_default(),
        );
        // A rolling body sinks into the ground, which must not block its way.
        let from = from + normal * PENETRATION_M;
        let arguments = match self {
            Self::Flat(body, ..) => {
                let [origin, motion] = [from, motion].map(pixels);
                let from = Transform2D {
                    origin,
                    ..body.get_global_transform()
                };
                [from.to_variant(), motion.to_variant()]
            }
            Self::Solid(body, ..) => {
                let from = Transform3D::new(body.get_global_basis(), vector3(from));
                [from.to_variant(), vector3(motion).to_variant()]
            }
        };
        self.node().call("test_move", &arguments).booleanize()
    }

    /// Whether the body's mask includes a layer of another body.
    pub(crate) fn can_collide_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Flat(body, ..), Self::Flat(other, ..)) => {
                body.get_collision_mask() & other.get_collision_layer() != 0
            }
            (Self::Solid(body, ..), Self::Solid(other, ..)) => {
                body.get_collision_mask() & other.get_collision_layer() != 0
            }
            _ => false,
        }
    }

    /// Lets the body pass through the bodies at and below `root` that are within a sphere, and
    /// appends them to `ignored`. The game's own exceptions are left out, so that they last.
    pub(crate) fn ignore_colliders(
        &self,
        root: Gd<Node>,
        (center, radius): (Vec3, f32),
        ignored: &mut Vec<Rid>,
    ) {
        let mut stack = vec![root];
        while let Some(node) = stack.pop() {
            stack.extend(node.get_children().iter_shared());
            let other = match self {
                Self::Flat(body, ..) => node
                    .clone()
                    .try_cast::<PhysicsBody2D>()
                    .ok()
                    .filter(|other| !body.clone().get_collision_exceptions().contains(other))
                    .map(|other| other.get_rid()),
                Self::Solid(body, ..) => node
                    .clone()
                    .try_cast::<PhysicsBody3D>()
                    .ok()
                    .filter(|other| !body.clone().get_collision_exceptions().contains(other))
                    .map(|other| other.get_rid()),
            };
            if let Some(other) = other.filter(|other| *other != self.rid())
                && viewpoint::position(&node)
                    .is_some_and(|position| center.distance(position.into()) < radius)
            {
                self.set_ignored(other, true);
                ignored.push(other);
            }
        }
    }

    pub(crate) fn set_ignored(&self, other: Rid, is_ignored: bool) {
        match (self.clone(), is_ignored) {
            (Self::Flat(_, mut server, rid), true) => {
                server.body_add_collision_exception(rid, other)
            }
            (Self::Flat(_, mut server, rid), false) => {
                server.body_remove_collision_exception(rid, other)
            }
            (Self::Solid(_, mut server, rid), true) => {
                server.body_add_collision_exception(rid, other)
            }
            (Self::Solid(_, mut server, rid), false) => {
                server.body_remove_collision_exception(rid, other)
            }
        }
    }

    /// Returns the global normal of the first contact whose collider is accepted, by its id and its
    /// velocity.
    pub(super) fn find_contact(&self, accepts: impl Fn(ObjectId, Vec3) -> bool) -> Option<Vec3> {
        match self.clone() {
            Self::Flat(_, mut server, rid) => {
                let state = server.body_get_direct_state(rid)?;
                let index = (0..state.get_contact_count()).find(|&contact| {
                    let velocity = state.get_contact_collider_velocity_at_position(contact);
                    let collider = ObjectId(state.get_contact_collider_id(contact));
                    accepts(collider, meters(velocity).into())
                })?;
                let normal = state.get_contact_local_normal(index);
                Some(Vec3::new(normal.x, normal.y, 0.0))
            }
            Self::Solid(_, mut server, rid) => {
                let state = server.body_get_direct_state(rid)?;
                let index = (0..state.get_contact_count()).find(|&contact| {
                    let velocity = state.get_contact_collider_velocity_at_position(contact);
                    let collider = ObjectId(state.get_contact_collider_id(contact));
                    accepts(collider, vec3(velocity))
                })?;
                Some(vec3(state.get_contact_local_normal(index)))
            }
        }
    }
}
