//! Sends the confirmed state to players: each commit, missed commits, snapshots and patches.

pub(super) mod audit;
pub(super) mod edits;
pub(super) mod join_snapshot;
pub(super) mod publisher;
mod reconciliation;
mod repairs;
