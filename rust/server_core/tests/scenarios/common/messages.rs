//! Builders for messages of clients.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    message::{Hello, JoinKey, SignedToken},
    mutation::{Lane, Mutation, Spawn},
    room::RoomRequest,
    simulation::{SimulationClaim, TouchTime},
    time::Micros,
    value::Value,
    versions::Release,
};
#[allow(unused_imports, reason = "each test binary uses only some helpers")]
pub use synced_testbed::builders::{despawn, give, position_report, samples, set, steps};
use synced_testbed::builders::{property, scene_instance, values_datagram};

/// A property of [`instance`] on the confirmed lane.
pub const CONFIRMED: PropertyId = PropertyId(0);
/// A property of [`instance`] on the live lane.
pub const LIVE: PropertyId = PropertyId(1);

pub fn hello(name: &str) -> Hello {
    Hello {
        game: super::game(),
        player_name: name.to_owned(),
        key: key(name),
        resume: None,
        token: SignedToken::default(),
        device: None,
        seen: HlcTimestamp::ZERO,
        room: RoomRequest::Default,
        observers: Default::default(),
        has_world: false,
        release: Release::OURS,
    }
}

/// The join key of a player with this name.
pub fn key(name: &str) -> JoinKey {
    let mut key = [name.len() as u8; 16];
    let letters = key[1..].iter_mut().zip(name.bytes().rev());
    letters.for_each(|(byte, letter)| *byte = letter);
    JoinKey(key)
}

/// Returns the spawn of a scene instance that the player owns. Once it is released, any player can
/// take it.
pub fn instance(player: PlayerId, counter: u32) -> Spawn {
    Spawn {
        properties: vec![
            property("color", Lane::Confirmed, Value::Int(0)),
            property("position", Lane::Live, Value::Int(0)),
        ],
        ..scene_instance(NodeId::spawned(player, counter), player)
    }
}

/// Returns the spawn of an unowned body with one property.
pub fn free_body(node: NodeId) -> Mutation {
    Mutation::Spawn(Spawn {
        properties: vec![property("position", Lane::Body, Value::Vector3([0.0; 3]))],
        ..scene_instance(node, PlayerId::SERVER)
    })
}

pub fn timed_touch(nodes: &[NodeId], at: Micros, seen: LogIndex) -> Mutation {
    let time = TouchTime { at, seen };
    Mutation::Simulate {
        nodes: nodes.to_vec(),
        claim: SimulationClaim::TimedTouch { since: seen, time },
    }
}

/// A datagram with one value for each property, all with the same timestamp.
pub fn live(sequence: u32, sent_at: Micros, values: &[(NodeId, PropertyId, Value)]) -> Vec<u8> {
    values_datagram(PlayerId::SERVER, sequence, sent_at, values).to_vec()
}
