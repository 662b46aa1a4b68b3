//! The last live values of a player who leaves are committed.

use crate::common::{HOST_TOKEN, TestSession, config, messages::*};
use synced_protocol::update::{Cause, Update, ViewChange};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    link::ConnectionId,
    message::{ClientMessage, Hello, Resume},
    mutation::{Mutation, OnOwnerLeft, Policy},
    time::Micros,
    value::Value,
};
use synced_server_core::config::FINAL_VALUES_ENTRY_BYTES;

/// Creates a session in which Bob owns a cup and has set its live value to 7, and Ann watches.
fn with_a_moving_cup() -> (TestSession, [ConnectionId; 2], NodeId) {
    let mut session = TestSession::new();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    let cup = session.spawn(bob, 1);
    stream(&mut session, bob, cup, 7);
    (session, [ann, bob], cup)
}

fn stream(session: &mut TestSession, id: ConnectionId, node: NodeId, number: i64) {
    session.advance(Micros(10));
    let now = session.session_time();
    session.send_datagram(id, live(0, now, &[(node, LIVE, Value::Int(number))]));
}

fn leave(session: &mut TestSession, id: ConnectionId) {
    session.send(id, &ClientMessage::Leave);
}

fn confirmed(session: &TestSession, node: NodeId) -> Value {
    let node = session.server.world().node(node).unwrap();
    node.property(LIVE).unwrap().value().clone()
}

/// The number of final values in each commit that a player received.
fn rested(session: &TestSession, id: ConnectionId) -> Vec<usize> {
    let commits = session.client(id).commits.iter();
    let is_final = |commit: &&Update| {
        commit.cause == Cause::Entry && matches!(commit.changes[..], [ViewChange::Set { .. }, ..])
    };
    let values = commits.filter(is_final).map(|commit| commit.changes.len());
    values.collect()
}

#[test]
fn a_disconnected_players_live_values_are_committed_after_the_grace_period() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    let player = session.player(bob);
    session.disconnect(bob);
    session.advance(config().resume_grace - Micros(1));
    assert_eq!(confirmed(&session, cup), Value::Int(0));
    session.advance(Micros(1));
    assert_eq!(confirmed(&session, cup), Value::Int(7));
    assert!(session.server.world().player(player).is_none());
    let late = session.join("Late");
    assert_eq!(session.client(late).live, []);
    session.assert_same_world(&[ann, late]);
}

#[test]
fn live_values_are_committed_before_the_player_is_removed() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    let player = session.player(bob);
    leave(&mut session, bob);
    let [.., rested, left] = &session.client(ann).commits[..] else {
        panic!("too few values were received");
    };
    assert_eq!(
        rested.changes[..],
        [ViewChange::Set {
            node: cup,
            property: LIVE,
            value: Value::Int(7)
        }]
    );
    assert_eq!(left.changes.last(), Some(&ViewChange::PlayerLeft(player)));
    assert_eq!(confirmed(&session, cup), Value::Int(7));
    assert_eq!(
        session.world_of(ann).node(cup).unwrap().owner(),
        PlayerId::SERVER
    );
    session.assert_same_world(&[ann]);
}

#[test]
fn any_number_of_live_values_is_committed_on_leaving() {
    const CUPS: u32 = 300;
    let mut session = TestSession::new();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    let cups: Vec<_> = (1..=CUPS)
        .map(|counter| session.spawn(bob, counter))
        .collect();
    let large = |cup: NodeId| Value::PackedByteArray(vec![cup.counter() as u8; 500]);
    for (sequence, pair) in (0..).zip(cups.chunks(2)) {
        session.advance(Micros::from_millis(10));
        let values: Vec<_> = pair.iter().map(|cup| (*cup, LIVE, large(*cup))).collect();
        let datagram = live(sequence, session.session_time(), &values);
        session.send_datagram(bob, datagram);
    }
    leave(&mut session, bob);
    for cup in cups {
        assert_eq!(confirmed(&session, cup), large(cup));
    }
    let received = rested(&session, ann);
    assert_eq!(received.iter().sum::<usize>(), CUPS as usize);
    assert!(received.len() > CUPS as usize * 500 / FINAL_VALUES_ENTRY_BYTES);
    let late = session.join("Late");
    session.advance(Micros::from_millis(10));
    session.assert_same_world(&[ann, late]);
}

#[test]
fn a_live_value_with_a_future_timestamp_is_committed_too() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    let ahead = session.session_time() + config().clock_offset_max;
    session.send_datagram(bob, live(1, ahead, &[(cup, LIVE, Value::Int(8))]));
    leave(&mut session, bob);
    assert_eq!(confirmed(&session, cup), Value::Int(8));
    let late = session.join("Late");
    assert_eq!(session.client(late).live, []);
    session.assert_same_world(&[ann, late]);
}

#[test]
fn despawned_and_unmoved_nodes_need_no_final_values() {
    let mut session = TestSession::new();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    let mut hand = instance(session.player(bob), 1);
    hand.policy.on_owner_left = OnOwnerLeft::Despawn;
    let node = hand.node;
    session.propose(bob, Mutation::Spawn(hand));
    session.spawn(bob, 2);
    stream(&mut session, bob, node, 7);
    leave(&mut session, bob);
    assert!(rested(&session, ann).is_empty());
    assert!(session.server.world().node(node).is_none());
}

#[test]
fn committed_values_are_not_committed_again_on_leaving() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    session.propose(bob, set(cup, LIVE, Value::Int(8)));
    leave(&mut session, bob);
    assert!(rested(&session, ann).is_empty());
    assert_eq!(confirmed(&session, cup), Value::Int(8));
}

#[test]
fn live_values_of_other_players_stay_live() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    session.propose(bob, give(cup, session.player(ann)));
    let other = session.spawn(ann, 1);
    stream(&mut session, ann, other, 9);
    leave(&mut session, bob);
    for node in [cup, other] {
        assert_eq!(confirmed(&session, node), Value::Int(0));
    }
    let late = session.join("Late");
    assert_eq!(session.client(late).live.len(), 2);
}

#[test]
fn a_player_who_reconnects_in_time_keeps_moving_nodes() {
    let (mut session, [ann, bob], cup) = with_a_moving_cup();
    session.disconnect(bob);
    session.advance(config().resume_grace - Micros(1));
    let back = session.reconnect(bob);
    session.advance(config().resume_grace);
    stream(&mut session, back, cup, 8);
    assert!(rested(&session, ann).is_empty());
    assert_eq!(confirmed(&session, cup), Value::Int(0));
    assert_eq!(
        session
            .client(ann)
            .values()
            .last()
            .map(|entry| &entry.value),
        Some(&Value::Int(8))
    );
}

#[test]
fn live_values_of_the_servers_nodes_are_committed_when_the_host_leaves() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let host = session.connect();
    let resume = Some(Resume {
        token: HOST_TOKEN,
        cursor: LogIndex::ZERO,
    });
    let hello = Hello {
        resume,
        ..hello("Host")
    };
    session.send_first(host, &ClientMessage::Hello(hello));
    let mut door = instance(session.player(host), 1);
    door.owner = PlayerId::SERVER;
    door.policy = Policy {
        on_owner_left: OnOwnerLeft::Despawn,
        ..door.policy
    };
    let node = door.node;
    session.propose(host, Mutation::Spawn(door));
    stream(&mut session, host, node, 7);
    leave(&mut session, host);
    assert_eq!(confirmed(&session, node), Value::Int(7));
    session.assert_same_world(&[ann]);
}
