//! Golden bytes, round trips and malformed input of the message format.

use std::assert_matches;

use proptest::{collection::vec, option, prelude::*};
use synced_protocol::{
    id::{LogIndex, ReplicaId, ServerId, Term},
    limits::MAX_FRAME_BYTES,
    peer::PeerAddress,
    store::{EntryKind, MemberAddress, Members, RaftEntry},
    time::Micros,
};

use super::{membership::MAX_REPLICAS, replication::MAX_APPEND_ENTRIES, *};

fn encoded(message: &Message) -> Vec<u8> {
    let mut out = Vec::new();
    message.put(&mut out);
    out
}

fn decoded(bytes: &[u8]) -> Result<Message, DecodeError> {
    let frame = Bytes::copy_from_slice(bytes);
    let mut reader = Reader::new(&frame);
    let message = Message::read(&mut reader, &frame)?;
    reader.finish().map(|()| message)
}

fn group_message(message: GroupMessage) -> Message {
    Message::Group(GroupId(300), message)
}

fn entry(index: u64, term: u64, data: &'static [u8]) -> RaftEntry {
    let data = Bytes::from_static(data);
    RaftEntry {
        index: LogIndex(index),
        term: Term(term),
        kind: EntryKind::Normal,
        data,
    }
}

fn replica(server: u16, incarnation: u32) -> ReplicaId {
    ReplicaId::new(ServerId(server), incarnation)
}

fn member(server: u16) -> MemberAddress {
    let address = PeerAddress {
        server: ServerId(server),
        address: "h:1".to_owned(),
    };
    MemberAddress {
        peer: address,
        players: "h:2".to_owned(),
    }
}

fn assert_golden(message: &Message, bytes: &[u8]) {
    assert_eq!(encoded(message), bytes, "{message:?}");
    assert_eq!(decoded(bytes).as_ref(), Ok(message));
}

#[test]
fn election_and_replication_messages_match_golden_bytes() {
    let append = AppendEntries {
        term: 5,
        previous: (129, 4),
        committed: 128,
        entries: vec![entry(130, 4, b"ab"), entry(131, 5, b"")],
    };
    assert_golden(
        &group_message(GroupMessage::AppendEntries(append)),
        b"\x01\xac\x02\x05\x81\x01\x04\x80\x01\x02\x00\x04\x02ab\x00\x05\x00",
    );
    let response = AppendResponse {
        term: 5,
        index: 9,
        committed: 7,
        rejected: Some((3, 2)),
    };
    assert_golden(
        &group_message(GroupMessage::AppendResponse(response)),
        b"\x02\xac\x02\x05\x09\x07\x01\x03\x02",
    );
    let request = VoteRequest {
        pre_vote: true,
        leader_transfer: true,
        term: 6,
        last: (9, 5),
        committed: (7, 4),
    };
    assert_golden(
        &group_message(GroupMessage::VoteRequest(request)),
        b"\x03\xac\x02\x03\x06\x09\x05\x07\x04",
    );
    let vote = VoteResponse {
        pre_vote: false,
        rejected: true,
        term: 6,
        committed: (7, 4),
    };
    assert_golden(
        &group_message(GroupMessage::VoteResponse(vote)),
        b"\x04\xac\x02\x04\x06\x07\x04",
    );
    assert_golden(
        &group_message(GroupMessage::TimeoutNow { term: 6 }),
        b"\x05\xac\x02\x06",
    );
    assert_golden(
        &group_message(GroupMessage::Committed {
            term: 6,
            index: 300,
        }),
        b"\x0b\xac\x02\x06\xac\x02",
    );
    let (term, tick, sent_at) = (6, Micros(1_000), Micros(0x0102_0304_0506_0708));
    assert_golden(
        &group_message(GroupMessage::Fortify { term, tick }),
        b"\x0d\xac\x02\x06\xe8\x07",
    );
    assert_golden(
        &group_message(GroupMessage::FortifyResponse { term, epoch: 3 }),
        b"\x0e\xac\x02\x06\x03",
    );
    assert_golden(
        &group_message(GroupMessage::Defortify { term }),
        b"\x0f\xac\x02\x06",
    );
    assert_golden(
        &Message::Ping { sent_at, tick },
        b"\x10\x08\x07\x06\x05\x04\x03\x02\x01\xe8\x07",
    );
    assert_golden(
        &Message::Pong {
            sent_at,
            stickiness: tick,
            epoch: 3,
        },
        b"\x11\x08\x07\x06\x05\x04\x03\x02\x01\xe8\x07\x03",
    );
    let heartbeats = HeartbeatBatch {
        sent_at,
        heartbeats: vec![Heartbeat {
            group: GroupId(1),
            term: 2,
            committed: 300,
        }],
    };
    let body = b"\x08\x07\x06\x05\x04\x03\x02\x01\x01\x01\x02\xac\x02";
    assert_golden(
        &Message::Heartbeats(Micros(1_000), heartbeats.clone()),
        &[b"\x06\xe8\x07", &body[..]].concat(),
    );
    assert_golden(
        &Message::HeartbeatResponses(Micros(4_500), heartbeats),
        &[b"\x07\x94\x23", &body[..]].concat(),
    );
}

#[test]
fn snapshot_and_membership_messages_match_golden_bytes() {
    let position = SnapshotPosition { index: 9, term: 2 };
    let members = Members {
        voters: vec![replica(1, 0)],
        outgoing: vec![replica(2, 0)],
        learners: vec![replica(3, 258)],
        learners_next: vec![replica(2, 0)],
        auto_leave: false,
        addresses: vec![member(1)],
    };
    let offer = SnapshotOffer {
        term: 5,
        position,
        chunks: 2,
        bytes: 300,
        members,
    };
    assert_golden(
        &group_message(GroupMessage::SnapshotOffer(offer)),
        b"\x08\xac\x02\x05\x09\x02\x02\xac\x02\
          \x01\0\0\0\0\x01\0\0\0\x01\0\0\0\0\x02\0\0\0\x01\x02\x01\0\0\x03\0\0\0\x01\0\0\0\0\x02\
          \0\0\0\
          \x00\x01\x01\x00\x03h:1\x03h:2",
    );
    let chunk = SnapshotChunk {
        position,
        number: 1,
        bytes: Bytes::from_static(b"abc"),
    };
    assert_golden(
        &group_message(GroupMessage::SnapshotChunk(chunk)),
        b"\x09\xac\x02\x09\x02\x01\x03abc",
    );
    let response = SnapshotResponse {
        position,
        received: 2,
    };
    assert_golden(
        &group_message(GroupMessage::SnapshotResponse(response)),
        b"\x0a\xac\x02\x09\x02\x02",
    );
    let steps = vec![
        (MembershipStep::AddVoter, replica(4, 1)),
        (MembershipStep::AddLearner, replica(5, 0)),
        (MembershipStep::Remove, replica(6, 0)),
    ];
    let change = MembershipChange {
        joint: true,
        steps,
        addresses: vec![member(4)],
    };
    let bytes = b"\x01\x03\x00\x01\0\0\0\x04\0\0\0\x01\0\0\0\0\x05\0\0\0\x02\0\0\0\0\x06\0\0\0\
                  \x01\x04\x00\x03h:1\x03h:2";
    assert_eq!(change.encode(), &bytes[..]);
    assert_eq!(MembershipChange::decode(bytes), Ok(change));
}

#[test]
fn header_and_hello_match_golden_bytes() {
    let header = Header {
        version: 1,
        from: 0x0403_0201,
        to: 0x0807_0605,
    };
    let mut out = Vec::new();
    header.put(&mut out);
    assert_eq!(out, [1, 1, 2, 3, 4, 5, 6, 7, 8]);
    let ours = PeerVersions { min: 1, max: 2 };
    let read = |bytes: &[u8]| Preamble::read(&mut Reader::new(bytes), ours);
    assert_eq!(read(&out), Ok(Preamble::Messages(header)));
    let hello = PeerHello {
        versions: PeerVersions { min: 1, max: 3 },
        from: 0x0403_0201,
        wants_reply: true,
        is_joining: false,
    };
    assert_eq!(hello.encode(), [0, 1, 3, 1, 2, 3, 4, 1, 0]);
    assert_eq!(read(&hello.encode()), Ok(Preamble::Hello(hello)));
    for wrong in [
        &[0, 2, 1, 0, 0, 0, 0, 0, 0][..],
        &[0, 0, 1, 0, 0, 0, 0, 0, 0],
        &[3, 0, 0, 0, 0, 0, 0, 0, 0],
    ] {
        assert!(read(wrong).is_err(), "{wrong:?}");
    }
}

#[test]
fn invalid_messages_are_rejected() {
    let zero_term = b"\x05\x00\x00";
    let snapshot_at_nothing = b"\x09\x00\x00\x02\x01\x00";
    let entry_of_a_later_term = b"\x01\x00\x05\x01\x01\x01\x01\x00\x06\x00";
    let entry_of_an_earlier_term = b"\x01\x00\x05\x01\x03\x01\x01\x00\x02\x00";
    let append_to_no_entry = b"\x01\x00\x05\x00\x00\x01\x00";
    let append_to_an_entry_of_a_later_term = b"\x01\x00\x05\x01\x06\x01\x00";
    let members_that_cannot_be = b"\x01\x00\x05\x01\x01\x01\x01\x01\x05\x01\x07";
    for bytes in [
        &zero_term[..],
        snapshot_at_nothing,
        entry_of_a_later_term,
        entry_of_an_earlier_term,
        append_to_no_entry,
        append_to_an_entry_of_a_later_term,
        members_that_cannot_be,
        b"\x0b\x00",
        b"",
    ] {
        assert!(decoded(bytes).is_err(), "{bytes:?}");
    }
}

#[test]
fn lists_and_chunks_over_their_limits_are_rejected() {
    let too_long = |bytes: &[u8]| matches!(decoded(bytes), Err(DecodeError::TooLong { .. }));
    let count = |mut bytes: Vec<u8>, count| {
        synced_protocol::bytes_io::put_varint(&mut bytes, count);
        bytes
    };
    assert!(too_long(&count(
        vec![1, 0, 5, 1, 1, 1],
        MAX_APPEND_ENTRIES + 1
    )));
    assert!(too_long(&count(
        vec![1, 0, 5, 1, 1, 1, 1, 0, 5],
        MAX_FRAME_BYTES + 1
    )));
    assert!(too_long(&count(
        vec![6, 0, 0, 0, 0, 0, 0, 0, 0, 0],
        MAX_HEARTBEATS + 1
    )));
    assert!(too_long(&count(vec![9, 0, 1, 1, 0], MAX_FRAME_BYTES + 1)));
    assert!(too_long(&count(vec![10, 0, 1, 1], MAX_SNAPSHOT_CHUNKS + 1)));
}

#[test]
fn members_and_snapshots_over_their_limits_are_rejected() {
    let offer = |bytes, voters: usize| {
        let voters = (1..=voters)
            .map(|server| replica(u16::try_from(server).unwrap(), 0))
            .collect();
        let members = Members {
            voters,
            ..Members::default()
        };
        let position = SnapshotPosition { index: 1, term: 1 };
        let offer = SnapshotOffer {
            term: 1,
            position,
            chunks: 1,
            bytes,
            members,
        };
        decoded(&encoded(&group_message(GroupMessage::SnapshotOffer(offer))))
    };
    assert!(offer(MAX_SNAPSHOT_BYTES, 15).is_ok());
    assert!(offer(MAX_SNAPSHOT_BYTES + 1, 15).is_err());
    assert_eq!(
        offer(1, 16),
        Err(DecodeError::OutOfRange { what: "members" })
    );
    assert_matches!(offer(1, MAX_REPLICAS + 1), Err(DecodeError::TooLong { .. }));
}

fn number() -> impl Strategy<Value = u64> {
    prop_oneof![0..20_u64, 0..INDEX_LIMIT]
}

fn term() -> impl Strategy<Value = u64> {
    prop_oneof![1..6_u64, 1..INDEX_LIMIT]
}

fn pair() -> impl Strategy<Value = (u64, u64)> {
    (number(), number())
}

fn append() -> impl Strategy<Value = AppendEntries> {
    let data = vec(any::<u8>(), 0..40);
    (
        term(),
        0..20_u64,
        1..4_u64,
        number(),
        vec((1..4_u64, data), 0..6),
    )
        .prop_map(|(term, index, previous_term, committed, entries)| {
            let mut last = previous_term.min(term);
            let entries = (index + 1..).zip(entries).map(|(index, (more, data))| {
                last = (last + more - 1).clamp(1, term);
                let (index, term) = (LogIndex(index), Term(last));
                RaftEntry {
                    index,
                    term,
                    kind: EntryKind::Normal,
                    data: data.into(),
                }
            });
            let previous = (index, previous_term.min(term));
            AppendEntries {
                term,
                previous,
                committed,
                entries: entries.collect(),
            }
        })
}

fn offer() -> impl Strategy<Value = SnapshotOffer> {
    let voters = vec(1..6_u16, 1..5);
    (term(), 1..30_u64, 0..4_u32, 0..200_u64, voters).prop_map(
        |(term, index, chunks, bytes, voters)| {
            let voters: std::collections::BTreeSet<u16> = voters.into_iter().collect();
            let members = Members {
                voters: voters
                    .into_iter()
                    .map(|server| replica(server, 0))
                    .collect(),
                ..Members::default()
            };
            let position = SnapshotPosition {
                index,
                term: 1.max(term / 2),
            };
            SnapshotOffer {
                term,
                position,
                chunks,
                bytes,
                members,
            }
        },
    )
}

fn position() -> impl Strategy<Value = SnapshotPosition> {
    (1..30_u64, 1..4_u64).prop_map(|(index, term)| SnapshotPosition { index, term })
}

fn any_group_message() -> impl Strategy<Value = GroupMessage> {
    let append_response = (term(), number(), number(), option::of(pair()));
    let vote_request = (any::<(bool, bool)>(), term(), pair(), pair());
    let vote_response = (any::<(bool, bool)>(), term(), pair());
    let small = vec(any::<u8>(), 0..40);
    prop_oneof![
        4 => append().prop_map(GroupMessage::AppendEntries),
        2 => append_response.prop_map(|(term, index, committed, rejected)| {
            GroupMessage::AppendResponse(AppendResponse { term, index, committed, rejected })
        }),
        2 => vote_request.prop_map(|((pre_vote, leader_transfer), term, last, committed)| {
            GroupMessage::VoteRequest(
                VoteRequest { pre_vote, leader_transfer, term, last, committed }
            )
        }),
        2 => vote_response.prop_map(|((pre_vote, rejected), term, committed)| {
            GroupMessage::VoteResponse(VoteResponse { pre_vote, rejected, term, committed })
        }),
        1 => term().prop_map(|term| GroupMessage::TimeoutNow { term }),
        1 => (term(), number()).prop_map(|(term, index)| GroupMessage::Committed { term, index }),
        1 => (term(), number())
            .prop_map(|(term, tick)| GroupMessage::Fortify { term, tick: Micros(tick) }),
        1 => (term(), number())
            .prop_map(|(term, epoch)| GroupMessage::FortifyResponse { term, epoch }),
        1 => term().prop_map(|term| GroupMessage::Defortify { term }),
        1 => offer().prop_map(GroupMessage::SnapshotOffer),
        1 => (position(), 0..4_u32, small).prop_map(|(position, number, bytes)| {
            GroupMessage::SnapshotChunk(SnapshotChunk { position, number, bytes: bytes.into() })
        }),
        1 => (position(), 0..5_u32).prop_map(|(position, received)| {
            GroupMessage::SnapshotResponse(SnapshotResponse { position, received })
        }),
    ]
}

/// Any message that can be encoded, valid or not.
pub(crate) fn message() -> impl Strategy<Value = Message> {
    let heartbeats = || {
        let heartbeat =
            (0..2_u32, term(), number()).prop_map(|(group, term, committed)| Heartbeat {
                group: GroupId(group),
                term,
                committed,
            });
        (0..20_000_u64, vec(heartbeat, 0..4)).prop_map(|(sent_at, heartbeats)| HeartbeatBatch {
            sent_at: Micros(sent_at),
            heartbeats,
        })
    };
    prop_oneof![
        1 => (0..20_000_u64, number())
            .prop_map(|(at, tick)| Message::Ping { sent_at: Micros(at), tick: Micros(tick) }),
        1 => (0..20_000_u64, number(), number()).prop_map(|(at, stickiness, epoch)| {
            Message::Pong { sent_at: Micros(at), stickiness: Micros(stickiness), epoch }
        }),
        8 => (0..2_u32, any_group_message())
            .prop_map(|(group, m)| Message::Group(GroupId(group), m)),
        1 => (0..20_000_u64, heartbeats())
            .prop_map(|(tick, heartbeats)| Message::Heartbeats(Micros(tick), heartbeats)),
        1 => (0..20_000_u64, heartbeats()).prop_map(
            |(stickiness, heartbeats)| Message::HeartbeatResponses(Micros(stickiness), heartbeats)
        ),
    ]
}

proptest! {
    #[test]
    fn every_message_round_trips(message in message()) {
        prop_assert_eq!(decoded(&encoded(&message)), Ok(message));
    }

    #[test]
    fn a_truncated_message_is_rejected(message in message(), cut in 1_usize..20) {
        let bytes = encoded(&message);
        let end = bytes.len().saturating_sub(cut);
        prop_assert!(decoded(&bytes[..end]).is_err());
    }

    #[test]
    fn arbitrary_bytes_either_fail_to_decode_or_round_trip(bytes in vec(any::<u8>(), 0..200)) {
        if let Ok(message) = decoded(&bytes) {
            prop_assert_eq!(decoded(&encoded(&message)), Ok(message));
        }
    }

    #[test]
    fn a_corrupted_message_decodes_to_a_message_or_an_error(
        message in message(),
        changes in vec((any::<usize>(), any::<u8>()), 1..4),
    ) {
        let mut bytes = encoded(&message);
        for (position, byte) in changes {
            let position = position % bytes.len();
            bytes[position] = byte;
        }
        if let Ok(message) = decoded(&bytes) {
            prop_assert_eq!(decoded(&encoded(&message)), Ok(message));
        }
    }
}
