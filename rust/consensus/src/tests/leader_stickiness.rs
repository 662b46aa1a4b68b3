//! Tests leader stickiness, on which the leader lease depends: a replica grants no votes for a
//! while after contact with a leader.

use std::assert_matches;

use synced_protocol::{id::GroupId, time::Micros};

use crate::{
    codec::{
        AppendEntries, AppendResponse, GroupMessage, Heartbeat, HeartbeatBatch, Message,
        VoteRequest, VoteResponse,
    },
    config::TICK,
    tests::TestReplica,
};

/// The time at which the follower receives the leader's heartbeat.
pub(crate) const CONTACT: Micros = Micros::from_millis(100);
/// Five ticks minus half a tick.
pub(crate) const STICKINESS: Micros = Micros(4_500);

/// The last instant of leader stickiness, and the first instant after it.
const LAST: Micros = Micros(CONTACT.0 + STICKINESS.0 - 1);
const AFTER: Micros = Micros(CONTACT.0 + STICKINESS.0);

pub(crate) fn group_message(message: GroupMessage) -> Message {
    Message::Group(GroupId(0), message)
}

pub(crate) fn heartbeat(term: u64, sent_at: Micros) -> Message {
    let heartbeat = Heartbeat {
        group: GroupId(0),
        term,
        committed: 1,
    };
    let batch = HeartbeatBatch {
        sent_at,
        heartbeats: vec![heartbeat],
    };
    Message::Heartbeats(TICK, batch)
}

pub(crate) const VOTE: VoteRequest = VoteRequest {
    pre_vote: false,
    leader_transfer: false,
    term: 0,
    last: (9, 9),
    committed: (1, 1),
};
pub(crate) const PRE_VOTE: VoteRequest = VoteRequest {
    pre_vote: true,
    ..VOTE
};
const LEADER_TRANSFER: VoteRequest = VoteRequest {
    leader_transfer: true,
    ..VOTE
};

pub(crate) fn request_vote(
    replica: &mut TestReplica,
    now: Micros,
    request: VoteRequest,
) -> Vec<Message> {
    replica.receive(now, 3, &group_message(GroupMessage::VoteRequest(request)))
}

pub(crate) fn grants(messages: &[Message]) -> bool {
    let is_grant = |message: &Message| match message {
        Message::Group(_, GroupMessage::VoteResponse(response)) => !response.rejected,
        _ => false,
    };
    messages.iter().any(is_grant)
}

/// Returns a follower that has received a heartbeat from server 2 in this term.
pub(crate) fn follower(term: u64) -> TestReplica {
    let mut replica = TestReplica::start(Micros::ZERO);
    let messages = replica.receive(CONTACT, 2, &heartbeat(term, Micros(7)));
    assert_matches!(
        &messages[..],
        [Message::HeartbeatResponses(STICKINESS, responses)] if responses.sent_at == Micros(7)
    );
    replica
}

/// Asserts that no vote is granted until leader stickiness ends, and that a vote in `term` is
/// granted afterward.
fn assert_sticks_to_leader(start: impl Fn() -> TestReplica, term: u64) {
    for request in [VOTE, PRE_VOTE] {
        for term in [term - 1, term, term + 1] {
            let (mut replica, request) = (start(), VoteRequest { term, ..request });
            let before = replica.status();
            assert_eq!(request_vote(&mut replica, LAST, request), [], "{request:?}");
            let after = replica.status();
            assert_eq!((before.term, before.vote), (after.term, after.vote));
            assert!(after.counters.vote_requests_ignored > before.counters.vote_requests_ignored);
        }
        let next = VoteRequest { term, ..request };
        assert!(grants(&request_vote(&mut start(), AFTER, next)), "{next:?}");
    }
}

#[test]
fn a_follower_grants_no_vote_until_leader_stickiness_ends() {
    assert_sticks_to_leader(|| follower(2), 3);
}

#[test]
fn an_early_pre_vote_is_granted_later_unless_the_leader_makes_contact() {
    for has_contact in [false, true] {
        let mut replica = follower(2);
        let early = CONTACT + TICK;
        let request = VoteRequest {
            term: 3,
            ..PRE_VOTE
        };
        assert_eq!(request_vote(&mut replica, early, request), []);
        if has_contact {
            replica.receive(early + TICK, 2, &heartbeat(2, Micros(8)));
        }
        assert!(!grants(&replica.advance(LAST)));
        assert_eq!(grants(&replica.advance(AFTER)), !has_contact);
        assert!(!grants(&replica.advance(AFTER + TICK + TICK)));
    }
}

#[test]
fn a_higher_term_does_not_end_leader_stickiness() {
    let response = AppendResponse {
        term: 5,
        index: 1,
        committed: 1,
        rejected: None,
    };
    let rejection = VoteResponse {
        pre_vote: true,
        rejected: true,
        term: 5,
        committed: (1, 1),
    };
    for message in [
        GroupMessage::AppendResponse(response),
        GroupMessage::VoteResponse(rejection),
    ] {
        let higher_term = || {
            let mut replica = follower(2);
            replica.receive(CONTACT, 3, &group_message(message.clone()));
            assert_eq!(
                (
                    replica.status().term.0,
                    replica.status().leader,
                    replica.status().vote
                ),
                (5, None, None)
            );
            replica
        };
        // In the new term, the replica has not voted and knows no leader.
        assert_sticks_to_leader(higher_term, 5);
        assert_sticks_to_leader(higher_term, 6);
    }
}

#[test]
fn messages_from_a_former_leader_do_not_renew_stickiness() {
    let append = AppendEntries {
        term: 2,
        previous: (1, 1),
        committed: 1,
        entries: Vec::new(),
    };
    for message in [
        heartbeat(2, Micros(8)),
        group_message(GroupMessage::AppendEntries(append.clone())),
    ] {
        let contacted_by_both = || {
            let mut replica = follower(3);
            let messages = replica.receive(LAST - Micros(1), 3, &message);
            assert!(
                !messages
                    .iter()
                    .any(|m| matches!(m, Message::HeartbeatResponses(..)))
            );
            replica
        };
        assert_sticks_to_leader(contacted_by_both, 4);
    }
}

#[test]
fn the_response_to_a_repeated_heartbeat_echoes_its_timestamp() {
    let mut replica = follower(2);
    replica.receive(CONTACT, 2, &heartbeat(2, Micros(1_007)));
    for sent_at in [Micros(7), Micros(1_007), Micros(7)] {
        let messages = replica.receive(CONTACT + Micros(2_000), 2, &heartbeat(2, sent_at));
        assert_matches!(
            &messages[..],
            [Message::HeartbeatResponses(STICKINESS, responses)] if responses.sent_at == sent_at
        );
    }
}

#[test]
fn a_restarted_replica_grants_no_vote_until_stickiness_ends() {
    // This is the longest promise not to vote that the replica may have made before the restart.
    let longest = Micros(63_500);
    let restarted = || TestReplica::restart(follower(2).stored, LAST - (longest - Micros(1)));
    assert_eq!(restarted().status().leader, None);
    assert_sticks_to_leader(restarted, 3);
}

#[test]
fn followers_elect_the_transferee_at_once() {
    let request = VoteRequest {
        term: 3,
        ..LEADER_TRANSFER
    };
    assert!(grants(&request_vote(&mut follower(2), CONTACT, request)));
    let late = VoteRequest {
        term: 2,
        ..LEADER_TRANSFER
    };
    let mut voted = follower(2);
    assert!(grants(&request_vote(
        &mut voted,
        AFTER,
        VoteRequest { term: 3, ..VOTE }
    )));
    assert!(
        !grants(&request_vote(&mut voted, AFTER, late)),
        "an earlier term"
    );
    assert_eq!(voted.status().term.0, 3);
}

#[test]
fn a_timeout_now_message_is_accepted_only_from_the_current_leader() {
    let timeout_now = |term| group_message(GroupMessage::TimeoutNow { term });
    let campaigns = |replica: &mut TestReplica, from, message| {
        let messages = replica.receive(CONTACT, from, &message);
        let is_request = |message: &Message| match message {
            Message::Group(_, GroupMessage::VoteRequest(request)) => {
                request.leader_transfer && request.term == 3
            }
            _ => false,
        };
        assert_eq!(
            messages.len(),
            2 * usize::from(messages.iter().any(is_request))
        );
        !messages.is_empty()
    };
    assert!(campaigns(&mut follower(2), 2, timeout_now(2)));
    assert!(
        !campaigns(&mut follower(2), 3, timeout_now(2)),
        "a follower"
    );
    assert!(
        !campaigns(&mut follower(2), 2, timeout_now(1)),
        "an earlier term"
    );
    assert!(
        !campaigns(&mut follower(2), 2, timeout_now(3)),
        "a later term"
    );
    let mut restarted = TestReplica::restart(follower(2).stored, CONTACT);
    assert!(
        !campaigns(&mut restarted, 2, timeout_now(2)),
        "the leader is unknown after a restart"
    );
    let mut transferee = follower(2);
    assert!(campaigns(&mut transferee, 2, timeout_now(2)));
    assert!(
        !campaigns(&mut transferee, 2, timeout_now(2)),
        "already a candidate"
    );
}
