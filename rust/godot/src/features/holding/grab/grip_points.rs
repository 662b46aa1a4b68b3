//! Where a hand can reach a node, and how the node then sits in it.

use godot::{classes::CollisionObject3D, prelude::*};
use synced_protocol::{attachment::MAX_REACH_M, input::Pose};

use super::handle::GrabHandle;
use crate::engine::{math, shapes};

/// One of a node's grip points, for one hand.
#[derive(Debug, Clone, Copy)]
pub(super) struct GripPoint {
    pub marker: InstanceId,
    /// The hand's pose in the node's frame, without scale.
    pub pose: Pose,
}

/// Returns the grip points for a right hand, or their mirror images for one that `is_left`.
pub(super) fn of(
    grab: &GrabHandle,
    root: &Gd<Node3D>,
    is_left: bool,
) -> impl Iterator<Item = GripPoint> + use<> {
    let to_root = math::pose(root.get_global_transform()).inverse();
    grab.class().grip_points().into_iter().map(move |marker| {
        let mut pose = to_root * math::pose(marker.get_global_transform());
        if is_left {
            let [x, y, z, w] = pose.orientation.to_array();
            pose.position.x = -pose.position.x;
            pose.orientation = glam::Quat::from_xyzw(x, -y, -z, w);
        }
        GripPoint {
            marker: marker.instance_id(),
            pose,
        }
    })
}

/// Returns the distances in meters from a hand's global position to the node and to its origin.
pub(super) fn distances_m(grab: &GrabHandle, hand: Vector3, is_left: bool) -> Option<[f32; 2]> {
    let root = grab.class().root()?;
    let origin_m = root.get_global_position().distance_to(hand);
    if origin_m > MAX_REACH_M {
        return None;
    }
    let (pose, hand) = (math::pose(root.get_global_transform()), math::vec3(hand));
    let shape = root
        .clone()
        .try_cast::<CollisionObject3D>()
        .ok()
        .and_then(|collider| {
            let owners = collider.clone().get_shape_owners();
            let owners = owners.as_slice().iter().map(|owner| owner.cast_unsigned());
            shapes::of(
                &collider,
                owners.filter(|owner| !collider.is_shape_owner_disabled(*owner)),
            )
        });
    let points = of(grab, &root, is_left).map(|point| (pose * point.pose).position.distance(hand));
    let nearest_m = points
        .chain(shape.map(|shape| shape.distance_m(pose, hand)))
        .fold(origin_m, f32::min);
    Some([nearest_m.max(0.0), origin_m])
}
