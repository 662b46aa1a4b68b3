//! Samples the movement of nodes, whatever causes it: a script, an animation or physics.

use glam::{Quat, Vec3};
use godot::{
    classes::{Node, Node3D},
    prelude::*,
};
use synced_protocol::{
    input::{InputFrame, Pose},
    time::Micros,
};

use crate::engine::math;

/// No velocity is computed across a longer gap between frames.
const MAX_PAUSE: Micros = Micros::from_millis(250);

/// The time for which a node must stand still to count as at rest. A node moved by physics also
/// stands still in frames without a physics step.
const MIN_REST: Micros = Micros::from_millis(30);

/// Samples the root's transform. The velocity is derived from the previous frame's sample.
pub(crate) fn sample(root: &Gd<Node3D>, before: &InputFrame, now: Micros) -> InputFrame {
    // Other players keep their own scale, so a mirrored axis must not count as a rotation.
    let mirror = Basis::from_scale(root.get_scale().sign());
    let Transform3D { basis, origin } = root.get_transform();
    moved_to(
        math::pose(Transform3D::new(basis * mirror, origin)),
        before,
        now,
    )
}

/// Samples the node that represents the controller, relative to the parent of `root`. Returns
/// `None` if the sample would add no information.
pub(crate) fn sample_as_seen(
    root: &Gd<Node>,
    node: &Gd<Node3D>,
    before: &InputFrame,
    now: Micros,
) -> Option<InputFrame> {
    let parent = root.get_parent();
    let parent = parent.and_then(|parent| parent.try_cast::<Node3D>().ok());
    let parent = parent.map_or(Transform3D::IDENTITY, |parent| {
        parent.get_global_transform()
    });
    let pose = math::pose(parent.affine_inverse() * node.get_global_transform());
    let is_still = pose.position == before.position && pose.orientation == before.orientation;
    (!is_still || now - before.sampled_at >= MIN_REST).then(|| moved_to(pose, before, now))
}

fn moved_to(pose: Pose, before: &InputFrame, now: Micros) -> InputFrame {
    let (linear_velocity, angular_velocity) =
        velocities(before, pose.position, pose.orientation, now);
    InputFrame {
        sampled_at: now,
        position: pose.position,
        orientation: pose.orientation,
        linear_velocity,
        angular_velocity,
        ..InputFrame::default()
    }
}

fn velocities(before: &InputFrame, position: Vec3, orientation: Quat, now: Micros) -> (Vec3, Vec3) {
    let elapsed = now - before.sampled_at;
    if elapsed == Micros::ZERO || elapsed > MAX_PAUSE {
        return (Vec3::ZERO, Vec3::ZERO);
    }
    let seconds = elapsed.as_secs_f64() as f32;
    let rotation_step = (orientation * before.orientation.inverse()).to_scaled_axis();
    (
        (position - before.position) / seconds,
        rotation_step / seconds,
    )
}
