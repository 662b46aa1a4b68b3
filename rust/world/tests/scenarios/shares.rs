//! Per-IP quotas on the contents of the world.

use crate::common::*;
use synced_protocol::{
    limits::{MAX_NODES, MAX_WORLD_BYTES},
    message::NetworkHash,
    mutation::{Limit, Mutation, Rejection, Spawn},
    value::Value,
};

const FULL: Rejection = Rejection::TooLarge(Limit::Share);

/// Returns a session with the host, and with players A and B on different networks.
fn from_two_networks() -> Session {
    let mut session = Session::default();
    for (player, network) in [(A, 1), (B, 2), (HOST, 1)] {
        let joined = session.join_from(NetworkHash(network), player, player == HOST);
        assert!(joined.is_ok());
    }
    session
}

/// Spawns large nodes until a spawn is rejected, and returns the size of the world in bytes.
fn fill(session: &mut Session, player: synced_protocol::id::PlayerId, counter: &mut u32) -> usize {
    loop {
        *counter += 1;
        let large = Spawn {
            properties: vec![property(Value::PackedByteArray(vec![7; 16_000]))],
            ..instance(player, *counter, OWNED)
        };
        if let Err(refused) = session.propose(player, Mutation::Spawn(large)) {
            assert_eq!(refused, FULL);
            return session.world.nodes().map(synced_world::Node::bytes).sum();
        }
    }
}

#[test]
fn a_network_may_use_half_of_the_free_bytes_and_despawning_frees_them() {
    let mut session = from_two_networks();
    let near = |bytes: usize, expected: usize| bytes.abs_diff(expected) < 40_000;
    let (mut by_a, mut by_b) = (0, 0);
    assert!(near(fill(&mut session, A, &mut by_a), MAX_WORLD_BYTES / 2));
    assert!(near(
        fill(&mut session, B, &mut by_b),
        MAX_WORLD_BYTES * 3 / 4
    ));
    let own = session.world.nodes().filter(|node| node.owner() == A);
    for node in own.map(synced_world::Node::id).collect::<Vec<_>>() {
        session.must(A, Mutation::Despawn { node });
    }
    assert!(near(fill(&mut session, B, &mut by_b), MAX_WORLD_BYTES / 2));
}

#[test]
fn one_network_cannot_fill_the_world_with_tombstones() {
    let mut session = from_two_networks();
    let mut number = 0;
    let refused = loop {
        number += 1;
        let node = authored(&format!("{number}"));
        if let Err(refused) = session.propose(A, Mutation::Spawn(spawn(node, OPEN))) {
            break refused;
        }
        session.must(A, Mutation::Despawn { node });
    };
    assert_eq!((refused, number), (FULL, MAX_NODES / 2 + 1));
    session.must(B, Mutation::Spawn(instance(B, 1, OWNED)));
    session.must(HOST, Mutation::Spawn(instance(HOST, 1, OWNED)));
}

#[test]
fn rolled_back_spawns_use_no_quota() {
    let mut session = from_two_networks();
    let digest = session.world.replica_digest();
    let before = session.world.log_index();
    let steps = vec![
        Mutation::Spawn(instance(A, 1, OWNED)),
        Mutation::Despawn {
            node: authored("missing"),
        },
    ];
    let failing = synced_protocol::mutation::Transaction {
        guards: Vec::new(),
        steps,
    };
    assert!(session.propose(A, failing).is_err());
    let mut expected = from_two_networks();
    assert!(
        expected
            .propose(
                A,
                Mutation::Despawn {
                    node: authored("missing")
                }
            )
            .is_err()
    );
    assert_eq!(
        session.world.replica_digest(),
        expected.world.replica_digest()
    );
    assert!(session.world.log_index() > before && session.world.replica_digest() != digest);
}
