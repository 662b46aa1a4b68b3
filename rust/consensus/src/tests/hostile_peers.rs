//! Fuzzes one server with arbitrary messages: it must not panic, and committed entries must not
//! change.

use bytes::Bytes;
use proptest::{collection::vec, prelude::*};
use synced_protocol::{
    id::{GroupId, LogIndex},
    time::Micros,
};

use crate::{
    Consensus, RaftEvent, RaftOutput, RaftRole,
    codec::{GroupMessage, Message, VoteResponse, tests::message},
    tests::{frame, new_store, server, start},
};

/// Handles all events and outputs; checks that committed indexes only increase.
fn run_outputs(consensus: &mut Consensus, now: Micros, last: &mut LogIndex) {
    loop {
        if let Some((group, event)) = consensus.poll_event() {
            match event {
                RaftEvent::Committed { index, .. } => {
                    assert!(index > *last, "{index} after {last}");
                    *last = index;
                }
                RaftEvent::Restored { index, .. } => *last = index.max(*last),
                RaftEvent::SnapshotWanted => {
                    consensus.snapshot(group, *last, vec![Bytes::from_static(b"s")])
                }
                _ => {}
            }
        } else if let Some(output) = consensus.poll_output() {
            if let RaftOutput::Store(write) = output {
                consensus.stored(now, write.id);
            }
        } else {
            return;
        }
    }
}

#[derive(Debug, Clone)]
enum HostileEvent {
    Message(u16, Message),
    Garbage(u16, Vec<u8>),
    TimePassed(u64),
    /// A peer grants every vote for a while.
    VotesGranted(u16),
    ConnectionLost(u16),
    Proposed,
    Transferred,
}

fn event() -> impl Strategy<Value = HostileEvent> {
    prop_oneof![
        12 => (2..=3_u16, message())
            .prop_map(|(from, message)| HostileEvent::Message(from, message)),
        1 => (0..=3_u16, vec(any::<u8>(), 0..40))
            .prop_map(|(from, bytes)| HostileEvent::Garbage(from, bytes)),
        4 => (100..8_000_u64).prop_map(HostileEvent::TimePassed),
        1 => (2..=3_u16).prop_map(HostileEvent::VotesGranted),
        1 => (2..=3_u16).prop_map(HostileEvent::ConnectionLost),
        1 => Just(HostileEvent::Proposed),
        1 => Just(HostileEvent::Transferred),
    ]
}

/// A replica that has just started grants no votes before this time.
const VOTES_FROM: Micros = Micros::from_millis(64);

fn elect(consensus: &mut Consensus, now: &mut Micros, last: &mut LogIndex, by: u16) {
    for _ in 0..20 {
        *now = *now + Micros(1_000);
        consensus.advance(*now);
        for pre_vote in [true, false] {
            let term = consensus.status(GroupId(0)).unwrap().term.0 + u64::from(pre_vote);
            let response = VoteResponse {
                pre_vote,
                rejected: false,
                term,
                committed: (0, 0),
            };
            let message = Message::Group(GroupId(0), GroupMessage::VoteResponse(response));
            let _ = consensus.receive(*now, server(by), frame(&message));
            run_outputs(consensus, *now, last);
        }
    }
}

fn apply(consensus: &mut Consensus, now: &mut Micros, last: &mut LogIndex, event: HostileEvent) {
    match event {
        HostileEvent::Message(from, message) => {
            let _ = consensus.receive(*now, server(from), frame(&message));
        }
        HostileEvent::Garbage(from, bytes) => {
            let _ = consensus.receive(*now, server(from), bytes.into());
        }
        HostileEvent::TimePassed(span) => {
            *now = *now + Micros(span);
            consensus.advance(*now);
        }
        HostileEvent::VotesGranted(by) => elect(consensus, now, last, by),
        HostileEvent::ConnectionLost(peer) => {
            consensus.peer_down(*now, server(peer));
            consensus.peer_up(*now, server(peer));
        }
        HostileEvent::Proposed => {
            let _ = consensus.propose(GroupId(0), Bytes::from_static(b"p"));
        }
        HostileEvent::Transferred => {
            let _ = consensus.transfer(GroupId(0), None);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 512, ..ProptestConfig::default() })]

    #[test]
    fn no_sequence_of_messages_causes_a_panic(events in vec(event(), 1..120)) {
        let (mut consensus, mut now, mut last) = (start(new_store()), VOTES_FROM, LogIndex::ZERO);
        run_outputs(&mut consensus, now, &mut last);
        for event in events {
            apply(&mut consensus, &mut now, &mut last, event);
            run_outputs(&mut consensus, now, &mut last);
        }
    }
}

#[test]
fn granted_votes_make_this_server_the_leader() {
    let (mut consensus, mut now, mut last) = (start(new_store()), VOTES_FROM, LogIndex::ZERO);
    run_outputs(&mut consensus, now, &mut last);
    elect(&mut consensus, &mut now, &mut last, 2);
    assert_eq!(consensus.status(GroupId(0)).unwrap().role, RaftRole::Leader);
}
