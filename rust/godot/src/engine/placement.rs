//! Keeps physics from reacting to a place where a node is not, or to its way from there.

use godot::{
    classes::{
        CollisionObject2D, CollisionObject3D, PhysicsServer2D, PhysicsServer3D, physics_server_2d,
        physics_server_3d,
    },
    prelude::*,
};

/// Runs `change`, which moves `root` or its descendants, and may run scripts.
///
/// The physics engine would keep a kinematic body at its old place for another step, in which areas
/// detect it, and then sweep it to the new one.
pub(crate) fn teleport(root: &Gd<Node>, change: impl FnOnce()) {
    let bodies = colliders(root, |it| is_a(it, ["PhysicsBody2D", "PhysicsBody3D"]));
    // Such a node reverts its transform until the physics step has moved it.
    let is_delayed = |it: &&Gd<Node>| {
        is_a(it, ["AnimatableBody2D", "AnimatableBody3D"])
            && (*it)
                .clone()
                .call("is_sync_to_physics_enabled", &[])
                .booleanize()
    };
    let delayed: Vec<_> = bodies.iter().filter(is_delayed).collect();
    let set_delayed = |is_enabled: bool| {
        for &body in delayed.iter().filter(|it| it.is_instance_valid()) {
            body.clone()
                .call("set_sync_to_physics", vslice![is_enabled]);
        }
    };
    set_delayed(false);
    change();
    let is_present = |it: &&Gd<Node>| it.is_instance_valid() && it.is_inside_tree();
    for body in bodies.iter().filter(is_present) {
        place(body);
        body.clone().call("force_update_transform", &[]);
    }
    set_delayed(true);
}

/// Gives the physics server a kinematic body's transform now, without a sweep. Runs no script.
fn place(body: &Gd<Node>) {
    macro_rules! place_as {
        ($class:ty, $server:ty, $names:ident) => {
            if let Ok(body) = body.clone().try_cast::<$class>() {
                let (mut server, rid) = (<$server>::singleton(), body.get_rid());
                if server.body_get_mode(rid) == $names::BodyMode::KINEMATIC {
                    let transform = body.get_global_transform().to_variant();
                    server.body_set_mode(rid, $names::BodyMode::STATIC);
                    server.body_set_state(rid, $names::BodyState::TRANSFORM, &transform);
                    server.body_set_mode(rid, $names::BodyMode::KINEMATIC);
                    server.body_set_state(rid, $names::BodyState::TRANSFORM, &transform);
                }
                return;
            }
        };
    }
    place_as!(CollisionObject3D, PhysicsServer3D, physics_server_3d);
    place_as!(CollisionObject2D, PhysicsServer2D, physics_server_2d);
}

/// The colliders of a node, while nothing detects them. Their properties keep the game's values.
#[derive(Debug)]
pub(crate) struct Undetected(Vec<Gd<Node>>);

impl Undetected {
    /// Returns `None` if there is no such collider. Static bodies and platforms stay as they are,
    /// because others stand on them, and so do the rigid bodies that the node only carries.
    pub(crate) fn begin(root: &Gd<Node>) -> Option<Self> {
        let colliders = colliders(root, |it| {
            is_a(it, ["Area2D", "Area3D"])
                || is_a(it, ["CharacterBody2D", "CharacterBody3D"])
                || it == root && is_a(it, ["RigidBody2D", "RigidBody3D"])
        });
        colliders.iter().for_each(|it| set_detected(it, false));
        (!colliders.is_empty()).then_some(Self(colliders))
    }

    pub(crate) fn end(self) {
        for collider in self.0.iter().filter(|it| it.is_instance_valid()) {
            set_detected(collider, true);
            // Godot Physics would look for the body's areas only once it moves.
            if collider.is_inside_tree() && is_a(collider, ["PhysicsBody2D", "PhysicsBody3D"]) {
                place(collider);
            }
        }
    }
}

fn set_detected(collider: &Gd<Node>, is_detected: bool) {
    let mut server: Gd<Object> = if collider.is_class("Node3D") {
        PhysicsServer3D::singleton().upcast()
    } else {
        PhysicsServer2D::singleton().upcast()
    };
    let mut set = |setter: &str, getter: &str| {
        let [rid, own] = ["get_rid", getter].map(|it| collider.clone().call(it, &[]));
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
