//! Finds the joints of a body, and pins a point mass to it. The bindings lack `Joint3D`.

use std::{cell::Cell, rc::Rc};

use godot::{
    builtin::math::ApproxEq,
    classes::{
        PhysicsBody3D, PhysicsServer3D, ProjectSettings, RigidBody3D,
        physics_server_3d::{BodyDampMode, BodyMode, BodyParameter, BodyState},
    },
    prelude::*,
};
use synced_physics::{AnchorFrame, Velocities};
use synced_protocol::input::Pose;

use super::{math, physics_interpolation, shapes};

/// A larger mechanism counts as fixed beyond this many bodies, which bounds the search.
const PARTS_MAX: usize = 64;
/// A body that is this many times as heavy as a part carries that, as a car does its door.
const VEHICLE_MASS_RATIO: f32 = 10.0;
/// Joints have no signal for a change, so they are searched again after this many ticks.
pub(crate) const SEARCH_INTERVAL_TICKS: u32 = 15;
/// A longer step of a body, in meters, is a teleport.
const JUMP_M: f32 = 0.5;

fn of(body: &Gd<Node3D>) -> Vec<Gd<Node>> {
    // A body has no list of its joints, but each joint in effect listens to this signal.
    let connections = body.get_signal_connection_list("tree_exiting");
    let joints = connections.iter_shared().filter_map(|connection| {
        let listener = connection
            .get("callable")?
            .try_to::<Callable>()
            .ok()?
            .object()?;
        listener
            .try_cast::<Node>()
            .ok()
            .filter(|node| node.is_class("Joint3D"))
    });
    joints.collect()
}

/// Returns the other end of each of a body's joints. It is `None` for a joint to the world.
pub(crate) fn neighbors(body: &Gd<Node3D>) -> Vec<Option<Gd<Node3D>>> {
    let other_end = |joint: Gd<Node>| {
        let mut ends = ["node_a", "node_b"].into_iter().filter_map(|end| {
            joint
                .get_node_or_null(&shapes::read::<NodePath>(&joint, end))?
                .try_cast()
                .ok()
        });
        ends.find(|end| end != body)
    };
    of(body).into_iter().map(other_end).collect()
}

/// Has Godot Physics solve a body's joints once more, after any [`PinnedMass`]. They would give way
/// by centimeters otherwise. Jolt has no need for that, and warns of a priority.
pub(crate) fn stiffen(body: &Gd<Node3D>) {
    let engine =
        ProjectSettings::singleton().get_setting_with_override("physics/3d/physics_engine");
    if !["DEFAULT", "GodotPhysics3D"].contains(&engine.to_string().as_str()) {
        return;
    }
    let mut server = PhysicsServer3D::singleton();
    for rid in of(body)
        .iter_mut()
        .filter_map(|joint| joint.call("get_rid", &[]).try_to().ok())
    {
        let priority = server.joint_get_solver_priority(rid);
        server.joint_set_solver_priority(rid, priority.max(2));
    }
}

/// What a mechanism is fixed to. It has no body if it cannot move, like the world.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Anchor(Option<Gd<PhysicsBody3D>>);

impl Anchor {
    /// The anchor on which all games agree, whoever holds or owns the bodies.
    pub(super) fn of(body: &Gd<RigidBody3D>) -> Self {
        if of(&body.clone().upcast()).is_empty() {
            return Self::default();
        }
        let heavy_kg = VEHICLE_MASS_RATIO * body.get_mass();
        let is_fixed =
            |part: &Gd<RigidBody3D>| part.is_freeze_enabled() || part.get_mass() >= heavy_kg;
        search(body, is_fixed).1.unwrap_or_default()
    }

    pub(crate) fn body(&self) -> Option<&Gd<PhysicsBody3D>> {
        let body = self.0.as_ref();
        body.filter(|body| body.is_instance_valid() && body.is_inside_tree())
    }

    /// The global pose at which the anchor is drawn.
    pub(crate) fn drawn(&self) -> Pose {
        let body = self.body();
        body.map_or_else(Pose::default, |body| {
            math::pose(body.get_global_transform())
        })
    }

    /// The global state in the physics server, which is that of the last step.
    pub(crate) fn simulated(&self) -> Option<AnchorFrame> {
        let (rid, mut server) = (self.body()?.get_rid(), PhysicsServer3D::singleton());
        let is_simulated = server.body_get_space(rid).is_valid();
        let state = is_simulated.then(|| server.body_get_direct_state(rid))??;
        Some(AnchorFrame {
            pose: math::pose(state.get_transform()),
            velocities: Velocities {
                linear: math::vec3(state.get_velocity_at_local_position(Vector3::ZERO)),
                angular: math::vec3(state.get_angular_velocity()),
            },
            is_kinematic: !self.body()?.is_class("RigidBody3D"),
        })
    }
}

/// Returns a body and all that its joints lead to, and the nearest fixed thing at which one ends.
pub(crate) fn search(
    body: &Gd<RigidBody3D>,
    is_fixed: impl Fn(&Gd<RigidBody3D>) -> bool,
) -> (Vec<Gd<RigidBody3D>>, Option<Anchor>) {
    let (mut parts, mut anchor, mut visited) = (vec![body.clone()], None, 0);
    while let Some(part) = parts.get(visited).cloned() {
        for neighbor in neighbors(&part.upcast()) {
            match neighbor.clone().and_then(|end| end.try_cast().ok()) {
                Some(known) if parts.contains(&known) => {}
                Some(new) if parts.len() < PARTS_MAX && !is_fixed(&new) => parts.push(new),
                _ => {
                    let movable = neighbor.filter(|end| end.get_class() != "StaticBody3D");
                    anchor.get_or_insert(Anchor(movable.and_then(|end| end.try_cast().ok())));
                }
            }
        }
        visited += 1;
    }
    (parts, anchor)
}

/// Whether a body is in a physics space. A disabled one is not.
pub(crate) fn is_simulated(body: &Gd<RigidBody3D>) -> bool {
    PhysicsServer3D::singleton()
        .body_get_space(body.get_rid())
        .is_valid()
}

/// The global transform in the physics server, which is ahead of the node's.
pub(crate) fn simulated_transform(body: &Gd<RigidBody3D>) -> Transform3D {
    let transform =
        PhysicsServer3D::singleton().body_get_state(body.get_rid(), BodyState::TRANSFORM);
    transform.try_to().unwrap_or_default()
}

/// Moves bodies by a global transform, without giving them speed. Their nodes follow in a tick.
pub(crate) fn jump(bodies: &[Gd<RigidBody3D>], by: Transform3D) {
    let mut server = PhysicsServer3D::singleton();
    for body in bodies.iter().filter(|body| body.is_instance_valid()) {
        let (rid, to) = (
            body.get_rid(),
            (by * simulated_transform(body)).orthonormalized(),
        );
        // A kinematic body would sweep the whole way.
        let is_kinematic = server.body_get_mode(rid) == BodyMode::KINEMATIC;
        if is_kinematic {
            server.body_set_mode(rid, BodyMode::STATIC);
        }
        server.body_set_state(rid, BodyState::TRANSFORM, &to.to_variant());
        if is_kinematic {
            server.body_set_mode(rid, BodyMode::KINEMATIC);
        } else {
            server.body_set_state(rid, BodyState::SLEEPING, &false.to_variant());
        }
    }
}

/// Moves the node of a body until the next step, and leaves the simulation alone. May run scripts.
pub(crate) fn draw_at(body: &mut Gd<RigidBody3D>, transform: Transform3D) {
    if !body.is_instance_valid() || body.get_global_transform().approx_eq(&transform) {
        return;
    }
    let notifies = body.is_transform_notification_enabled();
    body.set_notify_transform(false);
    body.set_global_transform(transform);
    if body.is_instance_valid() {
        body.set_notify_transform(notifies);
        physics_interpolation::skip(body);
    }
}

/// A frozen body that is moved, and the loose bodies on its joints, such as a pistol and its slide.
#[derive(Debug, Default)]
pub(crate) struct Dragged {
    /// The frozen body comes first.
    bodies: Vec<Gd<RigidBody3D>>,
    nested: NestedParts,
}

impl Dragged {
    /// Lets a body that has just been frozen drag its parts. A static body would not wake them.
    pub(crate) fn new(root: &Gd<Node3D>) -> Self {
        let Some(body) = root
            .clone()
            .try_cast::<RigidBody3D>()
            .ok()
            .filter(|_| !of(root).is_empty())
        else {
            return Self::default();
        };
        PhysicsServer3D::singleton().body_set_mode(body.get_rid(), BodyMode::KINEMATIC);
        let (bodies, anchor) = search(&body, |part| part.is_freeze_enabled());
        Self {
            nested: NestedParts::of(&bodies),
            bodies: if anchor.is_some() { Vec::new() } else { bodies },
        }
    }

    /// The loose bodies, which may have been freed.
    pub(crate) fn parts(&self) -> &[Gd<RigidBody3D>] {
        self.bodies.get(1..).unwrap_or_default()
    }

    /// Returns the global transforms at which the loose bodies fit the frozen one, as that is or
    /// when it has been moved `to` a place. The engine has all of them two steps behind.
    pub(crate) fn drawn(&self, to: Option<Transform3D>) -> Vec<(Gd<RigidBody3D>, Transform3D)> {
        let is_there = |body: &&Gd<RigidBody3D>| body.is_instance_valid() && body.is_inside_tree();
        let Some(frozen) = self.bodies.first().filter(is_there) else {
            return Vec::new();
        };
        let to = to.unwrap_or_else(|| frozen.get_global_transform());
        let lead = to.orthonormalized()
            * simulated_transform(frozen)
                .orthonormalized()
                .affine_inverse();
        let is_loose = |body: &&Gd<RigidBody3D>| {
            let mode = PhysicsServer3D::singleton().body_get_mode(body.get_rid());
            [BodyMode::RIGID, BodyMode::RIGID_LINEAR].contains(&mode)
        };
        let parts = self.parts().iter().filter(is_there).filter(is_loose);
        parts
            .map(|part| (part.clone(), lead * simulated_transform(part)))
            .collect()
    }

    /// Must precede each move of the frozen body to the global transform `to`.
    pub(crate) fn prepare(&mut self, to: Transform3D) {
        self.nested.leave_to_joints();
        if let Some(from) = self.bodies.first().map(simulated_transform)
            && from.origin.distance_to(to.origin) > JUMP_M
        {
            jump(
                &self.bodies,
                to.orthonormalized() * from.orthonormalized().affine_inverse(),
            );
        }
    }
}

/// The parts of a mechanism that are below another part in the tree. They would be moved twice: as
/// nodes, and by their joints.
#[derive(Debug, Default)]
pub(crate) struct NestedParts(Vec<Gd<RigidBody3D>>);

impl NestedParts {
    pub(crate) fn of(parts: &[Gd<RigidBody3D>]) -> Self {
        let is_nested =
            |part: &&Gd<RigidBody3D>| parts.iter().any(|other| other.is_ancestor_of(*part));
        Self(parts.iter().filter(is_nested).cloned().collect())
    }

    /// Keeps the moves of their nodes from the physics server, until this value is dropped. Placing
    /// a body at its resting pose undoes that.
    pub(crate) fn leave_to_joints(&mut self) {
        self.notify_physics(false);
    }

    fn notify_physics(&mut self, is_enabled: bool) {
        for part in self.0.iter_mut().filter(|part| part.is_instance_valid()) {
            part.set_notify_transform(is_enabled);
        }
    }
}

impl Drop for NestedParts {
    fn drop(&mut self) {
        self.notify_physics(true);
    }
}

/// A mass without a shape or a node, which is pinned to a body.
#[derive(Debug)]
pub(crate) struct PinnedMass {
    body: Gd<RigidBody3D>,
    /// The joint and the mass, until the body leaves the tree.
    rids: Rc<Cell<Option<[Rid; 2]>>>,
    on_exit: Callable,
}

impl PinnedMass {
    /// Pins a mass to a body in the tree. `point` is in the body's frame, without its scale.
    pub(crate) fn new(body: &Gd<RigidBody3D>, point: Vector3, mass_kg: f32) -> Self {
        let mut server = PhysicsServer3D::singleton();
        let (mass, joint) = (server.body_create(), server.joint_create());
        server.body_set_mode(mass, BodyMode::RIGID_LINEAR);
        server.body_set_collision_layer(mass, 0);
        server.body_set_collision_mask(mass, 0);
        for (parameter, value) in [
            (BodyParameter::MASS, mass_kg.to_variant()),
            (BodyParameter::GRAVITY_SCALE, 0.0.to_variant()),
            (
                BodyParameter::LINEAR_DAMP_MODE,
                BodyDampMode::REPLACE.to_variant(),
            ),
        ] {
            server.body_set_param(mass, parameter, &value);
        }
        let origin = body.get_global_transform().orthonormalized() * point;
        let transform = Transform3D::new(Basis::IDENTITY, origin);
        server.body_set_state(mass, BodyState::TRANSFORM, &transform.to_variant());
        let space = server.body_get_space(body.get_rid());
        server.body_set_space(mass, space);
        server.joint_make_pin(joint, mass, Vector3::ZERO, body.get_rid(), point);

        // Godot Physics crashes if a joint outlives one of its bodies.
        let rids = Rc::new(Cell::new(Some([joint, mass])));
        let shared = Rc::clone(&rids);
        let on_exit = Callable::from_fn("unpin", move |_| free(&shared));
        body.clone().connect("tree_exiting", &on_exit);
        Self {
            body: body.clone(),
            rids,
            on_exit,
        }
    }

    /// Whether the body has stayed in the tree and in the simulation. Unpins it otherwise.
    pub(crate) fn is_pinned(&self) -> bool {
        if self.rids.get().is_some() && !is_simulated(&self.body) {
            free(&self.rids);
        }
        self.rids.get().is_some()
    }

    /// Sets the global position and velocity with which the mass enters the next step.
    pub(crate) fn launch(&self, position: Vector3, velocity: Vector3) {
        let Some([_, mass]) = self.rids.get() else {
            return;
        };
        let mut server = PhysicsServer3D::singleton();
        let transform = Transform3D::new(Basis::IDENTITY, position);
        server.body_set_state(mass, BodyState::TRANSFORM, &transform.to_variant());
        server.body_set_state(mass, BodyState::LINEAR_VELOCITY, &velocity.to_variant());
        for body in [mass, self.body.get_rid()] {
            server.body_set_state(body, BodyState::SLEEPING, &false.to_variant());
        }
    }
}

impl Drop for PinnedMass {
    fn drop(&mut self) {
        free(&self.rids);
        if self.body.is_instance_valid() {
            self.body.disconnect("tree_exiting", &self.on_exit);
        }
    }
}

fn free(rids: &Cell<Option<[Rid; 2]>>) {
    for rid in rids.take().into_iter().flatten() {
        PhysicsServer3D::singleton().free_rid(rid);
    }
}
