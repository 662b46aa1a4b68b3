//! `synced cluster recover`: which log is chosen, the report, and the errors.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::support::{error_text, files, folder, run, synced, wrapped};
use synced_harness::bot::spawn::{NUMBER, spawn_number};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex, NodeId, PlayerId, ReplicaId, ServerId, Term},
    message::{Change, LogEntry},
    mutation::{Guard, Mutation, Transaction},
    replica,
    store::{Durability, EntryKind, HardState, LogSnapshot, Members, RaftEntry, StoredGroup},
    value::Value,
    versions::Format,
};
use synced_server_core::read_snapshot;
use synced_storage::{Store, StoreIdentity};

const RECOVER: [&str; 4] = ["cluster", "recover", "--directory", "cups"];
/// An index that no log reaches before the first recovery.
const FAR: u64 = 1 << 32;

/// A cluster of five servers that never ran.
fn cluster(test: &str) -> PathBuf {
    let folder = folder(test);
    let init = [
        "cluster",
        "init",
        "--directory",
        "cups",
        "--game",
        "Cups",
        "--id",
        "cups",
        "--durability",
        "quorum-memory",
    ];
    let output = run(&mut synced(&folder, &init));
    assert!(output.status.success(), "{}", error_text(&output));
    folder
}

fn data(folder: &Path, server: u16) -> PathBuf {
    folder.join(format!("cups/server-{server}/data"))
}

fn node() -> NodeId {
    NodeId::spawned(PlayerId::SERVER, 1)
}

/// The first entry spawns a node. Each later one writes its index and term as two digits, provided
/// that the previous entry has kept its index.
fn change(index: u64, term: u64) -> LogEntry {
    let transaction = match index {
        2 => Mutation::Spawn(spawn_number(node(), PlayerId::SERVER)).into(),
        _ => Transaction {
            guards: vec![Guard::VersionIs {
                node: node(),
                property: NUMBER,
                version: LogIndex(index - 1),
            }],
            steps: vec![Mutation::SetProperties {
                node: node(),
                properties: vec![(NUMBER, Value::Int((10 * index + term) as i64))],
            }],
        },
    };
    LogEntry::new(
        HlcTimestamp::ZERO,
        Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq(0),
            transaction,
        },
    )
}

/// A log with a [`change`] for each of these terms.
fn log(terms: &[u64], committed: u64) -> StoredGroup {
    let voters = (1..=5).map(|server| ReplicaId::new(ServerId(server), 0));
    let snapshot = LogSnapshot {
        index: LogIndex(1),
        term: Term(1),
        members: Members {
            voters: voters.collect(),
            ..Members::default()
        },
        parts: Vec::new(),
    };
    let entry = |(index, term): (u64, &u64)| RaftEntry {
        index: LogIndex(index),
        term: Term(*term),
        kind: EntryKind::Normal,
        data: replica::encode(Format::NEWEST, &change(index, *term)).unwrap(),
    };
    StoredGroup {
        group: GroupId(0),
        hard_state: HardState {
            term: Term(terms.last().copied().unwrap_or(1)),
            vote: None,
            committed: LogIndex(committed),
        },
        snapshot: Arc::new(snapshot),
        entries: (2..).zip(terms).map(entry).collect(),
        is_unloaded: false,
    }
}

fn holds(folder: &Path, server: u16, incarnation: u32, group: &StoredGroup) {
    let data = data(folder, server);
    let _ = fs::remove_dir_all(&data);
    let identity = StoreIdentity {
        cluster: "cups".to_owned(),
        server: ServerId(server),
        incarnation,
        durability: Durability::Memory,
        format: Format::NEWEST,
    };
    Store::create(&data, &identity, std::slice::from_ref(group)).unwrap();
}

fn recover(folder: &Path) -> String {
    let output = run(synced(folder, &RECOVER).arg("--force"));
    assert!(output.status.success(), "{}", error_text(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the output of a dry run, which must change no file.
fn dry_run(folder: &Path) -> String {
    let before = files(folder);
    let output = run(synced(folder, &RECOVER).args(["--force", "--dry-run"]));
    assert!(output.status.success(), "{}", error_text(&output));
    assert!(files(folder) == before);
    String::from_utf8(output.stdout).unwrap()
}

fn fails(folder: &Path, more: &[&str], code: i32) -> String {
    let output = run(synced(folder, &RECOVER).args(more));
    let text = error_text(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    text
}

/// The content of every server's store, which must be the same.
fn held_by_all(folder: &Path) -> (u32, StoredGroup) {
    let opened = (1..=5).map(|server| {
        let opened = Store::open(&data(folder, server)).unwrap();
        assert_eq!(opened.identity.server, ServerId(server));
        let [group, _directory] = &opened.groups[..] else {
            panic!("{:?}", opened.groups);
        };
        (opened.identity.incarnation, group.clone())
    });
    let mut all: Vec<_> = opened.collect();
    all.dedup();
    assert_eq!(all.len(), 1, "{all:?}");
    all.remove(0)
}

fn number(group: &StoredGroup) -> Value {
    let world = read_snapshot(&group.snapshot.parts).unwrap();
    world
        .node(node())
        .unwrap()
        .property(NUMBER)
        .unwrap()
        .value()
        .clone()
}

/// Returns the server and the index that a report names for the default room.
fn source(report: &str) -> Vec<&str> {
    let row = report.lines().find_map(|line| line.strip_prefix("default"));
    row.unwrap().split_whitespace().take(2).collect()
}

#[test]
fn recovery_chooses_the_latest_term_and_then_the_longest_log() {
    let folder = cluster("longest");
    holds(&folder, 1, 0, &log(&[1, 1, 1, 1, 1, 1], 5));
    holds(&folder, 2, 0, &log(&[1, 1, 3], 3));
    holds(&folder, 3, 7, &log(&[1, 1, 3, 3], 2));
    let text = recover(&folder);
    assert!(text.contains("server 4 has no data"), "{text}");
    assert_eq!(source(&text), ["3", "5"]);
    assert!(text.contains("later changes, if any"), "{text}");
    let (incarnation, group) = held_by_all(&folder);
    assert!(![0, 7].contains(&incarnation));
    assert_eq!(number(&group), Value::Int(53));
    assert!(group.snapshot.index.0 > FAR && group.entries.is_empty());
    assert!(group.hard_state.term > Term(3) && group.hard_state.vote.is_none());
    let voters = &group.snapshot.members.voters;
    let expected = (1..=5).map(|server| ReplicaId::new(ServerId(server), incarnation));
    assert!(voters.iter().copied().eq(expected), "{voters:?}");
    assert_eq!(group.snapshot.members.addresses.len(), 5);
}

#[test]
fn a_corrupt_folder_is_skipped_reported_and_kept() {
    let folder = cluster("damaged");
    holds(&folder, 1, 0, &log(&[1, 1], 3));
    holds(&folder, 2, 0, &log(&[1, 1, 1, 1], 3));
    let file = "replica-0/identity";
    let mut bytes = fs::read(data(&folder, 2).join(file)).unwrap();
    bytes[10..].fill(0x5a);
    fs::write(data(&folder, 2).join(file), &bytes).unwrap();
    let text = recover(&folder);
    assert!(text.contains("server 2 is skipped"), "{text}");
    let damaged = format!("server-2/data/{file} is damaged");
    assert!(text.contains(&damaged), "{text}");
    assert_eq!(source(&text), ["1", "3"]);
    assert_eq!(number(&held_by_all(&folder).1), Value::Int(31));
    let kept = folder.join("cups/server-2/data.before-recover-1");
    assert_eq!(fs::read(kept.join(file)).unwrap(), bytes);
}

#[test]
fn a_recovered_cluster_can_be_recovered_again() {
    let folder = cluster("again");
    holds(&folder, 1, 4_000_000_000, &log(&[1, 1], 3));
    recover(&folder);
    let first = held_by_all(&folder);
    assert_ne!(first.0, 4_000_000_000);
    let text = recover(&folder);
    assert!(text.contains("data.before-recover-2"), "{text}");
    let second = held_by_all(&folder);
    assert_ne!(second.0, first.0);
    assert!(second.1.snapshot.index > first.1.snapshot.index);
    assert!(second.1.snapshot.term > first.1.snapshot.term);
    assert_eq!(number(&second.1), Value::Int(31));
    assert!(text.contains("No confirmed change is lost"), "{text}");
}

#[test]
fn a_cluster_with_an_intact_quorum_is_not_modified() {
    let folder = cluster("not-needed");
    let text = fails(&folder, &[], 9);
    assert!(
        text.contains("5 of 5 servers") && text.contains("--force"),
        "{text}"
    );
    for server in 1..=2 {
        fs::remove_dir_all(data(&folder, server)).unwrap();
    }
    assert!(fails(&folder, &[], 9).contains("server 3, server 4, server 5"));
    fs::remove_dir_all(data(&folder, 3)).unwrap();
    assert!(fails(&folder, &[], 7).contains("no folder has data"));
    assert!(!folder.join("cups/server-4/data.before-recover-1").exists());
}

#[test]
fn recovery_needs_the_folders_of_more_than_half_of_the_servers() {
    let folder = cluster("elsewhere");
    holds(&folder, 1, 0, &log(&[1, 1], 3));
    for server in 4..=5 {
        fs::remove_dir_all(folder.join(format!("cups/server-{server}"))).unwrap();
    }
    let text = recover(&folder);
    assert!(text.contains("server 5 has no folder here"), "{text}");
    assert!(
        text.contains("Remove the data of server 4, server 5 on their hosts"),
        "{text}"
    );
    fs::remove_dir_all(folder.join("cups/server-3")).unwrap();
    let text = fails(&folder, &["--force"], 7);
    assert!(
        text.contains("server 3, server 4, server 5 have no folder here"),
        "{text}"
    );
}

#[test]
fn recovery_rejects_folders_in_use_or_of_another_server() {
    let folder = cluster("in-use");
    holds(&folder, 1, 0, &log(&[1, 1], 3));
    let opened = Store::open(&data(&folder, 1)).unwrap();
    let text = fails(&folder, &["--force"], 7);
    assert!(
        text.contains("server 1 is running") && text.contains("must be stopped"),
        "{text}"
    );
    drop(opened);
    fs::remove_dir_all(data(&folder, 2)).unwrap();
    fs::rename(data(&folder, 1), data(&folder, 2)).unwrap();
    let text = fails(&folder, &["--force"], 7);
    assert!(
        text.contains("belongs to server 1 of cluster cups"),
        "{text}"
    );
}

#[test]
fn an_interrupted_recovery_is_completed_by_the_next_run() {
    let folder = cluster("broken-off");
    holds(&folder, 1, 0, &log(&[1, 1], 3));
    recover(&folder);
    // Simulate an interruption after all old folders and two new folders were moved.
    for server in 3..=5 {
        let data = data(&folder, server);
        fs::rename(&data, data.with_extension("recovered")).unwrap();
    }
    assert!(dry_run(&folder).contains("was interrupted"));
    let text = recover(&folder);
    assert!(text.contains("is now complete"), "{text}");
    let (_, group) = held_by_all(&folder);
    assert!(group.snapshot.index.0 > FAR);
}

#[test]
fn a_dry_run_prints_the_report_of_the_recovery() {
    let folder = cluster("dry-run");
    holds(&folder, 2, 0, &log(&[1, 1], 3));
    let text = dry_run(&folder);
    let (report, _) = text.split_once("This was a dry run").unwrap();
    assert_eq!(source(report), ["2", "3"]);
    assert!(recover(&folder).starts_with(report));
}

#[test]
fn a_recovery_that_is_killed_while_it_writes_leaves_the_old_data() {
    let folder = cluster("killed");
    holds(&folder, 1, 0, &log(&[1, 1], 3));
    let before = files(&data(&folder, 1));
    // The kernel kills the command when a file exceeds this size.
    let limit = ["prlimit", "--core=0", "--fsize=100"];
    let output = run(&mut wrapped(
        &limit,
        synced(&folder, &RECOVER).arg("--force"),
    ));
    assert_eq!(output.status.code(), None, "{}", error_text(&output));
    assert!(files(&data(&folder, 1)) == before);
    recover(&folder);
    assert_eq!(number(&held_by_all(&folder).1), Value::Int(31));
}
