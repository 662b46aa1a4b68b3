//! The commits that a resuming player has missed are paced, and reconnects are rate-limited.

use crate::common::{Client, TestSession, messages::*, setups::*};
use synced_protocol::{
    id::NodeId,
    link::{CloseCode, ConnectionId},
    message::ClientMessage,
    time::Micros,
    value::Value,
};
use synced_server_core::{
    Limits, RateLimit,
    config::{BACKLOG_FRAME_OVERHEAD_BYTES, BACKLOG_TURN_BYTES, BACKLOG_TURN_INTERVAL, RESUMES},
};

/// More commits than the server sends in a few turns.
const MISSED: i64 = 1_000;

/// The maximum number of small frames per turn.
const TURN_FRAMES: usize = BACKLOG_TURN_BYTES / BACKLOG_FRAME_OVERHEAD_BYTES;

/// Creates a session in which Ann has changed a cup while Bob was disconnected.
fn while_bob_is_away(
    value: impl Fn(i64) -> Value,
) -> (TestSession, ConnectionId, ConnectionId, NodeId) {
    let limits = Limits {
        proposals: RateLimit::new(1_000_000, 1_000_000),
        ..Limits::DEFAULT
    };
    let (mut session, ann, bob) = session_with(limits);
    let cup = session.spawn(ann, 1);
    session.disconnect(bob);
    for number in 0..MISSED {
        session.propose(ann, set(cup, CONFIRMED, value(number)));
        session.advance(Micros::from_millis(5));
    }
    (session, ann, bob, cup)
}

/// The number of frames and bytes that the server sends during an action.
fn sent<T>(
    session: &mut TestSession,
    happens: impl FnOnce(&mut TestSession) -> T,
) -> (T, usize, usize) {
    let before = session.stats().sent;
    let result = happens(session);
    let after = session.stats().sent;
    let [frames, bytes] = [
        after.frames - before.frames,
        after.frame_bytes - before.frame_bytes,
    ];
    (result, frames as usize, bytes as usize)
}

#[test]
fn missed_frames_are_sent_in_batches_without_delaying_others() {
    let (mut session, ann, bob, cup) = while_bob_is_away(Value::Int);
    let (back, frames, _) = sent(&mut session, |session| session.reconnect(bob));
    assert!(frames <= 1 + TURN_FRAMES, "{frames}");
    let mut turns = 1;
    while session.client(back).world().log_index() < session.log_index() {
        let received = session.client(ann).commits.len();
        session.propose(ann, set(cup, CONFIRMED, Value::Int(turns)));
        assert_eq!(session.client(ann).commits.len(), received + 1);
        let (_, frames, _) = sent(&mut session, |session| {
            session.advance(BACKLOG_TURN_INTERVAL)
        });
        assert!(frames <= TURN_FRAMES, "{frames}");
        turns += 1;
    }
    assert!(turns > MISSED / TURN_FRAMES as i64);
    session.assert_same_world(&[ann, back]);
}

#[test]
fn a_batch_of_missed_frames_is_no_larger_than_a_snapshot_part() {
    let large = |number: i64| Value::PackedByteArray(vec![number as u8; 4_000]);
    let (mut session, ann, bob, _) = while_bob_is_away(large);
    let (back, _, bytes) = sent(&mut session, |session| session.reconnect(bob));
    assert!(bytes < BACKLOG_TURN_BYTES + 4_100, "{bytes}");
    session.advance(Micros::from_secs(4));
    session.assert_same_world(&[ann, back]);
}

#[test]
fn clients_that_resume_together_are_served_round_robin() {
    let (mut session, ann, bob, _) = while_bob_is_away(Value::Int);
    let old_client = session.client(bob).clone();
    let others: Vec<_> = (0..50).map(|_| session.join("Somebody")).collect();
    let reconnect = |session: &mut TestSession, other| {
        let resume = old_client.resume_hello().resume.unwrap();
        let mut hello = session.client(other).resume_hello();
        hello.resume.as_mut().unwrap().cursor = resume.cursor;
        session.disconnect(other);
        let id = session.connect();
        *session.client_mut(id) = old_client.clone().reconnected();
        session.send_first(id, &ClientMessage::Hello(hello));
        id
    };
    let (back, frames, _) = sent(&mut session, |session| {
        let back = others.into_iter().map(|other| reconnect(session, other));
        back.collect::<Vec<_>>()
    });
    assert!(frames <= back.len() * (1 + TURN_FRAMES), "{frames}");
    let span = Micros::from_millis(10);
    let (_, frames, _) = sent(&mut session, |session| session.advance(span));
    let turns = (span.0 / BACKLOG_TURN_INTERVAL.0) as usize;
    assert!(frames <= turns * TURN_FRAMES, "{frames}");
    session.advance(Micros::from_secs(1));
    session.assert_same_world(&back);
    session.assert_same_world(&[ann]);
}

#[test]
fn a_client_catches_up_despite_continuous_new_commits() {
    let (mut session, ann, bob, cup) = while_bob_is_away(Value::Int);
    let back = session.reconnect(bob);
    let in_a_turn = 2 * TURN_FRAMES as i64;
    let mut turns = 0;
    while session.client(back).world().log_index() < session.log_index() {
        (0..in_a_turn).for_each(|number| {
            session.propose(ann, set(cup, CONFIRMED, Value::Int(number)));
        });
        session.advance(BACKLOG_TURN_INTERVAL);
        turns += 1;
        assert!(turns < MISSED, "the loop must terminate");
    }
    session.assert_same_world(&[ann, back]);
}

/// Sends another hello with Bob's old cursor, on a connection on which he was watching.
fn resume_hello(session: &mut TestSession, id: ConnectionId, old_client: &Client) {
    *session.client_mut(id) = old_client.clone().on_same_connection();
    session.send(id, &ClientMessage::Hello(old_client.resume_hello()));
}

#[test]
fn a_repeated_hello_replaces_the_backlog_and_too_many_hellos_disconnect() {
    let (mut session, ann, bob, _) = while_bob_is_away(Value::Int);
    let id = session.connect();
    session.send_first(id, &ClientMessage::Watch { room: None });
    let mut old_client = session.client(bob).clone();
    old_client.set_received_first_frame();
    let hellos = RESUMES.burst as usize;
    let (_, frames, _) = sent(&mut session, |session| {
        (0..hellos).for_each(|_| resume_hello(session, id, &old_client));
    });
    assert!(frames <= hellos + TURN_FRAMES, "{frames}");
    assert_eq!(session.closed(id), None);
    let (_, frames, _) = sent(&mut session, |session| {
        session.advance(Micros::from_secs(1))
    });
    assert!(frames <= MISSED as usize + 10, "{frames}");
    session.assert_same_world(&[ann, id]);
    (0..3).for_each(|_| resume_hello(&mut session, id, &old_client));
    assert_eq!(session.closed(id), Some(CloseCode::Flooding));
}

#[test]
fn a_player_who_reconnects_too_often_is_disconnected() {
    let (mut session, ann, mut bob, _) = two_players_and_a_cup();
    let reconnects = (0..100).position(|_| {
        session.disconnect(bob);
        bob = session.reconnect(bob);
        session.closed(bob).is_some()
    });
    assert_eq!(reconnects, Some(RESUMES.burst as usize));
    assert_eq!(session.closed(bob), Some(CloseCode::Flooding));
    session.advance(Micros::from_secs(1));
    let back = session.reconnect(bob);
    session.assert_same_world(&[ann, back]);
}

#[test]
fn a_player_can_reconnect_once_a_second() {
    let (mut session, ann, mut bob, cup) = two_players_and_a_cup();
    for second in 0..120 {
        session.disconnect(bob);
        session.propose(ann, give(cup, session.player(ann)));
        session.propose(ann, set(cup, CONFIRMED, Value::Int(second)));
        bob = session.reconnect(bob);
        assert!(session.client(bob).welcome().resumed);
        session.assert_same_world(&[ann, bob]);
        session.advance(Micros::from_secs(1));
    }
}
