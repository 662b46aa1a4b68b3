//! Computes the velocity of a throw from the motion of the hand.

use godot::{
    classes::{Node3D, PhysicsServer3D, RigidBody3D},
    prelude::*,
};
use synced_client::playout::{FittedVelocity, fit_velocity};
use synced_protocol::{input::InputFrame, time::Micros};

use super::hold::Hold;
use crate::engine::math::{unscaled, vec3, vector3};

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
    let hand = hold.leading().transform().origin;
    let motion = match fit_velocity(samples, window) {
        Some(own) => with_parent_motion(hold, own, window),
        None => hold.leading().history().motion(window),
    };
    let lever = vec3(centre_of_mass(hold.root()) - hand);
    let linear = motion.linear + motion.angular.cross(lever);
    Throw {
        linear: vector3(linear * scale),
        angular: vector3(motion.angular),
    }
}

/// Converts a hand's velocity to global coordinates, adding the motion of its parent.
fn with_parent_motion(hold: &Hold, own: FittedVelocity, window: Micros) -> FittedVelocity {
    let parent_motion = hold.leading().parent_history().motion(window);
    let parent = hold.leading().parent_transform();
    let lever = vec3(hold.leading().transform().origin - parent.origin);
    let rotation = unscaled(parent).basis;
    let linear = vec3(parent.basis * vector3(own.linear));
    FittedVelocity {
        linear: linear + parent_motion.linear + parent_motion.angular.cross(lever),
        angular: vec3(rotation * vector3(own.angular)) + parent_motion.angular,
    }
}

/// The center of mass in global coordinates, or the origin if the node is not a body.
fn centre_of_mass(root: &Gd<Node3D>) -> Vector3 {
    let transform = root.get_global_transform();
    let body = root.clone().try_cast::<RigidBody3D>().ok();
    let state =
        body.and_then(|body| PhysicsServer3D::singleton().body_get_direct_state(body.get_rid()));
    state.map_or(transform.origin, |state| {
        transform * state.get_center_of_mass_local()
    })
}
