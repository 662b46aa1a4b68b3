//! Each player joins once, and sending a large world does not delay other players.

use crate::common::{TestSession, config, messages::*};
use synced_protocol::{
    id::NodeId,
    link::{CloseCode, ConnectionId, Event, Logic as _},
    message::{ClientMessage, Hello, JoinKey, Refusal},
    mutation::Mutation,
    time::Micros,
    value::Value,
};
use synced_server_core::{
    ServerConfig,
    config::{SNAPSHOT_PART_BYTES, SNAPSHOT_PART_INTERVAL},
};

fn with_key(byte: u8) -> Hello {
    Hello {
        key: JoinKey([byte; 16]),
        ..hello("Ann")
    }
}

fn send_hello(session: &mut TestSession, hello: Hello) -> ConnectionId {
    let id = session.connect();
    session.send_first(id, &ClientMessage::Hello(hello));
    id
}

#[test]
fn a_client_that_missed_its_welcome_joins_as_the_same_player() {
    let mut session = TestSession::new();
    let first = send_hello(&mut session, with_key(1));
    session.disconnect(first);
    let second = send_hello(&mut session, with_key(1));
    let third = send_hello(&mut session, with_key(1));
    assert_eq!(session.closed(second), Some(CloseCode::Superseded));
    assert_eq!(session.player(third), session.player(first));
    assert_eq!(
        session.client(third).welcome().token,
        session.client(first).welcome().token
    );
    assert!(!session.client(third).welcome().resumed);
    assert_eq!(session.stats().counters.players_joined, 1);
    session.advance(config().resume_grace);
    assert_eq!(session.stats().players, 1);
    session.assert_same_world(&[third]);
}

#[test]
fn a_different_key_or_a_key_reused_after_leaving_creates_a_new_player() {
    let mut session = TestSession::new();
    let ann = send_hello(&mut session, with_key(1));
    let bob = send_hello(&mut session, with_key(2));
    assert_ne!(session.player(ann), session.player(bob));
    session.send(ann, &ClientMessage::Leave);
    let again = send_hello(&mut session, with_key(1));
    assert_ne!(session.player(again), session.player(ann));
    assert_eq!(session.stats().players, 2);
}

#[test]
fn the_same_key_never_takes_a_second_player_slot() {
    let mut session = TestSession::with(ServerConfig {
        players_max: 1,
        ..config()
    });
    for _ in 0..3 {
        let id = send_hello(&mut session, with_key(1));
        assert!(session.client(id).refused.is_none());
        session.disconnect(id);
    }
    let other = send_hello(&mut session, with_key(2));
    let full = Refusal::Full { players_max: 1 };
    assert_eq!(session.client(other).refused, Some(full));
}

const CUPS: u32 = 24;

/// The size of each cup. A few cups fill a snapshot part.
const CUP_BYTES: usize = 12 * 1024;

/// Creates a session in which Ann has spawned a world of several snapshot parts.
fn with_a_large_world() -> (TestSession, ConnectionId) {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    for counter in 1..=CUPS {
        session.advance(Micros::from_millis(100));
        let mut cup = instance(session.player(ann), counter);
        cup.properties[0].value = Value::PackedByteArray(vec![counter as u8; CUP_BYTES]);
        session.propose(ann, Mutation::Spawn(cup));
    }
    assert_eq!(session.server.world().nodes().len(), CUPS as usize);
    (session, ann)
}

fn parts(session: &TestSession, id: ConnectionId) -> usize {
    session.client(id).snapshot_frames
}

/// Waits until all snapshots are sent.
fn wait_for_snapshots(session: &mut TestSession) {
    session.advance(Micros::from_millis(50));
}

#[test]
fn a_large_snapshot_is_encoded_one_part_at_a_time() {
    let (mut session, _) = with_a_large_world();
    let bob = session.join("Bob");
    let mut made = parts(&session, bob);
    assert_eq!(made, 1);
    while !session.client(bob).has_world() {
        let now = session.now;
        session.handle(Event::Woken);
        assert_eq!(parts(&session, bob), made, "the next one is not due");
        session.now = session.server.poll_deadline().unwrap();
        assert!(session.now.since(now) <= SNAPSHOT_PART_INTERVAL);
        session.handle(Event::Woken);
        made += 1;
        assert_eq!(parts(&session, bob), made);
    }
    assert!(made > CUPS as usize * CUP_BYTES / SNAPSHOT_PART_BYTES);
    session.assert_same_world(&[bob]);
}

#[test]
fn players_who_join_during_a_snapshot_share_the_next_one() {
    let (mut session, _) = with_a_large_world();
    let before = session.stats().counters;
    let many: Vec<_> = (0..10).map(|_| session.join("Somebody")).collect();
    wait_for_snapshots(&mut session);
    session.assert_same_world(&many);
    let after = session.stats().counters;
    assert_eq!(after.snapshots_made - before.snapshots_made, 2);
    assert_eq!(after.snapshots_sent - before.snapshots_sent, 10);
}

#[test]
fn commits_during_a_snapshot_follow_it() {
    let (mut session, ann) = with_a_large_world();
    let [bob, cleo] = ["Bob", "Cleo"].map(|name| session.join(name));
    let [first, last] = [1, CUPS].map(|counter| NodeId::spawned(session.player(ann), counter));
    let mut counter = CUPS;
    while !session.client(cleo).has_world() {
        counter += 1;
        session.spawn(ann, counter);
        session.propose(ann, set(last, CONFIRMED, Value::Int(counter.into())));
        session.propose(ann, despawn(first));
        session.advance(SNAPSHOT_PART_INTERVAL);
    }
    assert!(counter > CUPS + 10, "the snapshot takes several steps");
    assert!(session.client(bob).commits.len() > 10);
    session.assert_same_world(&[ann, bob, cleo]);
}

#[test]
fn a_client_lost_during_a_snapshot_does_not_disturb_the_others() {
    let (mut session, _) = with_a_large_world();
    let [first, second, third] = ["Bob", "Cleo", "Dan"].map(|name| session.join(name));
    session.advance(SNAPSHOT_PART_INTERVAL);
    session.disconnect(first);
    session.disconnect(second);
    wait_for_snapshots(&mut session);
    session.assert_same_world(&[third]);
    let back = session.reconnect(first);
    wait_for_snapshots(&mut session);
    assert_eq!(session.player(back), session.player(first));
    session.assert_same_world(&[third, back]);
}

#[test]
fn live_values_that_do_not_fit_get_parts_of_their_own() {
    let mut session = TestSession::new();
    let ann = session.join("Ann");
    let cups: Vec<_> = (1..=150)
        .map(|counter| {
            session.advance(Micros::from_millis(10));
            session.spawn(ann, counter)
        })
        .collect();
    let value = |cup: NodeId| Value::PackedByteArray(vec![cup.counter() as u8; 500]);
    for (sequence, pair) in (0..).zip(cups.chunks(2)) {
        session.advance(Micros::from_millis(10));
        let values: Vec<_> = pair.iter().map(|cup| (*cup, LIVE, value(*cup))).collect();
        session.send_datagram(ann, live(sequence, session.session_time(), &values));
    }
    let bob = session.join("Bob");
    wait_for_snapshots(&mut session);
    let received = session.client(bob).live.iter();
    let received: Vec<_> = received
        .map(|entry| (entry.node, entry.value.clone()))
        .collect();
    let expected: Vec<_> = cups.into_iter().map(|cup| (cup, value(cup))).collect();
    assert_eq!(received, expected);
    assert!(parts(&session, bob) > 1);
    session.assert_same_world(&[bob]);
}
