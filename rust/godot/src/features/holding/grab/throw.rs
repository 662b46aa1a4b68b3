//! Computes the velocity of a throw from the motion of the hand.

use godot::{
    classes::{Node3D, PhysicsServer3D, RigidBody3D},
    prelude::*,
};
use synced_client::playout::{FittedVelocity, fit_velocity};
use synced_physics::MotionHistory;
use synced_protocol::{input::InputFrame, time::Micros};

use super::hold::Hold;
use crate::engine::{
    math::{unscaled, vec3, vector3},
    space::root,
};

/// The velocity of a released body, in global coordinates.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Throw {
    /// The velocity of the center of mass, in meters per second.
    pub linear: Vector3,
    /// In radians per second.
    pub angular: Vector3,
}

/// Computes the throw for a hold that ends now. `samples` are the hand's most recent samples, in
/// its parent's space. If there are none, the recent frames are used.
pub(crate) fn of(hold: &Hold, samples: &[InputFrame], window: Micros, scale: f32) -> Throw {
    let motion = match fit_velocity(samples, window) {
        Some(own) => with_parent_motion(hold, own, window),
        None => global_motion(hold.leading().history(), window),
    };
    // The node's own pose is unreliable here, because the world root may just have moved it.
    let in_hand = hold.leading().offset() * centre_of_mass(hold.root());
    let lever = vec3(hold.leading().transform().basis * in_hand);
    let linear = motion.linear + motion.angular.cross(lever);
    Throw {
        linear: vector3(linear * scale),
        angular: vector3(motion.angular),
    }
}

fn global_motion(history: &MotionHistory, window: Micros) -> FittedVelocity {
    let (shared, to_global) = (history.motion(window), root::pose().spatial);
    FittedVelocity {
        linear: to_global.vector(shared.linear),
        angular: to_global.vector(shared.angular),
    }
}

/// Converts a hand's velocity to global coordinates, adding the motion of its parent.
fn with_parent_motion(hold: &Hold, own: FittedVelocity, window: Micros) -> FittedVelocity {
    let parent_motion = global_motion(hold.leading().parent_history(), window);
    let parent = hold.leading().parent_transform();
    let lever = vec3(hold.leading().transform().origin - parent.origin);
    let rotation = unscaled(parent).basis;
    let linear = vec3(parent.basis * vector3(own.linear));
    FittedVelocity {
        linear: linear + parent_motion.linear + parent_motion.angular.cross(lever),
        angular: vec3(rotation * vector3(own.angular)) + parent_motion.angular,
    }
}

/// The center of mass in local coordinates, or the origin if the node is not a body.
fn centre_of_mass(root: &Gd<Node3D>) -> Vector3 {
    let body = root.clone().try_cast::<RigidBody3D>().ok();
    let state =
        body.and_then(|body| PhysicsServer3D::singleton().body_get_direct_state(body.get_rid()));
    state.map_or(Vector3::ZERO, |state| state.get_center_of_mass_local())
}
