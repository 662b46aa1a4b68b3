//! Changes are published only after they are committed, and in order, however slow the disk is.

use crate::common::{TestSession, config, messages::*, raft_config};
use synced_protocol::{
    id::{ClientSeq, NodeId},
    limits::MAX_FRAME_BYTES,
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, Hello, JoinKey},
    mutation::{Mutation, Rejection},
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, ServerConfig, config::APPEND_QUEUE_MAX};

fn session() -> TestSession {
    TestSession::with_slow_disk(config(), raft_config())
}

/// Creates a session in which Ann owns a cup and Bob sees it.
fn with_a_cup() -> (TestSession, [ConnectionId; 2], NodeId) {
    let mut session = session();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    session.commit(2);
    let cup = session.spawn(ann, 1);
    session.commit(1);
    (session, [ann, bob], cup)
}

fn stream(session: &mut TestSession, id: ConnectionId, cup: NodeId, number: i64) {
    let now = session.session_time();
    session.send_datagram(id, live(0, now, &[(cup, LIVE, Value::Int(number))]));
}

/// Asserts the committed value of Ann's cup when no proposal is in flight.
fn assert_rests_at(session: &TestSession, cup: NodeId, number: i64) {
    let node = session.server.world().node(cup).unwrap();
    assert_eq!(node.property(LIVE).unwrap().value(), &Value::Int(number));
    assert_eq!(session.stats().players, 1);
}

#[test]
fn a_second_hello_before_the_join_is_committed_maps_to_the_same_player() {
    let mut session = session();
    let hello = Hello {
        key: JoinKey([1; 16]),
        ..hello("Ann")
    };
    let [first, second] = [(); 2].map(|()| {
        let id = session.connect();
        session.send_first(id, &ClientMessage::Hello(hello.clone()));
        id
    });
    assert_eq!(session.closed(first), Some(CloseCode::Superseded));
    assert!(session.client(second).welcome.is_none());
    session.commit(2);
    assert_eq!(session.stats().players, 1);
    session.assert_same_world(&[second]);
}

#[test]
fn a_player_who_leaves_before_the_join_is_committed_is_removed() {
    let mut session = session();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    session.send(ann, &ClientMessage::Leave);
    assert_eq!(session.closed(ann), Some(CloseCode::Done));
    session.commit(3);
    assert!(session.client(ann).welcome.is_none());
    assert_eq!(session.stats().players, 1);
    session.assert_same_world(&[bob]);
    let again = session.connect();
    let hello = session.client(ann).hello("Ann");
    session.send_first(again, &ClientMessage::Hello(hello));
    session.commit(1);
    assert_eq!(session.stats().players, 2);
    session.assert_same_world(&[again, bob]);
}

#[test]
fn a_player_is_welcomed_once_the_join_is_committed() {
    let mut session = session();
    let ann = session.join("Ann");
    assert_eq!(session.client(ann).welcome, None);
    session.commit(1);
    session.assert_same_world(&[ann]);
    assert_eq!(session.world_of(ann).players().len(), 1);
}

#[test]
fn changes_are_published_once_committed_and_in_order() {
    let mut session = session();
    let (ann, bob) = (session.join("Ann"), session.join("Bob"));
    session.commit(2);
    let cup = session.spawn(ann, 1);
    session.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    session.propose(bob, despawn(cup));
    assert_eq!(session.client(bob).commits, []);
    session.commit(1);
    assert_eq!(session.client(bob).commits.len(), 1);
    assert_eq!(session.client(bob).rejected, []);
    session.commit(1);
    assert_eq!(session.client(bob).commits.len(), 2);
    assert_eq!(session.client(bob).rejected.len(), 1);
    session.assert_same_world(&[ann, bob]);
}

#[test]
fn entries_committed_after_a_join_follow_the_snapshot() {
    let mut session = session();
    let ann = session.join("Ann");
    session.commit(1);
    session.spawn(ann, 1);
    session.commit(1);
    let bob = session.join("Bob");
    session.spawn(ann, 2);
    session.commit(1);
    assert_eq!(session.world_of(bob).nodes().len(), 1);
    session.commit(1);
    assert_eq!(session.client(bob).commits.len(), 1);
    session.assert_same_world(&[ann, bob]);
}

#[test]
fn a_proposal_repeated_before_its_commit_is_applied_once() {
    let mut session = session();
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    session.disconnect(ann);
    let back = session.reconnect(ann);
    let again = instance(session.player(back), 1);
    session.propose_as(back, ClientSeq(1), Mutation::Spawn(again));
    session.commit(2);
    assert!(session.world_of(back).node(cup).is_some());
    assert_eq!(session.stats().counters.duplicates, 1);
    session.assert_same_world(&[back]);
}

#[test]
fn a_player_lost_before_the_join_commits_is_removed_after_the_grace_period() {
    let mut session = session();
    let ann = session.join("Ann");
    session.disconnect(ann);
    session.commit(1);
    assert_eq!(session.stats().players, 1);
    session.advance(config().resume_grace);
    session.commit(2);
    assert_eq!(session.stats().players, 0);
}

#[test]
fn a_client_that_sends_before_its_welcome_is_disconnected() {
    let mut session = session();
    let ann = session.join("Ann");
    session.send(ann, &ClientMessage::Watch { room: None });
    assert_eq!(session.closed(ann), Some(CloseCode::Malformed));
    session.commit(1);
    session.advance(config().resume_grace);
    session.commit(2);
    assert_eq!(session.stats().players, 0);
}

#[test]
fn leaving_does_not_overwrite_a_proposal_with_an_older_live_value() {
    let (mut session, [ann, bob], cup) = with_a_cup();
    stream(&mut session, ann, cup, 1);
    session.advance(Micros(10));
    session.propose(ann, set(cup, LIVE, Value::Int(2)));
    session.send(ann, &ClientMessage::Leave);
    session.commit(10);
    assert_rests_at(&session, cup, 2);
    session.assert_same_world(&[bob]);
}

#[test]
fn a_newer_live_value_is_committed_on_leaving() {
    for committed_before in [0, 1] {
        let (mut session, [ann, bob], cup) = with_a_cup();
        session.propose(ann, set(cup, LIVE, Value::Int(2)));
        session.advance(Micros(10));
        stream(&mut session, ann, cup, 3);
        session.advance(Micros(10));
        session.commit(committed_before);
        session.send(ann, &ClientMessage::Leave);
        session.commit(10);
        assert_rests_at(&session, cup, 3);
        session.assert_same_world(&[bob]);
    }
}

#[test]
fn live_values_of_a_node_with_a_new_owner_are_not_committed() {
    let (mut session, [ann, bob], cup) = with_a_cup();
    stream(&mut session, ann, cup, 1);
    session.propose(ann, give(cup, session.player(bob)));
    session.send(ann, &ClientMessage::Leave);
    session.commit(10);
    assert_rests_at(&session, cup, 0);
    session.assert_same_world(&[bob]);
}

/// Creates a session that allows two proposals per second.
fn session_with_two_proposals_a_second() -> TestSession {
    let limits = Limits {
        proposals: RateLimit::new(2, 2),
        ..Limits::DEFAULT
    };
    let config = ServerConfig { limits, ..config() };
    TestSession::with_slow_disk(config, raft_config())
}

#[test]
fn an_early_rejection_waits_for_the_proposals_before_it() {
    let mut session = session_with_two_proposals_a_second();
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    session.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    let refused = session.propose(ann, set(cup, CONFIRMED, Value::Int(2)));
    session.advance(Micros::from_secs(1));
    session.propose(ann, set(cup, CONFIRMED, Value::Int(3)));
    session.commit(1);
    assert_eq!(session.client(ann).rejected, []);
    session.commit(1);
    let before = session.client(ann).commits[1].log_index;
    let rejections = [(refused, before, Rejection::TooMany)];
    assert_eq!(session.client(ann).rejected, rejections);
    session.commit(1);
    let node = session.world_of(ann).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(3));
}

#[test]
fn undecided_proposals_are_resent_after_a_reconnect_and_applied_once() {
    let mut session = session_with_two_proposals_a_second();
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    let steps = [1, 2].map(|number| set(cup, CONFIRMED, Value::Int(number)));
    let seqs = steps.clone().map(|step| session.propose(ann, step));
    session.disconnect(ann);
    let back = session.reconnect(ann);
    assert_eq!(session.client(back).welcome().last_seq, ClientSeq(0));
    let again = instance(session.player(back), 1);
    session.propose_as(back, ClientSeq(1), Mutation::Spawn(again));
    session.advance(Micros::from_secs(5));
    for (seq, step) in seqs.into_iter().zip(steps) {
        session.propose_as(back, seq, step);
    }
    session.commit(10);
    let client = session.client(back);
    assert_eq!(client.commits.len(), 3);
    assert_eq!(client.rejected, [], "no rejection was sent");
    let node = client.world().node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(2));
    session.disconnect(back);
    let back = session.reconnect(back);
    assert_eq!(session.client(back).welcome().last_seq, seqs[1]);
    session.assert_same_world(&[back]);
}

/// Creates a session in which Ann owns a cup, and the log accepts at most 64 KiB of uncommitted
/// entries.
fn with_a_short_log() -> (TestSession, ConnectionId, NodeId) {
    let limits = Limits {
        proposals: RateLimit::new(1_000_000, 1_000_000),
        ..Limits::DEFAULT
    };
    let mut raft = raft_config();
    raft.entries_in_flight_bytes_max = MAX_FRAME_BYTES;
    let mut session = TestSession::with_slow_disk(ServerConfig { limits, ..config() }, raft);
    let ann = session.join("Ann");
    session.commit(1);
    let cup = session.spawn(ann, 1);
    session.commit(1);
    (session, ann, cup)
}

#[test]
fn changes_wait_in_order_while_the_log_is_full() {
    let (mut session, ann, cup) = with_a_short_log();
    for number in 1..=2_000 {
        session.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
    }
    let bob = session.join("Bob");
    assert_eq!(session.client(ann).commits.len(), 1);
    session.commit(u64::MAX);
    assert_eq!(session.client(ann).commits.len(), 2_002);
    let node = session.world_of(ann).node(cup).unwrap();
    assert_eq!(
        node.property(CONFIRMED).unwrap().value(),
        &Value::Int(2_000)
    );
    session.assert_same_world(&[ann, bob]);
}

#[test]
fn a_full_append_queue_rejects_proposals_in_order() {
    let (mut session, ann, cup) = with_a_short_log();
    let proposed = 4 * APPEND_QUEUE_MAX as u64;
    for number in 1..=proposed as i64 {
        session.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
    }
    assert_eq!(session.client(ann).rejected, []);
    session.commit(u64::MAX);
    let client = session.client(ann);
    let rejected: Vec<_> = client
        .rejected
        .iter()
        .map(|rejected| rejected.0.0)
        .collect();
    let taken = client.commits.len() as u64;
    assert!(taken > APPEND_QUEUE_MAX as u64, "{taken}");
    assert!(rejected.into_iter().eq(taken + 1..=proposed + 1));
    let node = session.world_of(ann).node(cup).unwrap();
    let last = Value::Int(taken as i64 - 1);
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &last);
}
