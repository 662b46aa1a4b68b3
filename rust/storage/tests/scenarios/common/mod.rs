//! Test helpers: temporary folders, and random write histories with the expected contents after
//! each write.

#![expect(clippy::unwrap_used, reason = "so a test fails")]
#![allow(dead_code, reason = "each test uses some of it")]

use std::{
    collections::BTreeMap,
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use synced_protocol::{
    id::{GroupId, LogIndex, ReplicaId, ServerId, Term},
    peer::PeerAddress,
    store::{
        Durability, EntryKind, HardState, Lifecycle, LogSnapshot, MemberAddress, Members,
        RaftEntry, StoreWrite, StoredGroup, WriteId,
    },
    versions::Format,
};
use synced_storage::{OpenedStore, Store, StoreIdentity};
use synced_testbed::{GroupImage, Purpose, Random};
use tempfile::TempDir;

pub(crate) const GROUPS: [GroupId; 2] = [GroupId::DEFAULT_ROOM, GroupId::DIRECTORY];

/// The temporary folder of a store, in memory or on disk.
pub(crate) struct Folder(TempDir);

impl Folder {
    /// For tests that depend on a real disk.
    pub(crate) fn on_disk() -> Self {
        Self(TempDir::new().unwrap())
    }

    /// For tests that open thousands of stores, each of which syncs.
    pub(crate) fn in_memory() -> Self {
        TempDir::new_in("/dev/shm").map_or_else(|_| Self::on_disk(), Self)
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// The folder of the first replica, where [`create`] puts the files.
    pub(crate) fn replica(&self) -> PathBuf {
        self.path().join("replica-0")
    }

    /// The contents of the first replica's files, as a process killed now would leave them.
    pub(crate) fn image(&self) -> Image {
        let files = fs::read_dir(self.replica()).unwrap();
        let named = files.map(|file| file.unwrap()).map(|file| {
            let name = file.file_name().into_string().unwrap();
            (name, fs::read(file.path()).unwrap())
        });
        named.collect()
    }

    /// Replaces all files.
    pub(crate) fn restore(&self, image: &Image) {
        fs::remove_dir_all(self.path()).unwrap();
        fs::create_dir_all(self.replica()).unwrap();
        for (name, bytes) in image {
            fs::write(self.replica().join(name), bytes).unwrap();
        }
    }
}

/// File contents by name.
pub(crate) type Image = BTreeMap<String, Vec<u8>>;

/// The names of an image's log segments, in order.
pub(crate) fn segments(image: &Image) -> Vec<&String> {
    let mut names: Vec<_> = image
        .keys()
        .filter(|name| name.starts_with("log-"))
        .collect();
    names.sort_by_key(|name| name.strip_prefix("log-").unwrap().parse::<u64>().unwrap());
    names
}

/// Simulates a reboot by changing the boot id in the mark.
pub(crate) fn rebooted(mut image: Image) -> Image {
    const OPENED: &[u8] = b"opened in boot ";
    let mark = image.get_mut("mark").unwrap();
    let opened = mark.windows(OPENED.len()).position(|part| part == OPENED);
    if let Some(opened) = opened {
        mark[opened + OPENED.len()..].fill(b'x');
        let checksum = crc32fast::hash(&mark[4..]);
        mark[..4].copy_from_slice(&checksum.to_le_bytes());
    }
    image
}

pub(crate) fn identity(durability: Durability) -> StoreIdentity {
    StoreIdentity {
        cluster: "a cluster".to_owned(),
        server: ServerId(3),
        incarnation: 0,
        durability,
        format: Format::NEWEST,
    }
}

/// Creates and opens a new store.
pub(crate) fn created(folder: &Folder, durability: Durability) -> OpenedStore {
    let groups = History::new(0).state();
    Store::create(folder.path(), &identity(durability), &groups).unwrap();
    Store::open(folder.path()).unwrap()
}

pub(crate) fn members(seed: u64) -> Members {
    let server = ServerId(3);
    Members {
        voters: (1..=5).map(|id| ReplicaId::new(ServerId(id), 0)).collect(),
        learners: vec![ReplicaId(seed)],
        addresses: vec![MemberAddress {
            peer: PeerAddress {
                server,
                address: "localhost:4871".to_owned(),
            },
            players: "localhost:4870".to_owned(),
        }],
        ..Members::default()
    }
}

pub(crate) fn entry(index: u64, term: u64, data: impl Into<Bytes>) -> RaftEntry {
    RaftEntry {
        index: LogIndex(index),
        term: Term(term),
        kind: EntryKind::Normal,
        data: data.into(),
    }
}

/// An empty write.
pub(crate) fn nothing(group: GroupId) -> StoreWrite {
    StoreWrite {
        id: WriteId(1),
        group,
        durability: Durability::Memory,
        snapshot: None,
        entries: Vec::new(),
        hard_state: None,
        lifecycle: None,
        format: Format::NEWEST,
    }
}

/// A write with only a change of lifecycle.
pub(crate) fn lifecycle(group: GroupId, lifecycle: Lifecycle) -> StoreWrite {
    StoreWrite {
        lifecycle: Some(lifecycle),
        ..nothing(group)
    }
}

/// A write with only entries.
pub(crate) fn append(group: GroupId, entries: Vec<RaftEntry>) -> StoreWrite {
    StoreWrite {
        entries,
        ..nothing(group)
    }
}

/// A write with an empty snapshot at `index`, in term 1.
pub(crate) fn compaction(group: GroupId, index: u64) -> StoreWrite {
    let snapshot = LogSnapshot {
        index: LogIndex(index),
        term: Term(1),
        ..LogSnapshot::initial(members(0))
    };
    StoreWrite {
        snapshot: Some(Arc::new(snapshot)),
        ..nothing(group)
    }
}

/// Opens a folder and returns only its groups.
pub(crate) fn found_in(folder: &Folder) -> Vec<StoredGroup> {
    Store::open(folder.path()).unwrap().groups
}

/// Whether `found` matches `written`. A snapshot that only compacts the log may have been lost with
/// the process, in which case the log is longer.
pub(crate) fn is_same(found: &[StoredGroup], written: &[StoredGroup]) -> bool {
    let shortened = found.iter().zip(written).map(|(found, written)| {
        let (mut found, snapshot) = (found.clone(), &written.snapshot);
        let last = |entry: &RaftEntry| (entry.index, entry.term) == (snapshot.index, snapshot.term);
        if let Some(last) = found.entries.iter().position(last) {
            found.entries.drain(..=last);
            found.snapshot = Arc::clone(snapshot);
        }
        found
    });
    found.len() == written.len() && shortened.eq(written.iter().cloned())
}

/// Generates random valid writes, and tracks the expected contents with the simulator's disk model.
#[derive(Clone)]
pub(crate) struct History {
    random: Random,
    groups: BTreeMap<GroupId, GroupImage>,
}

impl History {
    pub(crate) fn new(seed: u64) -> Self {
        let begin = |group: GroupId| {
            let stored = StoredGroup::new(group, members(group.0.into()));
            (group, GroupImage::new(stored))
        };
        Self {
            random: Random::new(seed, Purpose::Disks),
            groups: GROUPS.map(begin).into(),
        }
    }

    /// The expected content.
    pub(crate) fn state(&self) -> Vec<StoredGroup> {
        let groups = self.groups.iter();
        groups
            .map(|(group, image)| image.to_stored(*group))
            .collect()
    }

    pub(crate) fn random(&mut self, range: Range<u64>) -> u64 {
        range.start + self.random.below(range.end - range.start)
    }

    /// The next write: usually new entries, and sometimes replaced entries, a compaction or another
    /// replica's snapshot.
    pub(crate) fn next(&mut self) -> StoreWrite {
        let mut write = nothing(GROUPS[usize::from(self.random(0..4) == 0)]);
        let before = self.groups[&write.group].clone();
        let (start, last) = (before.snapshot().index.0, before.last().0);
        let term = before.last_term().max(1);
        match self.random(0..16) {
            0 => {
                let index = self.random(start + 1..last + 20);
                write.snapshot = Some(self.snapshot(index, term + 1));
            }
            1 if last > start => {
                let index = self.random(start + 1..last + 1);
                write.snapshot =
                    Some(self.snapshot(index, before.entry(LogIndex(index)).unwrap().term.0));
            }
            2 => write.hard_state = Some(self.hard_state(before.hard_state())),
            choice => {
                let back = if choice == 3 { self.random(0..8) } else { 0 };
                let first = (last + 1 - back.min(last)).max(start + 1);
                let term = term + u64::from(choice == 3);
                write.entries = (first..first + self.random(1..4))
                    .map(|index| self.entry(index, term))
                    .collect();
                write.hard_state = (choice < 8).then(|| self.hard_state(before.hard_state()));
            }
        }
        let image = self.groups.get_mut(&write.group).unwrap();
        image.apply(&write).unwrap();
        write
    }

    fn snapshot(&mut self, index: u64, term: u64) -> Arc<LogSnapshot> {
        let parts = 0..self.random(0..4);
        Arc::new(LogSnapshot {
            index: LogIndex(index),
            term: Term(term),
            members: members(index),
            parts: parts.map(|_| self.bytes(0..3000)).collect(),
        })
    }

    fn entry(&mut self, index: u64, term: u64) -> RaftEntry {
        let mut entry = entry(index, term, self.bytes(0..700));
        if self.random(0..9) == 0 {
            entry.kind = EntryKind::Membership;
        }
        entry
    }

    fn hard_state(&mut self, before: HardState) -> HardState {
        let vote = self.random(0..6);
        HardState {
            term: Term(before.term.0 + self.random(0..10)),
            vote: (vote > 0).then_some(ReplicaId(vote << 32)),
            committed: LogIndex(self.random(0..1000)),
        }
    }

    fn bytes(&mut self, len: Range<u64>) -> Bytes {
        let len = self.random(len);
        (0..len).map(|_| self.random(0..256) as u8).collect()
    }
}
