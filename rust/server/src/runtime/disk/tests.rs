use std::{
    fs,
    path::Path,
    sync::{
        Arc, Mutex,
        mpsc::{self, Receiver},
    },
};

use synced_protocol::{
    id::{GroupId, LogIndex, ServerId, Term},
    store::{Durability, EntryKind, LogSnapshot, Members, RaftEntry, StoredGroup, WriteId},
    versions::Format,
};
use synced_storage::{LastStop, StoreIdentity};
use tempfile::TempDir;

use super::{disk_writer::INLINE_BYTES_MAX, write_queue::WAITING_BYTES_MAX, *};

/// The temporary folder of a store.
struct Folder(TempDir);

impl Folder {
    fn created(durability: Durability) -> Self {
        let folder = Self(TempDir::new().unwrap());
        let identity = StoreIdentity {
            cluster: "a cluster".to_owned(),
            server: ServerId(1),
            incarnation: 0,
            durability,
            format: Format::NEWEST,
        };
        let group = StoredGroup::new(GroupId(0), Members::default());
        Store::create(folder.path(), &identity, &[group]).unwrap();
        folder
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn disk(&self) -> StoreDisk {
        StoreDisk::new(Store::open(self.path()).unwrap().store)
    }

    /// Returns a started disk and the receiver of its reports.
    fn begun(&self) -> (StoreDisk, Receiver<WriteResult>) {
        let (reports, reported) = mpsc::channel();
        let mut disk = self.disk();
        disk.start(move |ended| drop(reports.send(ended)), |_, _| {});
        (disk, reported)
    }
}

fn write(disk: &mut StoreDisk, write: StoreWrite) -> Result<WriteOutcome, String> {
    disk.write(vec![write].drain(..))
}

fn append(index: u64, bytes: usize) -> StoreWrite {
    StoreWrite {
        id: WriteId(index),
        group: GroupId(0),
        durability: Durability::Memory,
        snapshot: None,
        entries: vec![RaftEntry {
            index: LogIndex(index),
            term: Term(1),
            kind: EntryKind::Normal,
            data: vec![1; bytes].into(),
        }],
        hard_state: None,
        lifecycle: None,
        format: Format::NEWEST,
    }
}

/// A snapshot of the log up to an index, in eight parts.
fn compaction(index: u64, part_bytes: usize) -> StoreWrite {
    let snapshot = LogSnapshot {
        index: LogIndex(index),
        term: Term(1),
        parts: vec![vec![7; part_bytes].into(); 8],
        ..LogSnapshot::initial(Members::default())
    };
    StoreWrite {
        snapshot: Some(Arc::new(snapshot)),
        entries: Vec::new(),
        ..append(index, 0)
    }
}

/// Returns the number of stored entries, and how the last run ended.
fn found(folder: &Folder) -> (usize, LastStop) {
    let opened = Store::open(folder.path()).unwrap();
    (opened.groups[0].entries.len(), opened.last_stop)
}

#[test]
fn memory_writes_complete_inline_and_the_store_closes_cleanly() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    for index in 1..=50 {
        assert_eq!(
            write(&mut disk, append(index, 100)),
            Ok(WriteOutcome::Already)
        );
    }
    disk.end();
    assert_eq!(reported.try_iter().count(), 0);
    assert_eq!(found(&folder), (50, LastStop::Orderly));
}

#[test]
fn a_batch_completes_inline_unless_one_of_its_writes_is_large() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    let mut small = vec![append(1, 100), append(2, 100)];
    assert_eq!(disk.write(small.drain(..)), Ok(WriteOutcome::Already));
    let mut mixed = vec![append(3, 100), append(4, INLINE_BYTES_MAX), append(5, 100)];
    assert_eq!(disk.write(mixed.drain(..)), Ok(WriteOutcome::Later));
    while reported.recv().unwrap() != Ok(WriteId(5)) {}
    disk.end();
    assert_eq!(found(&folder), (5, LastStop::Orderly));
}

#[test]
fn a_large_write_does_not_block_the_driver_and_later_ones_stay_in_order() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    assert_eq!(write(&mut disk, append(1, 100)), Ok(WriteOutcome::Already));
    assert_eq!(
        write(&mut disk, append(2, INLINE_BYTES_MAX)),
        Ok(WriteOutcome::Later)
    );
    // These writes follow the large write, on either thread.
    let mut queue = WriteId(2);
    for index in 3..=20 {
        if write(&mut disk, append(index, 100)) == Ok(WriteOutcome::Later) {
            queue = WriteId(index);
        }
    }
    while reported.recv().unwrap().unwrap() != queue {}
    assert_eq!(write(&mut disk, append(21, 100)), Ok(WriteOutcome::Already));
    disk.end();
    assert_eq!(found(&folder), (21, LastStop::Orderly));
}

#[test]
fn a_large_write_that_fails_is_reported_and_nothing_is_written_after_it() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    assert_eq!(
        write(&mut disk, append(7, INLINE_BYTES_MAX)),
        Ok(WriteOutcome::Later)
    );
    assert!(
        reported
            .recv()
            .unwrap()
            .unwrap_err()
            .contains("log index 7")
    );
    let later = write(&mut disk, append(1, 100)).unwrap_err();
    assert!(later.contains("log index 7"), "{later}");
    disk.end();
    assert_eq!(found(&folder), (0, LastStop::Killed));
}

#[test]
fn compaction_does_not_block_inline_writes() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    for index in 1..=9 {
        assert_eq!(
            write(&mut disk, append(index, 100)),
            Ok(WriteOutcome::Already)
        );
    }
    let shortens = compaction(8, INLINE_BYTES_MAX);
    assert_eq!(write(&mut disk, shortens), Ok(WriteOutcome::Already));
    assert_eq!(write(&mut disk, append(10, 100)), Ok(WriteOutcome::Already));
    disk.end();
    assert_eq!(reported.try_iter().count(), 0);
    assert_eq!(found(&folder), (2, LastStop::Orderly));
}

#[test]
fn disk_writes_are_reported_in_order_and_flushed_on_close() {
    let folder = Folder::created(Durability::Disk);
    let (mut disk, reported) = folder.begun();
    for index in 1..=200 {
        assert_eq!(
            write(&mut disk, append(index, 100)),
            Ok(WriteOutcome::Later)
        );
    }
    disk.end();
    let reported: Vec<u64> = reported.iter().map(|ended| ended.unwrap().0).collect();
    assert!(reported.is_sorted());
    assert_eq!(reported.last(), Some(&200));
    assert_eq!(found(&folder), (200, LastStop::Orderly));
}

#[test]
fn reported_writes_survive_a_kill() {
    let folder = Folder::created(Durability::Disk);
    let (mut disk, reported) = folder.begun();
    write(&mut disk, append(1, 100)).unwrap();
    assert_eq!(reported.recv().unwrap(), Ok(WriteId(1)));
    let copy = Folder(TempDir::new().unwrap());
    let replica = copy.path().join("replica-0");
    fs::create_dir_all(&replica).unwrap();
    for file in fs::read_dir(folder.path().join("replica-0")).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), replica.join(file.file_name())).unwrap();
    }
    assert_eq!(found(&copy), (1, LastStop::Killed));
    disk.end();
}

#[test]
fn a_write_that_fails_is_reported_and_nothing_is_written_after_it() {
    for durability in [Durability::Memory, Durability::Disk] {
        let folder = Folder::created(durability);
        let (mut disk, reported) = folder.begun();
        let gap = write(&mut disk, append(7, 100));
        let failed = match durability {
            Durability::Memory => gap.map(|_| ()),
            Durability::Disk => reported.recv().unwrap().map(|_| ()),
        };
        assert!(failed.unwrap_err().contains("log index 7"));
        drop(write(&mut disk, append(1, 100)));
        disk.end();
        assert_eq!(found(&folder), (0, LastStop::Killed));
    }
}

#[test]
fn a_background_failure_is_reported_without_another_write() {
    let folder = Folder::created(Durability::Memory);
    let (mut disk, reported) = folder.begun();
    assert_eq!(write(&mut disk, append(1, 100)), Ok(WriteOutcome::Already));
    for number in 0..20 {
        // A folder blocks the path of the next snapshot file.
        let _ = fs::create_dir(folder.path().join(format!("replica-0/snapshot-{number}")));
    }
    let shortens = write(&mut disk, compaction(1, 100));
    assert_eq!(shortens, Ok(WriteOutcome::Already));
    let reason = reported.recv().unwrap().unwrap_err();
    assert!(reason.contains("cannot create"), "{reason}");
    disk.end();
}

#[test]
fn queued_bytes_are_bounded() {
    let folder = Folder::created(Durability::Disk);
    let (sender, never) = mpsc::channel::<()>();
    let never = Arc::new(Mutex::new(never));
    let mut disk = folder.disk();
    disk.start(
        move |_| {
            let _ = never.lock().unwrap().recv();
        },
        |_, _| {},
    );
    let mib = 1024 * 1024;
    let many = (1..).map(|index| write(&mut disk, append(index, mib)));
    let accepted = many.take_while(Result::is_ok).count();
    assert!(accepted >= WAITING_BYTES_MAX / mib, "{accepted}");
    assert!(accepted <= 2 * WAITING_BYTES_MAX / mib + 2, "{accepted}");
    drop(sender);
    disk.end();
}
