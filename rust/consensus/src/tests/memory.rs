//! What a replica keeps allocated.

use bytes::Bytes;
use synced_protocol::{
    id::Term,
    store::{EntryKind, RaftEntry},
    time::Micros,
};

use crate::{
    codec::{AppendEntries, GroupMessage},
    tests::{TestReplica, frame, leader_stickiness::group_message, server},
};

#[test]
fn a_stored_entry_does_not_keep_its_frame_allocated() {
    let now = Micros::ZERO;
    let mut replica = TestReplica::start(now);
    let snapshot = &replica.stored.snapshot;
    let entries = vec![RaftEntry {
        index: snapshot.index.next(),
        term: Term(2),
        kind: EntryKind::Normal,
        data: Bytes::from_static(b"a change"),
    }];
    let frame = frame(&group_message(GroupMessage::AppendEntries(AppendEntries {
        term: 2,
        previous: (snapshot.index.0, snapshot.term.0),
        committed: snapshot.index.0,
        entries: entries.clone(),
    })));
    replica
        .consensus
        .receive(now, server(2), frame.clone())
        .unwrap();
    replica.run_outputs(now);
    assert_eq!(replica.stored.entries, entries);
    assert!(frame.is_unique());
}
