//! The confirmed lane, from the players' view.

use std::assert_matches;

use crate::common::{HOST_TOKEN, TestSession, config, messages::*, setups::*};
use synced_protocol::update::Cause;
use synced_protocol::{
    id::LogIndex,
    link::{CloseCode, Event, Logic},
    message::{ClientMessage, Hello, Refusal, Resume},
    mutation::{Access, Mutation, Policy, Rejection, Spawn},
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, ServerConfig};

#[test]
fn two_players_see_the_same_tree() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    session.spawn(bob, 1);
    session.propose(bob, give(cup, session.player(bob)));
    session.propose(bob, set(cup, CONFIRMED, Value::Int(5)));
    session.assert_same_world(&[ann, bob]);
    assert_eq!(session.world_of(ann).nodes().len(), 2);
    assert_eq!(session.world_of(ann).players().len(), 2);
}

#[test]
fn when_two_players_grab_a_cup_one_gets_it_and_both_see_the_result() {
    for first_is_ann in [true, false] {
        let (mut session, ann, bob, cup) = two_players_and_a_cup();
        let (first, second) = if first_is_ann { (ann, bob) } else { (bob, ann) };
        let winner = session.player(first);
        session.propose(first, give(cup, winner));
        let seq = session.propose(second, give(cup, session.player(second)));
        for id in [ann, bob] {
            assert_eq!(session.world_of(id).node(cup).unwrap().owner(), winner);
        }
        let rejected = &session.client(second).rejected;
        let reason = Rejection::NotOwner {
            node: cup,
            owner: winner,
        };
        assert_eq!(rejected[..], [(seq, session.log_index(), reason)]);
        assert_eq!(session.client(first).rejected, []);
    }
}

#[test]
fn a_late_joiner_has_the_same_world_and_receives_commits() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    let cid = session.join("Cid");
    session.assert_same_world(&[ann, bob, cid]);
    assert_eq!(
        session.client(cid).commits,
        [],
        "the snapshot contained everything"
    );
    session.propose(bob, give(cup, session.player(bob)));
    session.assert_same_world(&[ann, bob, cid]);
    assert_eq!(session.client(cid).commits.len(), 1);
}

#[test]
fn rejections_and_commits_come_in_the_order_of_the_log() {
    let (mut session, _, bob, cup) = two_players_and_a_cup();
    session.propose(bob, despawn(cup));
    let rejected_at = session.client(bob).rejected[0].1;
    session.propose(bob, give(cup, session.player(bob)));
    let committed_at = session.client(bob).commits.last().unwrap().log_index;
    assert_eq!(rejected_at.next(), committed_at);
}

#[test]
fn a_leave_message_takes_effect_at_once() {
    let (mut session, ann, bob, _) = two_players_and_a_cup();
    session.send(bob, &ClientMessage::Leave);
    assert_eq!(session.closed(bob), Some(CloseCode::Done));
    assert!(session.world_of(ann).player(session.player(bob)).is_none());
    let stranger = session.reconnect(bob);
    assert_eq!(session.client(stranger).refused, Some(Refusal::Expired));
}

#[test]
fn a_guest_who_is_faster_than_the_hosting_game_joins_after_it() {
    let mut session = TestSession::with(ServerConfig {
        waits_for_host: true,
        ..config()
    });
    let ann = session.join("Ann");
    session.advance(Micros::from_millis(200));
    let host = session.connect();
    let mut hello = session.client(host).hello("Host");
    hello.resume = Some(Resume {
        token: HOST_TOKEN,
        cursor: LogIndex::ZERO,
    });
    session.send_first(host, &ClientMessage::Hello(hello));
    session.advance(Micros::from_millis(200));
    assert!(session.player(host) < session.player(ann));
}

#[test]
fn the_host_token_grants_the_servers_permissions() {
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
    let spawn = instance(session.player(ann), 1);
    let cup = spawn.node;
    let policy = Policy {
        write: Access::Server,
        ..spawn.policy
    };
    session.propose(ann, Mutation::Spawn(Spawn { policy, ..spawn }));
    session.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    assert_eq!(
        session.client(ann).rejected[0].2,
        Rejection::ServerOnly(cup)
    );
    session.propose(host, set(cup, CONFIRMED, Value::Int(2)));
    let node = session.world_of(ann).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(2));
    assert_ne!(session.client(host).welcome().token, HOST_TOKEN);
}

#[test]
fn commits_are_stamped_with_monotonic_session_time() {
    let (mut session, ann, _, cup) = two_players_and_a_cup();
    session.advance(Micros::from_secs(3));
    session.propose(ann, give(cup, session.player(ann)));
    let commits = &session.client(ann).commits;
    let stamps: Vec<_> = commits.iter().map(|commit| commit.hlc).collect();
    assert!(stamps.is_sorted_by(|a, b| a < b));
    assert_eq!(stamps.last().unwrap().physical(), session.session_time());
    assert_eq!(session.client(ann).welcome().session_time.0 % 1_000_000, 0);
}

#[test]
fn a_stopped_server_closes_all_connections_and_ignores_events() {
    let (mut session, ann, bob, _) = two_players_and_a_cup();
    let greeting = session.connect();
    assert!(!session.server.is_finished());
    session.server.stop();
    assert!(session.server.is_finished());
    session.deliver();
    for id in [ann, bob, greeting] {
        assert_eq!(session.closed(id), Some(CloseCode::ServerStopping));
    }
    let before = session.log_index();
    session.spawn(ann, 9);
    session.handle(Event::Woken);
    assert_eq!(session.log_index(), before);
    assert_eq!(session.server.poll_deadline(), None);
}

#[test]
fn a_large_snapshot_is_paced_and_later_commits_follow_it() {
    let rate = RateLimit::new(400_000, 280_000);
    let limits = Limits {
        snapshot_bytes: rate,
        ..Limits::DEFAULT
    };
    let mut session = TestSession::with(ServerConfig { limits, ..config() });
    let ann = session.join("Ann");
    let big = Value::PackedByteArray(vec![1; 64_000]);
    for counter in 1..=20 {
        let node = session.spawn(ann, counter);
        session.propose(ann, set(node, CONFIRMED, big.clone()));
    }
    let bob = session.join("Bob");
    let first = session.client(bob).snapshot_frames;
    assert!(first > 0 && !session.client(bob).has_world());
    session.spawn(ann, 21);
    session.advance(Micros::from_secs(1));
    let second = session.client(bob).snapshot_frames;
    assert!(second > first && !session.client(bob).has_world());
    session.advance(Micros::from_secs(3));
    session.spawn(ann, 22);
    assert_matches!(session.client(bob).commits[0].cause, Cause::Proposal { .. });
    session.assert_same_world(&[ann, bob]);
}
