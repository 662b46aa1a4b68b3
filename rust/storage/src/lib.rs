//! A server's durable state in a cluster: its identity, and for each Raft group the hard state, the
//! log and the last snapshot.
//!
//! Each server has a folder, which [`Store::create`] creates and [`Store::open`] opens. Opening
//! returns exactly what was written, or a [`StorageError`] that suggests a fix. [`Store::recreate`]
//! replaces a folder that can no longer be trusted, under a new incarnation, so that the other
//! servers see a new replica rather than one that forgot its vote. If all servers of a cluster lose
//! power at once, [`Store::salvage`] reads the remaining data, and [`Store::create`] starts from
//! it.
//!
//! ```
//! use synced_protocol::{
//!     id::{GroupId, ServerId},
//!     store::{Durability, HardState, Members, StoreWrite, StoredGroup, WriteId},
//!     versions::Format,
//! };
//! use synced_storage::{Store, StoreIdentity};
//!
//! # let temporary = tempfile::tempdir().unwrap();
//! # let folder = temporary.path().join("data");
//! let identity = StoreIdentity {
//!     cluster: "tables".to_owned(),
//!     server: ServerId(1),
//!     incarnation: 0,
//!     durability: Durability::Memory,
//!     format: Format::NEWEST,
//! };
//! let group = StoredGroup::new(GroupId(0), Members::default());
//! Store::create(&folder, &identity, &[group])?;
//!
//! let mut opened = Store::open(&folder)?;
//! opened.store.write(&StoreWrite {
//!     id: WriteId(1),
//!     group: GroupId(0),
//!     durability: Durability::Memory,
//!     format: Format::NEWEST,
//!     snapshot: None,
//!     entries: Vec::new(),
//!     hard_state: Some(HardState::default()),
//!     lifecycle: None,
//! })?;
//! opened.store.close()?;
//! # Ok::<(), synced_storage::StorageError>(())
//! ```
//!
//! # Files
//! Each of the server's incarnations has its own folder, `replica-<n>`, numbered from 0. An
//! earlier one is kept until the latest has caught up.
//!
//! | file | content |
//! |---|---|
//! | `identity` | the cluster, the server, its incarnation, its durability and the format |
//! | `mark` | the last acknowledged record, whether the store is open, and the boot id |
//! | `log-<number>` | a log segment: all groups' writes in order, starting at this record number |
//! | `snapshot-<number>` | a group's snapshot |
//!
//! A write is appended to the last segment. It survives a process crash, and after an `fsync` also
//! a power loss. A snapshot is written to its own file, unless it is a new room's. Once the file is
//! on disk, a record refers to it, and obsolete files are deleted. [`Background`] does the slow
//! part of this on its own thread, and syncs the log if writes do not wait for the disk. After a
//! power loss, the log contains everything up to the last sync, and later writes up to the first
//! one that did not reach the disk.
//!
//! Each record has a checksum over its content and its number. Record numbers are consecutive, so
//! corrupt, missing, swapped and stale records are detected. The mark distinguishes a lost
//! acknowledged write from a torn write.
//!
//! A segment starts with the state of every group, and is kept while any group has entries in it
//! that its snapshot does not cover. The entries of a group that rarely writes are copied to the
//! newest segment from time to time, so that the old segments can be deleted.

mod background;
mod codec;
mod disk;
mod error;
mod group_state;
mod identity;
mod log;
mod log_contents;
mod log_file;
mod mark;
mod record;
mod replicas;
mod snapshot_file;
mod store;

pub use background::Background;
pub use error::{StorageError, StorageResult};
pub use identity::StoreIdentity;
pub use record::WRITE_BYTES_MAX;
pub use store::{LastStop, OpenedStore, Salvage, Store};
