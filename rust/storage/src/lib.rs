//! A server's durable state in a cluster: its identity, and for each Raft group the hard state, the log and the last snapshot.
//!
//! Each server has a folder, which [`Store::create`] makes and [`Store::open`] opens again. Opening returns exactly what was written, or a
//! [`StorageError`] that says what to do. A folder that cannot be trusted any more is replaced by [`Store::recreate`], under another incarnation:
//! the other servers see a new replica, not one that forgot its vote. Where all servers of a cluster have lost their memory at once,
//! [`Store::salvage`] reads what is left, and [`Store::create`] continues with it.
//!
//! ```
//! use synced_protocol::{
//!     id::{GroupId, ServerId},
//!     store::{Durability, HardState, Members, StoreWrite, StoredGroup, WriteId},
//! };
//! use synced_storage::{Store, StoreIdentity};
//!
//! let folder = std::env::temp_dir().join(format!("synced-{}", std::process::id()));
//! # let _ = std::fs::remove_dir_all(&folder);
//! let identity = StoreIdentity {
//!     cluster: "tables".to_owned(),
//!     server: ServerId(1),
//!     incarnation: 0,
//!     durability: Durability::Memory,
//! };
//! let group = StoredGroup::new(GroupId(0), Members::default());
//! Store::create(&folder, &identity, &[group])?;
//!
//! let mut opened = Store::open(&folder)?;
//! opened.store.write(&StoreWrite {
//!     id: WriteId(1),
//!     group: GroupId(0),
//!     durability: Durability::Memory,
//!     snapshot: None,
//!     entries: Vec::new(),
//!     hard_state: Some(HardState::default()),
//! })?;
//! opened.store.close()?;
//! # std::fs::remove_dir_all(&folder).unwrap();
//! # Ok::<(), synced_storage::StorageError>(())
//! ```
//!
//! # Files
//! Each replica that the server has been has its own folder, `replica-<incarnation>`. A former one stays until the latest has caught up.
//!
//! | file | content |
//! |---|---|
//! | `identity` | the cluster, the server, its incarnation, its durability |
//! | `mark` | the number of the last acknowledged record; whether the store is open, and in which boot of the machine |
//! | `log-<number>` | a segment of the log: the writes of all groups in order, as records from this number on |
//! | `snapshot-<number>` | a group's snapshot |
//!
//! A write is appended to the last segment. It survives the end of the process, and after an `fsync` that of the machine too. A snapshot is
//! written to a file of its own. Once the disk has it, another segment begins, with the state of every group, and what is not needed any more
//! is deleted. [`Background`] does the slow part of that in a thread of its own, and syncs the log where writes do not wait for the disk. After a
//! power loss there is everything up to the last sync, and later writes up to the first that the disk did not get.
//!
//! Each record has a checksum over its content and its number. Numbers have no gaps, so that damage, a gap, a swap or a stale record is found. A
//! missing write that was acknowledged is never mistaken for a torn one: the mark tells them apart.
//!
//! A segment stays while any group has entries in it that its snapshot does not cover. So groups that write little need a snapshot now and then,
//! too.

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
