//! The memory that players can make a server allocate is bounded, and is freed when they leave.

use allocation_counter::measure;
use synced_protocol::{
    id::{ClientSeq, NodeId},
    limits::MAX_PROPOSAL_FRAMES_IN_FLIGHT,
    link::{CloseCode, ConnectionId},
    message::ClientMessage,
    mutation::{Limit, Mutation, Rejection},
    time::Micros,
    value::Value,
};
use synced_server_core::config::{NETWORK_CHANGES, UNDECIDED_PROPOSALS_MAX, WAITING_PROPOSALS_MAX};
use synced_testbed::builders::call;

use crate::common::{TestSession, config, messages::*, raft_config, setups::*};

const STRANGER: [u8; 4] = [192, 0, 2, 1];
const MISSING: NodeId = NodeId(1);

/// Returns a 32 KB proposal that is rejected when it is applied, so that no client stores it.
fn large() -> Mutation {
    call(
        MISSING,
        "say",
        vec![Value::PackedByteArray(vec![7; 16_000]); 2],
    )
}

fn nulls(count: usize) -> Value {
    Value::Array(vec![Value::Nil; count])
}

/// Proposes a despawn every half millisecond until the connection is closed. Returns the number of
/// proposals.
fn propose_until_closed(session: &mut TestSession, id: ConnectionId) -> usize {
    let is_closed = |_: &usize| {
        session.propose(id, despawn(MISSING));
        session.advance(Micros(500));
        session.closed(id).is_some()
    };
    (1..2 * UNDECIDED_PROPOSALS_MAX).find(is_closed).unwrap()
}

#[test]
fn proposal_memory_is_limited_per_address_and_freed_when_the_players_leave() {
    let mut session = TestSession::new();
    let ann = session.join_from([192, 0, 2, 2], "Ann");
    let strangers: Vec<_> = (0..16)
        .map(|_| session.join_from(STRANGER, "Mal"))
        .collect();
    let flood = measure(|| {
        for _ in 0..100 {
            for id in &strangers {
                session.propose(*id, large());
            }
            session.advance(Micros::from_millis(10));
        }
    });
    let share = i64::from(NETWORK_CHANGES.burst);
    assert!(flood.bytes_current < share * 3 / 2, "{flood:?}");
    let cup = session.spawn(ann, 1);
    assert!(session.world_of(ann).node(cup).is_some());
    let leaving = measure(|| {
        let (leavers, lost) = strangers.split_at(8);
        for id in leavers {
            session.send(*id, &ClientMessage::Leave);
        }
        lost.iter().for_each(|id| session.disconnect(*id));
    });
    assert!(leaving.bytes_current < -share * 9 / 10, "{leaving:?}");
}

#[test]
fn paced_and_throttled_proposals_are_answered_once_and_in_order() {
    let mut session = TestSession::new();
    let mal = session.join_from(STRANGER, "Mal");
    for _ in 0..400 {
        session.propose(mal, large());
        session.advance(Micros::from_millis(4));
    }
    session.advance(Micros::from_secs(20));
    let rejected = &session.client(mal).rejected;
    assert!(
        rejected
            .iter()
            .map(|rejected| rejected.0)
            .eq((1..=400).map(ClientSeq))
    );
    let throttled = rejected
        .iter()
        .filter(|rejected| rejected.2 == Rejection::TooMany);
    assert!((100..140).contains(&throttled.count()));
}

#[test]
fn a_client_that_ignores_the_window_of_proposals_is_disconnected() {
    let mut paced = TestSession::new();
    let mal = paced.join_from(STRANGER, "Mal");
    for _ in 0..200 {
        paced.propose(mal, large());
    }
    let sent = propose_until_closed(&mut paced, mal);
    assert!(sent.abs_diff(WAITING_PROPOSALS_MAX) < 200, "{sent}");
    assert_eq!(paced.closed(mal), Some(CloseCode::Flooding));

    let mut stalled = TestSession::with_slow_disk(config(), raft_config());
    let mal = stalled.join("Mal");
    stalled.commit(10);
    let sent = propose_until_closed(&mut stalled, mal);
    assert_eq!(sent, UNDECIDED_PROPOSALS_MAX + 1);
    assert_eq!(stalled.closed(mal), Some(CloseCode::Flooding));
}

#[test]
fn a_stalled_log_accepts_only_one_window_of_large_proposals_per_player() {
    let mut session = TestSession::with_slow_disk(config(), raft_config());
    let mal = session.join("Mal");
    session.commit(10);
    for _ in 0..MAX_PROPOSAL_FRAMES_IN_FLIGHT + 50 {
        session.propose(mal, large());
        session.advance(Micros::from_millis(2));
    }
    let throttled = session.stats().counters.proposals_throttled;
    assert!((40..=50).contains(&throttled), "{throttled}");
}

#[test]
fn proposals_with_short_encodings_are_limited_and_paced_by_memory_use() {
    let mut session = TestSession::new();
    let (ann, mal) = (session.join("Ann"), session.join_from(STRANGER, "Mal"));
    let cup = session.spawn(ann, 1);
    let received = session.client(ann).commits.len();
    session.propose(mal, call(cup, "say", vec![nulls(30_000); 3]));
    let reason = Rejection::TooLarge(Limit::MutationBytes);
    assert_eq!(session.client(mal).rejected[0].2, reason);
    session.advance(Micros::from_secs(1));
    for _ in 0..20 {
        session.propose(mal, call(cup, "say", vec![nulls(6_000)]));
    }
    assert_eq!(session.client(ann).commits.len(), received + 4);
    session.propose(mal, call(cup, "say", vec![nulls(60_000)]));
    assert_disconnected(session, ann, mal, CloseCode::Malformed);
}

#[test]
fn large_live_values_reach_late_joiners_and_the_log() {
    let (mut session, ann, mal) = session();
    let cups: Vec<_> = (1..=300)
        .map(|counter| session.spawn(mal, counter))
        .collect();
    let value = Value::Array(vec![Value::Dictionary(Vec::new()); 27]);
    for (sequence, cup) in (0..).zip(&cups) {
        session.advance(Micros::from_millis(1));
        let values = [(*cup, LIVE, value.clone())];
        session.send_datagram(mal, live(sequence, session.session_time(), &values));
    }
    let newcomer = session.join("Bob");
    session.advance(Micros::from_millis(100));
    assert_eq!(session.client(newcomer).live.len(), cups.len());
    session.send(mal, &ClientMessage::Leave);
    session.assert_same_world(&[ann, newcomer]);
    for cup in cups {
        let property = session.world_of(ann).node(cup).unwrap().property(LIVE);
        assert_eq!(property.unwrap().value(), &value);
    }
}
