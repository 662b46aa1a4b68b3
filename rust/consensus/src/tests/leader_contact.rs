//! Tests which messages count as contact with the leader, and when a silence triggers a campaign.

use synced_protocol::time::Micros;

use crate::{
    codec::{
        AppendEntries, AppendResponse, GroupMessage, Message, SnapshotChunk, SnapshotOffer,
        SnapshotPosition, VoteRequest,
    },
    tests::leader_stickiness::{
        CONTACT, PRE_VOTE, STICKINESS, follower, grants, group_message, heartbeat, request_vote,
    },
    tests::{TestReplica, new_store},
};

#[test]
fn a_stalled_follower_does_not_campaign_before_it_caught_up() {
    let mut replica = follower(2);
    let woken = CONTACT + Micros::from_millis(500);
    assert_eq!(replica.advance(woken), [], "the follower does not campaign");
    assert_eq!(replica.status().leader.map(|leader| leader.0), Some(2));
    // The clock may have jumped, so the promise to the leader still holds for 3.5 ticks.
    for tick in 1..=3 {
        assert_eq!(replica.status().counters.elections_started, 0);
        replica.advance(woken + Micros::from_millis(tick));
    }
    assert_eq!(replica.status().counters.elections_started, 0);
    let later = woken + Micros::from_millis(4);
    replica.advance(later);
    assert_eq!(replica.status().counters.elections_started, 1);
    let mut other = follower(2);
    other.advance(woken);
    assert!(grants(&request_vote(
        &mut other,
        later,
        VoteRequest {
            term: 3,
            ..PRE_VOTE
        }
    )));
}

#[test]
fn repeated_heartbeats_get_the_same_response_with_a_new_timestamp() {
    let mut replica = TestReplica::start(Micros::ZERO);
    let mut response = |sent_at| match replica.receive(CONTACT, 2, &heartbeat(2, sent_at)).pop() {
        Some(Message::HeartbeatResponses(STICKINESS, response)) => {
            (response.sent_at, response.heartbeats)
        }
        other => panic!("{other:?}"),
    };
    let (first, second) = (response(Micros(7)), response(Micros(8)));
    assert_eq!((first.0, second.0), (Micros(7), Micros(8)));
    assert_eq!(first.1, second.1);
}

/// Returns every kind of message that a leader sends. The snapshot offer comes before its chunk.
fn leader_messages() -> Vec<Message> {
    let position = SnapshotPosition { index: 9, term: 2 };
    let append = AppendEntries {
        term: 2,
        previous: (1, 1),
        committed: 1,
        entries: Vec::new(),
    };
    let chunk = SnapshotChunk {
        position,
        number: 5,
        bytes: vec![0].into(),
    };
    vec![
        offer(2),
        group_message(GroupMessage::SnapshotChunk(chunk)),
        group_message(GroupMessage::AppendEntries(append)),
        heartbeat(2, Micros(9)),
    ]
}

fn offer(term: u64) -> Message {
    let offer = SnapshotOffer {
        term,
        position: SnapshotPosition { index: 9, term: 2 },
        chunks: 8,
        bytes: 80,
        members: new_store().snapshot.members.clone(),
    };
    group_message(GroupMessage::SnapshotOffer(offer))
}

/// Delivers a message every three ticks for a while, then stops. Returns the ticks until the
/// replica campaigns, or 0 if it campaigned earlier.
fn ticks_until_campaign(replica: &mut TestReplica, message: &Message) -> usize {
    let campaigns = |replica: &mut TestReplica, now: &mut Micros| {
        *now = *now + Micros(1_000);
        replica.advance(*now);
        replica.status().counters.elections_started > 0
    };
    let mut now = CONTACT;
    for _ in 0..20 {
        if (0..3).any(|_| campaigns(replica, &mut now)) {
            return 0;
        }
        replica.receive(now, 2, message);
    }
    (1..).find(|_| campaigns(replica, &mut now)).unwrap()
}

#[test]
fn every_message_from_the_leader_counts_as_contact() {
    for (position, message) in leader_messages().iter().enumerate() {
        let mut replica = follower(2);
        replica.receive(CONTACT, 2, &leader_messages()[0]);
        let last = CONTACT + Micros(3_000);
        replica.receive(last, 2, message);
        let request = VoteRequest {
            term: 3,
            ..PRE_VOTE
        };
        let responses = request_vote(&mut replica, last + STICKINESS - Micros(1), request);
        assert_eq!(responses, [], "message {position}");
        let mut replica = follower(2);
        replica.receive(CONTACT, 2, &leader_messages()[0]);
        // Silences of three ticks have raised the replica's timeout from five ticks to six.
        assert_eq!(
            ticks_until_campaign(&mut replica, message),
            6,
            "message {position}"
        );
    }
}

#[test]
fn messages_from_a_former_leader_do_not_prevent_a_campaign() {
    let higher_term = AppendResponse {
        term: 3,
        index: 1,
        committed: 1,
        rejected: None,
    };
    for message in leader_messages() {
        let mut replica = follower(2);
        replica.receive(CONTACT, 2, &leader_messages()[0]);
        replica.receive(
            CONTACT,
            3,
            &group_message(GroupMessage::AppendResponse(higher_term)),
        );
        assert_eq!(
            ticks_until_campaign(&mut replica, &message),
            0,
            "{message:?}"
        );
    }
}
