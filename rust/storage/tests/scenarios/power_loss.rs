//! Power loss leaves each file in some earlier state, some newer than others. With
//! [`Durability::Disk`], every acknowledged write survives.

use crate::common::{Folder, History, Image, created, is_same, segments};
use synced_protocol::store::{Durability, StoredGroup};
use synced_storage::Store;

/// The files and the expected content after each write.
fn run(seed: u64) -> Vec<(Image, Vec<StoredGroup>)> {
    let folder = Folder::in_memory();
    let mut store = created(&folder, Durability::Disk).store;
    // In half of the runs, no compacting snapshot is written before the power loss.
    let _background = seed.is_multiple_of(2).then(|| store.background());
    let mut history = History::new(seed);
    let images = (0..24).map(|_| {
        store.write(&history.next()).unwrap();
        (folder.image(), history.state())
    });
    images.collect()
}

/// The mark is not synced during writes, so the disk may hold any earlier version.
fn with_older_mark(image: &mut Image, before: &[(Image, Vec<StoredGroup>)], random: &mut History) {
    let older = random.random(0..before.len() as u64 + 1);
    if let Some((older, _)) = before.get(usize::try_from(older).unwrap()) {
        image.insert("mark".to_owned(), older["mark"].clone());
    }
}

/// Deletions are not synced either, so some deleted files may reappear.
fn with_revived_files(
    image: &mut Image,
    before: &[(Image, Vec<StoredGroup>)],
    random: &mut History,
) {
    for (name, bytes) in before.iter().rev().flat_map(|(image, _)| image) {
        if random.random(0..3) == 0 && !image.contains_key(name) {
            image.insert(name.clone(), bytes.clone());
        }
    }
}

/// The interrupted write may have left a prefix of its bytes, or zeros, possibly in a new segment.
fn with_torn_write(
    image: &mut Image,
    after: Option<&(Image, Vec<StoredGroup>)>,
    random: &mut History,
) {
    let Some((next, _)) = after else {
        return;
    };
    for name in segments(next) {
        let (now, next) = (image.get(name).map_or(0, Vec::len), &next[name]);
        if now < next.len() {
            let end = usize::try_from(random.random(now as u64..next.len() as u64)).unwrap();
            let mut torn = next[..end].to_vec();
            if random.random(0..2) == 0 {
                torn[now..].fill(0);
            }
            image.insert(name.clone(), torn);
        }
    }
}

#[test]
fn acknowledged_writes_survive_any_mix_of_stale_files_after_a_power_loss() {
    let folder = Folder::in_memory();
    let mut changed = 0;
    for seed in 0..12 {
        let images = run(seed);
        let mut random = History::new(seed);
        for (number, (image, state)) in images.iter().enumerate() {
            let mut left = image.clone();
            with_older_mark(&mut left, &images[..number], &mut random);
            with_revived_files(&mut left, &images[..number], &mut random);
            with_torn_write(&mut left, images.get(number + 1), &mut random);
            changed += u32::from(left != *image);
            folder.restore(&left);
            let opened = Store::open(folder.path()).unwrap();
            assert!(
                is_same(&opened.groups, state),
                "seed {seed}, write {number}"
            );
        }
    }
    assert!(changed > 200, "{changed}");
}
