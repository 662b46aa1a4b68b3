//! Sends the confirmed state to players: each commit, missed commits, and whole snapshots.

pub(super) mod edits;
pub(super) mod join_snapshot;
pub(super) mod publisher;
