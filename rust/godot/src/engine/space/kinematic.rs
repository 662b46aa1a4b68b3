//! Moves kinematic bodies with the world root.
//!
//! The engine would sweep them to their new place in the next tick. Hands and platforms would then
//! strike the shared bodies at the speed of the shift.

use godot::{
    classes::{
        PhysicsServer2D, PhysicsServer3D,
        physics_server_3d::{BodyMode, BodyState},
    },
    prelude::*,
};

use super::{isometry::Isometry, quantity::Quantity};

/// Applies the global movement `step` to the bodies at and below `top` that have not arrived yet.
pub(crate) fn move_kinematic_bodies(top: &Gd<Node>, step: Isometry) {
    // Both servers have the same methods and constants.
    let (class, mut server): (_, Gd<Object>) = if top.is_class("Node3D") {
        ("PhysicsBody3D", PhysicsServer3D::singleton().upcast())
    } else {
        ("PhysicsBody2D", PhysicsServer2D::singleton().upcast())
    };
    let below = top.find_children_ex("").type_(class).owned(false).done();
    let bodies = below
        .iter_shared()
        .chain(top.is_class(class).then(|| top.clone()));
    for mut body in bodies.filter(|it| it.is_inside_tree()) {
        let rid = body.call("get_rid", &[]);
        if server.call("body_get_mode", vslice![rid]) != BodyMode::KINEMATIC.to_variant() {
            continue;
        }
        let target = body.call("get_global_transform", &[]);
        let from = server.call("body_get_state", vslice![rid, BodyState::TRANSFORM]);
        let to = Quantity::Pose.convert(&from, step);
        if Quantity::Pose.distance(&to, &target) < Quantity::Pose.distance(&from, &target) {
            for mode in [BodyMode::STATIC, BodyMode::KINEMATIC] {
                server.call("body_set_mode", vslice![rid, mode]);
                server.call("body_set_state", vslice![rid, BodyState::TRANSFORM, to]);
            }
            // What remains is the body's own motion.
            server.call("body_set_state", vslice![rid, BodyState::TRANSFORM, target]);
        }
    }
}
