//! Votes and terms survive a restart.

use synced_protocol::time::Micros;

use crate::{
    RaftOutput,
    codec::{GroupMessage, Message, SnapshotOffer, SnapshotPosition, VoteRequest, VoteResponse},
    tests::{
        TestReplica, decode_messages, frame,
        leader_stickiness::{VOTE, group_message},
        server,
    },
};

const NOW: Micros = Micros::from_millis(100);

fn vote_request(term: u64) -> Message {
    group_message(GroupMessage::VoteRequest(VoteRequest { term, ..VOTE }))
}

fn vote_responses(messages: Vec<Message>) -> Vec<VoteResponse> {
    let response = |message| match message {
        Message::Group(_, GroupMessage::VoteResponse(response)) => Some(response),
        _ => None,
    };
    messages.into_iter().filter_map(response).collect()
}

/// Requests a vote; returns the term of each response and whether the vote was granted.
fn request_vote(replica: &mut TestReplica, from: u16, term: u64) -> Vec<(u64, bool)> {
    let responses = vote_responses(replica.receive(NOW, from, &vote_request(term)));
    responses.iter().map(|r| (r.term, !r.rejected)).collect()
}

#[test]
fn a_restarted_replica_does_not_vote_twice_in_a_term() {
    let mut replica = TestReplica::start(Micros::ZERO);
    assert_eq!(request_vote(&mut replica, 2, 5), [(5, true)]);
    let mut replica = TestReplica::restart(replica.stored, Micros::ZERO);
    assert_eq!(request_vote(&mut replica, 3, 5), [(5, false)]);
    assert_eq!(request_vote(&mut replica, 2, 5), [(5, true)], "same vote");
    assert_eq!(request_vote(&mut replica, 3, 4), [], "an earlier term");
}

#[test]
fn a_vote_is_sent_only_after_it_is_stored() {
    let mut replica = TestReplica::start(Micros::ZERO);
    let consensus = &mut replica.consensus;
    consensus
        .receive(NOW, server(2), frame(&vote_request(5)))
        .unwrap();
    let mut written = None;
    while let Some(output) = consensus.poll_output() {
        match output {
            RaftOutput::Send { bytes, .. } => {
                assert_eq!(vote_responses(decode_messages(&bytes)), []);
            }
            RaftOutput::Store(write) => written = Some(write.id),
            RaftOutput::Connect { .. } => {}
        }
    }
    consensus.stored(NOW, written.unwrap());
    assert_eq!(vote_responses(replica.run_outputs(NOW)).len(), 1);
}

#[test]
fn a_replica_campaigns_only_after_its_snapshot_is_stored() {
    let mut replica = TestReplica::start(Micros::ZERO);
    let offer = GroupMessage::SnapshotOffer(SnapshotOffer {
        term: 2,
        position: SnapshotPosition { index: 9, term: 2 },
        chunks: 0,
        bytes: 0,
        members: replica.status().members,
    });
    for message in [offer, GroupMessage::TimeoutNow { term: 2 }] {
        let bytes = frame(&group_message(message));
        replica.consensus.receive(NOW, server(2), bytes).unwrap();
    }
    (100..200).for_each(|ms| replica.consensus.advance(Micros::from_millis(ms)));
    assert_eq!(replica.status().counters.elections_started, 0);
    (200..300).for_each(|ms| drop(replica.advance(Micros::from_millis(ms))));
    assert!(replica.status().counters.elections_started > 0);
}
