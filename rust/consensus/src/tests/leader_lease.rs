//! Tests when a leader acquires its lease, and how long the lease lasts.

use synced_protocol::{id::GroupId, limits::PART_BYTES, time::Micros};

use crate::{
    RaftRole,
    codec::{
        AppendResponse, GroupMessage, Heartbeat, HeartbeatBatch, Message, VoteRequest, VoteResponse,
    },
    tests::leader_stickiness::{PRE_VOTE, STICKINESS, VOTE, grants, group_message, request_vote},
    tests::{TestReplica, frame, server},
};

/// Returns a leader that can serve requests, and the current time.
pub(super) fn serving_leader() -> (TestReplica, Micros) {
    let (mut replica, mut now) = (TestReplica::start(Micros::ZERO), Micros::ZERO);
    while replica.status().role != RaftRole::Leader {
        now = now + Micros(1_000);
        replica.advance(now);
        for pre_vote in [true, false] {
            let term = replica.status().term.0 + u64::from(pre_vote);
            let response = VoteResponse {
                pre_vote,
                rejected: false,
                term,
                committed: (0, 0),
            };
            replica.receive(now, 2, &group_message(GroupMessage::VoteResponse(response)));
        }
    }
    let status = replica.status();
    let response = AppendResponse {
        term: status.term.0,
        index: status.last.0,
        committed: 1,
        rejected: None,
    };
    replica.receive(
        now,
        2,
        &group_message(GroupMessage::AppendResponse(response)),
    );
    assert_eq!(replica.status().committed, status.last);
    (replica, now)
}

fn respond_to_heartbeat(
    replica: &mut TestReplica,
    now: Micros,
    from: u16,
    term: u64,
    sent_at: Micros,
) {
    respond_with_stickiness(replica, now, from, term, STICKINESS, sent_at);
}

fn respond_with_stickiness(
    replica: &mut TestReplica,
    now: Micros,
    from: u16,
    term: u64,
    stickiness: Micros,
    sent_at: Micros,
) {
    let heartbeat = Heartbeat {
        group: GroupId(0),
        term,
        committed: 1,
    };
    let responses = HeartbeatBatch {
        sent_at,
        heartbeats: vec![heartbeat],
    };
    replica.receive(
        now,
        from,
        &Message::HeartbeatResponses(stickiness, responses),
    );
}

/// Returns the time at which the lease expires.
fn lease(replica: &TestReplica, now: Micros) -> Micros {
    let holds = |at: &Micros| replica.consensus.holds_lease(GroupId(0), *at);
    let moments = (0..70_000).map(|later| now + Micros(later));
    let until = moments.clone().find(|at| !holds(at)).unwrap();
    assert!(!moments.skip_while(|at| *at < until).any(|at| holds(&at)));
    until
}

/// Duration of a lease: leader stickiness minus 1/100 for clock drift.
const LEASE: Micros = Micros(STICKINESS.0 - STICKINESS.0 / 100);

#[test]
fn a_lease_starts_when_the_acknowledged_heartbeat_was_sent() {
    let (mut replica, before) = serving_leader();
    let (term, due) = (replica.status().term.0, before + Micros(1_000));
    assert_eq!(lease(&replica, due), due, "no lease without a heartbeat");
    let messages = replica.advance(due);
    let times: Vec<Micros> = messages
        .iter()
        .filter_map(|message| match message {
            Message::Heartbeats(_, heartbeats) => Some(heartbeats.sent_at),
            _ => None,
        })
        .collect();
    assert_eq!(times, [due, due]);
    let late = due + Micros(3_000);
    respond_to_heartbeat(&mut replica, late, 2, term, due);
    assert_eq!(lease(&replica, late), due + LEASE);
}

#[test]
fn duplicated_or_reordered_responses_do_not_change_the_lease() {
    let (mut replica, now) = serving_leader();
    let term = replica.status().term.0;
    let (first, second) = (now + Micros(1_000), now + Micros(2_000));
    let late = now + Micros(2_500);
    for sent_at in [first, second, first, second, first] {
        respond_to_heartbeat(&mut replica, late, 2, term, sent_at);
    }
    assert_eq!(lease(&replica, late), second + LEASE);
}

#[test]
fn invalid_responses_give_no_lease() {
    let (mut replica, now) = serving_leader();
    let (term, sent_at) = (replica.status().term.0, now + Micros(1_000));
    respond_to_heartbeat(&mut replica, sent_at, 2, term - 1, sent_at);
    respond_to_heartbeat(&mut replica, sent_at, 2, term, sent_at + Micros(1));
    respond_to_heartbeat(&mut replica, sent_at, 9, term, sent_at);
    assert_eq!(lease(&replica, sent_at), sent_at);
    respond_to_heartbeat(&mut replica, sent_at, 2, term, sent_at);
    assert_eq!(lease(&replica, sent_at), sent_at + LEASE);
    respond_to_heartbeat(&mut replica, sent_at, 3, term + 1, sent_at);
    assert_eq!(lease(&replica, sent_at), sent_at, "there is a later term");
}

#[test]
fn a_lease_never_exceeds_the_maximum_leader_stickiness() {
    let (mut replica, now) = serving_leader();
    let (term, sent_at) = (replica.status().term.0, now + Micros(1_000));
    respond_with_stickiness(&mut replica, sent_at, 2, term, Micros(2_000), sent_at);
    assert_eq!(lease(&replica, sent_at), sent_at + Micros(1_980));
    respond_with_stickiness(&mut replica, sent_at, 3, term, Micros(1_000_000), sent_at);
    assert_eq!(lease(&replica, sent_at), sent_at + Micros(62_865));
}

#[test]
fn a_leader_ignores_vote_requests_except_in_a_leader_transfer() {
    for request in [VOTE, PRE_VOTE] {
        let (mut replica, now) = serving_leader();
        let (term, at) = (replica.status().term.0, now + Micros::from_millis(15));
        let request = VoteRequest {
            term: term + 1,
            ..request
        };
        assert_eq!(request_vote(&mut replica, at, request), []);
        assert_eq!(
            (replica.status().role, replica.status().term.0),
            (RaftRole::Leader, term)
        );
        let leader_transfer = VoteRequest {
            leader_transfer: true,
            ..request
        };
        assert!(grants(&request_vote(&mut replica, at, leader_transfer)));
    }
}

/// Heartbeats are due at the moment when a follower's progress report triggers the sending of all
/// its missing entries.
#[test]
fn heartbeats_are_sent_before_all_other_messages() {
    let (mut replica, now) = serving_leader();
    let (term, last) = (replica.status().term.0, replica.status().last.0);
    for _ in 0..20 {
        let data = vec![1; PART_BYTES];
        replica.consensus.propose(GroupId(0), data.into()).unwrap();
    }
    replica.run_outputs(now);
    let response = AppendResponse {
        term,
        index: last,
        committed: 1,
        rejected: None,
    };
    let response = frame(&group_message(GroupMessage::AppendResponse(response)));
    let due = now + Micros(1_000);
    replica.consensus.advance(due);
    replica.consensus.receive(due, server(3), response).unwrap();
    let messages = replica.advance(due + Micros(1_000));
    let is_heartbeat = |message: &Message| matches!(message, Message::Heartbeats(..));
    let heartbeats = messages
        .iter()
        .take_while(|message| is_heartbeat(message))
        .count();
    let appends = messages
        .iter()
        .filter(|message| !is_heartbeat(message))
        .count();
    assert!(appends > 5, "{appends} to the follower that lags");
    assert_eq!(
        heartbeats + appends,
        messages.len(),
        "heartbeats come first"
    );
    assert_eq!(heartbeats, 4, "two to each follower");
}
