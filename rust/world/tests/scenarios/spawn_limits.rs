//! The number of scenes that one player and one address may have of a spawner.

use synced_protocol::{
    id::{NodeId, PlayerId, SpawnerId},
    limits::SPAWN_LIMITS_OF_ABSENT_PLAYERS,
    message::NetworkHash,
    mutation::{Guard, Limit, Mutation, Rejection, Transaction},
};
use synced_world::ApplyOutcome;

use crate::common::*;

const REFUSED: Result<ApplyOutcome, Rejection> = Err(Rejection::TooLarge(Limit::Spawns));

fn avatar(player: PlayerId, counter: u32) -> Transaction {
    let spawner = SpawnerId::opened("Spawner").spawner;
    Transaction {
        guards: vec![Guard::SpawnLimit { spawner, limit: 1 }],
        steps: vec![Mutation::Spawn(instance(player, counter, OPEN))],
    }
}

#[test]
fn a_scene_counts_from_its_intent_until_its_despawn_whoever_owns_it() {
    let (mut session, first) = (Session::with_players(), NodeId::spawned(A, 1));
    let id = session.promise(A, avatar(A, 1));
    assert_eq!(session.propose(A, avatar(A, 2)), REFUSED);
    session.fulfill(id);
    session.must(A, give(first, B));
    assert_eq!(session.propose(A, avatar(A, 2)), REFUSED);
    session.must(B, avatar(B, 1));
    session.must(B, despawn(first));
    session.must(A, avatar(A, 2));
}

#[test]
fn an_address_gains_only_a_fixed_number_of_scenes_by_joining_again() {
    let mut session = Session::default();
    let mut visit = |network, player| {
        assert!(
            session
                .join_from(NetworkHash(network), player, false)
                .is_ok()
        );
        let result = session.propose(player, avatar(player, 1));
        assert!(session.leave(player).is_ok());
        result.is_ok()
    };
    let spawned = (1..100).filter(|id| visit(7, PlayerId(*id))).count();
    assert_eq!(spawned, SPAWN_LIMITS_OF_ABSENT_PLAYERS + 1);
    assert!(visit(8, PlayerId(100)));
}
