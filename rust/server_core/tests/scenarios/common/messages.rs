//! Builders for messages of clients.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, SpawnerId},
    live::{Fit, LiveWriter},
    message::{Hello, JoinKey, SignedToken},
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, ParentRef, Policy, PropertySpec, Spawn,
        Transaction, Transfer,
    },
    time::Micros,
    value::Value,
};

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
    let property = |path: &str, lane| PropertySpec {
        path: path.to_owned(),
        lane,
        value: Value::Int(0),
    };
    Spawn {
        node: NodeId::spawned(player, counter),
        origin: Origin::Scene {
            spawner: SpawnerId::opened("Spawner"),
            scene: 0,
        },
        parent: ParentRef {
            anchor: NodeId::ROOT,
            path: String::new(),
        },
        name: "Cup".to_owned(),
        policy: Policy {
            write: Access::Owner,
            call: Access::Anyone,
            transfer: Transfer::WhenFree,
            on_owner_left: OnOwnerLeft::Release,
            players_can_despawn: false,
        },
        owner: player,
        properties: vec![
            property("color", Lane::Confirmed),
            property("position", Lane::Live),
        ],
    }
}

pub fn set(node: NodeId, property: PropertyId, value: Value) -> Mutation {
    let properties = vec![(property, value)];
    Mutation::SetProperties { node, properties }
}

pub fn give(node: NodeId, to: PlayerId) -> Mutation {
    Mutation::TransferOwnership { node, to }
}

pub fn despawn(node: NodeId) -> Mutation {
    Mutation::Despawn { node }
}

pub const fn steps(steps: Vec<Mutation>) -> Transaction {
    Transaction {
        guards: Vec::new(),
        steps,
    }
}

/// A live datagram with one value for each property, all with the same timestamp.
pub fn live(sequence: u32, sent_at: Micros, values: &[(NodeId, PropertyId, Value)]) -> Vec<u8> {
    let mut writer = LiveWriter::default();
    writer.begin(sequence, sent_at);
    for (node, property, value) in values {
        assert_eq!(writer.value(*node, *property, sent_at, value), Fit::Written);
    }
    writer.bytes().to_vec()
}
