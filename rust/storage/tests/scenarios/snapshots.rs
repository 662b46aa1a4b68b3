//! Background log compaction, and adding and removing groups.

use std::{assert_matches, collections::BTreeSet, fs, thread};

use crate::common::{
    Folder, GROUPS, append, compaction, created, entry, found_in, lifecycle, nothing, segments,
};
use synced_protocol::{
    id::GroupId,
    store::{Durability, Lifecycle, StoreWrite, StoredGroup},
};
use synced_storage::{StorageError, Store};

/// The length of each entry, in bytes.
const ENTRY_BYTES: usize = 2048;

fn one_entry(group: GroupId, index: u64) -> StoreWrite {
    append(group, vec![entry(index, 1, vec![index as u8; ENTRY_BYTES])])
}

fn indices(group: &StoredGroup) -> (u64, Vec<u64>) {
    let entries = group.entries.iter().map(|entry| entry.index.0);
    (group.snapshot.index.0, entries.collect())
}

#[test]
fn writes_continue_while_snapshots_are_written() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let background = store.background();
    for group in GROUPS {
        (1..=5).for_each(|index| store.write(&one_entry(group, index)).unwrap());
        store.write(&compaction(group, 4)).unwrap();
        store.write(&one_entry(group, 6)).unwrap();
    }
    let killed = Folder::in_memory();
    killed.restore(&folder.image());
    let whole_logs = found_in(&killed);
    assert!(
        whole_logs
            .iter()
            .map(indices)
            .eq([(0, (1..=6).collect()), (0, (1..=6).collect())])
    );
    let background = thread::spawn(move || background.run(|_, _| {}));
    store.close().unwrap();
    background.join().unwrap().unwrap();
    let shortened = found_in(&folder);
    assert!(
        shortened
            .iter()
            .map(indices)
            .eq([(4, vec![5, 6]), (4, vec![5, 6])])
    );
}

#[test]
fn only_the_latest_queued_snapshot_is_written() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let background = store.background();
    (1..=5).for_each(|index| store.write(&one_entry(GROUPS[0], index)).unwrap());
    for index in 1..=4 {
        store.write(&compaction(GROUPS[0], index)).unwrap();
    }
    let background = thread::spawn(move || background.run(|_, _| {}));
    // One write can apply both the first and the last snapshot, so the first is not always seen.
    let mut applied = BTreeSet::new();
    while !applied.contains(&4) {
        store.write(&nothing(GROUPS[1])).unwrap();
        // The store is locked, so a copy is read. The background thread may delete files meanwhile.
        let copy = Folder::in_memory();
        fs::create_dir_all(copy.replica()).unwrap();
        for file in fs::read_dir(folder.replica()).unwrap().flatten() {
            let _ = fs::copy(file.path(), copy.replica().join(file.file_name()));
        }
        let found = Store::salvage(copy.path())
            .into_iter()
            .flat_map(|found| found.groups);
        applied.extend(
            found
                .filter(|salvaged| salvaged.group == GROUPS[0])
                .map(|salvaged| salvaged.snapshot.index.0),
        );
    }
    assert!(applied.is_subset(&[0, 1, 4].into()), "{applied:?}");
    drop(store);
    background.join().unwrap().unwrap();
    assert_eq!(indices(&found_in(&folder)[0]), (4, vec![5]));
}

#[test]
fn a_snapshot_that_fails_in_the_background_fails_every_later_write() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let background = store.background();
    (1..=5).for_each(|index| store.write(&one_entry(GROUPS[0], index)).unwrap());
    // Make creating the next snapshot files fail.
    for number in 0..50 {
        let _ = fs::create_dir(folder.replica().join(format!("snapshot-{number}")));
    }
    store.write(&compaction(GROUPS[0], 4)).unwrap();
    let failed = thread::spawn(move || background.run(|_, _| {}))
        .join()
        .unwrap();
    let failed = failed.unwrap_err();
    assert!(matches!(failed, StorageError::System { .. }), "{failed}");
    for _ in 0..2 {
        let later = store.write(&one_entry(GROUPS[0], 6)).unwrap_err();
        assert!(matches!(later, StorageError::Failed { .. }), "{later}");
        assert!(later.to_string().contains("snapshot-"), "{later}");
    }
    assert_matches!(store.close(), Err(StorageError::Failed { .. }));
}

#[test]
fn compaction_reclaims_space() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    for round in 1..=30 {
        let entries = (round - 1) * 500 + 1..=round * 500;
        entries.for_each(|index| store.write(&one_entry(GROUPS[0], index)).unwrap());
        store
            .write(&compaction(GROUPS[0], round * 500 - 100))
            .unwrap();
        let bytes: usize = folder.image().values().map(Vec::len).sum();
        assert!(bytes < 3 * 500 * ENTRY_BYTES, "{bytes} in round {round}");
    }
    drop(store);
    assert_eq!(found_in(&folder)[0].entries.len(), 100);
}

#[test]
fn a_segment_is_kept_while_any_group_needs_it() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let [busy, quiet] = GROUPS;
    store.write(&one_entry(quiet, 1)).unwrap();
    for index in 1..=20 {
        store.write(&one_entry(busy, index)).unwrap();
        store.write(&compaction(busy, index)).unwrap();
        if index % 7 == 0 {
            drop(store);
            let opened = Store::open(folder.path()).unwrap();
            assert_eq!(indices(&opened.groups[0]), (index, vec![]));
            assert_eq!(indices(&opened.groups[1]), (0, vec![1]));
            store = opened.store;
        }
    }
    assert!(segments(&folder.image()).len() > 20);
    store.write(&one_entry(quiet, 2)).unwrap();
    store.write(&compaction(quiet, 2)).unwrap();
    assert_eq!(segments(&folder.image()).len(), 1);
    drop(store);
    assert_eq!(indices(&found_in(&folder)[1]), (2, vec![]));
}

#[test]
fn a_quiet_group_does_not_keep_segments_forever() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let [busy, quiet] = GROUPS;
    store.write(&one_entry(quiet, 1)).unwrap();
    for index in 1..=600 {
        store.write(&one_entry(busy, index)).unwrap();
        store.write(&compaction(busy, index)).unwrap();
    }
    assert!(segments(&folder.image()).len() < 260);
    drop(store);
    assert_eq!(found_in(&folder)[1].entries, one_entry(quiet, 1).entries);
}

#[test]
fn a_quiet_group_keeps_few_obsolete_entries_on_disk() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let [busy, quiet] = GROUPS;
    store.write(&one_entry(quiet, 1)).unwrap();
    for index in 1..=16 {
        let mut write = one_entry(busy, index);
        write.entries[0].data = vec![7; 1 << 20].into();
        store.write(&write).unwrap();
        store.write(&compaction(busy, index)).unwrap();
    }
    assert!(segments(&folder.image()).len() <= 10);
}

#[test]
fn groups_are_added_and_removed_while_the_store_is_open() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let early = store.write(&nothing(GroupId(5))).unwrap_err();
    assert!(early.to_string().contains("group 5"), "{early}");
    drop(store);
    let mut store = Store::open(folder.path()).unwrap().store;
    let ids = |groups: &[StoredGroup]| groups.iter().map(|g| g.group.0).collect::<Vec<_>>();
    for id in 10..40 {
        store.write(&compaction(GroupId(id), 3)).unwrap();
        store.write(&one_entry(GroupId(id), 4)).unwrap();
    }
    (10..39).for_each(|id| {
        store
            .write(&lifecycle(GroupId(id), Lifecycle::Remove))
            .unwrap()
    });
    store
        .write(&lifecycle(GROUPS[0], Lifecycle::Remove))
        .unwrap();
    drop(store);
    let opened = Store::open(folder.path()).unwrap();
    assert_eq!(ids(&opened.groups), [GROUPS[1].0, 39]);
    assert_eq!(indices(&opened.groups[1]), (3, vec![4]));
    let files = folder.image();
    let snapshots = files.keys().filter(|name| name.starts_with("snapshot-"));
    assert_eq!(snapshots.count(), 2);
    let mut store = opened.store;
    store.write(&compaction(GROUPS[0], 9)).unwrap();
    store.close().unwrap();
    assert_eq!(indices(&found_in(&folder)[0]), (9, vec![]));
}

#[test]
fn a_group_that_is_removed_while_its_snapshot_is_written_stays_removed() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let background = store.background();
    store.write(&one_entry(GROUPS[0], 1)).unwrap();
    store.write(&compaction(GROUPS[0], 1)).unwrap();
    store
        .write(&lifecycle(GROUPS[0], Lifecycle::Remove))
        .unwrap();
    let background = thread::spawn(move || background.run(|_, _| {}));
    store.close().unwrap();
    background.join().unwrap().unwrap();
    let groups = found_in(&folder);
    assert_eq!(groups.len(), 1);
    assert_eq!(groups[0].group, GROUPS[1]);
}
