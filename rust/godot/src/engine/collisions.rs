//! Queries and exceptions for the collisions of a rigid body. Positions are in shared space.

use glam::{Mat3, Quat, Vec3};
use godot::{
    classes::{ClassDb, Node, PhysicsBody2D, PhysicsBody3D, physics_server_3d::BodyParameter},
    prelude::*,
};
use synced_physics::{ObjectId, Obstruction, PENETRATION_M, Response};
use synced_protocol::value::BodyState;

use super::{
    math::{self, meters, pixels, vec3, vector3},
    rigid_body::RigidBody,
    shapes, viewpoint,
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

    /// Returns the first collider on a straight way from the pose of a state. 3D only.
    pub(crate) fn cast(&self, from: &BodyState, way: Vec3) -> Option<Obstruction> {
        let (Self::Solid(body, ..), space) = (self, self.space()) else {
            return None;
        };
        let from = space.state(*from);
        let from = math::transform(from.position.into(), Quat::from_array(from.rotation))
            .scaled_local(body.get_global_basis().get_scale());
        let hit = ClassDb::singleton().instantiate("KinematicCollision3D");
        let arguments = vslice![from, vector3(space.vector(way)), hit];
        if !self.node().call("test_move", arguments).booleanize() {
            return None;
        }
        let read = |method| hit.call(method, &[]).try_to().ok().map(vec3);
        let collider: Gd<Node> = hit.call("get_collider", &[]).try_to().ok()?;
        Some(Obstruction {
            object: ObjectId(collider.instance_id().to_i64().cast_unsigned()),
            layer: shapes::read(&collider, "collision_layer"),
            share: (1.0 - read("get_remainder")?.length() / way.length()).clamp(0.0, 1.0),
            position: space.inverse().point(read("get_position")?),
        })
    }

    /// Returns `None` in 2D, and if either body has an exception for the other.
    pub(crate) fn response(&self, other: Gd<Node>) -> Option<Response> {
        let Self::Solid(body, mut server, rid) = self.clone() else {
            return None;
        };
        let pair = [body.upcast(), other.try_cast::<PhysicsBody3D>().ok()?];
        if pair[0].get_collision_exceptions().contains(&pair[1])
            || pair[1].get_collision_exceptions().contains(&pair[0])
        {
            return None;
        }
        let [bounces, frictions] =
            [BodyParameter::BOUNCE, BodyParameter::FRICTION].map(|parameter| {
                pair.each_ref().map(|body| {
                    server
                        .body_get_param(body.get_rid(), parameter)
                        .try_to::<f32>()
                        .unwrap_or_default()
                })
            });
        let (state, to_shared) = (server.body_get_direct_state(rid)?, self.space().inverse());
        let tensor = state.get_inverse_inertia_tensor();
        let tensor = Mat3::from_cols(
            vec3(tensor.col_a()),
            vec3(tensor.col_b()),
            vec3(tensor.col_c()),
        );
        let turn = Mat3::from_quat(to_shared.rotation().unwrap_or_default());
        // Both of Godot's engines combine materials in this way.
        Some(Response {
            inverse_mass: state.get_inverse_mass(),
            inverse_inertia: turn * tensor * turn.transpose(),
            center: to_shared.vector(vec3(state.get_center_of_mass())),
            restitution: (bounces[0] + bounces[1]).clamp(0.0, 1.0),
            friction: frictions[0].min(frictions[1]).abs(),
        })
    }

    /// Emits the signals that the engine would have emitted for a collision. Runs scripts.
    pub(crate) fn announce_collision(&self, other: &Gd<Node>) {
        let pair = [self.node(), other.clone()];
        for signal in ["body_entered", "body_exited"] {
            for [own, other] in [[0, 1], [1, 0]].map(|sides| sides.map(|side| &pair[side])) {
                if own.is_instance_valid()
                    && other.is_instance_valid()
                    && own.is_class("RigidBody3D")
                    && shapes::read(own, "contact_monitor")
                {
                    own.clone().emit_signal(signal, &[other.to_variant()]);
                }
            }
        }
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
