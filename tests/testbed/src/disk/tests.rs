//! Tests of crashes and invalid writes.

use std::sync::Arc;

use bytes::Bytes;
use synced_protocol::{
    id::{LogIndex, Term},
    store::{Durability, EntryKind, HardState, LogSnapshot, Members, RaftEntry},
    versions::Format,
};

use super::*;

const GROUP: GroupId = GroupId(0);

fn new_disk() -> SimulatedDisk {
    SimulatedDisk::new(vec![StoredGroup {
        group: GROUP,
        hard_state: HardState::default(),
        snapshot: snapshot(0),
        entries: Vec::new(),
        is_unloaded: false,
    }])
}

fn snapshot(index: u64) -> Arc<LogSnapshot> {
    Arc::new(LogSnapshot {
        index: LogIndex(index),
        term: Term(1),
        members: Members::default(),
        parts: Vec::new(),
    })
}

fn entries(indices: std::ops::RangeInclusive<u64>, term: u64) -> Vec<RaftEntry> {
    indices
        .map(|index| RaftEntry {
            index: LogIndex(index),
            term: Term(term),
            kind: EntryKind::Normal,
            data: Bytes::new(),
        })
        .collect()
}

fn write(id: u64, entries: Vec<RaftEntry>, snapshot_at: Option<u64>) -> StoreWrite {
    StoreWrite {
        id: WriteId(id),
        group: GROUP,
        durability: Durability::Memory,
        snapshot: snapshot_at.map(snapshot),
        entries,
        hard_state: Some(HardState {
            term: Term(id),
            ..HardState::default()
        }),
        lifecycle: None,
        format: Format::NEWEST,
    }
}

fn summary(disk: &SimulatedDisk) -> (u64, u64, u64) {
    let image = disk.group(GROUP).unwrap();
    let first = image.snapshot().index.0 + 1;
    (first, image.last().0, image.hard_state().term.0)
}

#[test]
fn written_entries_replace_the_log_from_their_index_on() {
    let mut disk = new_disk();
    disk.write(write(1, entries(1..=5, 1), None)).unwrap();
    disk.write(write(2, entries(3..=4, 2), None)).unwrap();
    assert_eq!(summary(&disk), (1, 4, 2));
    let term = |index| {
        disk.group(GROUP)
            .unwrap()
            .entry(LogIndex(index))
            .unwrap()
            .term
    };
    assert_eq!([term(2), term(3)], [Term(1), Term(2)]);
}

#[test]
fn a_snapshot_removes_only_the_entries_that_it_covers() {
    let mut disk = new_disk();
    disk.write(write(1, entries(1..=5, 1), None)).unwrap();
    disk.write(write(2, Vec::new(), Some(3))).unwrap();
    assert_eq!(summary(&disk), (4, 5, 2));
    disk.write(write(3, Vec::new(), Some(9))).unwrap();
    assert_eq!(summary(&disk), (10, 9, 3));
}

#[test]
fn a_snapshot_of_another_term_replaces_the_whole_log() {
    let mut disk = new_disk();
    disk.write(write(1, entries(1..=5, 2), None)).unwrap();
    disk.write(write(2, Vec::new(), Some(3))).unwrap();
    assert_eq!(summary(&disk), (4, 3, 2));
}

#[test]
fn a_power_failure_loses_whole_writes_that_were_not_synced() {
    let mut disk = new_disk();
    for id in 1..=4 {
        disk.write(write(id, entries(id..=id, 1), None)).unwrap();
    }
    disk.sync(WriteId(1));
    assert_eq!(disk.unsynced(), 3);
    disk.crash(1);
    assert_eq!(summary(&disk), (1, 2, 2));
}

#[test]
fn a_restarted_process_reads_all_writes_and_restarts_numbering_at_1() {
    let mut disk = new_disk();
    disk.write(write(1, entries(1..=2, 1), None)).unwrap();
    let found = disk.open();
    assert_eq!(found[0].entries.len(), 2);
    assert!(disk.write(write(1, entries(3..=3, 1), None)).is_ok());
    disk.crash(0);
    assert_eq!(summary(&disk).1, 2);
}

#[test]
fn an_invalid_write_and_a_full_disk_are_different_errors() {
    let mut disk = new_disk();
    let gap = disk.write(write(1, entries(2..=2, 1), None));
    assert!(matches!(gap, Err(WriteError::Invalid(_))), "{gap:?}");
    let number = disk.write(write(3, Vec::new(), None));
    assert!(matches!(number, Err(WriteError::Invalid(_))), "{number:?}");
    disk.fill();
    assert_eq!(
        disk.write(write(2, Vec::new(), None)),
        Err(WriteError::Full)
    );
}
