//! The guarantees of a store in the absence of failures.

use std::{assert_matches, fs, thread};

use crate::common::{
    Folder, GROUPS, History, append, created, entry, found_in, identity, is_same, nothing, rebooted,
};
use synced_protocol::{
    id::{ReplicaId, ServerId},
    store::Durability,
};
use synced_storage::{LastStop, StorageError, Store, WRITE_BYTES_MAX};

#[test]
fn a_new_store_has_its_members_at_index_zero() {
    let folder = Folder::on_disk();
    let opened = created(&folder, Durability::Memory);
    assert_eq!(opened.groups, History::new(0).state());
    assert_eq!(opened.last_stop, LastStop::Orderly);
    assert_eq!(opened.identity, identity(Durability::Memory));
    assert_eq!(opened.identity.replica(), ReplicaId::new(ServerId(3), 0));
}

#[test]
fn any_write_sequence_is_recovered_after_a_close_or_a_kill() {
    for seed in 0..40 {
        let folder = Folder::in_memory();
        let durability = [Durability::Memory, Durability::Disk][usize::from(seed % 4 == 0)];
        let mut store = created(&folder, durability).store;
        let mut history = History::new(seed);
        for _ in 0..history.random(1..120) {
            let writes: Vec<_> = (0..history.random(1..4)).map(|_| history.next()).collect();
            store.write_all(&writes).unwrap();
            if history.random(0..30) == 0 {
                drop(store);
                let opened = Store::open(folder.path()).unwrap();
                assert_eq!(opened.groups, history.state(), "seed {seed}");
                assert_eq!(opened.last_stop, LastStop::Killed);
                store = opened.store;
            }
        }
        store.close().unwrap();
        let opened = Store::open(folder.path()).unwrap();
        assert_eq!(opened.groups, history.state(), "seed {seed}");
        assert_eq!(opened.last_stop, LastStop::Orderly);
    }
}

#[test]
fn any_write_sequence_is_recovered_with_background_snapshots() {
    for seed in 0..10 {
        let folder = Folder::in_memory();
        let mut store = created(&folder, Durability::Memory).store;
        let background = store.background();
        let background = thread::spawn(move || background.run(|_, _| {}));
        let mut history = History::new(seed);
        for _ in 0..300 {
            store.write(&history.next()).unwrap();
        }
        if seed % 2 == 0 {
            store.close().unwrap();
        } else {
            drop(store);
        }
        background.join().unwrap().unwrap();
        assert!(is_same(&found_in(&folder), &history.state()), "seed {seed}");
    }
}

#[test]
fn only_a_cleanly_closed_or_disk_durable_store_opens_after_a_power_loss() {
    for (durability, is_closed, last_stop) in [
        (Durability::Memory, false, None),
        (Durability::Memory, true, Some(LastStop::Orderly)),
        (Durability::Disk, false, Some(LastStop::PowerLost)),
        (Durability::Disk, true, Some(LastStop::Orderly)),
    ] {
        let folder = Folder::in_memory();
        let store = created(&folder, durability).store;
        if is_closed {
            store.close().unwrap();
        } else {
            drop(store);
        }
        folder.restore(&rebooted(folder.image()));
        match Store::open(folder.path()) {
            Ok(opened) => assert_eq!(Some(opened.last_stop), last_stop),
            Err(error) => {
                assert!(matches!(error, StorageError::MemoryLost(_)), "{error}");
                assert!(error.needs_new_replica() && last_stop.is_none());
            }
        }
    }
}

#[test]
fn a_write_allocates_nothing() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let _background = store.background();
    let writes: Vec<_> = (1..=250)
        .map(|index| append(GROUPS[0], vec![entry(index, 1, vec![1; 500])]))
        .collect();
    // Raft keeps each entry too, so its data is already shared.
    let _raft_log = writes.clone();
    // The list of entries grows by doubling, and keeps its capacity when the log is compacted.
    let (first, steady) = writes.split_at(150);
    first.iter().for_each(|write| store.write(write).unwrap());
    let used = allocation_counter::measure(|| {
        steady.iter().for_each(|write| store.write(write).unwrap());
    });
    assert_eq!(used.count_total, 0);
}

#[test]
fn a_folder_in_use_cannot_be_opened() {
    let folder = Folder::on_disk();
    let mut first = created(&folder, Durability::Memory);
    let background = first.store.background();
    let is_in_use = |error| matches!(error, StorageError::InUse { .. });
    let second = Store::open(folder.path()).unwrap_err();
    assert!(second.to_string().contains("another process uses"));
    let recreated = Store::recreate(folder.path(), &identity(Durability::Memory), &[]);
    assert!(is_in_use(recreated.unwrap_err()));
    drop(first);
    assert!(is_in_use(Store::open(folder.path()).unwrap_err()));
    drop(background);
    Store::open(folder.path()).unwrap();
}

#[test]
fn a_store_is_created_once_and_an_empty_folder_needs_a_new_replica() {
    let folder = Folder::on_disk();
    let empty = Store::open(folder.path()).unwrap_err();
    assert_matches!(empty, StorageError::NotCreated { .. });
    assert!(empty.needs_new_replica());
    drop(created(&folder, Durability::Memory));
    let again = Store::create(folder.path(), &identity(Durability::Memory), &[]).unwrap_err();
    assert_matches!(again, StorageError::AlreadyCreated { .. });
    assert!(!again.needs_new_replica());
}

#[test]
fn a_recreated_store_is_empty_and_replaces_one_of_any_incarnation() {
    let folder = Folder::on_disk();
    let mut store = created(&folder, Durability::Memory).store;
    let mut history = History::new(1);
    (0..20).for_each(|_| store.write(&history.next()).unwrap());
    drop(store);
    let mut later = identity(Durability::Memory);
    later.incarnation = 1_800_000_000;
    let groups = History::new(0).state();
    let opened = Store::recreate(folder.path(), &later, &groups).unwrap();
    assert_eq!(opened.identity, later);
    assert_eq!(opened.groups, groups);
    drop(opened);
    later.incarnation = 5;
    let opened = Store::recreate(folder.path(), &later, &groups).unwrap();
    assert_eq!(opened.identity.incarnation, 5);
}

#[test]
fn a_half_created_folder_counts_as_empty() {
    let folder = Folder::on_disk();
    drop(created(&folder, Durability::Memory));
    fs::rename(folder.replica(), folder.path().join("incomplete")).unwrap();
    let error = Store::open(folder.path()).unwrap_err();
    assert!(error.needs_new_replica(), "{error}");
    drop(created(&folder, Durability::Memory));
}

#[test]
fn a_folder_with_a_different_layout_is_refused() {
    let folder = Folder::on_disk();
    fs::write(folder.path().join("identity"), "{\"layout\":1}\n").unwrap();
    let (memory, folder) = (identity(Durability::Memory), folder.path());
    for refused in [
        Store::create(folder, &memory, &[]).err(),
        Store::recreate(folder, &memory, &[]).err(),
        Store::open(folder).err(),
        Store::salvage(folder).err(),
    ] {
        let refused = refused.unwrap();
        assert!(!refused.needs_new_replica());
        let text = refused.to_string();
        assert!(
            text.contains("version of this program that wrote it"),
            "{text}"
        );
    }
}

#[test]
fn a_write_that_does_not_continue_the_log_fails_the_store() {
    let folder = Folder::on_disk();
    let mut store = created(&folder, Durability::Memory).store;
    let gap = append(GROUPS[0], vec![entry(2, 1, "too far")]);
    let refused = store.write(&gap).unwrap_err();
    assert!(matches!(refused, StorageError::Refused { .. }), "{refused}");
    let later = store.write(&nothing(GROUPS[0])).unwrap_err();
    assert!(matches!(later, StorageError::Failed { .. }), "{later}");
    assert!(later.to_string().contains("log index 2"), "{later}");
    drop(store);
    assert_eq!(found_in(&folder), History::new(0).state());
}

#[test]
fn a_write_beyond_the_limit_is_refused() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let data = bytes::Bytes::from(vec![7; WRITE_BYTES_MAX / 64]);
    let entries = (1..=64).map(|index| entry(index, 1, data.clone()));
    let refused = store.write(&append(GROUPS[0], entries.collect()));
    let refused = refused.unwrap_err();
    assert!(matches!(refused, StorageError::Refused { .. }), "{refused}");
}
