//! Tests how soon a candidate campaigns again.

use synced_protocol::time::Micros;

use super::leader_stickiness::{CONTACT, VOTE, follower, group_message, request_vote};
use crate::{
    codec::{GroupMessage, VoteRequest, VoteResponse},
    config::{ELECTION_TICKS, TICK},
    tests::TestReplica,
};

/// Advances until the replica asks for pre-votes, and returns that time.
fn until_campaign(replica: &mut TestReplica, mut now: Micros) -> Micros {
    let campaigns = |replica: &TestReplica| replica.status().counters.elections_started;
    let before = campaigns(replica);
    while campaigns(replica) == before {
        now = now + TICK;
        replica.advance(now);
    }
    now
}

/// Returns the ticks from winning a pre-vote to the next campaign.
fn ticks_to_retry(has_rival: bool) -> u64 {
    let mut replica = follower(2);
    let start = until_campaign(&mut replica, CONTACT);
    let grant = GroupMessage::VoteResponse(VoteResponse {
        pre_vote: true,
        rejected: false,
        term: 3,
        committed: (0, 0),
    });
    replica.receive(start, 2, &group_message(grant));
    assert_eq!(replica.status().term.0, 3);
    if has_rival {
        request_vote(&mut replica, start, VoteRequest { term: 3, ..VOTE });
    }
    until_campaign(&mut replica, start).since(start).0 / TICK.0
}

#[test]
fn the_first_ranked_of_two_candidates_does_not_wait_for_its_timeout() {
    assert_eq!(ticks_to_retry(false), u64::from(ELECTION_TICKS));
    assert_eq!(ticks_to_retry(true), 1);
}
