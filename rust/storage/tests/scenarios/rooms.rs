//! Many rooms: creating, unloading and loading them, and damage to one of them.

use std::{
    fs,
    sync::{Arc, mpsc},
    thread,
};

use crate::common::{
    Folder, append, compaction, created, entry, found_in, lifecycle, nothing, segments,
};
use synced_protocol::{
    id::{GroupId, ReplicaId},
    store::{Durability, Lifecycle, LogSnapshot, Members, StoreWrite, StoredGroup},
};
use synced_storage::Store;

const ROOM: GroupId = GroupId::FIRST_ROOM;

fn creation(group: GroupId) -> StoreWrite {
    let members = Members {
        voters: vec![ReplicaId(group.0.into())],
        learners: vec![ReplicaId(1)],
        ..Members::default()
    };
    StoreWrite {
        snapshot: Some(Arc::new(LogSnapshot::initial(members))),
        ..nothing(group)
    }
}

/// Creates a room with one entry, and unloads it.
fn unloading() -> [StoreWrite; 4] {
    [
        creation(ROOM),
        append(ROOM, vec![entry(1, 1, "a change")]),
        compaction(ROOM, 1),
        lifecycle(ROOM, Lifecycle::Unload),
    ]
}

/// Loads the room. The background thread starts only after `writes`, so their snapshots are still
/// pending.
fn load_after(mut store: Store, writes: &[StoreWrite]) -> Result<StoredGroup, String> {
    let background = store.background();
    store.write_all(writes).unwrap();
    store.write(&lifecycle(ROOM, Lifecycle::Load)).unwrap();
    let (sender, loaded) = mpsc::channel();
    let background =
        thread::spawn(move || background.run(|_, stored| sender.send(stored).unwrap()));
    store.close().unwrap();
    background.join().unwrap().unwrap();
    loaded.recv().unwrap()
}

#[test]
fn new_rooms_need_no_files_and_few_segments() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let _background = store.background();
    let creations: Vec<_> = (2..10_002).map(|id| creation(GroupId(id))).collect();
    store.write_all(&creations).unwrap();
    let image = folder.image();
    assert!(
        image.len() < 30 && segments(&image).len() > 5,
        "{:?}",
        image.keys()
    );
    let killed = Folder::in_memory();
    killed.restore(&image);
    let found = found_in(&killed)
        .into_iter()
        .skip(2)
        .map(|group| Some(group.snapshot));
    assert!(found.eq(creations.into_iter().map(|write| write.snapshot)));
}

#[test]
fn an_unloaded_room_is_loaded_from_memory_or_from_its_file() {
    for is_reopened in [false, true] {
        let folder = Folder::in_memory();
        let mut store = created(&folder, Durability::Memory).store;
        let loaded = if is_reopened {
            store.write_all(&unloading()).unwrap();
            drop(store);
            let salvaged = Store::salvage(folder.path()).unwrap().groups.remove(2);
            assert_eq!(Some(salvaged.snapshot), compaction(ROOM, 1).snapshot);
            let opened = Store::open(folder.path()).unwrap();
            assert!(opened.groups[2].is_unloaded);
            load_after(opened.store, &[])
        } else {
            load_after(store, &unloading())
        };
        let loaded = loaded.unwrap();
        assert_eq!(
            Some(&loaded.snapshot),
            compaction(ROOM, 1).snapshot.as_ref()
        );
        assert_eq!(found_in(&folder)[2], loaded);
    }
}

#[test]
fn a_room_whose_snapshot_was_not_written_opens_with_its_log() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let background = store.background();
    store.write_all(&unloading()).unwrap();
    drop((store, background));
    let room = found_in(&folder).remove(2);
    assert_eq!((room.is_unloaded, room.entries.len()), (false, 1));
}

#[test]
fn a_damaged_room_fails_only_its_own_load() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let before = folder.image();
    store.write_all(&unloading()[..3]).unwrap();
    drop(store);
    let is_new = |name: &String| name.starts_with("snapshot-") && !before.contains_key(name);
    let file = folder.image().into_keys().find(is_new).unwrap();
    fs::write(folder.replica().join(&file), "noise").unwrap();
    assert_eq!(Store::salvage(folder.path()).unwrap().groups.len(), 2);
    let opened = Store::open(folder.path()).unwrap();
    assert!(opened.groups[2].is_unloaded);
    let reason = load_after(opened.store, &[]).unwrap_err();
    assert!(reason.contains(&file), "{reason}");
}
