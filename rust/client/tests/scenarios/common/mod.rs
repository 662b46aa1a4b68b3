//! Shared helpers of the tests.

#![allow(
    dead_code,
    unreachable_pub,
    reason = "each test binary uses only some helpers"
)]

pub mod mirror;
pub mod network;
pub mod scripted;

use glam::{Quat, Vec3};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    input::InputFrame,
    link::{ConnectionId, Event},
    live::Datagram,
    message::Game,
    mutation::{Lane, Mutation, Origin, ParentRef, Policy, Spawn},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::property;
#[allow(unused_imports, reason = "each test binary uses only some helpers")]
pub use synced_testbed::builders::{give, under};

pub const COLOUR: PropertyId = PropertyId(0);
pub const POSE: PropertyId = PropertyId(1);

pub fn connected(connection: ConnectionId) -> Event {
    let remote = ([127, 0, 0, 1], 7_000).into();
    Event::Connected { connection, remote }
}

pub const fn is_live(datagram: &Datagram<'_>) -> bool {
    matches!(
        datagram,
        Datagram::Up(_) | Datagram::Down { .. } | Datagram::Values(_) | Datagram::Check(_)
    )
}

pub fn game() -> Game {
    Game {
        name: "cups".into(),
        version: "1".into(),
    }
}

pub fn ms(millis: u64) -> Micros {
    Micros::from_millis(millis)
}

pub fn root() -> ParentRef {
    under(NodeId::ROOT)
}

/// A cup that its owner may write: a confirmed color and a live pose.
pub fn cup(node: NodeId, owner: PlayerId) -> Spawn {
    Spawn {
        node,
        origin: if node.is_derived() {
            Origin::Authored
        } else {
            Origin::listed(SpawnerId::opened("Spawner"), 0)
        },
        parent: root(),
        name: "Cup".into(),
        policy: Policy {
            players_can_despawn: true,
            ..Policy::default()
        },
        owner,
        properties: vec![
            property(":colour", Lane::Confirmed, Value::Int(0)),
            property(":position", Lane::Live, Value::Vector3([0.0; 3])),
        ],
    }
}

pub fn authored_cup() -> Spawn {
    cup(NodeId::derived(NodeId::ROOT, "Cup"), PlayerId::SERVER)
}

pub fn paint(node: NodeId, colour: i64) -> Mutation {
    Mutation::SetProperties {
        node,
        properties: vec![(COLOUR, Value::Int(colour))],
    }
}

/// A sample of a moving hand, `at` microseconds after its start.
pub fn hand(sampled_at: Micros, at: u64) -> InputFrame {
    let t = at as f32 * 1e-6;
    InputFrame {
        sampled_at,
        position: Vec3::new(0.4 * (5.0 * t).sin(), 1.2, -0.3 * t),
        orientation: Quat::from_rotation_y(3.0 * t),
        linear_velocity: Vec3::new(2.0 * (5.0 * t).cos(), 0.0, -0.3),
        angular_velocity: Vec3::new(0.0, 3.0, 0.0),
        ..InputFrame::default()
    }
}
