//! Finds the joints of a body, and pins a point mass to it. The bindings lack `Joint3D`.

use std::{cell::Cell, rc::Rc};

use godot::{
    classes::{
        PhysicsServer3D, ProjectSettings, RigidBody3D,
        physics_server_3d::{BodyDampMode, BodyMode, BodyParameter, BodyState},
    },
    prelude::*,
};

use super::shapes;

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

/// Lets a frozen body drag what hangs on its joints. A static body would not wake those.
pub(crate) fn let_drag(root: &Gd<Node3D>) {
    if let Ok(body) = root.clone().try_cast::<RigidBody3D>()
        && !of(root).is_empty()
    {
        PhysicsServer3D::singleton().body_set_mode(body.get_rid(), BodyMode::KINEMATIC);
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

    /// Whether the body has stayed in the tree.
    pub(crate) fn is_pinned(&self) -> bool {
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
