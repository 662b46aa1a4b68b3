//! Power loss on all machines at once: the valid data in each folder is read, and a new cluster
//! starts from it.

use std::{assert_matches, collections::BTreeMap};

use crate::common::{
    Folder, History, Image, created, found_in, identity, is_same, rebooted, segments,
};
use synced_protocol::store::{Durability, StoredGroup};
use synced_storage::{LastStop, OpenedStore, Salvage, StorageError, Store};

const LATER: u32 = 1_800_000_000;
/// The files and expected contents after each write, with the number of writes and the length of
/// each file that are known to be synced.
struct Run {
    images: Vec<Image>,
    states: Vec<Vec<StoredGroup>>,
    synced: Vec<(usize, BTreeMap<String, usize>)>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let folder = Folder::in_memory();
        let mut store = created(&folder, Durability::Memory).store;
        // In half of the runs, there is a background worker that never runs, so nothing is synced
        // or compacted.
        let background = seed.is_multiple_of(2).then(|| store.background());
        let mut history = History::new(seed);
        let lengths = |image: &Image| {
            image
                .iter()
                .map(|(name, b)| (name.clone(), b.len()))
                .collect()
        };
        let first = folder.image();
        let mut synced = (0, lengths(&first));
        let mut run = Self {
            images: vec![first],
            states: vec![history.state()],
            synced: vec![synced.clone()],
        };
        for written in 1..=24 {
            let mut write = history.next();
            let is_synced = history.random(0..6) == 0;
            write.durability = [Durability::Memory, Durability::Disk][usize::from(is_synced)];
            store.write(&write).unwrap();
            let image = folder.image();
            if is_synced || (background.is_none() && write.snapshot.is_some()) {
                synced = (written, lengths(&image));
            }
            run.images.push(image);
            run.states.push(history.state());
            run.synced.push(synced.clone());
        }
        run
    }
}

/// The log as a power loss may leave it: truncated after the synced part, or with a hole.
fn torn(mut image: Image, synced: &BTreeMap<String, usize>, random: &mut History) -> Image {
    for (name, bytes) in image
        .iter_mut()
        .filter(|(name, _)| name.starts_with("log-"))
    {
        let synced = synced.get(name).copied().unwrap_or_default();
        if bytes.len() == synced {
            continue;
        }
        let offset = usize::try_from(random.random(synced as u64..bytes.len() as u64)).unwrap();
        match random.random(0..4) {
            0 => bytes.truncate(offset),
            1 => bytes[offset..].fill(0),
            2 => {
                let end = bytes.len().min(offset + 512);
                bytes[offset..end].fill(0);
            }
            _ => {}
        }
    }
    image
}

fn salvaged(folder: &Folder, image: &Image) -> Salvage {
    folder.restore(image);
    Store::salvage(folder.path()).unwrap()
}

#[test]
fn synced_writes_are_salvaged() {
    let folder = Folder::in_memory();
    let mut beyond = 0;
    for seed in 0..8 {
        let run = Run::new(seed);
        let mut random = History::new(seed);
        for (written, image) in run.images.iter().enumerate() {
            let (synced, bytes) = &run.synced[written];
            let left = torn(rebooted(image.clone()), bytes, &mut random);
            let salvage = salvaged(&folder, &left);
            let mut states = run.states[..=written].iter();
            let state = states.rposition(|state| is_same(&salvage.groups, state));
            let state = state.unwrap_or_else(|| {
                panic!("seed {seed}: the salvaged state matches no earlier state")
            });
            assert!(*synced <= state, "seed {seed}: {state} of {written}");
            beyond += u32::from(state > *synced);
            let standing = salvage.standing.unwrap_err();
            assert!(
                matches!(standing, StorageError::MemoryLost { .. }),
                "{standing}"
            );
        }
    }
    assert!(beyond > 20, "{beyond}");
}

#[test]
fn salvage_reports_whether_the_server_could_restart_normally() {
    let folder = Folder::in_memory();
    let run = Run::new(3);
    let image = run.images.last().unwrap();
    let killed = salvaged(&folder, image);
    assert_eq!(killed.standing.unwrap(), LastStop::Killed);
    let mut cut = image.clone();
    let newest = segments(image).pop().unwrap();
    let len = cut[newest].len();
    cut.get_mut(newest).unwrap().truncate(len - 1);
    let cut = salvaged(&folder, &cut);
    assert_matches!(cut.standing, Err(StorageError::Corrupt { .. }));
    assert_eq!(cut.groups, run.states[run.states.len() - 2]);
    drop(cut);
    folder.restore(image);
    Store::open(folder.path()).unwrap().store.close().unwrap();
    let stopped = Store::salvage(folder.path()).unwrap();
    assert_eq!(stopped.standing.unwrap(), LastStop::Orderly);
}

#[test]
fn salvage_names_the_file_if_corruption_is_not_from_a_power_loss() {
    let folder = Folder::in_memory();
    let run = Run::new(5);
    let image = rebooted(run.images.last().unwrap().clone());
    let mut random = History::new(5);
    for name in image
        .keys()
        .filter(|name| !name.starts_with("log-") && *name != "mark")
    {
        for _ in 0..100 {
            let offset = usize::try_from(random.random(0..image[name].len() as u64)).unwrap();
            let mut damaged = image.clone();
            damaged.get_mut(name).unwrap()[offset] ^= 1 << random.random(0..8);
            folder.restore(&damaged);
            let error = Store::salvage(folder.path()).unwrap_err();
            assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
            assert!(error.to_string().contains(name), "{error}");
        }
    }
}

#[test]
fn a_folder_in_use_or_without_a_store_is_not_read() {
    let folder = Folder::in_memory();
    let nothing = Store::salvage(folder.path()).unwrap_err();
    assert!(
        matches!(nothing, StorageError::NotCreated { .. }),
        "{nothing}"
    );
    let missing = Store::salvage(&folder.path().join("missing")).unwrap_err();
    assert!(
        matches!(missing, StorageError::NotCreated { .. }),
        "{missing}"
    );
    let _opened = created(&folder, Durability::Memory);
    let in_use = Store::salvage(folder.path()).unwrap_err();
    assert!(matches!(in_use, StorageError::InUse { .. }), "{in_use}");
}

/// Recreates the store empty, as a server does after a power loss.
fn recreated(folder: &Folder) -> OpenedStore {
    let mut later = identity(Durability::Memory);
    later.incarnation = LATER;
    Store::recreate(folder.path(), &later, &History::new(0).state()).unwrap()
}

#[test]
fn previous_data_survives_repeated_recreation() {
    let folder = Folder::in_memory();
    let run = Run::new(7);
    folder.restore(&rebooted(run.images.last().unwrap().clone()));
    for _ in 0..3 {
        drop(recreated(&folder));
        let salvage = Store::salvage(folder.path()).unwrap();
        assert_eq!(salvage.groups, *run.states.last().unwrap());
        assert_eq!(salvage.identity.incarnation, 0);
        let standing = salvage.standing.as_ref().unwrap_err();
        assert!(standing.needs_new_replica(), "{standing}");
        assert!(salvage.has_data());
    }
}

#[test]
fn previous_data_is_deleted_once_the_new_replica_has_caught_up() {
    let folder = Folder::in_memory();
    folder.restore(&rebooted(Run::new(9).images.last().unwrap().clone()));
    let mut history = History::new(10);
    let mut store = recreated(&folder).store;
    (0..30).for_each(|_| store.write(&history.next()).unwrap());
    store.close().unwrap();
    assert!(folder.replica().exists());
    assert_eq!(
        Store::salvage(folder.path()).unwrap().groups,
        history.state()
    );
    drop(Store::open(folder.path()).unwrap());
    assert!(!folder.replica().exists());
}

#[test]
fn a_store_created_from_a_survivor_contains_the_survivors_log() {
    let folder = Folder::in_memory();
    let mut history = History::new(11);
    (0..60).for_each(|_| drop(history.next()));
    let mut identity = identity(Durability::Memory);
    identity.incarnation = LATER;
    Store::create(folder.path(), &identity, &history.state()).unwrap();
    let opened = Store::open(folder.path()).unwrap();
    assert_eq!(
        (opened.identity, opened.groups),
        (identity, history.state())
    );
    let mut store = opened.store;
    (0..10).for_each(|_| store.write(&history.next()).unwrap());
    store.close().unwrap();
    assert_eq!(found_in(&folder), history.state());
}
