//! Lost connections and resuming players.

use crate::common::{TestSession, config, messages::*, setups::*};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    link::{CloseCode, ConnectionId},
    message::{ClientMessage, Hello, Refusal, Resume, ResumeToken},
    mutation::Rejection,
    time::Micros,
    value::Value,
};
use synced_server_core::{Limits, RateLimit, ServerConfig};

#[test]
fn a_resuming_player_gets_only_the_missed_commits() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    session.disconnect(bob);
    session.propose(ann, give(cup, session.player(ann)));
    session.propose(ann, set(cup, CONFIRMED, Value::Int(1)));
    let back = session.reconnect(bob);
    assert_eq!(session.player(back), session.player(bob));
    assert!(session.client(back).welcome().resumed);
    assert_eq!(session.client(back).commits.len(), 2);
    assert_eq!(session.client(back).snapshot_frames, 0);
    session.propose(ann, set(cup, CONFIRMED, Value::Int(2)));
    session.assert_same_world(&[ann, back]);
    assert_eq!(session.stats().counters.players_resumed, 1);
}

#[test]
fn a_player_who_missed_too_many_commits_gets_a_snapshot() {
    let limits = Limits {
        resume_frames_max: 3,
        ..Limits::DEFAULT
    };
    for missed in [3, 4] {
        let mut session = TestSession::with(ServerConfig { limits, ..config() });
        let (ann, bob) = (session.join("Ann"), session.join("Bob"));
        session.disconnect(bob);
        for counter in 1..=missed {
            session.spawn(ann, counter);
        }
        let back = session.reconnect(bob);
        assert_eq!(session.player(back), session.player(bob));
        assert_eq!(session.client(back).welcome().resumed, missed == 3);
        session.spawn(ann, 10);
        session.assert_same_world(&[ann, back]);
    }
}

#[test]
fn a_cursor_from_the_future_gets_a_snapshot() {
    let (mut session, _, bob, _) = two_players_and_a_cup();
    let hello = session.client(bob).resume_hello();
    let resume = hello.resume.map(|resume| Resume {
        cursor: session.log_index().next(),
        ..resume
    });
    let id = session.connect();
    session.send_first(id, &ClientMessage::Hello(Hello { resume, ..hello }));
    assert!(!session.client(id).welcome().resumed);
    session.assert_same_world(&[id]);
}

#[test]
fn a_proposal_resent_after_a_disconnect_is_applied_once() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    session.propose(bob, give(cup, session.player(bob)));
    let decided = session.propose(bob, set(cup, CONFIRMED, Value::Int(1)));
    session.disconnect(bob);
    let back = session.reconnect(bob);
    assert_eq!(session.client(back).welcome().last_seq, decided);
    session.propose_as(back, decided, set(cup, CONFIRMED, Value::Int(99)));
    session.propose_as(back, decided.next(), set(cup, CONFIRMED, Value::Int(2)));
    session.propose_as(back, decided.next(), set(cup, CONFIRMED, Value::Int(99)));
    let node = session.world_of(ann).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(2));
    assert_eq!(session.stats().counters.duplicates, 2);
    assert_eq!(session.client(back).rejected, []);
}

#[test]
fn a_rejection_reaches_only_its_player_even_after_a_reconnect() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    let seq = session.propose(bob, despawn(cup));
    assert_eq!(session.client(bob).rejected.len(), 1);
    session.disconnect(bob);
    let back = session.reconnect(bob);
    let rejections: Vec<ClientSeq> = session.client(back).rejected.iter().map(|r| r.0).collect();
    assert!(rejections.iter().all(|rejections| *rejections == seq) && !rejections.is_empty());
    assert_eq!(session.client(ann).rejected, []);
}

#[test]
fn a_disconnected_player_leaves_after_the_grace_period() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    let player = session.player(bob);
    session.propose(bob, give(cup, player));
    session.disconnect(bob);
    let grace = config().resume_grace;
    session.advance(grace - Micros(1));
    assert!(session.world_of(ann).player(player).is_some());
    session.advance(Micros(1));
    assert!(session.world_of(ann).player(player).is_none());
    assert_eq!(
        session.world_of(ann).node(cup).unwrap().owner(),
        PlayerId::SERVER
    );
    let stranger = session.reconnect(bob);
    assert_eq!(session.client(stranger).refused, Some(Refusal::Expired));
    session.assert_same_world(&[ann]);
}

#[test]
fn each_reconnect_restarts_the_grace_period() {
    let (mut session, ann, bob, _) = two_players_and_a_cup();
    let player = session.player(bob);
    let most = config().resume_grace - Micros(1);
    session.disconnect(bob);
    session.advance(most);
    let back = session.reconnect(bob);
    session.advance(most);
    session.disconnect(back);
    session.advance(most);
    assert!(session.world_of(ann).player(player).is_some());
}

#[test]
fn a_second_connection_supersedes_the_first() {
    let (mut session, ann, bob, _) = two_players_and_a_cup();
    let back = session.reconnect(bob);
    assert_eq!(session.closed(bob), Some(CloseCode::Superseded));
    assert_eq!(session.player(back), session.player(bob));
    let before = session.log_index();
    session.propose_as(bob, ClientSeq(50), despawn(synced_protocol::id::NodeId(1)));
    session.disconnect(bob);
    session.advance(Micros::from_secs(60));
    assert_eq!(session.log_index(), before, "the old connection is ignored");
    session.assert_same_world(&[ann, back]);
}

#[test]
fn an_unknown_token_joins_as_a_new_player() {
    let (mut session, ann, _, _) = two_players_and_a_cup();
    let id = session.connect();
    let resume = Some(Resume {
        token: ResumeToken([9; 24]),
        cursor: LogIndex(1),
    });
    let hello = Hello {
        resume,
        ..hello("Eve")
    };
    session.send_first(id, &ClientMessage::Hello(hello));
    assert_eq!(session.player(id), PlayerId(3));
    assert!(!session.client(id).welcome().resumed);
    session.assert_same_world(&[ann, id]);
}

#[test]
fn each_welcome_rotates_the_token_and_the_old_token_is_valid_until_the_new_one_is_used() {
    let (mut session, ann, bob, cup) = two_players_and_a_cup();
    let token = |session: &TestSession, id| session.client(id).welcome().token;
    assert_ne!(token(&session, ann), token(&session, bob));
    let lost = session.reconnect(bob);
    assert_ne!(token(&session, lost), token(&session, bob));
    // The welcome was lost.
    let back = session.reconnect(bob);
    assert_eq!(token(&session, back), token(&session, lost));
    session.propose(back, set(cup, CONFIRMED, Value::Int(1)));
    let thief = session.reconnect(bob);
    assert_eq!(session.closed(thief), Some(CloseCode::Superseded));
    session.assert_same_world(&[ann, back]);
    let again = session.reconnect(back);
    assert_eq!(session.player(again), session.player(bob));
}

#[test]
fn a_stolen_join_key_is_invalid_after_the_players_first_proposal() {
    let (mut session, ann, _, _) = two_players_and_a_cup();
    let hello = session.client(ann).hello("Thief");
    let thief = session.connect();
    session.send_first(thief, &ClientMessage::Hello(hello));
    assert_eq!(session.closed(thief), Some(CloseCode::Superseded));
    session.assert_same_world(&[ann]);
}

#[test]
fn a_resuming_player_receives_its_last_spawn_counter() {
    let (mut session, _, bob, _) = two_players_and_a_cup();
    session.spawn(bob, 7);
    session.disconnect(bob);
    let back = session.reconnect(bob);
    assert_eq!(session.client(back).welcome().last_spawn_counter, 7);
}

/// Creates a session with Bob and these limits.
fn session_of_bob(limits: Limits) -> (TestSession, ConnectionId) {
    let mut session = TestSession::with(ServerConfig { limits, ..config() });
    let bob = session.join("Bob");
    (session, bob)
}

#[test]
fn a_rate_limited_proposal_is_decided_again_when_resent() {
    let (mut session, bob) = session_of_bob(Limits {
        proposals: RateLimit::new(1, 1),
        ..Limits::DEFAULT
    });
    let cup = session.spawn(bob, 1);
    let seq = session.propose(bob, set(cup, CONFIRMED, Value::Int(1)));
    let rejections = [(seq, session.log_index(), Rejection::TooMany)];
    assert_eq!(session.client(bob).rejected, rejections);
    session.disconnect(bob);
    let back = session.reconnect(bob);
    assert_eq!(session.client(back).welcome().last_seq, ClientSeq(1));
    session.propose_as(back, seq, set(cup, CONFIRMED, Value::Int(1)));
    assert_eq!(session.client(back).rejected, []);
    let node = session.world_of(back).node(cup).unwrap();
    assert_eq!(node.property(CONFIRMED).unwrap().value(), &Value::Int(1));
    session.assert_same_world(&[back]);
}

#[test]
fn a_player_who_may_have_missed_a_rejection_gets_a_snapshot() {
    let (mut session, bob) = session_of_bob(Limits {
        resume_frames_max: 1,
        ..Limits::DEFAULT
    });
    session.spawn(bob, 1);
    for _ in 0..2 {
        session.propose(bob, despawn(NodeId(7)));
    }
    let last = session.client(bob).last_seq;
    session.disconnect(bob);
    let back = session.reconnect(bob);
    let welcome = session.client(back).welcome();
    assert_eq!((welcome.resumed, welcome.last_seq), (false, last));
    session.assert_same_world(&[back]);
}
