//! Keeps physics from reacting to a place where a node is not, or to its way from there.

use std::collections::HashMap;

use godot::{
    classes::{
        PhysicsServer2D, PhysicsServer3D,
        physics_server_3d::{BodyMode, BodyState},
    },
    prelude::*,
};

use super::space::{Isometry, Quantity};

const BODIES: [&str; 2] = ["PhysicsBody2D", "PhysicsBody3D"];

/// Runs `change`, which moves `root` or its descendants, and may run scripts.
///
/// The physics engine would keep a kinematic body at its old place for another step, in which areas
/// detect it, and then sweep it to the new one.
pub(crate) fn teleport(root: &Gd<Node>, change: impl FnOnce()) {
    let bodies = colliders(root, |node| is_a(node, BODIES));
    // Such a node reverts its transform until the physics step has moved it.
    let is_delayed = |body: &&Gd<Node>| {
        is_a(body, ["AnimatableBody2D", "AnimatableBody3D"])
            && (*body)
                .clone()
                .call("is_sync_to_physics_enabled", &[])
                .booleanize()
    };
    let delayed: Vec<_> = bodies.iter().filter(is_delayed).collect();
    let set_delayed = |is_enabled: bool| {
        for &body in delayed.iter().filter(|body| body.is_instance_valid()) {
            body.clone()
                .call("set_sync_to_physics", vslice![is_enabled]);
        }
    };
    set_delayed(false);
    change();
    let is_present = |body: &&Gd<Node>| body.is_instance_valid() && body.is_inside_tree();
    for body in bodies.iter().filter(is_present) {
        place(body);
        body.clone().call("force_update_transform", &[]);
    }
    set_delayed(true);
}

/// Applies the world root's global movement `step` to the kinematic bodies at and below `top` that
/// have not arrived yet. Hands and platforms would otherwise strike at the speed of the shift.
pub(crate) fn shift(top: &Gd<Node>, step: Isometry) {
    let class = BODIES[usize::from(top.is_class("Node3D"))];
    let below = top.find_children_ex("").type_(class).owned(false).done();
    let bodies = below
        .iter_shared()
        .chain(top.is_class(class).then(|| top.clone()));
    for body in bodies.filter(|body| body.is_inside_tree()) {
        jump(&body, |from, target| {
            let to = Quantity::Pose.convert(from, step);
            let error = |pose: &Variant| Quantity::Pose.distance(pose, target);
            let is_nearer = error(&to) < error(from);
            is_nearer.then_some(to)
        });
    }
}

/// Gives the physics server a kinematic body's transform now.
fn place(body: &Gd<Node>) {
    jump(body, |_, target| Some(target.clone()));
}

/// Moves a kinematic body in the physics server without a sweep. `destination` gets the transforms
/// of the server and of the node. Runs no script.
fn jump(body: &Gd<Node>, destination: impl FnOnce(&Variant, &Variant) -> Option<Variant>) {
    let (mut server, rid) = (server_of(body), body.clone().call("get_rid", &[]));
    if server.call("body_get_mode", vslice![rid]) != BodyMode::KINEMATIC.to_variant() {
        return;
    }
    let target = body.clone().call("get_global_transform", &[]);
    let from = server.call("body_get_state", vslice![rid, BodyState::TRANSFORM]);
    if let Some(to) = destination(&from, &target) {
        for mode in [BodyMode::STATIC, BodyMode::KINEMATIC] {
            server.call("body_set_mode", vslice![rid, mode]);
            server.call("body_set_state", vslice![rid, BodyState::TRANSFORM, to]);
        }
        // What remains is the body's own motion.
        server.call("body_set_state", vslice![rid, BodyState::TRANSFORM, target]);
    }
}

/// Both servers have the same methods and constants.
fn server_of(collider: &Gd<Node>) -> Gd<Object> {
    if collider.is_class("Node3D") {
        PhysicsServer3D::singleton().upcast()
    } else {
        PhysicsServer2D::singleton().upcast()
    }
}

/// The colliders that nothing detects. Their properties keep the game's values. Each has a count,
/// because a hand's colliders are also those of its avatar.
#[derive(Debug, Default)]
pub(crate) struct Undetected(HashMap<InstanceId, u32>);

impl Undetected {
    /// Returns the colliders for [`Self::end`], except rigid bodies that the node only carries.
    pub(crate) fn begin(&mut self, root: &Gd<Node>, with_platforms: bool) -> Vec<Gd<Node>> {
        let colliders = colliders(root, |node| {
            is_a(node, ["Area2D", "Area3D"])
                || is_a(node, ["CharacterBody2D", "CharacterBody3D"])
                || with_platforms && is_a(node, ["StaticBody2D", "StaticBody3D"])
                || node == root && is_a(node, ["RigidBody2D", "RigidBody3D"])
        });
        for collider in &colliders {
            *self.0.entry(collider.instance_id()).or_default() += 1;
            set_detected(collider, false);
        }
        colliders
    }

    pub(crate) fn end(&mut self, colliders: &[Gd<Node>]) {
        for collider in colliders {
            let id = collider.instance_id_unchecked();
            if let Some(count @ 2..) = self.0.remove(&id) {
                self.0.insert(id, count - 1);
            } else if collider.is_instance_valid() {
                set_detected(collider, true);
                // Godot Physics would look for the body's areas only once it moves.
                if collider.is_inside_tree() && is_a(collider, BODIES) {
                    place(collider);
                }
            }
        }
    }
}

fn set_detected(collider: &Gd<Node>, is_detected: bool) {
    let mut server = server_of(collider);
    let mut set = |setter: &str, getter: &str| {
        let [rid, own] = ["get_rid", getter].map(|method| collider.clone().call(method, &[]));
        server.call(
            setter,
            &[rid, if is_detected { own } else { 0.to_variant() }],
        );
    };
    if is_a(collider, ["Area2D", "Area3D"]) {
        set("area_set_collision_layer", "get_collision_layer");
        set("area_set_collision_mask", "get_collision_mask");
    } else {
        set("body_set_collision_layer", "get_collision_layer");
    }
}

fn is_a(node: &Gd<Node>, classes: [&str; 2]) -> bool {
    classes.into_iter().any(|class| node.is_class(class))
}

fn colliders(root: &Gd<Node>, is_wanted: impl Fn(&Gd<Node>) -> bool) -> Vec<Gd<Node>> {
    let mut found = Vec::new();
    let mut stack = Vec::from_iter(root.is_instance_valid().then(|| root.clone()));
    while let Some(node) = stack.pop() {
        stack.extend(node.get_children().iter_shared());
        found.extend(Some(node).filter(&is_wanted));
    }
    found
}
