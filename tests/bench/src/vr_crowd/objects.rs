//! Objects that one player moves in every frame, beside its hands.

use glam::{Affine3A, Quat, Vec3};
use synced_client::{command::SessionCommand, teleport::TeleportMark};
use synced_harness::bot::spawn::spawn_own;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::{Lane, Mutation},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::property;

use super::people::{TRACKERS, node_of};

/// The objects circle the origin at this distance, with 1 rad/s.
const RADIUS_M: f32 = 2.0;

/// Returns the step that spawns a player's object.
pub(super) fn spawn(player: PlayerId, object: usize) -> Mutation {
    let transform = property(".:transform", Lane::Live, transform(object, Micros::ZERO));
    let node = node(player, object);
    Mutation::Spawn(spawn_own(node, player, "Object", vec![transform]))
}

/// Returns the command that moves a player's object at the local time `now`.
pub(super) fn movement(player: PlayerId, object: usize, now: Micros) -> SessionCommand {
    SessionCommand::SetLive {
        node: node(player, object),
        property: PropertyId(0),
        at: now,
        mark: TeleportMark::default(),
        value: transform(object, now),
    }
}

const fn node(player: PlayerId, object: usize) -> NodeId {
    node_of(player, TRACKERS + object)
}

fn transform(object: usize, at: Micros) -> Value {
    let angle = (at.as_secs_f64() + object as f64) % std::f64::consts::TAU;
    let turn = Quat::from_rotation_y(angle as f32);
    let pose = Affine3A::from_rotation_translation(turn, turn * Vec3::X * RADIUS_M);
    Value::Transform3D(pose.to_cols_array())
}
