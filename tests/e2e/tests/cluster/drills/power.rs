//! Power cuts that drop every byte of the logs that was not synced.
//!
//! Snapshots stay, because a log refers to one only once it is synced. The tests of the storage
//! cover torn and reordered writes.

use std::{
    fs,
    path::{Path, PathBuf},
};

use synced_harness::{Outcome, cluster::SyncedCluster, preload};

use crate::until;

const SOURCE: &str = "tests/e2e/tests/cluster/drills/synced_lengths.c";

/// Compiles the library that the servers must preload. Rust needs the same compiler to link.
pub(super) fn build_recorder(folder: &Path) -> PathBuf {
    preload::build(SOURCE, folder).unwrap()
}

/// Waits until the servers have synced what they have written so far.
pub(super) fn wait_for_syncs(cluster: &SyncedCluster) -> Outcome {
    cluster.running().into_iter().try_for_each(|server| {
        let written = segments(&cluster.replica(server)?);
        until("the log is synced", || {
            Ok(written
                .iter()
                .all(|(path, length)| synced_length(path) >= *length || !path.exists()))
        })
    })
}

/// Stops all servers at once, and returns the number of bytes that they lose.
pub(super) fn cut(cluster: &mut SyncedCluster) -> Outcome<u64> {
    for server in cluster.running() {
        cluster.process(server)?.freeze()?;
    }
    let mut dropped = 0;
    for server in cluster.running() {
        cluster.kill(server)?;
        cluster.lose_power(server)?;
        for (path, length) in segments(&cluster.replica(server)?) {
            let synced = synced_length(&path);
            fs::File::options()
                .write(true)
                .open(path)
                .unwrap()
                .set_len(synced)
                .unwrap();
            dropped += length - synced;
        }
    }
    Ok(dropped)
}

fn segments(replica: &Path) -> Vec<(PathBuf, u64)> {
    let segment = |file: fs::DirEntry| {
        file.file_name()
            .to_str()?
            .strip_prefix("log-")?
            .parse::<u64>()
            .ok()?;
        Some((file.path(), file.metadata().ok()?.len()))
    };
    fs::read_dir(replica)
        .unwrap()
        .flatten()
        .filter_map(segment)
        .collect()
}

fn synced_length(segment: &Path) -> u64 {
    let record = fs::read_to_string(segment.with_extension("synced")).unwrap_or_default();
    record.lines().flat_map(str::parse).max().unwrap_or(0)
}
