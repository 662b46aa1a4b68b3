//! Tests with a real full disk: a small tmpfs that is mounted for a child process.
//!
//! They need `unshare` and permission to create user namespaces. Without those the tests fail, and
//! `scripts/test` skips them.

#![cfg(target_os = "linux")]

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use crate::common::{Folder, GROUPS, History, append, compaction, entry, identity};
use synced_protocol::store::{Durability, StoredGroup};
use synced_storage::{LastStop, StorageError, Store};

/// The environment variable with the path of the child's file system.
const FOLDER_VARIABLE: &str = "SYNCED_STORAGE_TEST_DISK";
/// Mounts an 8 MiB file system at its first argument, then runs the remaining arguments.
const MOUNT: &str = "mount -t tmpfs -o size=8m none \"$0\" && exec \"$@\"";

fn in_small_disk(child: &str) {
    let folder = Folder::on_disk();
    let unshared = ["--user", "--map-root-user", "--mount"];
    let output = Command::new("unshare")
        .args(unshared)
        .args(["sh", "-c", MOUNT])
        .arg(folder.path())
        .arg(env::current_exe().unwrap())
        .args(["--exact", &format!("full_disk::{child}"), "--ignored"])
        .env(FOLDER_VARIABLE, folder.path())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && said.contains("1 passed"),
        "{said}{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

fn disk() -> PathBuf {
    env::var_os(FOLDER_VARIABLE).unwrap().into()
}

/// Appends entries until a write fails. Returns the last index written, and the error.
fn fill(store: &mut Store, from: u64) -> (u64, StorageError) {
    for index in from + 1.. {
        let entries = vec![entry(index, 1, vec![3; 20_000])];
        if let Err(error) = store.write(&append(GROUPS[0], entries)) {
            return (index - 1, error);
        }
    }
    unreachable!("the disk must fill up")
}

fn assert_says_what_to_do(error: &StorageError) {
    let text = error.to_string();
    assert!(matches!(error, StorageError::System { .. }), "{text}");
    assert!(text.contains("No space left"), "{text}");
    assert!(text.contains("free some space"), "{text}");
    assert!(text.contains(disk().to_str().unwrap()), "{text}");
}

fn last(groups: &[StoredGroup]) -> u64 {
    groups[0].entries.last().unwrap().index.0
}

/// Checks that all acknowledged writes are readable on the full disk, and that writes work again
/// once there is space.
fn check_what_is_left(folder: &Path, ballast: &Path, written: u64) {
    let salvage = Store::salvage(folder).unwrap();
    assert_eq!(last(&salvage.groups), written);
    assert_eq!(salvage.standing.as_ref().unwrap(), &LastStop::Killed);
    drop(salvage);
    if let Err(error) = Store::open(folder) {
        assert_says_what_to_do(&error);
    }
    std::fs::remove_file(ballast).unwrap();
    let mut opened = Store::open(folder).unwrap();
    assert_eq!(last(&opened.groups), written);
    let next = vec![entry(written + 1, 1, "there is room again")];
    opened.store.write(&append(GROUPS[0], next)).unwrap();
    opened.store.close().unwrap();
    assert_eq!(last(&Store::open(folder).unwrap().groups), written + 1);
}

/// Creates a store on a disk with only about `bytes` of free space.
fn in_little_space(bytes: usize) -> (PathBuf, PathBuf, Store) {
    let (folder, ballast) = (disk().join("data"), disk().join("ballast"));
    let groups = History::new(0).state();
    Store::create(&folder, &identity(Durability::Memory), &groups).unwrap();
    let store = Store::open(&folder).unwrap().store;
    std::fs::write(&ballast, vec![1; 8 * 1024 * 1024 - 100_000 - bytes]).unwrap();
    (folder, ballast, store)
}

#[test]
#[ignore = "runs with a small disk"]
fn log_is_full() {
    let (folder, ballast, mut store) = in_little_space(1024 * 1024);
    let (written, error) = fill(&mut store, 0);
    assert_says_what_to_do(&error);
    assert!(written > 10);
    let (again, error) = fill(&mut store, written);
    assert_eq!(again, written);
    assert!(matches!(error, StorageError::Failed { .. }), "{error}");
    assert!(error.to_string().contains("No space left"), "{error}");
    drop(store);
    check_what_is_left(&folder, &ballast, written);
}

#[test]
#[ignore = "runs with a small disk"]
fn snapshot_has_no_space() {
    let (folder, ballast, mut store) = in_little_space(1024 * 1024);
    let entries = (1..=9).map(|index| entry(index, 1, "acknowledged"));
    store.write(&append(GROUPS[0], entries.collect())).unwrap();
    let mut write = compaction(GROUPS[0], 5);
    let parts = vec![vec![7; 16 * 1024].into(); 100];
    Arc::make_mut(write.snapshot.as_mut().unwrap()).parts = parts;
    assert_says_what_to_do(&store.write(&write).unwrap_err());
    drop(store);
    // The partial snapshot has been deleted.
    Store::open(&folder).unwrap();
    check_what_is_left(&folder, &ballast, 9);
}

#[test]
fn a_log_on_a_full_disk_fails_clearly_and_keeps_its_writes() {
    in_small_disk("log_is_full");
}

#[test]
fn a_snapshot_on_a_full_disk_fails_clearly_and_keeps_the_log() {
    in_small_disk("snapshot_has_no_space");
}
