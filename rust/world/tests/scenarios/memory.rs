//! The memory limits for values, nodes, worlds and per-IP quotas.

use crate::common::*;
use synced_protocol::{
    control,
    hlc::HlcTimestamp,
    id::{NodeId, PlayerId},
    limits::{MAX_FRAME_BYTES, MAX_PLAYERS, MAX_WORLD_BYTES, MAX_WORLD_MEMORY_BYTES},
    message::{NetworkHash, ServerMessage},
    mutation::{Limit, Mutation, Rejection, Spawn},
    value::Value,
};
use synced_world::{Node, SnapshotWriter, World};

/// Returns a value that costs 80 bytes of memory per encoded byte.
fn nulls(count: usize) -> Value {
    Value::Array(vec![Value::Nil; count])
}

/// Returns a value that costs 296 bytes of memory per encoded byte.
fn dictionaries(count: usize) -> Value {
    Value::Array(vec![Value::Dictionary(Vec::new()); count])
}

fn spawn_with(player: PlayerId, counter: u32, values: Vec<Value>) -> Mutation {
    Mutation::Spawn(Spawn {
        properties: values.into_iter().map(property).collect(),
        ..instance(player, counter, OPEN)
    })
}

fn memory_of(world: &World) -> usize {
    world.nodes().map(Node::memory_bytes).sum()
}

/// Spawns nodes of 512 KiB until a spawn is rejected, and returns the reason.
fn fill(session: &mut Session, player: PlayerId) -> Rejection {
    let last = session.world.player(player).unwrap().last_spawn_counter();
    let mut spawns =
        (last + 1..).map(|counter| spawn_with(player, counter, vec![dictionaries(880)]));
    spawns
        .find_map(|spawn| session.propose(player, spawn).err())
        .unwrap()
}

fn is_near(bytes: usize, expected: usize) -> bool {
    bytes.abs_diff(expected) < 1 << 20
}

#[test]
fn values_and_nodes_are_limited_by_their_memory() {
    let mut session = Session::with_players();
    let node = NodeId::spawned(A, 1);
    session.must(A, spawn_with(A, 1, vec![Value::Nil; 3]));
    let refused = session.propose(A, set(node, 0, nulls(56_000)));
    assert_eq!(refused, Err(Rejection::TooLarge(Limit::ValueBytes)));
    session.must(A, set(node, 0, nulls(30_000)));
    session.must(A, set(node, 1, nulls(30_000)));
    let refused = session.propose(A, set(node, 2, nulls(30_000)));
    assert_eq!(refused, Err(Rejection::TooLarge(Limit::NodeBytes)));
    session.must(A, set(node, 0, Value::Nil));
    session.must(A, set(node, 2, nulls(30_000)));
    let node = session.world.node(node).unwrap();
    assert_eq!(node.memory_bytes(), node.entry().spawn.memory_bytes());
}

#[test]
fn a_world_is_limited_by_its_memory_and_each_part_of_its_snapshot_decodes() {
    let mut session = Session::with_players();
    assert_eq!(
        fill(&mut session, A),
        Rejection::TooLarge(Limit::WorldBytes)
    );
    assert!(is_near(memory_of(&session.world), MAX_WORLD_MEMORY_BYTES));
    let encoded: usize = session.world.nodes().map(Node::bytes).sum();
    assert!(encoded < MAX_WORLD_BYTES / 50);

    let parts = SnapshotWriter::new(session.world.clone(), HlcTimestamp::ZERO, MAX_FRAME_BYTES);
    let received = parts.map(|part| {
        let frame = control::encode(&ServerMessage::Snapshot(part)).unwrap();
        match control::decode(&frame).unwrap() {
            ServerMessage::Snapshot(part) => Some(part),
            _ => None,
        }
    });
    let copy = World::from_snapshot(received.flatten()).unwrap();
    assert_eq!(copy.digest(), session.world.digest());

    session.must(A, despawn(NodeId::spawned(A, 1)));
    session.must(B, spawn_with(B, 1, vec![dictionaries(880)]));
}

#[test]
fn a_site_may_use_half_of_the_free_memory() {
    let mut session = Session::default();
    let (neighbour, stranger) = (B, PlayerId(9));
    for (player, network) in [(A, 1 << 32 | 1), (neighbour, 2 << 32 | 1), (stranger, 2)] {
        assert!(
            session
                .join_from(NetworkHash(network), player, false)
                .is_ok()
        );
    }
    for (player, quarters) in [(A, 2), (neighbour, 2), (stranger, 3)] {
        assert_eq!(
            fill(&mut session, player),
            Rejection::TooLarge(Limit::Share)
        );
        let expected = quarters * MAX_WORLD_MEMORY_BYTES / 4;
        assert!(is_near(memory_of(&session.world), expected));
    }
}

#[test]
fn a_write_that_shortens_the_encoding_cannot_exceed_the_memory_quota() {
    let mut session = Session::default();
    assert!(session.join_from(NetworkHash(1), A, false).is_ok());
    let bytes = Value::PackedByteArray(vec![7; 7_000]);
    session.must(A, spawn_with(A, 1, vec![bytes; 2]));
    fill(&mut session, A);
    let node = NodeId::spawned(A, 1);
    let both = steps([0, 1].map(|property| set(node, property, dictionaries(880))));
    assert_eq!(
        session.propose(A, both),
        Err(Rejection::TooLarge(Limit::Share))
    );
}

#[test]
fn a_world_has_a_limited_number_of_players() {
    let mut session = Session::default();
    let mut ids = (1..).map(PlayerId);
    let refused = ids.find(|player| session.join(*player, false).is_err());
    assert_eq!(refused, Some(PlayerId(MAX_PLAYERS as u32 + 1)));
}
