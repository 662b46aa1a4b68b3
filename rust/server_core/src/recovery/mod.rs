//! Continues rooms whose majority has lost the end of its log, or all of it.
//!
//! A room's longest remaining log is replayed at its old indexes, because version guards refer to
//! them. The resulting world starts a new log, far beyond the old indexes and terms. Rooms lose
//! different ends, so their transactions with each other are then compared and made whole.
//!
//! - [`Recovery`] does this for all rooms of a stopped cluster, and for a backup.
//! - [`RoomRecovery`] does it for dead rooms of a cluster that keeps running.

mod cluster;
mod history;
mod report;
mod rooms;
mod settlement;

pub(crate) use self::rooms::revive;
pub use self::{
    cluster::{NewReplicas, Recovery, Remains},
    report::{PartialTransaction, RecoveryError, RoomReport},
    rooms::RoomRecovery,
};
