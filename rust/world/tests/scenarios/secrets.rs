//! A secret passes only by its owner's act.

use synced_protocol::{
    dormant::SEALED,
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    message::{Change, NetworkHash},
    moderation::DEPARTURE_TIME,
    mutation::{Mutation, Policy},
    presence::Presence,
    time::Micros,
    value::Value,
    view::{Sight, Visibility},
};
use synced_testbed::builders::{despawn, give, steps};

use crate::common::*;

const ROLE: Value = Value::Int(7);
const SECRETIVE: Policy = Policy {
    visibility: Visibility {
        owner_only: 1,
        ..Visibility::OPEN
    },
    ..OWNED
};
const PRIVATE: Policy = Policy {
    visibility: Visibility {
        is_public: false,
        ..Visibility::OPEN
    },
    ..OWNED
};

/// Adds a player with host rights, whose identity is made of one number.
fn join(session: &mut Session, id: u32, identity: u8) -> PlayerId {
    let mut entry = Session::with_players()
        .world
        .player(A)
        .unwrap()
        .entry(PlayerId(id));
    (entry.identity, entry.host_rights) = (Some(PlayerIdentity([identity; 16])), true);
    _ = session.add(entry, NetworkHash::UNKNOWN).unwrap();
    PlayerId(id)
}

/// Returns the host, another player, and a node of that player with a secret.
fn with_secret(policy: Policy) -> (Session, PlayerId, PlayerId, NodeId) {
    let mut session = Session::default();
    let (host, wolf) = (join(&mut session, 1, 1), join(&mut session, 2, 2));
    let diary = instance(wolf, 1, policy);
    let id = diary.node;
    session.must(wolf, Mutation::Spawn(diary));
    session.must(wolf, set(id, 0, ROLE));
    (session, host, wolf, id)
}

#[test]
fn a_gift_and_a_release_pass_the_secret() {
    let (mut session, host, wolf, diary) = with_secret(SECRETIVE);
    session.must(wolf, give(diary, host));
    session.must(host, give(diary, PlayerId::SERVER));
    assert_eq!(session.value(diary, 0), &ROLE);
}

#[test]
fn a_secret_that_is_taken_from_an_absent_owner_returns_only_to_that_owner() {
    let (mut session, host, wolf, diary) = with_secret(SECRETIVE);
    let (player, presence) = (wolf, Presence::Absent);
    _ = session
        .commit(Change::PresenceChanged { player, presence })
        .unwrap();
    session.must(host, give(diary, host));
    assert_eq!(session.value(diary, 0), &SEALED);
    session.must(host, give(diary, wolf));
    assert_eq!(session.value(diary, 0), &ROLE);
    assert!(session.world.node(diary).unwrap().dormant().is_empty());
}

#[test]
fn a_client_learns_of_a_seal_that_other_steps_follow() {
    let (mut session, host, wolf, diary) = with_secret(SECRETIVE);
    let pen = instance(host, 1, OPEN);
    let (player, presence, id) = (wolf, Presence::Absent, pen.node);
    _ = session
        .commit(Change::PresenceChanged { player, presence })
        .unwrap();
    let mut client = session.world.clone();
    let theft = steps([give(diary, host), Mutation::Spawn(pen), set(id, 0, ROLE)]);
    session.must(host, theft);
    let (world, entry) = (&session.world, session.log.last().unwrap().1.clone());
    follow(&mut client, &world.results(entry, &session.effects));
    assert_eq!(client.digest(), world.digest());
}

#[test]
fn a_record_unseals_and_keeps_departures_on_a_server_as_in_a_replay() {
    let (mut session, _, wolf, diary) = with_secret(SECRETIVE);
    _ = session.leave(wolf).unwrap();
    let wolf = join(&mut session, 3, 2);
    let (mut server, known) = (session.world.clone(), session.log.len());
    let id = session.promise(wolf, give(diary, wolf));
    session.now = session.now + DEPARTURE_TIME + Micros(1);
    session.fulfill(id);
    for (index, entry) in &session.log[known..] {
        let Change::BetweenRooms(record) = &entry.change else {
            panic!("{entry:?}");
        };
        let result = server.apply_record(*index, entry.hlc, entry.format, record, &mut Vec::new());
        assert!(result.is_ok());
    }
    assert_eq!(session.value(diary, 0), &ROLE);
    assert_eq!(server.replica_digest(), session.world.replica_digest());
}

#[test]
fn each_identity_that_has_left_finds_its_own_secret() {
    let (mut session, host, wolf, diary) = with_secret(SECRETIVE);
    _ = session.leave(wolf).unwrap();
    assert_eq!(session.value(diary, 0), &SEALED);
    session.must(host, give(diary, host));
    session.must(host, set(diary, 0, Value::Int(1)));
    _ = session.leave(host).unwrap();
    for (id, identity, secret) in [(3, 9, SEALED), (4, 2, ROLE), (5, 1, Value::Int(1))] {
        let player = join(&mut session, id, identity);
        session.must(player, give(diary, player));
        assert_eq!(session.value(diary, 0), &secret);
        _ = session.leave(player).unwrap();
    }
}

#[test]
fn the_host_does_not_inherit_the_private_node_of_a_player_who_has_left() {
    let (mut session, host, wolf, diary) = with_secret(PRIVATE);
    _ = session.leave(wolf).unwrap();
    assert_eq!(session.world.sight(host, diary), Sight::Hidden);
    assert!(session.propose(host, give(diary, host)).is_err());
    let wolf = join(&mut session, 3, 2);
    session.must(wolf, give(diary, wolf));
    session.must(wolf, give(diary, PlayerId::SERVER));
    assert_eq!(session.world.sight(host, diary), Sight::Full);
}

#[test]
fn a_node_stays_hidden_when_its_private_carrier_goes() {
    let (mut session, host, wolf, hand) = with_secret(PRIVATE);
    let (other, card) = (join(&mut session, 3, 3), instance(wolf, 2, OWNED));
    let id = card.node;
    session.must(wolf, Mutation::Spawn(card));
    session.must(wolf, reparent(id, hand));
    session.must(wolf, give(id, PlayerId::SERVER));
    session.must(wolf, despawn(hand));
    let sights = [host, other, wolf].map(|player| session.world.sight(player, id));
    assert_eq!(sights, [Sight::Hidden, Sight::Hidden, Sight::Full]);
}

#[test]
fn the_host_can_give_a_private_scene_node_to_the_next_player_without_its_secrets() {
    let mut session = Session::default();
    let (host, wolf) = (join(&mut session, 1, 1), join(&mut session, 2, 2));
    let (seat, card) = (authored("Seat"), instance(wolf, 1, OWNED));
    let id = card.node;
    session.must(host, Mutation::Spawn(spawn(seat, PRIVATE)));
    session.must(host, give(seat, wolf));
    session.must(wolf, set(seat, 0, ROLE));
    session.must(wolf, Mutation::Spawn(card));
    session.must(wolf, reparent(id, seat));
    _ = session.leave(wolf).unwrap();

    let next = join(&mut session, 3, 3);
    session.must(host, give(seat, next));
    assert_eq!(session.value(seat, 0), &SEALED);
    let sights = [host, next].map(|player| session.world.sight(player, id));
    assert_eq!(sights, [Sight::Hidden; 2]);
    _ = session.leave(next).unwrap();

    let wolf = join(&mut session, 4, 2);
    session.must(host, give(seat, wolf));
    assert_eq!(session.value(seat, 0), &ROLE);
    assert_ne!(session.world.sight(wolf, id), Sight::Hidden);
}
