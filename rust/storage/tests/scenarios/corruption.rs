//! Corrupt files: opening returns either exactly what was written or an error that names the file.

use std::collections::BTreeMap;

use crate::common::{Folder, History, Image, created, segments};
use synced_protocol::store::{Durability, StoredGroup};
use synced_storage::{StorageError, Store};

/// The memory that opening a store may allocate beyond the size of its files, in bytes.
const OVERHEAD_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// The number of times each file is corrupted in each way.
const SAMPLES: u64 = 120;

/// A folder's files and expected contents while the server runs.
fn running(seed: u64) -> (Image, Vec<StoredGroup>) {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let mut history = History::new(seed);
    // Write at least two segments.
    (0..100).for_each(|_| store.write(&history.next()).unwrap());
    while segments(&folder.image()).len() < 2 {
        store.write(&history.next()).unwrap();
    }
    (0..3).for_each(|_| store.write(&history.next()).unwrap());
    (folder.image(), history.state())
}

/// A folder's files and expected contents after a clean shutdown.
fn stopped(seed: u64) -> (Image, Vec<StoredGroup>) {
    let (image, state) = running(seed);
    let folder = Folder::in_memory();
    folder.restore(&image);
    Store::open(folder.path()).unwrap().store.close().unwrap();
    (folder.image(), state)
}

/// Counts the outcomes of opening corrupt folders.
#[derive(Debug, Default)]
struct Tally {
    detected: u32,
    harmless: u32,
}

/// Opens a corrupt folder, which must yield either the correct contents or an error that names the
/// file.
fn check(folder: &Folder, damaged: &Image, name: &str, state: &[StoredGroup], tally: &mut Tally) {
    folder.restore(damaged);
    let size: usize = damaged.values().map(Vec::len).sum();
    let mut result = None;
    let used = allocation_counter::measure(|| result = Some(Store::open(folder.path())));
    let limit = 4 * size as u64 + OVERHEAD_BYTES_MAX;
    assert!(used.bytes_max < limit, "{} bytes", used.bytes_max);
    match result.unwrap() {
        Ok(opened) => {
            assert!(opened.groups == state, "wrong contents");
            tally.harmless += 1;
        }
        Err(error) => {
            let text = error.to_string();
            assert!(matches!(error, StorageError::Corrupt { .. }), "{text}");
            assert!(text.contains(name), "{text}");
            assert!(text.contains("delete the folder"), "{text}");
            tally.detected += 1;
        }
    }
}

/// Corrupts each non-empty file at sampled offsets.
fn damage(
    (image, state): &(Image, Vec<StoredGroup>),
    random: &mut History,
    mut change: impl FnMut(&mut Vec<u8>, usize, &mut History),
) -> BTreeMap<String, Tally> {
    let folder = Folder::in_memory();
    let mut tallies = BTreeMap::new();
    for (name, bytes) in image.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        let tally: &mut Tally = tallies.entry(name.clone()).or_default();
        for sample in 0..SAMPLES {
            let offset = sample_offset(sample, bytes.len(), random);
            let mut damaged = image.clone();
            change(damaged.get_mut(name).unwrap(), offset, random);
            eprintln!("{name} at {offset}");
            check(&folder, &damaged, name, state, tally);
        }
    }
    tallies
}

/// Picks an offset. Half of the samples are near the start of the file, where the headers are.
fn sample_offset(sample: u64, len: usize, random: &mut History) -> usize {
    let end = if sample < SAMPLES / 2 {
        len.min(512)
    } else {
        len
    };
    usize::try_from(random.random(0..end as u64)).unwrap()
}

#[test]
fn a_flipped_bit_is_detected() {
    for seed in 0..2 {
        for image in [running(seed), stopped(seed)] {
            let random = &mut History::new(seed);
            for (name, tally) in damage(&image, random, |bytes, offset, random| {
                bytes[offset] ^= 1 << random.random(0..8);
            }) {
                assert_eq!(tally.harmless, 0, "{name}");
            }
        }
    }
}

#[test]
fn truncation_at_any_offset_is_detected() {
    for image in [running(3), stopped(3)] {
        for (name, tally) in damage(&image, &mut History::new(3), |bytes, offset, _| {
            bytes.truncate(offset);
        }) {
            assert_eq!(tally.harmless, 0, "{name}");
        }
    }
}

#[test]
fn random_bytes_in_a_file_are_detected() {
    let noise = |bytes: &mut Vec<u8>, offset: usize, random: &mut History| {
        let end = bytes.len().min(offset + 600);
        let noise = |byte: &mut u8| *byte = random.random(0..256) as u8;
        bytes[offset..end].iter_mut().for_each(noise);
    };
    damage(&running(4), &mut History::new(4), noise);
}

#[test]
fn the_error_names_a_missing_file() {
    let (image, state) = running(5);
    let folder = Folder::in_memory();
    for name in image.keys() {
        let mut damaged = image.clone();
        damaged.remove(name);
        // If the log has other segments, the error names the next or the previous one.
        let named = if name.starts_with("log-") {
            "log-"
        } else {
            name
        };
        let mut tally = Tally::default();
        check(&folder, &damaged, named, &state, &mut tally);
        assert_eq!(tally.detected, 1, "{name}");
    }
}

#[test]
fn swapped_files_are_detected() {
    let (image, state) = running(7);
    let folder = Folder::in_memory();
    let mut tally = Tally::default();
    let names: Vec<_> = image.keys().filter(|name| name.contains('-')).collect();
    for pair in names.windows(2) {
        let mut damaged = image.clone();
        damaged.insert(pair[0].clone(), image[pair[1]].clone());
        damaged.insert(pair[1].clone(), image[pair[0]].clone());
        check(&folder, &damaged, "replica-0", &state, &mut tally);
    }
    assert_eq!(tally.harmless, 0);
}

#[test]
fn a_stale_file_is_not_mistaken_for_the_current_one() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let mut history = History::new(6);
    let mut images = Vec::new();
    for _ in 0..60 {
        store.write(&history.next()).unwrap();
        images.push(folder.image());
    }
    drop(store);
    let last = images.pop().unwrap();
    let mut detected = 0;
    for stale in &images {
        for (name, bytes) in stale.iter().filter(|(name, _)| *name != "mark") {
            let mut damaged = last.clone();
            if damaged.insert(name.clone(), bytes.clone()).as_ref() == Some(bytes) {
                continue;
            }
            folder.restore(&damaged);
            match Store::open(folder.path()) {
                Ok(opened) => assert!(opened.groups == history.state(), "{name}"),
                Err(error) => {
                    assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
                    detected += 1;
                }
            }
        }
    }
    assert!(detected > 0);
}

#[test]
fn a_torn_write_that_was_not_acknowledged_is_dropped() {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Memory).store;
    let mut history = History::new(8);
    for _ in 0..60 {
        let before = (folder.image(), history.state());
        store.write(&history.next()).unwrap();
        let (after, whole) = (folder.image(), history.state());
        let name = segments(&after).pop().unwrap().clone();
        let (shorter, longer) = (before.0.get(&name).map_or(0, Vec::len), after[&name].len());
        let torn = Folder::in_memory();
        for len in (shorter..longer).step_by(97).chain([longer]) {
            // Nothing has been deleted yet, and the mark is from before the write.
            let mut files = after.clone();
            files.extend(before.0.clone());
            files.insert(name.clone(), after[&name][..len].to_vec());
            torn.restore(&files);
            let expected = if len == longer { &whole } else { &before.1 };
            let opened = Store::open(torn.path()).unwrap();
            assert!(opened.groups == *expected, "cut off at {len}");
        }
    }
}
