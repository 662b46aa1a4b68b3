//! Tests a leader whose follower rejects an entry that it has acknowledged.

use bytes::Bytes;
use synced_protocol::{id::GroupId, time::Micros};

use crate::{
    codec::{AppendResponse, GroupMessage, Message},
    tests::{TestReplica, leader_lease::serving_leader, leader_stickiness::group_message, server},
};

/// Returns a leader that probes server 2, which has acknowledged the whole log. Server 3 is away.
fn probing_leader() -> (TestReplica, Micros) {
    let (mut leader, now) = serving_leader();
    leader.consensus.peer_down(now, server(3));
    leader.consensus.peer_down(now, server(2));
    leader.consensus.peer_up(now, server(2));
    leader.run_outputs(now);
    (leader, now)
}

/// Accepts or rejects the last entry. Returns the index before each batch that the leader sends.
fn respond(leader: &mut TestReplica, now: Micros, rejected: Option<(u64, u64)>) -> Vec<u64> {
    let status = leader.status();
    let response = GroupMessage::AppendResponse(AppendResponse {
        term: status.term.0,
        index: status.last.0,
        committed: 0,
        rejected,
    });
    previous_indexes(&leader.receive(now, 2, &group_message(response)))
}

fn previous_indexes(messages: &[Message]) -> Vec<u64> {
    let previous = |message: &Message| match message {
        Message::Group(_, GroupMessage::AppendEntries(append)) => Some(append.previous.0),
        _ => None,
    };
    messages.iter().filter_map(previous).collect()
}

#[test]
fn acknowledged_entries_are_not_sent_again() {
    let (mut leader, now) = probing_leader();
    assert_eq!(respond(&mut leader, now, Some((1, 1))), [0_u64; 0]);
}

#[test]
fn replication_continues_after_a_rejection_that_points_below_the_log() {
    let (mut leader, now) = probing_leader();
    let matched = leader.status().last.0;
    respond(&mut leader, now, Some((0, 0)));
    respond(&mut leader, now, None);
    leader
        .consensus
        .propose(GroupId(0), Bytes::from_static(b"next"))
        .unwrap();
    assert_eq!(previous_indexes(&leader.advance(now)), [matched]);
}
